import ReplicaCore
import Testing

@Suite("What a node tells its load balancer")
struct ReadinessTests {
    /// Whether one of three healthy nodes is ready after the change: for everything, and for eventual reads.
    private func isReady(_ change: (inout Readiness) -> Void) -> [Bool] {
        var readiness = Readiness(lagMillisecondsMax: 2000)
        (readiness.readyPeerCount, readiness.hasReadyPeerInSite) = (2, true)
        change(&readiness)
        return [false, true].map { readiness.obstacle(forEventualReads: $0) == nil }
    }

    @Test("Eventual reads need only a state and a node that is not draining")
    func eventual() {
        let found = [
            isReady { $0.fault = "there is no leader" }, isReady { $0.hasState = false }, isReady { $0.isDraining = true },
        ]
        #expect(found == [[false, true], [false, false], [false, false]])
    }

    @Test("A lagging node leaves only if another is ready", arguments: [(2000, 2, true), (2001, 1, false), (2001, 0, true)])
    func lag(milliseconds: Int, peers: Int, expected: Bool) {
        let found = isReady { ($0.lagMilliseconds, $0.readyPeerCount) = (UInt64(milliseconds), peers) }
        #expect(found == [expected, true])
    }

    @Test(
        "A slow node leaves only if two others are ready, one of them in its site",
        arguments: [(2, true, false), (1, true, true), (4, false, true)])
    func slow(peers: Int, isInSite: Bool, expected: Bool) {
        let found = isReady { ($0.isMarkedSlow, $0.readyPeerCount, $0.hasReadyPeerInSite) = (true, peers, isInSite) }
        #expect(found == [expected, true])
    }
}
