import MetadataState
import Raft
import ReplicaCore
import Testing

@Suite("A node that is cut off from the quorum")
struct CutOffTests {
    private func ready(_ count: Int = 3) throws -> (TestCluster, TestNode, TestNode) {
        var settings = TestCluster.settings
        settings.version = .newest
        settings.quorumSilenceMilliseconds = 500
        let cluster = try TestCluster.ready(count, settings: settings)
        for node in cluster.nodes { node.handle(.wallClock(milliseconds: 1_000_000), at: cluster.now) }
        cluster.run(milliseconds: 1000)
        return (cluster, try #require(cluster.leader), try #require(cluster.followers.first))
    }

    private func cutOff(in cluster: TestCluster) -> Set<NodeID> {
        Set(cluster.nodes.filter { $0.replica?.local.isCutOff == true }.map(\.node))
    }

    private func time(_ milliseconds: Int) -> ClockReading { ClockReading.zero.adding(milliseconds: UInt64(milliseconds)) }

    @Test("It refuses what it has not sent, and doubts the rest", arguments: [false, true])
    func refusal(leads: Bool) throws {
        let (cluster, leader, follower) = try ready()
        let node = leads ? leader : follower
        cluster.isolated = [node.node]
        let (sent, read) = (try cluster.put("sent", 1, on: node), cluster.read(.linearizable, on: node))
        cluster.run(milliseconds: 530)
        #expect(cutOff(in: cluster) == [node.node])
        #expect(node.outcomes[sent] == .unknown(.timedOut))
        #expect(node.reads[read] == .failed(.cutOff))

        let (late, eventual) = (try cluster.put("late", 1, on: node), cluster.read(.eventual, on: node))
        cluster.tick()
        let applied = try #require(node.replica).local.applied
        #expect(node.outcomes[late] == .refused(.cutOff))
        #expect(node.reads[eventual] == .ready(applied))

        cluster.isolated = []
        cluster.tick()
        try cluster.putAndWait("healed", 1, on: node)
        try cluster.expectSound()
    }

    @Test(
        "A partial cut is noticed by the nodes that it disables, and only by them",
        arguments: ["mute", "deaf", "leader's link", "pair"])
    func partialCut(kind: String) throws {
        let (cluster, leader, follower) = try ready(5)
        let pair: Set<NodeID> = [leader.node, follower.node]
        switch kind {
        case "mute": cluster.loses = { $0.from.node == follower.node }
        case "deaf": cluster.loses = { $0.to == follower.node }
        case "pair": cluster.loses = { pair.contains($0.from.node) != pair.contains($0.to) }
        default: cluster.loses = { pair.contains($0.from.node) && pair.contains($0.to) }
        }
        let expected: Set<NodeID> = kind == "pair" ? pair : [follower.node]
        cluster.run(milliseconds: kind == "leader's link" ? 1000 : 550)
        for _ in 0..<200 {
            try #require(cutOff(in: cluster) == expected)
            cluster.tick()
        }
        cluster.loses = { _ in false }
        try cluster.run(upTo: 300) { cutOff(in: cluster).isEmpty }
    }

    @Test("A write waits through elections that fail, and through stalled disks", arguments: [false, true])
    func patience(isDiskSlow: Bool) throws {
        let (cluster, leader, follower) = try ready()
        let survivors = cluster.followers
        for node in survivors { node.holdsLog = isDiskSlow }
        cluster.loses = { envelope in
            if case .raft = envelope.message { return !isDiskSlow }
            return false
        }
        leader.crash()
        let write = try cluster.put("patient", 1, on: follower)
        cluster.run(milliseconds: 5000)
        #expect(follower.outcomes[write] == nil)
        cluster.loses = { _ in false }
        for node in survivors { node.releaseLog(at: cluster.now) }
        try cluster.run {
            if case .committed? = follower.outcomes[write] { return true }
            return false
        }
    }

    @Test("Followers with stalled disks do not vouch for a leader that has stepped down or vanished", arguments: [false, true])
    func stalledFollowers(vanishes: Bool) throws {
        let (cluster, leader, follower) = try ready()
        let stalled = vanishes ? cluster.followers : cluster.nodes
        for node in stalled { node.holdsLog = true }
        let write = try cluster.put("patient", 1, on: follower)
        cluster.run(milliseconds: TestCluster.settings.storageStallMilliseconds + 100)
        if vanishes { cluster.isolated = [leader.node] }
        cluster.run(milliseconds: 2000)
        #expect(follower.outcomes[write] == nil)
        for node in stalled { node.releaseLog(at: cluster.now) }
        try cluster.run {
            if case .committed? = follower.outcomes[write] { return true }
            return false
        }
    }

    @Test("A process that has just started or was frozen listens before it judges", arguments: [false, true])
    func listening(wasFrozen: Bool) {
        var watch = QuorumWatch()
        if wasFrozen { watch.look(.leader, silence: 2500, at: .zero) }
        for elapsed in stride(from: 0, through: 11_000, by: 100) {
            watch.look(.minority, silence: 2500, at: time(60_000 + elapsed))
            let isDue = elapsed >= (wasFrozen ? 2500 : 10_000)
            #expect(watch.isLost == isDue)
        }
    }

    @Test("Endpoints are announced to the other members")
    func endpoints() throws {
        let (cluster, leader, follower) = try ready()
        let endpoint = ClientEndpoint(address: Array("node:9200".utf8), usesTLS: true)
        follower.handle(.observed(.ownEndpoint(endpoint)), at: cluster.now)
        cluster.run(milliseconds: 250)
        let known = leader.replica?.local.endpoint(of: follower.node)
        #expect(known == endpoint)
    }
}
