import MetadataState
import PromotionCore
import Raft
import ReplicaCore
import Testing

@Suite("Rejoining as a decision")
struct RejoinerTests {
    let origin = ClusterID(1)
    let own = ClusterID(2)
    let rival = ClusterID(3)
    let third = ClusterID(4)

    private func epoch(_ second: UInt64) -> Epoch { Epoch(above: .zero, at: 1_800_000_000_000 + second * 1000, random: 0) }

    /// Of a cluster that was promoted in second 5.
    private func node(knowing fence: Fence = Fence()) -> Rejoiner {
        Rejoiner(cluster: own, epoch: epoch(5), lastRevision: epoch(5).revision + 10, ancestors: [origin], fence: fence)
    }

    private func target(_ cluster: ClusterID, _ epoch: Epoch, ignoring ignored: [ClusterID] = []) -> MemberReport {
        var report = MemberReport(NodeIdentity(NodeID(1), Incarnation(101)), cluster: cluster)
        (report.epoch, report.ignored, report.applied) = (epoch, ignored, LogIndex(9))
        let made = Succession(
            predecessor: origin, successor: cluster, fork: report.end, committed: .zero, founder: report.node, survivors: [])
        if cluster != origin { report.successions = [made] }
        return report
    }

    /// The clock is far behind. - Returns: the target's epoch afterwards, which the node's news must not outrank.
    private func join(_ node: Rejoiner, _ target: MemberReport) -> Epoch {
        guard case .follow(let succession, let raised) = node.decide(joining: target, at: 1, random: 0) else {
            Issue.record("\(refusal(node, target))")
            return .zero
        }
        var after = target
        after.epoch = raised ?? target.epoch
        after.fence = node.fence(joining: after)
        #expect(succession.successor == target.cluster && after.outranking == nil && after.fence.decided == nil)
        return after.epoch
    }

    private func refusal(_ node: Rejoiner, _ target: MemberReport) -> String {
        if case .refuse(let reason) = node.decide(joining: target, at: 1, random: 0) { reason } else { "" }
    }

    @Test("The kept cluster rises above the node's, and only once")
    func rises() {
        let raised = join(node(), target(rival, epoch(1)))
        #expect(raised > epoch(5) && raised.revision > node().lastRevision)
        #expect(join(node(), target(rival, raised)) == raised)
        #expect(join(node(), target(rival, epoch(6))) == epoch(6))
    }

    @Test("The fence counts if the state lags or cannot be read")
    func fence() {
        let mandate = Mandate(own, epoch: epoch(9))
        for fence in [Fence(served: mandate), Fence(decided: mandate)] {
            #expect(join(Rejoiner(cluster: own, epoch: .zero, fence: fence), target(rival, epoch(6))) > epoch(9))
        }
    }

    @Test("Revisions that have run ahead lift the winner's, but not its rank")
    func revisions() {
        var busy = node()
        busy.lastRevision = epoch(99).revision
        let lifted = join(busy, target(rival, epoch(6)))
        #expect(lifted.revision > busy.lastRevision && lifted > epoch(6) && lifted < epoch(7))
    }

    @Test("An ancestor must be reinstated first, unless the promotion never served")
    func ancestor() {
        #expect(refusal(node(), target(origin, .zero)).contains("--abandon \(own)"))
        #expect(join(node(), target(origin, epoch(1), ignoring: [own])) > epoch(5))
        var tentative = node(knowing: Fence(decided: Mandate(own, epoch: epoch(5))))
        tentative.isTentative = true
        #expect(join(tentative, target(origin, .zero)) == .zero)
    }

    @Test("A rejoin does not decide against a third cluster")
    func thirdCluster() {
        let stopped = node(knowing: Fence(served: Mandate(third, epoch: epoch(9))))
        #expect(refusal(stopped, target(rival, epoch(6))).contains("--abandon \(third)"))
        #expect(join(stopped, target(rival, epoch(6), ignoring: [third])) > epoch(9))
        #expect(join(stopped, target(third, epoch(9))) == epoch(9))
    }

    @Test("A cluster that was promoted without an epoch takes one only for a node that would stop it")
    func targetWithoutEpoch() {
        #expect(
            join(Rejoiner(cluster: own, epoch: .zero, lastRevision: 99, ancestors: [origin]), target(rival, .zero)) == .zero)
        #expect(join(node(knowing: Fence(served: Mandate(own, epoch: epoch(5)))), target(rival, .zero)) > epoch(5))
    }
}
