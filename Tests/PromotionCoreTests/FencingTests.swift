import MetadataState
import PromotionCore
import Raft
import ReplicaCore
import Testing

private let east = ClusterID(77 << 57)
private let west = ClusterID(88 << 57)
private let north = ClusterID(99 << 57)

private func epoch(_ time: UInt64) -> Epoch { time == 0 ? .zero : Epoch(above: .zero, at: time, random: 1) }
private func member(_ number: UInt64) -> Member { Member(NodeIdentity(NodeID(number), Incarnation(number + 100))) }

/// Every cluster but `east` was promoted from `east`, by this node.
private func node(_ number: UInt64, of cluster: ClusterID, since time: UInt64 = 0) -> MemberReport {
    var report = MemberReport(member(number).identity, cluster: cluster)
    (report.applied, report.epoch) = (LogIndex(8), epoch(time))
    report.members = [1, 2, 3].map(member)
    guard cluster != east else { return report }
    report.successions = [
        Succession(
            predecessor: east, successor: cluster, fork: report.end, committed: .zero, founder: report.node,
            survivors: [member(number)])
    ]
    return report
}

extension MemberReport {
    fileprivate func hearing(_ others: MemberReport...) -> MemberReport {
        var next = self
        next.stance = reaction(hearing: others.map(\.news), start: 1) ?? stance
        return next
    }

    /// With a clock that is far behind.
    fileprivate func reinstated(abandoning other: ClusterID?) throws -> MemberReport {
        var next = self
        next.stance = try stance.reinstated(in: cluster ?? east, abandoning: other, at: 1, random: 1)
        return next
    }

    fileprivate func promoted(to successor: ClusterID, at time: UInt64) -> MemberReport {
        let made = Succession(
            predecessor: cluster ?? east, successor: successor, fork: end, committed: .zero, founder: node, survivors: [])
        var next = self
        (next.cluster, next.successions, next.fence) = (successor, [made], founding(made, among: [], at: time).fence)
        return next.committed
    }

    fileprivate var committed: MemberReport {
        var next = self
        next.epoch = pendingEpoch ?? epoch
        return next
    }
}

@Suite("The order of the operator's decisions")
struct FencingTests {
    private let promoted = node(3, of: west, since: 100)

    @Test("Of two promotions, the later one wins once it has served")
    func rivals() {
        var later = node(2, of: north, since: 200)
        #expect(promoted.hearing(later).standing == .superseded(by: north))
        #expect(later.hearing(promoted).standing == .ordinary)
        later.isTentative = true
        #expect(promoted.hearing(later).standing == .ordinary)
    }

    @Test("A reinstatement protects at once, stops others only when it is committed, and can be reversed")
    func reversal() throws {
        let back = try node(1, of: east).hearing(promoted).reinstated(abandoning: west)
        #expect(back.hearing(promoted, node(2, of: north, since: 50)).standing == .ordinary)
        #expect(promoted.hearing(back).standing == .ordinary)
        let stopped = promoted.hearing(back.committed)
        #expect(stopped.standing == .superseded(by: east))
        #expect(try back.committed.hearing(stopped.reinstated(abandoning: east).committed).standing == .superseded(by: west))
    }

    @Test("A superseded node passes the news on, names the latest winner, and resumes when its cluster is chosen")
    func superseded() throws {
        let first = node(1, of: east).hearing(promoted)
        let second = node(2, of: east).hearing(first)
        #expect(second.standing == .superseded(by: west))
        #expect(throws: ReinstateRefusal.mustAbandon(north)) {
            try second.hearing(node(4, of: north, since: 200)).reinstated(abandoning: west)
        }
        #expect(try second.hearing(first.reinstated(abandoning: west)).standing == .ordinary)
    }

    @Test("Thawing a frozen node does not outrank the promotion that went on without it")
    func thawing() throws {
        var frozen = node(2, of: east)
        frozen.standing = .frozen(survivors: [member(2), member(3)], end: frozen.end)
        let thawed = try frozen.reinstated(abandoning: nil)
        #expect(thawed.pendingEpoch == nil && thawed.hearing(promoted).standing == .superseded(by: west))
    }

    @Test("A founder with a slow clock outranks what any survivor knows")
    func founding() {
        let made = promoted.successions[0]
        let stance = node(3, of: east).founding(made, among: [node(2, of: east, since: 500)], at: 1)
        #expect(stance.fence.rank(of: west) > epoch(500) && stance.fence.served?.cluster == east)
    }

    @Test("A stored promotion without an epoch stops only the cluster that it replaced, unless that has an epoch or gave it up")
    func withoutEpoch() throws {
        let stored = node(3, of: west)
        var old = node(1, of: east)
        #expect(old.hearing(stored).standing == .superseded(by: west))
        #expect(node(2, of: north).hearing(stored).isRunning && node(1, of: east, since: 5).hearing(stored).isRunning)
        old.ignored = [west]
        #expect(old.hearing(stored).isRunning)
        #expect(try stored.hearing(old.reinstated(abandoning: west).committed).standing == .superseded(by: east))
    }

    @Test("A node that was superseded without an epoch stays so")
    func storedSuperseded() {
        var old = node(1, of: east)
        old.standing = .superseded(by: west)
        #expect(old.hearing().standing == old.standing && old.hearing(node(2, of: east)).standing == old.standing)
    }

    @Test("Silent members are called only after a decision")
    func audience() {
        #expect(node(1, of: east).audience(Topology()) { _ in false }.isEmpty)
        #expect(node(1, of: east, since: 5).audience(Topology()) { $0 == NodeID(2) } == [member(3)])
    }

    @Test("Other keys in a store are no mandates")
    func keys() {
        let mandate = Mandate(west, epoch: epoch(100))
        #expect(Mandate(key: mandate.key) == mandate)
        for key in ["", "88", "1-2/88", "1-2-3/x", "1-2-3/88/9", "\(UInt64.max)-2-3/88"] { #expect(Mandate(key: key) == nil) }
    }
}

@Suite("Abandoning a cluster whose founder's clock was ahead")
struct RetakingTests {
    private let ahead = node(3, of: east).promoted(to: west, at: 9000)
    /// It has never heard from `ahead`.
    private let back: MemberReport

    init() throws { back = try node(1, of: east).reinstated(abandoning: west).committed }

    private func expectWin(of winner: MemberReport, over loser: MemberReport) {
        let informed = winner.hearing(loser).committed
        #expect(informed.isRunning && !loser.hearing(informed).isRunning)
    }

    /// The target after the node has rejoined it.
    private func joined(_ target: MemberReport, by rejoiner: Rejoiner) -> MemberReport {
        var next = target
        if case .follow(_, let raised?) = rejoiner.decide(joining: target, at: 2, random: 2) { next.epoch = raised }
        #expect(next.epoch > target.epoch)
        return next
    }

    @Test("The decision is retaken once, after a call or a read of a store")
    func retakes() {
        expectWin(of: back, over: ahead)
        let retaken = back.hearing(ahead)
        #expect(retaken.rank.revision > ahead.epoch.revision && retaken.hearing(ahead) == retaken)
        #expect(back.reaction(hearing: [News(Fence(served: ahead.news.fence.served))], start: 1) == retaken.stance)
        #expect(!back.hearing(node(2, of: east).promoted(to: north, at: 9000)).isRunning)
    }

    @Test("It holds on peers that have only heard of it")
    func peers() throws {
        expectWin(of: node(2, of: east).hearing(try node(1, of: east).reinstated(abandoning: west)), over: ahead)
        // Its fence holds only one served mandate, so it depends on a member of the quorum that has committed the epoch.
        let lagging = node(2, of: east).hearing(back).hearing(ahead)
        #expect(lagging.hearing(back.hearing(lagging)).isRunning)
        let stopped = node(2, of: east).hearing(ahead)
        #expect(!stopped.isRunning && stopped.hearing(back.hearing(stopped)).isRunning)
    }

    @Test("A promotion of the reinstated nodes beats the abandoned cluster, and the nodes that it left behind")
    func promotion() {
        let next = back.promoted(to: north, at: 1)
        expectWin(of: next, over: ahead)
        expectWin(of: next, over: back.hearing(ahead).committed)
        #expect(!back.hearing(next).hearing(ahead).hearing().isRunning)
    }

    @Test("A later decision for the abandoned cluster wins")
    func reversal() throws {
        let rejoined = joined(ahead, by: Rejoiner(cluster: east, epoch: back.epoch))
        for chosen in [rejoined, try ahead.reinstated(abandoning: east).committed] {
            expectWin(of: chosen, over: back)
            expectWin(of: chosen, over: back.hearing(ahead).committed)
        }
    }

    @Test("A rejoin that only lifts revisions is no such decision")
    func liftedRevisions() {
        let lifted = joined(ahead, by: Rejoiner(cluster: east, epoch: .zero, lastRevision: 1 << 50))
        expectWin(of: back, over: lifted)
        expectWin(of: node(2, of: east).hearing(back.hearing(ahead)), over: lifted)
    }

    @Test("Two clusters that list each other as abandoned do not keep outbidding each other")
    func mutual() {
        var other = ahead
        other.ignored = [north]
        expectWin(of: back.promoted(to: north, at: 1), over: other)
    }
}
