import PromotionCore
import Raft
import ReplicaCore
import Testing

/// Cluster 2 was promoted from cluster 1 at entry 10 of term 2, and knew entry 8 as committed.
private func shared(with target: UInt64, _ successions: [Succession]) -> [UInt64]? {
    let origin = Predecessor(
        cluster: ClusterID(1), members: [], forkIndex: LogIndex(10), forkTerm: Term(2), committedIndex: LogIndex(8))
    let history = SharedHistory(
        of: ClusterID(2), predecessors: [origin], log: StoredLog(), with: ClusterID(target), successions: successions)
    return history.map { [$0.certain.rawValue, $0.possible.rawValue] }
}

private func promotion(of old: UInt64, to new: UInt64, term: UInt64, index: UInt64) -> Succession {
    Succession(
        predecessor: ClusterID(old), successor: ClusterID(new), fork: LogEnd(term: Term(term), index: LogIndex(index)),
        committed: LogIndex(5), founder: NodeID(1), survivors: [])
}

@Suite("Where a node's history parts from that of the cluster that it rejoins")
struct SharedHistoryTests {
    @Test("Rivals that were promoted in one term share the shorter log")
    func rivals() {
        let earlier = promotion(of: 1, to: 3, term: 2, index: 7)
        #expect(shared(with: 3, [earlier]) == [7, 7])
        #expect(shared(with: 4, [earlier, promotion(of: 3, to: 4, term: 3, index: 99)]) == [7, 7])
        #expect(shared(with: 3, [promotion(of: 1, to: 3, term: 2, index: 12)]) == [10, 10])
    }

    @Test("Across terms, only what both knew as committed is certain")
    func terms() { #expect(shared(with: 3, [promotion(of: 1, to: 3, term: 3, index: 12)]) == [5, 10]) }

    @Test("A reinstated cluster may have replaced the entries that were not committed")
    func reinstated() { #expect(shared(with: 1, []) == [8, 10]) }

    @Test("Clusters without a common ancestor share nothing")
    func strangers() { #expect(shared(with: 9, [promotion(of: 8, to: 9, term: 2, index: 10)]) == nil) }
}
