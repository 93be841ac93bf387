import Engines
import Fairness
import MetadataState
import Testing

@Suite struct LeaseQueueTests {
    @Test("Keep-alives reach the leader in proportion to the weights of their holders", arguments: ["one", "other"])
    func weights(accountOfHeavy: String) async {
        let weights = TenantWeights()
        weights.set(["HEAVY": 30])
        let queue = LeaseQueue(pause: .zero, weights: weights)
        let (opening, open) = AsyncStream<Void>.makeStream()
        let (holders, asked) = AsyncStream<String>.makeStream()
        var calls: [Task<Void, Never>] = []
        // Each call waits in the queue before the next one is made, and the first question stays open until all do.
        for number in 0..<200 {
            let (account, holder) = number < 100 ? ("one", "LIGHT") : (accountOfHeavy, "HEAVY:session\(number)")
            let leases = Array(repeating: LeaseReference(1, account: account, holder: holder), count: LeaseQuestion.countMax)
            let call = Task.immediate { @Sendable in
                _ = await queue.times(of: leases) { leases in
                    for await _ in opening {}
                    asked.yield(leases[0].holder)
                    return .success(leases.map { _ in LeaseTime() })
                }
            }
            calls.append(call)
        }
        open.finish()
        for call in calls { await call.value }
        var heavyCount = 0
        for await holder in holders.prefix(80) where holder != "LIGHT" { heavyCount += 1 }
        #expect((58...61).contains(heavyCount))
    }
}
