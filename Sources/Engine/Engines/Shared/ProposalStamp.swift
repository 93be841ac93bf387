package import MetadataState

/// The proposer's time and number for operations: each is taken once, here. In a cluster the leader may correct the time.
///
/// Held under the write queue's lock, so that times ascend in the order of the operations unless the clock is set back.
package struct ProposalStamp: Sendable {
    /// The time stands still until the clock has made up for a step back of this size. A larger step is followed, because it may be the
    /// correction of a clock that was ahead.
    private static var stepMillisecondsMax: UInt64 { 1000 }

    private let clock: @Sendable () -> UInt64
    private var lastMilliseconds: UInt64 = 0
    private var lastOperationID: UInt64

    /// - Parameter lastOperationID: an id that was given before, by an earlier start; the next one is greater.
    package init(clock: @escaping @Sendable () -> UInt64, lastOperationID: UInt64) {
        self.clock = clock
        self.lastOperationID = lastOperationID
    }

    package mutating func operation(_ payload: MetadataOperation.Payload) -> MetadataOperation {
        let now = clock()
        if now > lastMilliseconds || lastMilliseconds - now > Self.stepMillisecondsMax { lastMilliseconds = now }
        lastOperationID += 1
        var operation = MetadataOperation(opID: lastOperationID, timestamp: lastMilliseconds, payload: payload)
        operation.cause = payload.cause
        return operation
    }
}
