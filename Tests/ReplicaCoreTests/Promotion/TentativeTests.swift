import InMemoryStorage
import KeyValueStore
import MetadataState
import PromotionCore
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

@Suite("A promoted cluster before its second voter")
struct TentativeTests {
    @Test("The founder serves nothing and reaps nobody until the command gives a vote, which needs no bodies")
    func waiting() throws {
        let old = try TestCluster.east()
        var plan = TestCluster.quickPlan()
        plan.reapAfter = plan.replaceAfter
        try old.change(.setPlan(plan))
        try old.settle()
        let store = old.nodes[0].store
        var machine = try #require(old.nodes[0].machine)
        let made = Succession(
            predecessor: try #require(machine.state.cluster), successor: ClusterID(88),
            fork: LogEnd(term: machine.state.term, index: machine.appliedIndex), committed: machine.appliedIndex,
            founder: NodeID(1), survivors: machine.state.members)
        let transaction = store.makeTransaction()
        try machine.refound(made, at: 1000, lacking: [], in: transaction)
        try store.commit(transaction, durability: .synced)

        let (cluster, settings) = (TestCluster(), TestCluster.settings(inSite: "east"))
        let founder = try cluster.add(TestNode(NodeID(1), incarnation: 101, configured: [], settings: settings, store: store))
        try cluster.run { founder.isLeader }
        let write = cluster.propose(try TestOperations.put("early", 1), on: founder)
        let read = cluster.read(.linearizable, on: founder)
        cluster.run(milliseconds: 3 * plan.reapAfter)
        try cluster.run { founder.outcomes[write] != nil && founder.reads[read] != nil }
        #expect(founder.outcomes[write] == .refused(.timedOut) && founder.reads[read] == .failed(.timedOut))
        #expect(try cluster.answer(to: .changeTopology(.setPlan(nil)), on: founder) != .done)
        #expect(cluster.leadersTopology.pendingVoters == [NodeID(2), NodeID(3)])

        try cluster.add(TestNode(NodeID(2), incarnation: 102, configured: [], settings: settings))
        cluster[2].handle(.bodies(BodyReport(missingCount: 1, missingByteCount: 9, index: LogIndex(.max))), at: cluster.now)
        var earlyReads: [RequestToken] = []
        try cluster.run {
            if cluster[2].replica?.local.genesis != nil { return true }
            earlyReads.append(cluster.read(.linearizable, on: cluster[2]))
            return false
        }
        cluster.run(milliseconds: 3 * plan.reapAfter)
        try cluster.run { earlyReads.allSatisfy { cluster[2].reads[$0] != nil } }
        #expect(earlyReads.allSatisfy { if case .failed? = cluster[2].reads[$0] { true } else { false } })
        #expect(founder.replica?.local.isTentative == true)
        for _ in 0..<3 {
            founder.handle(.confirmPromotion, at: cluster.now)
            cluster.run(milliseconds: 100)
        }
        try cluster.run { founder.replica?.local.isTentative == false }
        #expect(cluster.leadersConfiguration.hasVoter(NodeID(2)))
        try cluster.putAndWait("late", 2, on: founder)
        #expect(cluster.leadersConfiguration.isJoint)
        cluster[2].handle(.bodies(.whole), at: cluster.now)
        try cluster.run { !cluster.leadersConfiguration.isJoint }
    }
}
