package import AdminAPI
package import AdminDocuments
import BodyReplication
import Engines
import MetadataState
import NIOHTTP1
package import Raft
package import ReplicaCore
import Replication
import TextFormats

extension ReplicatedEngine: ClusterAdministration {
    package func clusterStatus() async -> ClusterStatusDocument { document(of: await node.status()) }

    func document(of status: RaftNodeStatus) -> ClusterStatusDocument {
        var document = ClusterStatusDocument(status, bodies: keeper.status)
        document.bodies.held = bodies.heldCount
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

    package func checkStores(at index: LogIndex, timeoutMilliseconds: UInt64) async -> [NodeID: StoreVerdict]? {
        await node.checkStores(at: index, timeoutMilliseconds: timeoutMilliseconds)
    }

    package var clusterTime: UInt64 { time.now }

    package func topology() async -> Topology { await node.status().topology }

    package func catchUp() async throws(AdminError) {
        do throws(EngineError) { _ = try await view(.linearizable) } catch { throw AdminError(error, ifUnknown: "Try again.") }
    }
}

extension ReplicatedEngine: PromotionAdministration {
    package func promote(_ request: PromotionRequest) async throws(AdminError) -> PromotionDocument {
        do throws(PromotionRefusal) {
            let survivors = request.survivors.map { NodeID($0) }
            return PromotionDocument(try await promote(survivors: survivors, acceptsLoss: request.acceptLoss), at: clusterTime)
        } catch {
            let message = error.description.asSentence
            throw error.isInvalid
                ? AdminError.malformed(message) : AdminError(.conflict, error.code, message)
        }
    }

    package func lostBodies() async throws(AdminError) -> LostBodiesDocument {
        do throws(EngineError) {
            let loss = try await keeper.findLoss(survivors: nil)
            return LostBodiesDocument(
                lostBodies: UInt64(loss.bodyCount), lostObjectCount: UInt64(loss.objects.count),
                lostObjects: loss.objects.map { LostObjectDocument(dating: $0) })
        } catch { throw AdminError(error, ifUnknown: "Try again.") }
    }
}

extension PromotionDocument {
    fileprivate init(_ outcome: PromotionOutcome, at now: UInt64) {
        let stage: Stage =
            switch outcome.stage {
            case .preview: .preview
            case .underWay: .underWay
            case .done: .done
            }
        self.init(
            stage: stage, survivors: outcome.survivors.map(\.rawValue), founder: outcome.founder.rawValue,
            lastIndex: outcome.lastIndex.rawValue)
        (lagMs, keepsAcknowledgedWrites) = (outcome.lagMilliseconds, outcome.keepsAcknowledgedWrites)
        excluded = outcome.excluded.map(\.rawValue)
        warnings = outcome.warnings.isEmpty ? nil : outcome.warnings
        clusterId = outcome.cluster.map { "\($0)" }
        sinceLastContactMs = outcome.silenceMilliseconds
        lastContactTime = sinceLastContactMs.map { ISODate.text(milliseconds: now - min(now, $0)) }
        guard let loss = outcome.loss else { return }
        conditions = outcome.conditions
        lastEntryTime = loss.lastEntryMilliseconds.map { ISODate.text(milliseconds: $0) }
        skippedRestore = loss.skippedRestore?.rawValue
        lostBodies = UInt64(loss.bodyCount)
        lostObjectCount = UInt64(loss.objectCount)
        lostObjects = loss.objects.map { LostObjectDocument(dating: $0) }
    }
}

extension LostObjectDocument {
    fileprivate init(dating lost: LostObject) {
        self.init(lost)
        modified = ISODate.text(milliseconds: lost.modifiedMilliseconds)
    }
}
