import MetadataState
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

@Suite("A snapshot that takes long to send, unpack and catch up with")
struct LargeSnapshotTests {
    /// A cluster of one that is adding a second node, which does not finish unpacking until the test lets it.
    private struct Joining {
        let cluster: TestCluster
        let leader: TestNode
        let node: TestNode
        let token: RequestToken

        init(keyCount: Int = 30, _ adjust: (inout ReplicaSettings) -> Void = { _ in }) throws {
            var settings = SnapshotTests.settings
            settings.snapshots.unpackingBytesPerSecondMin = 1
            settings.raft.messageByteCountMax = 300
            settings.membership.catchUpMilliseconds = 1500
            adjust(&settings)
            cluster = try TestCluster.ready(1, settings: settings)
            leader = cluster.nodes[0]
            for number in 0..<keyCount { try cluster.putAndWait("k\(number)", 1, on: leader) }
            node = try cluster.add(MembershipTests.newcomer(2, settings: settings))
            node.holdsUnpacking = true
            token = cluster.command(.add(node.node, address: []), on: leader)
        }

        var base: LogIndex? { leader.replica?.local.core.baseIndex }
        var outcome: CommandOutcome? { leader.commands[token] }
        var hasFailedToSend: Bool { leader.notes.contains { if case .snapshotSendFailed = $0 { true } else { false } } }

        func awaitUnpacking() throws { try cluster.run { node.replica?.receivedShare == 1 } }

        /// Each write takes 50 ms.
        func write(_ count: Int) throws {
            for _ in 0..<count {
                try cluster.putAndWait("load", 1, on: leader)
                cluster.run(milliseconds: 50)
            }
        }

        func expectJoined() throws {
            try cluster.run { outcome != nil }
            try #require(outcome == .done)
            try cluster.settle()
            try cluster.expectSound()
        }
    }

    @Test("One snapshot is enough under load, though each phase outlasts the timeouts")
    func joinsUnderLoad() throws {
        let joining = try Joining { $0.snapshots.bytesPerSecondMax = 300 }
        let (cluster, node) = (joining.cluster, joining.node)
        try joining.write(40)
        #expect(try #require(node.replica?.receivedShare) < 1)
        let progress = try #require(joining.leader.replica?.membershipProgress)
        let (sent, total) = (try #require(progress.sentByteCount), try #require(progress.snapshotByteCount))
        #expect(0 < sent && sent < total && progress.stepMilliseconds > 1000)
        try joining.awaitUnpacking()
        try joining.write(40)
        #expect(!joining.hasFailedToSend)
        node.releaseUnpacking(at: cluster.now)
        for _ in 0..<20 {
            node.holdsLog = true
            try joining.write(1)
            cluster.run(milliseconds: 50)
            node.releaseLog(at: cluster.now)
        }
        #expect(joining.outcome == nil)
        try joining.expectJoined()
        #expect(node.installCount == 1)
        cluster.run(milliseconds: 50)
        #expect(joining.base == joining.leader.replica?.newestSnapshot?.id.index, "the log is released")
    }

    @Test("Repeating the command waits for the same join, and only a bounded number of callers do")
    func repeated() throws {
        let joining = try Joining()
        let (cluster, leader, node) = (joining.cluster, joining.leader, joining.node)
        try joining.awaitUnpacking()
        let tokens = (0..<17).map { _ in cluster.command(.add(node.node, address: []), on: leader) }
        let elsewhere = cluster.command(.add(node.node, address: [65]), on: leader)
        #expect(leader.commands[elsewhere] == .refused(.busy))
        node.releaseUnpacking(at: cluster.now)
        try joining.expectJoined()
        #expect(leader.commands[tokens[0]] == .unknown(.timedOut))
        #expect(tokens.dropFirst().allSatisfy { leader.commands[$0] == .done })
    }

    @Test("Removing the new node cancels its join and releases the log")
    func cancelled() throws {
        let joining = try Joining { $0.membership.catchUpMilliseconds = 60_000 }
        let (cluster, leader, node) = (joining.cluster, joining.leader, joining.node)
        try joining.awaitUnpacking()
        let needed = try #require(leader.replica?.newestSnapshot?.id.index)
        let other = cluster.command(.remove(leader.node, isForced: false), on: leader)
        #expect(leader.commands[other] == .refused(.busy))
        let removal = cluster.command(.remove(node.node, isForced: false), on: leader)
        try joining.write(60)
        #expect(leader.commands[removal] == .done)
        #expect(joining.outcome == .refused(.notMember(node.node)))
        #expect(try #require(joining.base) > needed)
    }

    @Test("A join continues if its cancellation is refused")
    func notCancelled() throws {
        let cluster = try TestCluster.ready(3)
        let leader = try #require(cluster.leader)
        let node = try cluster.add(MembershipTests.newcomer(4))
        node.holdsLog = true
        let join = cluster.command(.add(node.node, address: []), on: leader)
        try cluster.run { leader.replica?.membershipProgress?.step == .catchingUp }
        cluster.loses = { _ in true }
        try cluster.run { leader.replica?.local.core.peers.allSatisfy { $0.node == leader.node || !$0.isActive } == true }
        let removal = cluster.command(.remove(node.node, isForced: false), on: leader)
        #expect(leader.commands[removal] == .refused(.change(.losesQuorum(active: 1, needed: 2))))
        cluster.loses = { _ in false }
        node.releaseLog(at: cluster.now)
        try cluster.run { leader.commands[join] != nil }
        #expect(leader.commands[join] == .done)
    }

    @Test("A node that has answered may be away for longer than one with a wrong address")
    func reboots() throws {
        var settings = SnapshotTests.settings
        (settings.snapshots.bytesPerSecondMax, settings.membership.catchUpMilliseconds) = (300, 60_000)
        let cluster = try TestCluster.ready(1, settings: settings)
        let leader = cluster.nodes[0]
        for number in 0..<30 { try cluster.putAndWait("k\(number)", 1, on: leader) }
        let node = try cluster.add(MembershipTests.newcomer(2, settings: settings))
        let token = cluster.token()
        let deadline = cluster.now.adding(milliseconds: 60_000)
        leader.handle(.ask(token, .add(node.node, address: []), deadline: deadline), at: cluster.now)
        try cluster.run { node.replica?.receivedShare != nil }
        node.crash()
        cluster.run(milliseconds: 2 * settings.membership.stepMilliseconds)
        try node.begin(at: cluster.now)
        try cluster.run(upTo: 60_000) { leader.commands[token] != nil }
        #expect(leader.commands[token] == .done)
    }

    @Test("A node that restarts while it unpacks is offered the snapshot again")
    func restarts() throws {
        let joining = try Joining()
        try joining.awaitUnpacking()
        joining.node.crash()
        joining.node.holdsUnpacking = false
        try joining.node.begin(at: joining.cluster.now)
        try joining.expectJoined()
    }

    @Test("A new node that never finishes unpacking is removed")
    func hangs() throws {
        let joining = try Joining { $0.snapshots.unpackingBytesPerSecondMin = 4096 }
        try joining.cluster.run { joining.outcome != nil }
        let isRemoved = if case .refused(.didNotCatchUp)? = joining.outcome { true } else { false }
        #expect(isRemoved && joining.hasFailedToSend)
    }

    @Test("The log is kept only for a while for a node that has died")
    func dies() throws {
        let joining = try Joining { ($0.snapshots.resumeMilliseconds, $0.membership.catchUpMilliseconds) = (2000, 60_000) }
        try joining.awaitUnpacking()
        let needed = try #require(joining.leader.replica?.newestSnapshot?.id.index)
        joining.node.crash()
        try joining.write(50)
        #expect(try #require(joining.base) <= needed)
        try joining.write(40)
        #expect(try #require(joining.base) > needed)
    }

    @Test("The node starts over when the log outgrows the disk or the snapshot", arguments: ["disk", "snapshot", "neither"])
    func bounded(by limit: String) throws {
        let joining = try Joining { if limit == "snapshot" { $0.snapshots.heldExtraByteCountMax = 0 } }
        let (cluster, leader) = (joining.cluster, joining.leader)
        try joining.awaitUnpacking()
        let base = joining.base
        // These make the log grow, but not the state.
        for _ in 0..<400 { _ = cluster.propose(TestOperations.bytes(TestOperations.setUp[0]), on: leader) }
        try joining.write(5)
        leader.handle(.logSpace(spareByteCount: limit == "disk" ? 1000 : 1 << 40), at: cluster.now)
        let reasons = leader.notes.compactMap { note -> String? in
            guard case .catchUpAbandoned([joining.node.node], _, let isShortOfSpace) = note else { return nil }
            return isShortOfSpace ? "disk" : "snapshot"
        }
        #expect(reasons == (limit == "neither" ? [] : [limit]))
        #expect((joining.base == base) == (limit == "neither"))
        joining.node.releaseUnpacking(at: cluster.now)
        try joining.expectJoined()
    }

    @Test("The log that is left from an abandoned attempt does not count against the next one")
    func retries() throws {
        let joining = try Joining {
            ($0.snapshots.keptForFollowersByteCountMax, $0.membership.catchUpMilliseconds) = (20_000, 60_000)
        }
        let (cluster, leader) = (joining.cluster, joining.leader)
        try joining.awaitUnpacking()
        for count in [1000, 30] {
            for _ in 0..<count { _ = cluster.propose(TestOperations.bytes(TestOperations.setUp[0]), on: leader) }
            try joining.write(5)
            leader.handle(.logSpace(spareByteCount: 1000), at: cluster.now)
            let abandoned = leader.notes.filter { if case .catchUpAbandoned = $0 { true } else { false } }
            #expect(abandoned.count == 1)
            if count == 1000 { #expect(joining.base == leader.replica?.newestSnapshot?.id.index, "nothing is kept in vain") }
            joining.node.crash()
            try joining.node.begin(at: cluster.now)
            try joining.awaitUnpacking()
        }
        joining.node.releaseUnpacking(at: cluster.now)
        try joining.expectJoined()
    }

    @Test("A large store is checked from a checkpoint, unless there is no room for one")
    func check() {
        let check = StoreCheck(number: 1, isPaced: true, isOfFreshStore: true)
        #expect(check.outcome(recordCount: 1e3, live: { .sound }, checkpoint: { .damaged("file") }) == .sound)
        #expect(check.outcome(recordCount: 1e8, live: { .sound }, checkpoint: { .damaged("file") }) == .damaged("file"))
        #expect(check.outcome(recordCount: 1e8, live: { .sound }, checkpoint: { .failed("full") }) == .sound)
    }

    @Test("Entries before the snapshot are cut before a transfer is given up for lack of space")
    func cutsFirst() throws {
        let joining = try Joining(keyCount: 400) {
            ($0.snapshots.keptByteCount, $0.snapshots.spacingMilliseconds) = (20_000, 0)
            $0.membership.catchUpMilliseconds = 60_000
        }
        try joining.awaitUnpacking()
        let (cluster, leader) = (joining.cluster, joining.leader)
        try joining.write(40)
        let base = try #require(joining.base)
        leader.handle(.logSpace(spareByteCount: 1000), at: cluster.now)
        #expect(try #require(joining.base) > base)
        #expect(!leader.notes.contains { if case .catchUpAbandoned = $0 { true } else { false } })
    }

    @Test("Reusable segments count as spare, and are given back before large bodies are refused")
    func space() {
        let tight = LogSpace(free: 250, reusable: 1000, reserved: 100)
        #expect(tight.isTight && tight.spareByteCount == 1050)
        #expect(LogSpace(free: 50, reusable: 100, reserved: 100).spareByteCount == 0)
        #expect(!LogSpace(free: .max, reusable: 1000, reserved: 100).isTight)
    }

    @Test("Entries that are not applied yet do not make a snapshot urgent")
    func backlog() throws {
        var settings = TestCluster.settings
        settings.snapshots.urgentByteCount = 3000
        let cluster = try TestCluster.ready(3, settings: settings)
        let (leader, slow) = (try #require(cluster.leader), cluster.followers[0])
        slow.holdsApply = true
        for number in 0..<60 { try cluster.putAndWait("k\(number)", 1, on: leader) }
        cluster.run(milliseconds: 300)
        #expect(slow.replica?.newestSnapshot == nil)
        slow.releaseApply(at: cluster.now)
        #expect(slow.replica?.newestSnapshot != nil)
    }
}
