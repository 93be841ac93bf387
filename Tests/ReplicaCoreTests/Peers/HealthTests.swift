import MetadataState
import Raft
import ReplicaCore
import Testing

extension TestCluster {
    /// Three nodes that exchange reports of their health.
    static func reporting() throws -> TestCluster {
        let cluster = try TestCluster.ready(3)
        for node in cluster.nodes { cluster.tellAddress(node) }
        cluster.run(milliseconds: 1000)
        return cluster
    }

    /// As the driver does at each start.
    func tellAddress(_ node: TestNode) { node.handle(.observed(.ownAddress(Array("node-\(node.node)".utf8))), at: now) }

    /// What each node says is wrong with that one.
    func problems(of node: TestNode) -> [[NodeProblem]] {
        nodes.compactMap { $0.replica?.local.problems(of: node.node, at: now).all }
    }
}

@Suite("A member with a problem is not healthy, and every node names the problem")
struct HealthTests {
    private func status(of node: TestNode, on observer: TestNode, _ cluster: TestCluster) -> PeerStatus? {
        observer.replica?.local.status(of: node.node, at: cluster.now)
    }

    /// The report that the node sends next.
    private func nextReport(of node: TestNode, _ cluster: TestCluster) throws -> HealthReport {
        cluster.recordsSent = true
        cluster.run(milliseconds: 300)
        let reports = cluster.sent.compactMap { envelope -> HealthReport? in
            if envelope.from.node == node.node, case .health(let report) = envelope.message { report } else { nil }
        }
        return try #require(reports.last)
    }

    /// Another process says this under the node's identity.
    private func impersonate(_ node: TestNode, _ report: HealthReport, _ cluster: TestCluster) {
        for other in cluster.nodes where other !== node {
            cluster.deliver(
                PeerEnvelope(cluster: nil, from: node.identity, to: other.node, toIncarnation: nil, message: .health(report)))
        }
    }

    @Test("A member that is heard, but gets nothing from the leader")
    func notReached() throws {
        let cluster = try TestCluster.reporting()
        let (leader, member) = (try #require(cluster.leader), try #require(cluster.followers.first))
        let third = try #require(cluster.followers.last)
        cluster.loses = { $0.from.node == leader.node && $0.to == member.node }
        cluster.run(milliseconds: 5000)
        for observer in [leader, third] {
            #expect(status(of: member, on: observer, cluster) == .unreachable)
            #expect(observer.replica?.local.problems(of: member.node, at: cluster.now) == [.noLeader, .notReached])
        }
        #expect(status(of: member, on: member, cluster) == .unhealthy)
        cluster.loses = { _ in false }
        cluster.run(milliseconds: 2000)
        #expect(cluster.problems(of: member) == [[], [], []])
        for isOver in [false, true] {
            #expect(leader.notes.count { $0 == .problem(member.node, .notReached, isOver: isOver) } == 1)
        }
    }

    @Test("A missing master key is known to all at once, and so is its return")
    func masterKey() throws {
        let cluster = try TestCluster.reporting()
        let member = try #require(cluster.followers.first)
        member.handle(.observed(.masterKey(isMissing: true)), at: cluster.now)
        cluster.tick()
        #expect(cluster.problems(of: member) == [[.masterKeyMissing], [.masterKeyMissing], [.masterKeyMissing]])
        #expect(cluster.nodes.allSatisfy { status(of: member, on: $0, cluster) == .unhealthy })
        member.handle(.observed(.masterKey(isMissing: false)), at: cluster.now)
        cluster.tick()
        #expect(cluster.problems(of: member) == [[], [], []])
    }

    @Test("Restarts and elections leave no problem, and nothing in the log", arguments: [false, true])
    func restarts(losingUnflushed: Bool) throws {
        let cluster = try TestCluster.reporting()
        for node in cluster.nodes + cluster.nodes {
            try cluster.putAndWait("k", 1, on: node)
            cluster.run(milliseconds: 300)
            node.crash(losingUnflushed: losingUnflushed)
            try node.begin(at: cluster.now)
            cluster.run(milliseconds: 1000)
            #expect(cluster.problems(of: node) == [[], [], []])
        }
        #expect(!cluster.nodes.flatMap(\.notes).contains { if case .problem = $0 { true } else { false } })
    }

    @Test("A process that begins with fewer starts, or with less of the log, was rolled back", arguments: [false, true])
    func rolledBack(hasLessLog: Bool) throws {
        let cluster = try TestCluster.reporting()
        let member = try #require(cluster.followers.first)
        var report = try nextReport(of: member, cluster)
        member.crash()
        report.process = ~report.process
        report.start += hasLessLog ? 1 : 0
        report.lastIndexAtStart = hasLessLog ? report.held.previous : report.held
        impersonate(member, report, cluster)
        #expect(cluster.problems(of: member) == [[.rolledBack], [.rolledBack]])
    }

    @Test("Two processes under one identity are a clone, and the original is healthy once the copy has stopped")
    func cloned() throws {
        let cluster = try TestCluster.reporting()
        let member = try #require(cluster.followers.first)
        var copy = try nextReport(of: member, cluster)
        copy.process = ~copy.process
        copy.start += 1
        try cluster.putAndWait("k", 1, on: member)
        for _ in 0..<5 {
            impersonate(member, copy, cluster)
            cluster.run(milliseconds: 300)
        }
        #expect(cluster.problems(of: member) == [[.cloned], [.cloned], [.cloned]])
        cluster.run(milliseconds: 2000)
        #expect(cluster.problems(of: member) == [[], [], []])
        // Its next start has the count that the copy had.
        member.crash()
        try member.begin(at: cluster.now)
        cluster.run(milliseconds: 1000)
        #expect(cluster.problems(of: member) == [[], [], []])
    }
}
