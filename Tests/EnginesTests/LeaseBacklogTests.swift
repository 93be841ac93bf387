import Engines
import MetadataState
import Testing

@Suite struct LeaseBacklogTests {
    @Test("An account that fills its line delays another's keep-alives by one question")
    func turns() {
        var backlog = LeaseBacklog<String>()
        let flood = Array(repeating: LeaseReference(1, account: "greedy", holder: ""), count: 1000)
        for _ in 0..<300 { _ = backlog.add(flood, for: "greedy") }
        #expect(backlog.count == LeaseBacklog<String>.countPerAccountMax)
        _ = backlog.add([LeaseReference(2, account: "modest", holder: "")], for: "modest")
        _ = backlog.add([], for: "empty")
        let questions: [[String]] = (0..<3).map { _ in backlog.take(countMax: 1000).map(\.caller) }
        #expect(questions == [["greedy"], ["modest", "empty"], ["greedy"]])
        let rest = backlog.take(countMax: .max)
        #expect(rest.count == 254)
        #expect(backlog.count == 0)
    }
}
