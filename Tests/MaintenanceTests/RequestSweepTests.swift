import Maintenance
import MetadataState
import Testing

@Suite struct RequestSweepTests {
    /// A step of one second that ends in the middle of the keys, or at their end. - Returns: the pause in seconds.
    private func step(_ sweep: inout RequestSweep, at second: Int, expiredCount: Int = 333, isLast: Bool = false) -> Int64 {
        let middle = KeySchema.request(IdempotencyToken(high: 1 << 63, low: 0, parameters: 0))
        let time = Duration.seconds(second)...Duration.seconds(second + 1)
        return sweep.advance(to: isLast ? nil : middle, expiredCount: expiredCount, during: time).components.seconds
    }

    @Test("Every pass but a leader's first is spread over the period")
    func pace() {
        var sweep = RequestSweep()
        let pauses = [
            step(&sweep, at: 0), step(&sweep, at: 2, isLast: true), step(&sweep, at: 150), step(&sweep, at: 225, isLast: true),
        ]
        #expect(pauses == [1, 147, 74, 74])
        #expect(sweep.key == KeySchema.requestPrefix)
    }

    @Test("A late pass takes more pages at once, unless few records have expired")
    func late() {
        var sweep = RequestSweep()
        _ = step(&sweep, at: 0)
        let steps: [(second: Int, expiredCount: Int, pause: Int64, pageCount: Int)] = [
            (76, 333, 0, 1), (85, 333, 0, 3), (500, 3000, 0, 8), (501, 100, 1, 1),
        ]
        for expected in steps {
            let pause = step(&sweep, at: expected.second, expiredCount: expected.expiredCount)
            #expect(pause == expected.pause)
            #expect(sweep.pageCount == expected.pageCount)
        }
    }
}
