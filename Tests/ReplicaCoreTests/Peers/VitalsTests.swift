import MetadataState
import Raft
import ReplicaCore
import Testing

@Suite("Lag in time, round trips, vitals and slow nodes")
struct VitalsTests {
    private func ready() throws -> (cluster: TestCluster, leader: TestNode, follower: TestNode) {
        let cluster = try TestCluster.ready(3)
        cluster.run(milliseconds: 500)
        return (cluster, try #require(cluster.leader), try #require(cluster.followers.first))
    }

    private func local(_ node: TestNode) throws -> LocalNode { try #require(node.replica).local }

    private func time(_ milliseconds: UInt64) -> ClockReading { ClockReading.zero.adding(milliseconds: milliseconds) }

    @Test("An age is exact when it is recent, close when it is old, and unknown before the first sample")
    func lagClock() throws {
        var clock = LagClock()
        for index: UInt64 in 1...10_000 { clock.note(committed: LogIndex(index), at: time(10 * index)) }
        let now = time(100_000)
        #expect(clock.milliseconds(behind: LogIndex(10_000), at: time(900_000)) == 0)
        #expect(clock.milliseconds(behind: LogIndex(9_992), at: now) == 80)
        let old = try #require(clock.milliseconds(behind: LogIndex(2_000), at: now))
        #expect(old >= 80_000 && old <= 86_000)
        #expect(clock.milliseconds(behind: .zero, at: now) == nil)
    }

    @Test("A node is behind when what it lacks is old, whatever the number of entries", arguments: [1, 1100])
    func lag(count: Int) throws {
        let (cluster, leader, slow) = try ready()
        slow.holdsLog = true
        for _ in 0..<count { try cluster.putAndWait("k", 1, on: leader) }
        cluster.run(milliseconds: 400)
        #expect(try local(leader).keepsUp(slow.node))
        for node in cluster.nodes { #expect(try local(node).status(of: slow.node, at: cluster.now) == .healthy) }
        cluster.run(milliseconds: 2600)
        #expect(try !local(leader).keepsUp(slow.node))
        for node in cluster.nodes {
            let lag = try #require(node.replica?.local.lagMilliseconds(of: slow.node))
            #expect(lag > 2500 && lag <= 3100)
            #expect(try local(node).vitals(of: slow.node)?.isReady == false)
        }
        slow.releaseLog(at: cluster.now)
        cluster.run(milliseconds: 500)
        for node in cluster.nodes { #expect(try local(node).lagMilliseconds(of: slow.node) == 0) }
    }

    @Test("A node that starts far behind does not take what it lacks for recent")
    func startsBehind() throws {
        let (cluster, leader, late) = try ready()
        late.crash()
        for _ in 0..<1100 { try cluster.putAndWait("k", 1, on: leader) }
        late.holdsApply = true
        try late.begin(at: cluster.now)
        cluster.run(milliseconds: 500)
        #expect(try local(late).entriesBeforeReady != nil)
    }

    @Test("The round trip is the shortest of the last eight, and the core is told")
    func roundTrip() throws {
        let (cluster, leader, far) = try ready()
        leader.handle(.wallClock(milliseconds: 1_000_000), at: cluster.now)
        func answer(after milliseconds: UInt64) throws {
            let sentAt = ClockReading(nanoseconds: cluster.now.nanoseconds - milliseconds * 1_000_000)
            let answer = ClockAnswer(request: ClockRequest(start: leader.start, sentAt: sentAt), milliseconds: 1_000_000)
            cluster.deliver(try local(far).envelope(to: leader.node, .clockAnswer(answer)))
        }
        try answer(after: 1)
        for _ in 0..<7 { try answer(after: 80) }
        #expect(try local(leader).core.roundTripTicks.isEmpty)
        try answer(after: 500)
        #expect(try local(leader).roundTripMilliseconds(to: far.node) == 80)
        #expect(try local(leader).core.roundTripTicks == [far.node: 8])
    }

    private static let verdicts: [([UInt32?], Bool)] = [
        ([100, 1, 1], true), ([100, 1, nil], true), ([100, 1, 1, 1, 900], true), ([20, 1, 1], false), ([90, 30, 30], false),
        ([100, 100, 1], false), ([100, nil, nil], false), ([nil, 1, 1], false),
    ]

    @Test("A voter is slow above 20 ms and three times the median of the others", arguments: [false, true])
    func slow(isDisk: Bool) {
        for (milliseconds, isSlow) in Self.verdicts {
            var voters: [NodeID: NodeTimings] = [:]
            for (place, value) in milliseconds.enumerated() {
                let figure = value.map { $0 * 1000 }
                voters[NodeID(UInt64(place + 1))] =
                    isDisk ? NodeTimings(fsyncMicroseconds: figure) : NodeTimings(loopDelayMicroseconds: figure)
            }
            var nodes = SlowNodes()
            nodes.compare(voters, at: time(1000))
            nodes.compare(voters, at: time(2000))
            let expected: UInt64? = isSlow ? 2000 : nil
            #expect(nodes.milliseconds(of: NodeID(1), at: time(3000)) == expected, "\(milliseconds)")
        }
    }

    @Test("Every node sees a slow leader, and the verdict ends with the measurements")
    func staleVerdict() throws {
        let (cluster, leader, _) = try ready()
        for node in cluster.nodes {
            node.handle(.observed(.timings(NodeTimings(fsyncMicroseconds: node === leader ? 100_000 : 500))), at: cluster.now)
        }
        cluster.run(milliseconds: 500)
        for node in cluster.nodes { #expect(try local(node).slowMilliseconds(of: leader.node) != nil) }
        cluster.run(milliseconds: 1000)
        for node in cluster.nodes { #expect(try local(node).slowMilliseconds(of: leader.node) == nil) }
    }

    @Test("Members report their vitals, and tell a candidate what is committed")
    func election() throws {
        let cluster = try TestCluster.ready(3)
        cluster.recordsSent = true
        cluster.leader?.crash()
        try cluster.awaitLeader()
        let kinds = Set(cluster.sent.map { $0.encoded()[PeerEnvelope.headerByteCount] })
        for kind in [PeerMessage.Kind.vitals, .committed] { #expect(kinds.contains(kind.rawValue)) }
    }

    @Test("A member that was away while the leader joined is introduced to it")
    func introduction() throws {
        let (cluster, first, away) = try ready()
        away.crash()
        let new = try cluster.add(
            TestNode(NodeID(4), incarnation: 104, configured: TestCluster.configured(3), settings: TestCluster.settings))
        let token = cluster.command(.add(new.node, address: Array("node-4".utf8)), on: first)
        try cluster.run { first.commands[token] == .done }
        try cluster.settle()
        _ = cluster.command(.transferLeadership(to: new.node), on: first)
        try cluster.run { new.isLeader }
        // The transport admits only contacts.
        cluster.loses = { envelope in envelope.to == away.node && !away.contacts.contains { $0.node == envelope.from.node } }
        try away.begin(at: cluster.now)
        try cluster.settle()
        #expect(try local(away).core.leader == new.node)
    }

    @Test("Queues that fill up for lack of a leader are not reported as overload")
    func noLeader() throws {
        var settings = TestCluster.settings
        (settings.proposalCountMax, settings.readCountMax) = (1, 1)
        let cluster = try TestCluster.ready(3, settings: settings)
        let node = try #require(cluster.followers.first)
        cluster.isolated = [node.node]
        try cluster.run { node.replica?.local.core.leader == nil }
        let writes = try (0..<2).map { _ in try cluster.put("k", 1, on: node) }
        let reads = (0..<2).map { _ in cluster.read(.linearizable, on: node) }
        #expect(node.outcomes[writes[1]] == .refused(.timedOut))
        #expect(node.reads[reads[1]] == .failed(.timedOut))
    }
}
