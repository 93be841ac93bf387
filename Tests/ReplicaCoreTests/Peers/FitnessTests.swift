import MetadataState
import Raft
import ReplicaCore
import Testing

@Suite("An unfit node does not lead while a fitter one can")
struct FitnessTests {
    private static let full = HealthObservation.lacks(.diskSpace, among: .diskSpace)
    private static let faults: [HealthObservation] = [
        .disk(isFull: true), .bodyDisk(isFailing: true), .storeDisk(isFailing: true), full,
    ]

    private func ready() throws -> (TestCluster, TestNode) {
        var settings = TestCluster.settings
        settings.version = .newest
        let cluster = try TestCluster.ready(3, settings: settings)
        for node in cluster.nodes { node.handle(.wallClock(milliseconds: 1_000_000), at: cluster.now) }
        cluster.run(milliseconds: 1000)
        return (cluster, try #require(cluster.leader))
    }

    private func observe(_ observation: HealthObservation, on nodes: [TestNode], in cluster: TestCluster) {
        for node in nodes { node.handle(.observed(observation), at: cluster.now) }
        cluster.run(milliseconds: 1000)
    }

    @Test("The leader hands over to the one fit voter, and the operator cannot move it back", arguments: faults)
    func handOver(fault: HealthObservation) throws {
        let (cluster, old) = try ready()
        let fit = cluster.followers[1]
        observe(fault, on: [old, cluster.followers[0]], in: cluster)
        #expect(cluster.leader === fit)
        let token = cluster.token()
        fit.handle(
            .ask(token, .transferLeadership(to: old.node), deadline: cluster.now.adding(milliseconds: 500)), at: cluster.now)
        cluster.run(milliseconds: 100)
        #expect("\(fit.commands[token] as Any)".contains("less fit") && cluster.leader === fit)
    }

    @Test("If all are equally unfit the leader stays, until another has much more room")
    func allFull() throws {
        let (cluster, leader) = try ready()
        let (term, roomy) = (leader.replica?.local.core.term, cluster.followers[1])
        for node in cluster.nodes { node.handle(.freeSpace(node === leader ? 1000 : 1900), at: cluster.now) }
        observe(Self.full, on: cluster.nodes, in: cluster)
        #expect(cluster.leader?.replica?.local.core.term == term)
        roomy.handle(.freeSpace(5000), at: cluster.now)
        cluster.run(milliseconds: 1000)
        #expect(cluster.leader === roomy)
    }

    @Test("An unfit voter campaigns only if it alone can win, and then hands over", arguments: [0, 1], [false, true])
    func campaign(place: Int, isAhead: Bool) throws {
        let (cluster, old) = try ready()
        let (unfit, fit) = (cluster.followers[place], cluster.followers[1 - place])
        observe(Self.full, on: [unfit], in: cluster)
        cluster.loses = { isAhead && $0.to == fit.node && $0.message.lane == .log }
        try cluster.putAndWait("a", 1, on: old)
        old.crash()
        (cluster.loses, cluster.recordsSent) = ({ _ in false }, true)
        cluster.run(milliseconds: 1500)
        let hasAsked = cluster.sent.contains {
            if case .raft(_, .vote) = $0.message { $0.from.node == unfit.node } else { false }
        }
        #expect(cluster.leader === fit && hasAsked == isAhead)
        #expect(try fit.value("a") == 1)
    }

    @Test("A leader with a stalled log hands over only if the others are a quorum", arguments: [false, true])
    func stalledLog(isOneDead: Bool) throws {
        let (cluster, leader) = try ready()
        if isOneDead { cluster.followers[0].crash() }
        leader.holdsLog = true
        _ = try cluster.put("a", 1, on: leader)
        cluster.run(milliseconds: 5000)
        #expect(cluster.leader != nil && leader.isLeader == isOneDead)
    }

    @Test("The leader stays if all logs stall, and votes that wait for slow disks still count")
    func allStalled() throws {
        let (cluster, leader) = try ready()
        let term = try #require(leader.replica).local.core.term
        for node in cluster.nodes { node.holdsLog = true }
        _ = try cluster.put("a", 1, on: leader)
        cluster.run(milliseconds: 5000)
        #expect(leader.isLeader && leader.replica?.local.fitness(of: leader.node) == .stalled)

        let survivors = cluster.followers
        for node in survivors { node.releaseLog(at: cluster.now) }
        leader.crash()
        var syncCount = 0
        while cluster.leader == nil, syncCount < 6 {
            for node in survivors { node.holdsLog = true }
            cluster.run(milliseconds: 800)
            for node in survivors { node.releaseLog(at: cluster.now) }
            cluster.deliver()
            syncCount += 1
        }
        #expect(try #require(cluster.leader?.replica).local.core.term.rawValue <= term.rawValue + 2)
    }
}
