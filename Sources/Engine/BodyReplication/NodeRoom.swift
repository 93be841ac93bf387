/// The free space on the disks of one member, and whether a restore fits into it.
package struct NodeRoom: Hashable, Sendable {
    /// What a member has yet to write. It frees nothing before it has applied the restore, so the parts add up.
    package struct Need: Hashable, Sendable {
        fileprivate let keyValueByteCount: UInt128
        fileprivate let bodyByteCount: UInt128

        /// - Parameters:
        ///   - stateByteCount: counts twice, because applying copies the file of the state, and then unpacks it.
        ///   - bodyByteCount: the file of the state is one of the bodies.
        ///   - copyByteCount: the node that is asked unpacks a copy of its own.
        package init(stateByteCount: UInt64, bodyByteCount: UInt64 = 0, copyByteCount: UInt64 = 0) {
            keyValueByteCount = 2 * UInt128(stateByteCount) + UInt128(copyByteCount)
            self.bodyByteCount = UInt128(bodyByteCount)
        }
    }

    package struct Shortage: Hashable, Sendable, CustomStringConvertible {
        /// The setting that names it.
        package let directory: String
        package let neededByteCount: UInt64
        package let freeByteCount: UInt64

        /// Continues "node 2".
        package var description: String {
            "needs \(neededByteCount) free bytes on the disk of \(directory), but has \(freeByteCount)"
        }
    }

    /// Free on the disk of `kv_path`, which also has `snapshot_dir`.
    package var keyValueByteCount: UInt64
    /// Free on the disk of `mx_path`; nil: that is the same disk.
    package var bodyByteCount: UInt64?
    /// What must stay free on each disk that is written to.
    package var spareByteCount: UInt64

    package init(keyValueByteCount: UInt64, bodyByteCount: UInt64?, spareByteCount: UInt64) {
        (self.keyValueByteCount, self.bodyByteCount, self.spareByteCount) = (keyValueByteCount, bodyByteCount, spareByteCount)
    }

    package func shortages(for need: Need) -> [Shortage] {
        func shortage(_ directory: String, writing written: UInt128, into free: UInt64) -> [Shortage] {
            let needed = UInt64(clamping: written + UInt128(spareByteCount))
            guard written > 0, needed > free else { return [] }
            return [Shortage(directory: directory, neededByteCount: needed, freeByteCount: free)]
        }
        guard let bodyByteCount else {
            return shortage("kv_path", writing: need.keyValueByteCount + need.bodyByteCount, into: keyValueByteCount)
        }
        return shortage("kv_path", writing: need.keyValueByteCount, into: keyValueByteCount)
            + shortage("mx_path", writing: need.bodyByteCount, into: bodyByteCount)
    }

    /// The room of a member that has told only what is free in `kv_path`, if it is set up like this one.
    package func assumed(forKeyValueByteCount byteCount: UInt64) -> NodeRoom {
        NodeRoom(keyValueByteCount: byteCount, bodyByteCount: bodyByteCount.map { _ in .max }, spareByteCount: spareByteCount)
    }
}
