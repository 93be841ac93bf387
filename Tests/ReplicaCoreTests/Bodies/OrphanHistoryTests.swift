import ReplicaCore
import StoredBodies
import Testing

@Suite("Which orphans a replica cannot explain")
struct OrphanHistoryTests {
    private func ids(_ range: Range<UInt64>) -> [BodyID] { range.map { BodyID(origin: 1, sequence: $0) } }

    @Test("Those that a start finds count at once, later ones when a second pass finds them")
    func passing() {
        var history = OrphanHistory()
        let counts = [0..<3, 0..<50, 0..<10].map { history.found(ids($0), isExpected: false) }
        #expect(counts == [3, 3, 10])
    }

    @Test("What a replaced state has left, or the operator has given up, never counts; what comes later does")
    func explained() {
        var history = OrphanHistory()
        let counts = [(0..<50, true), (0..<60, false), (0..<60, false)].map { history.found(ids($0.0), isExpected: $0.1) }
        #expect(counts == [0, 0, 10])
        history.explainAll()
        let count = history.found(ids(0..<60), isExpected: false)
        #expect(count == 0)
    }
}
