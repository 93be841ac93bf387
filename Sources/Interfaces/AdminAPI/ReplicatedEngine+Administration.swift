package import AdminDocuments
import BodyReplication
import Engines
import MetadataState
import PromotionCore
package import Raft
package import ReplicaCore
package import Replication

extension ReplicatedEngine: ClusterAdministration {
    package func clusterStatus() async -> ClusterStatusDocument { document(of: await node.status()) }

    package func document(of status: RaftNodeStatus) -> ClusterStatusDocument {
        var document = ClusterStatusDocument(status, bodies: keeper.status)
        document.bodies.held = bodies.heldCount
        if let advice = restoreWaitAdvice { document.addRestoreWait(advice) }
        document.addTopology(status, at: clusterTime)
        let rivals = node.rivals.map { "\($0)" }
        document.rivalClusters = rivals.isEmpty ? nil : rivals
        let epoch = status.topology.epoch
        document.epoch = epoch == .zero ? nil : "\(epoch)"
        if status.state == .stopped, let served = node.fence.served, served.epoch > epoch,
            document.clusterId != "\(served.cluster)"
        {
            document.supersedingEpoch = "\(served.epoch)"
        }
        return document
    }

    package func perform(_ command: OperatorCommand, timeoutMilliseconds: UInt64) async -> CommandOutcome {
        await ask(command, timeoutMilliseconds: timeoutMilliseconds)
    }

    package func checkStores(at index: LogIndex, timeoutMilliseconds: UInt64) async -> [NodeID: StoreVerdict] {
        await node.checkStores(at: index, timeoutMilliseconds: timeoutMilliseconds)
    }

    package var clusterTime: UInt64 { time.now }

    package func topology() async -> Topology { await node.status().topology }

    package func catchUp() async throws(AdminError) {
        do throws(EngineError) { _ = try await view(.linearizable) } catch { throw AdminError(error, ifUnknown: "Try again.") }
    }
}
