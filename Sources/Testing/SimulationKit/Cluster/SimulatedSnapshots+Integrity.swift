import InMemoryStorage
import KeyValueStore
import MetadataState
import Raft
import ReplicaCore

/// Checks of the stores, and rebuilds. A store that is "damaged" here only fails its checks until it is replaced. Its records stay
/// right, so that every invariant about states and answers goes on holding while the node is rebuilt.
extension SimulatedSnapshots {
    func damageStore(_ node: SimulatedNode) throws(InvariantViolation) {
        guard simulation.faults.canLose(node), let local = node.process?.replica.local else { return }
        node.hasDamagedStore = true
        try simulation.feed(.checkStores(local.applied), to: node)
    }

    func checkStore(_ check: StoreCheck, _ node: SimulatedNode) throws(InvariantViolation) {
        var outcome = StoreCheck.Outcome(checking: node.store.makeSnapshot())
        try ensure(.equalStates, outcome == .sound, "the state of node \(node.id) contradicts itself: \(outcome)")
        if node.hasDamagedStore { outcome = .damaged("as the simulator wants it") }
        simulation.schedule(
            .replica(.storeChecked(check.number, outcome)), on: node, after: simulation.diskDelay(node, 500...5_000))
    }

    /// A snapshot is about to replace the state alone.
    func rebuilding(_ id: SnapshotID, _ node: SimulatedNode) {
        simulation.statistics.rebuildCount += 1
        if let mark = node.reception?.offer.mark, mark.index == id.index { simulation.checker?.installing(mark, on: node.id) }
    }
}
