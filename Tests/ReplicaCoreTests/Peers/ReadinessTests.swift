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
        "An unfit node leaves if a fitter one is ready, but for a lack of space only if two are",
        arguments: [
            (Fitness.withoutBodies, 1, [false, false]), (.withoutBodies, 0, [true, true]), (.stalled, 1, [false, true]),
            (.stalled, 0, [true, true]), (.full, 2, [false, true]), (.full, 1, [true, true]),
        ])
    func unfit(fitness: Fitness, peers: Int, expected: [Bool]) {
        let found = isReady {
            ($0.fitness, $0.isBodyDiskFailing) = (fitness, fitness == .withoutBodies)
            ($0.fitterPeerCount, $0.hasFitterPeerInSite) = (peers, peers > 0)
        }
        #expect(found == expected)
    }

    @Test(
        "A slow node leaves only if two others are ready, one of them in its site",
        arguments: [(2, true, false), (1, true, true), (4, false, true)])
    func slow(peers: Int, isInSite: Bool, expected: Bool) {
        let found = isReady { ($0.isMarkedSlow, $0.readyPeerCount, $0.hasReadyPeerInSite) = (true, peers, isInSite) }
        #expect(found == [expected, true])
    }
}
