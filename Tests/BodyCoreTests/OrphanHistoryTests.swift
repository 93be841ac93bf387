import BodyCore
import BodyIdentity
import Testing

@Suite("Which orphans a replica cannot explain")
struct OrphanHistoryTests {
    private func ids(_ range: Range<UInt64>) -> [BodyID] { range.map { BodyID(origin: 1, sequence: $0) } }

    @Test("An orphan counts when a second pass finds it")
    func passing() {
        var history = OrphanHistory()
        let counts = [0..<3, 0..<50, 0..<10].map { history.found(ids($0), isExpected: false, isHeld: false) }
        #expect(counts == [0, 3, 10])
    }

    @Test("Those that are held back count from the first pass on, whatever has happened to the state")
    func held() {
        var history = OrphanHistory()
        let counts = [false, true].map { history.found(ids(0..<50), isExpected: $0, isHeld: true) }
        #expect(counts == [50, 50])
    }

    @Test("What a replaced state has left, or the operator has given up, never counts; what comes later does")
    func explained() {
        var history = OrphanHistory()
        let counts = [(0..<50, true), (0..<60, false), (0..<60, false)].map {
            history.found(ids($0.0), isExpected: $0.1, isHeld: false)
        }
        #expect(counts == [0, 0, 10])
        history.explainAll()
        let count = history.found(ids(0..<60), isExpected: false, isHeld: false)
        #expect(count == 0)
    }
}
