package import MetadataState
import ReplicaCore

/// One of the directories that a node keeps its data in. Each may be on a disk of its own.
package enum DirectoryPart: UInt8, Sendable, CaseIterable {
    case data = 0
    case keyValue = 1
    case bodies = 2
    case log = 3
    case snapshots = 4

    /// The key of the configuration that places it.
    package var setting: String {
        switch self {
        case .data: "data_dir"
        case .keyValue: "kv_path"
        case .bodies: "mx_path"
        case .log: "log_dir"
        case .snapshots: "snapshot_dir"
        }
    }

    /// The data directory's has a name of its own, because it may be one of the other directories, too.
    package var markName: String { self == .data ? "DIRECTORIES" : "MARK" }
}

/// Says which node a directory belongs to, and from which start or stop of that node it is (docs/formats/identity.md).
package struct DirectoryMark: Hashable, Sendable {
    /// One marking of all directories.
    package struct Stamp: Hashable, Sendable {
        package static let none = Stamp(count: 0, nonce: 0)

        package var count: UInt64
        /// Random. Two copies of a node that both run count alike, and differ in this.
        package var nonce: UInt64
    }

    package static let magic = Array("RFSMMARK".utf8)
    package static let layoutVersion: UInt32 = 1
    package static let byteCount = 62

    package var part: DirectoryPart
    /// The directories up to this one have marks: `.data` before the first marking has ended, then `.bodies` on a single node and
    /// `.snapshots` in a cluster.
    package var lastPart: DirectoryPart
    /// The newest rules by which the node has written while it was alone; 0 if it never was. A cluster keeps its version in its state.
    package var version: ClusterVersion
    /// Random, made at the first marking.
    package var owner: UInt64
    package var stamp: Stamp
    /// While a marking is under way, the stamp that the other directories may still have. Otherwise equal to `stamp`.
    package var previous: Stamp

    func encode() -> [UInt8] {
        var bytes = Self.magic
        bytes.appendLittleEndian(Self.layoutVersion)
        bytes += [part.rawValue, lastPart.rawValue]
        bytes.appendLittleEndian(version.rawValue)
        for number in [owner, stamp.count, stamp.nonce, previous.count, previous.nonce] { bytes.appendLittleEndian(number) }
        bytes.appendLittleEndian(bytes.checksum)
        return bytes
    }
}

extension DirectoryMark {
    /// What a directory has in the place of its mark.
    enum Finding: Hashable, Sendable {
        case absent
        case mark(DirectoryMark)
        case damaged
        /// Whole, and of a layout that a newer build has written.
        case newerLayout

        /// Every layout begins with the magic and its version, and ends with a checksum of all that is before it.
        init(decoding bytes: [UInt8]) {
            let content = Array(bytes.dropLast(MemoryLayout<UInt32>.size))
            var expected = content
            expected.appendLittleEndian(content.checksum)
            do throws(DecodingFault) {
                var reader = BytesReader(content)
                guard bytes == expected, try reader.readBytes(magic.count) == magic else { throw .invalid(field: "checksum") }
                guard try reader.readUInt32() == layoutVersion else {
                    self = .newerLayout
                    return
                }
                let mark = DirectoryMark(
                    part: try reader.readCode("part"), lastPart: try reader.readCode("last part"),
                    version: ClusterVersion(try reader.readUInt32()), owner: try reader.readUInt64(),
                    stamp: Stamp(count: try reader.readUInt64(), nonce: try reader.readUInt64()),
                    previous: Stamp(count: try reader.readUInt64(), nonce: try reader.readUInt64()))
                try reader.expectEnd()
                self = .mark(mark)
            } catch { self = .damaged }
        }

        var mark: DirectoryMark? { if case .mark(let mark) = self { mark } else { nil } }
    }
}
