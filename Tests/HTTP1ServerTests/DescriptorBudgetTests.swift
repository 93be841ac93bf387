import HTTP1Server
import Testing

@Suite("Descriptors are divided")
struct DescriptorBudgetTests {
    private func listeners(upstreamCount: Int = 0) -> [DescriptorBudget.Listener] {
        [
            .init(connectionCountMax: 4096, weight: 8, upstreamCount: upstreamCount),
            .init(connectionCountMax: 4096, weight: 2), .init(connectionCountMax: 256, weight: 1),
        ]
    }

    @Test("Clients leave a quarter and 256 more, whatever the limit", arguments: [1024, 2048, 4096, 10_000, 65_536], [0, 1])
    func leavesRoom(limit: Int, upstreamCount: Int) {
        let listeners = listeners(upstreamCount: upstreamCount)
        let budget = DescriptorBudget(limit: limit, coreCount: 2, listeners: listeners)
        let sockets = zip(listeners, budget.connectionCounts).map { $0.descriptorCount(connections: $1) }.reduce(0, +)
        #expect(sockets + budget.bodyCount == limit - limit / 4 - 256)
        #expect(budget.bodyCount >= 128 && budget.connectionCounts[0] >= 64)
    }

    @Test("With enough of them, every listener has what was configured", arguments: [20_000, 65_536, 1 << 20])
    func plenty(limit: Int) {
        #expect(DescriptorBudget(limit: limit, coreCount: 8, listeners: listeners()).connectionCounts == [4096, 4096, 256])
    }

    @Test("With 1,024 the listeners share by weight, and with far too few each keeps some")
    func short() {
        #expect(DescriptorBudget(limit: 1024, coreCount: 2, listeners: listeners()).connectionCounts == [160, 40, 20])
        let tiny = DescriptorBudget(limit: 64, coreCount: 2, listeners: listeners())
        #expect(tiny.connectionCounts == [8, 8, 8] && tiny.bodyCount == 8)
    }
}
