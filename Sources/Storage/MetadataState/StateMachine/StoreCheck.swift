/// One reading of the whole store, which computes the digest anew and compares the records with each other.
package struct StoreCheck: Hashable, Sendable {
    package enum Outcome: Hashable, Sendable {
        case sound
        case damaged(String)
        /// The store could not be read, for a reason that says nothing about its records.
        case failed(String)
    }

    package var number: UInt64
    /// Nobody waits for it, so it leaves most of the disk and the processor to requests.
    package var isPaced: Bool
    /// The store has just been opened, so that its cache cannot hide damage on the disk.
    package var isOfFreshStore: Bool

    /// A paced check of a larger store takes more than a minute.
    private static let liveRecordCountMax = 4_000_000.0

    package init(number: UInt64, isPaced: Bool, isOfFreshStore: Bool) {
        (self.number, self.isPaced, self.isOfFreshStore) = (number, isPaced, isOfFreshStore)
    }

    /// Chooses what to read. Reading the live store also works on a full disk. But until that ends, compactions cannot drop any
    /// deleted key or expired change, which would slow listings down for hours after a large store has started.
    package func outcome(recordCount: Double, live: () -> Outcome, checkpoint: () -> Outcome) -> Outcome {
        guard isOfFreshStore else { return checkpoint() }
        guard isPaced, recordCount > Self.liveRecordCountMax else { return live() }
        let outcome = checkpoint()
        return if case .failed = outcome { live() } else { outcome }
    }
}
