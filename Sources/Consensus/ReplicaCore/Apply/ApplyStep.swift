import KeyValueStore
package import Raft

/// How much one batch of applied entries may hold. The first entry always fits.
package struct ApplyLimits: Hashable, Sendable {
    package var countMax: Int
    package var byteCountMax: Int
    /// A small entry can read or write much, which shows only while it is applied.
    package var workByteCountMax = TransactionWork.batchByteCountMax

    package init(countMax: Int = 4096, byteCountMax: Int = 4 << 20) {
        self.countMax = countMax
        self.byteCountMax = byteCountMax
    }
}

/// What comes next of the committed entries.
package enum ApplyStep: Sendable {
    /// Apply these, the first ones, in one transaction, or as many of them as `ApplyLimits.workByteCountMax` allows.
    case batch([Entry])
    /// Get the file, and let its state take the place of this one at the entry, the first one.
    case replacement(StateReplacement, Entry)
}

extension ReplicatedStateMachine {
    /// Takes as many entries as the limits allow. Batches end elsewhere on every replica, except at the entries that mark a digest
    /// (`DigestMarks`): all replicas end one there.
    ///
    /// - Parameter entries: they follow the applied index.
    /// - Returns: nil if there are none.
    /// - Throws: `.unknownEntry`.
    package func nextStep(of entries: ArraySlice<Entry>, within limits: ApplyLimits) throws(ApplyFailure) -> ApplyStep? {
        guard let first = entries.first else { return nil }
        if first.mayReplaceState {
            guard let replacement = try replacement(at: first) else { return .batch([first]) }
            return .replacement(replacement, first)
        }
        var count = 0
        var byteCount = 0
        for entry in entries {
            byteCount += entry.payload.count
            guard count == 0 || count < limits.countMax && byteCount <= limits.byteCountMax, !entry.mayReplaceState else {
                break
            }
            count += 1
            if entry.marksDigest { break }
        }
        return .batch(Array(entries.prefix(count)))
    }
}
