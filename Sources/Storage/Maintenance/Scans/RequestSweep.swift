import MetadataState

/// Paces the passes that remove expired request records, so that writers see a steady small cost instead of bursts.
///
/// The keys are hashes, so a key tells how far a pass has come. Times count from any fixed moment.
package struct RequestSweep: Sendable {
    package static var period: Duration { .milliseconds(RequestRecord.retentionMilliseconds / 2) }

    /// Where the next step begins.
    package private(set) var key: [UInt8] = KeySchema.requestPrefix
    /// How many pages the next step proposes at once. One for each round trip cannot keep up with a thousand concurrent writers.
    package private(set) var pageCount = 1
    private var passStart: Duration?
    /// A leader's first pass is not spread out. Otherwise short-lived leaders would never reach the last keys.
    private var isFirstPass = true

    package init() {}

    /// Ends a step.
    /// - Parameter next: nil at the end of the records.
    /// - Returns: how long to wait before the next step.
    package mutating func advance(to next: [UInt8]?, expiredCount: Int, during step: ClosedRange<Duration>) -> Duration {
        let start = passStart ?? step.lowerBound
        let elapsed = step.upperBound - start
        guard let next else {
            (key, pageCount, passStart, isFirstPass) = (KeySchema.requestPrefix, 1, nil, false)
            return max(.zero, Self.period - elapsed)
        }
        (key, passStart) = (next, start)
        let position: Int = next.dropFirst(KeySchema.requestPrefix.count).prefix(3).reduce(0) { $0 << 8 | Int($1) }
        let due: Duration = Self.period * position / 0x100_0000
        // A third of a page has expired if the passes keep up. With far less, hurrying would only read live records more often.
        let isFruitful = expiredCount > 250 * pageCount
        if isFruitful, elapsed > due {
            pageCount = min(8, 1 + Int((elapsed - due).components.seconds / 5))
            return .zero
        }
        pageCount = 1
        let rest: Duration = min(step.upperBound - step.lowerBound, .seconds(1))
        return isFirstPass || elapsed > due ? rest : due - elapsed
    }
}
