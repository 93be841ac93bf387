package import MetadataState
package import NIOPosix

/// Keeps the disk from running full under the store, which could not go on after that.
///
/// What adds is refused while less than the reserve is available. Other writes may use as much of it as their `SpacePriority`
/// allows, so that a full disk can be emptied and rights taken away. A refused write has left no trace, and the next may succeed.
package struct SpaceReserve: Sendable {
    private let reservedByteCount: UInt64
    /// `nil`: it cannot be told, and nothing is refused.
    package let availableByteCount: @Sendable () -> UInt64?

    package init(reservedByteCount: UInt64, availableByteCount: @escaping @Sendable () -> UInt64?) {
        self.reservedByteCount = reservedByteCount
        self.availableByteCount = availableByteCount
    }

    /// Less than twice the reserve is left. May block as `admit` does.
    package var isShort: Bool { availableByteCount().map { $0 / 2 < reservedByteCount } ?? false }

    /// Why a large body may not be written or go on, if so. It must leave twice the reserve, so that metadata can still be written
    /// when bodies no longer can. May block as `admit` does.
    @Sendable package func lackOfSpaceForBody() -> String? {
        guard let available = availableByteCount(), available / 2 < reservedByteCount else { return nil }
        return "the disk has only \(available) bytes left, too few to accept large bodies"
    }

    package func checkBody() throws(EngineError) {
        if let lack = lackOfSpaceForBody() { throw EngineError(.noSpace, lack) }
    }

    /// As `checkBody`, on the pool: a file system may take its time to tell what it has left.
    package func checkBody(on threads: NIOThreadPool) async throws(EngineError) {
        let outcome = await threads.runBlocking { Result { () throws(EngineError) in try checkBody() } }
        guard let outcome else { throw EngineError(.unavailable, "the engine is stopping") }
        try outcome.get()
    }

    /// What is refused with the space of now.
    package struct Refusals: Sendable {
        package var adding: EngineError?
        fileprivate var availableByteCount: UInt64 = 0
        fileprivate var reservedByteCount: UInt64 = 0

        package init() {}

        package func refusal(of payload: MetadataOperation.Payload) -> EngineError? {
            guard adding != nil else { return nil }
            return availableByteCount < payload.spacePriority.freeByteCountMin(reserved: reservedByteCount) ? adding : nil
        }
    }

    /// May block for as long as the system takes to tell.
    package var refusals: Refusals {
        var refusals = Refusals()
        guard let available = availableByteCount(), available < reservedByteCount else { return refusals }
        refusals.adding = EngineError(.noSpace, "the disk of the key-value store has \(available) bytes left")
        (refusals.availableByteCount, refusals.reservedByteCount) = (available, reservedByteCount)
        return refusals
    }

    /// Those of a batch that may be written; each of the others goes to `refuse`. May block for as long as the system takes to tell.
    func admit(_ batch: [PendingWrite], refuse: (PendingWrite, EngineError) -> Void) -> [PendingWrite] {
        let refusals = refusals
        guard refusals.adding != nil else { return batch }
        return batch.filter { write in
            guard let error = refusals.refusal(of: write.operation.payload) else { return true }
            refuse(write, error)
            return false
        }
    }
}
