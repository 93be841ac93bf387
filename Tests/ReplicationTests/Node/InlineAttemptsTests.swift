import Replication
import Testing

@Suite("Attempts to apply a write on the Raft loop")
struct InlineAttemptsTests {
    @Test("Failures make them rare but never end them, and one success brings them back")
    func backOff() {
        var attempts = InlineAttempts()
        let tried = (0..<1_000).filter { _ in attempts.begin() }
        #expect(tried.prefix(5) == [0, 1, 3, 6, 10])
        #expect(tried[tried.count - 1] - tried[tried.count - 2] == InlineAttempts.skipCountMax + 1)
        attempts.succeeded()
        #expect([attempts.begin(), attempts.begin(), attempts.begin()] == [true, true, false])
    }
}
