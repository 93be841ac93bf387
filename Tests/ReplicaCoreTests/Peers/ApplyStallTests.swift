import MetadataState
import Raft
import ReplicaCore
import Testing

@Suite("A node whose applier has stalled")
struct ApplyStallTests {
    private func ready(_ count: Int = 3) throws -> (TestCluster, TestNode) {
        var settings = TestCluster.settings
        settings.version = .newest
        settings.applyStallMilliseconds = 600
        settings.lagMillisecondsMax = 400
        settings.backlogByteCountMax = 2000
        let cluster = try TestCluster.ready(count, settings: settings)
        for node in cluster.nodes { node.handle(.wallClock(milliseconds: 1_000_000), at: cluster.now) }
        cluster.run(milliseconds: 1000)
        return (cluster, try #require(cluster.leader))
    }

    /// When an applier that never finishes entries 2 and 3 is called stalled, in seconds.
    private func verdict(isRestoring: Bool = false, pause: Range<UInt64> = 0..<0, others: (UInt64) -> UInt64) -> UInt64? {
        var watch = ApplyWatch(patience: 3000)
        for tenth in UInt64(0)..<3000 where !pause.contains(tenth / 10) {
            watch.look(
                applied: LogIndex(1), handed: LogIndex(3), isRestoring: isRestoring, isBehind: false,
                othersApplied: LogIndex(others(tenth / 10)), at: ClockReading.zero.adding(milliseconds: tenth * 100))
            if watch.isStalled { return (tenth + 5) / 10 }
        }
        return nil
    }

    @Test("The patience allows for long entries, restores and pauses")
    func patience() {
        #expect(verdict { _ in 3 } == 3)
        #expect(verdict { _ in 2 } == nil)
        #expect(verdict { $0 < 20 ? 1 : 3 } == 40)
        #expect(verdict { $0 < 200 ? 1 : 3 } == 260)
        #expect(verdict(isRestoring: true) { _ in 3 } == 60)
        #expect(verdict(pause: 1..<101) { _ in 3 } == 103)
    }

    @Test("A snapshot that waits for the applier does not hide a stall, and a slow installation is none", arguments: [1, 3])
    func snapshotArrives(appliedLater: UInt64) {
        var watch = ApplyWatch(patience: 3000)
        for tenth in UInt64(0)..<50 {
            let isInstalling = tenth >= 10
            watch.look(
                applied: LogIndex(tenth < 20 ? 1 : appliedLater), handed: isInstalling ? nil : LogIndex(3), isRestoring: false,
                isBehind: isInstalling, othersApplied: LogIndex(9), at: ClockReading.zero.adding(milliseconds: tenth * 100))
        }
        #expect(watch.isStalled == (appliedLater == 1))
    }

    @Test("A leader hands over once, and refuses requests until it applies again")
    func handOver() throws {
        let (cluster, old) = try ready()
        old.holdsApply = true
        let write = try cluster.put("a", 1, on: old)
        cluster.tick()
        let read = cluster.read(.linearizable, on: old)
        cluster.run(milliseconds: 1200)
        let next = try #require(cluster.leader)
        let local = try #require(next.replica).local
        #expect(next.node != old.node)
        #expect(old.outcomes[write] == .unknown(.timedOut))
        #expect(old.reads[read] == .failed(.cutOff))
        #expect(local.isApplyStalled(on: old.node))

        let late = try cluster.put("b", 1, on: old)
        _ = cluster.command(.transferLeadership(to: old.node), on: next)
        cluster.run(milliseconds: 3000)
        #expect(old.outcomes[late] == .refused(.cutOff))

        old.releaseApply(at: cluster.now)
        cluster.run(milliseconds: 50)
        try cluster.putAndWait("c", 1, on: old)
        #expect(cluster.leader?.replica?.local.core.term == local.core.term)
        try cluster.expectSound()
    }

    @Test("If all are stuck, the leader stays and its log stops growing", arguments: [1, 3])
    func allStuck(count: Int) throws {
        let (cluster, leader) = try ready(count)
        let before = try #require(leader.replica).local.core
        for node in cluster.nodes { node.holdsApply = true }
        for value in UInt64(1)...60 {
            _ = try cluster.put("a", value, on: leader)
            cluster.run(milliseconds: 40)
        }
        let after = try #require(leader.replica).local.core
        #expect(after.softState == before.softState)
        #expect(after.lastIndex < before.lastIndex + 30)
        #expect(cluster.nodes.allSatisfy { $0.replica?.local.isCutOff == false })
        for node in cluster.nodes { node.releaseApply(at: cluster.now) }
        try cluster.run { try leader.value("a") == 60 }
    }

    @Test("A follower's log stops growing, and catches up later")
    func follower() throws {
        let (cluster, leader) = try ready()
        let node = try #require(cluster.followers.first)
        node.holdsApply = true
        for value in UInt64(1)...60 {
            try cluster.putAndWait("a", value, on: leader)
            cluster.run(milliseconds: 20)
        }
        let local = try #require(node.replica).local
        #expect(local.isCutOff)
        #expect(local.core.lastIndex < local.applied + 30)
        node.releaseApply(at: cluster.now)
        try cluster.run { try node.value("a") == 60 }
    }

    @Test("It leads for a moment if no other survivor has the whole log")
    func onlyCandidate() throws {
        let (cluster, leader) = try ready()
        let (stalled, other) = (cluster.followers[0], cluster.followers[1])
        stalled.holdsApply = true
        try cluster.putAndWait("a", 1, on: leader)
        try cluster.run { stalled.replica?.local.isCutOff == true }
        cluster.isolated = [other.node]
        try cluster.putAndWait("a", 2, on: leader)
        leader.crash()
        cluster.isolated = []
        try cluster.run { other.isLeader }
        try cluster.putAndWait("a", 3, on: other)
    }
}
