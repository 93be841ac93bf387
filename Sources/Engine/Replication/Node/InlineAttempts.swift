/// Decides when the Raft loop tries to apply a write itself. That never works for versioned objects or large bodies, and a failed
/// attempt costs nearly as much as applying the write. So each failure in a row lets one more batch go straight to the thread.
package struct InlineAttempts: Sendable {
    package static let skipCountMax = 31

    private var failureCount = 0
    private var skipCount = 0

    package init() {}

    /// - Returns: whether to try. The attempt counts as failed unless `succeeded` follows.
    package mutating func begin() -> Bool {
        guard skipCount == 0 else {
            skipCount -= 1
            return false
        }
        skipCount = failureCount
        failureCount = min(failureCount + 1, Self.skipCountMax)
        return true
    }

    package mutating func succeeded() { self = InlineAttempts() }
}
