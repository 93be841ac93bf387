import Engines
import MetadataState
import Synchronization
import Testing

@Suite("The time of a node's operations")
struct ProposalStampTests {
    @Test("It waits out a small step back, and follows a large one")
    func steps() {
        let readings = Mutex<[UInt64]>([10_000, 9_000, 10_001, 86_410_000, 10_002, 10_003])
        var stamp = ProposalStamp(clock: { readings.withLock { $0.removeFirst() } }, lastOperationID: 0)
        let times = (0..<6).map { _ in stamp.operation(.change(.abandonBodies([]))).timestamp }
        #expect(times == [10_000, 10_000, 10_001, 86_410_000, 10_002, 10_003])
    }
}
