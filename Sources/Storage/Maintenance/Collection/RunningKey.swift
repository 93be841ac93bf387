import Checksum
package import MetadataState

/// Stands in for a horizon key's date while a running cluster puts none, so that an operator cannot drop its claims by mistake.
package enum RunningKey {
    static func prefix(of lineage: OutsideID) -> String { "\(lineage)/running/" }

    static func milliseconds(of key: String, in lineage: OutsideID) -> UInt64? {
        guard let time = UInt64(key.suffix(16), radix: 16), key == prefix(of: lineage) + time.hexadecimal else { return nil }
        return time
    }

    /// Only names the hour, so that retries add no keys to a store that refuses deletions.
    package static func put(in lineage: OutsideID, now: UInt64, hourMilliseconds: UInt64) -> OutsideSteps<Void> {
        let key = prefix(of: lineage) + (now - now % hourMilliseconds).hexadecimal
        return .put(key) {
            StoreSteps.keys(under: prefix(of: lineage)).then { keys in
                // The previous key stays, so that a listing that runs meanwhile cannot miss both it and the new one.
                StoreSteps.delete(keys.filter { $0 < key && milliseconds(of: $0, in: lineage) != nil }.sorted().dropLast())
            }
        }
    }
}
