package import MetadataState
package import Raft
package import ReplicaCore

/// What one call of `site promote` has found or done.
package struct PromotionOutcome: Sendable {
    package enum Stage: Sendable {
        /// Nothing was changed.
        case preview
        /// The survivors are restarting. The caller repeats the call.
        case underWay
        case done
    }

    package var stage: Stage
    package var survivors: [NodeID]
    package var founder: NodeID
    /// The new cluster, once it is decided.
    package var cluster: ClusterID?
    /// The last entry of the old cluster that is kept.
    package var lastIndex: LogIndex
    package var keepsAcknowledgedWrites: Bool
    /// The founder's lag at its last contact with a leader, and the time since then.
    package var lagMilliseconds: UInt64?
    package var silenceMilliseconds: UInt64?
    /// Members that answer, and will be superseded because they are no survivors.
    package var excluded: [NodeID]
    package var warnings: [String]
    /// Nil: this call has not looked at the old state.
    package var loss: PromotionLoss?

    /// What the other fields take for granted, because no survivor can check it.
    package var conditions: [String] {
        guard loss != nil else { return [] }
        var all = ["The lag is that of the last contact with a leader. It says nothing about writes since then."]
        if keepsAcknowledgedWrites {
            all.append(
                "Acknowledged strong writes are kept only if the other nodes were not promoted too, no survivor runs on an older copy of its disk, and their bodies are not listed as lost. Eventual writes may be lost."
            )
        }
        return all + [
            "A large body counts as present if a survivor has its file or it is in an outside store. It is kept only if that copy is readable, which was not checked.",
            "The other nodes stop serving only when they learn of the promotion, from a peer or an outside store. Writes that they accept until then are lost.",
        ]
    }

    /// - Parameter ageMilliseconds: of the reports that `promotion` has judged.
    package init(_ stage: Stage, _ promotion: Promotion, loss: PromotionLoss? = nil, ageMilliseconds: UInt64 = 0) {
        (self.stage, self.loss, excluded) = (stage, loss, promotion.excluded)
        keepsAcknowledgedWrites = promotion.keepsAcknowledgedWrites && loss?.skippedRestore == nil
        warnings = promotion.warnings
        switch promotion.step {
        case .follow(_, let made), .confirm(let made), .wait(let made), .done(let made):
            (survivors, founder, lastIndex) = (made.survivors.map(\.node), made.founder, made.fork.index)
            cluster = made.successor
        case .recall, .freeze, .found:
            (survivors, founder) = (promotion.pledge.map(\.node), promotion.founder.node)
            lastIndex = loss?.skippedRestore.map { LogIndex(max($0.rawValue, 1) - 1) } ?? promotion.founder.end.index
            lagMilliseconds = promotion.founder.lagMilliseconds
            silenceMilliseconds = promotion.founder.silenceMilliseconds.map { $0 + min(ageMilliseconds, .max - $0) }
        }
    }
}

/// What the founder finds when it applies its whole log to a copy of its state.
package struct PromotionLoss: Hashable, Sendable {
    /// Enough to judge by. `site lost` lists all of them afterwards.
    package static let listedCountMax = 100

    /// The time of the last write, in milliseconds UTC; nil: the log has none.
    package var lastEntryMilliseconds: UInt64?
    /// This entry restores a snapshot file that no survivor has, so the log is kept only up to the entry before it.
    package var skippedRestore: LogIndex?
    /// Bodies that no survivor has, and the objects that need them.
    package var bodyCount: UInt64 = 0
    package var objectCount: UInt64 = 0
    package var objects: [LostObject] = []

    package init() {}
}

package enum PromotionRefusal: Error, Hashable, Sendable, CustomStringConvertible {
    case invalidSurvivors
    case notSurvivor(NodeID)
    case notMember(NodeID)
    case reader(NodeID)
    case unreachable(NodeID)
    case leaderAnswers(NodeID, to: NodeID)
    case leaderReturned(NodeID)
    case rivalServes(NodeID)
    case abandoned(NodeID)
    case quorumAnswers([NodeID])
    case otherSurvivors([NodeID])
    case superseded(by: ClusterID)
    case damagedFounder(NodeID)
    case noState
    case busy(NodeID)
    /// A step has failed on that node. Earlier steps stand.
    case failed(NodeID, String)

    /// The request is wrong whatever state the cluster is in.
    package var isInvalid: Bool { self == .invalidSurvivors }

    /// For the admin API. Only a request that was `Refused` cannot succeed in a moment.
    package var code: String {
        switch self {
        case .busy: "Busy"
        case .unreachable: "NodeUnreachable"
        default: "Refused"
        }
    }

    package var description: String {
        func list(_ nodes: [NodeID]) -> String { nodes.map { "\($0.rawValue)" }.joined(separator: ",") }
        return switch self {
        case .invalidSurvivors: "Name at least one survivor, and each only once."
        case .notSurvivor(let node):
            "Node \(node) received this request, but is not one of the survivors. Send it to a survivor."
        case .notMember(let node):
            "Node \(node) is not a member of this cluster. If it joined recently, this node may not know: send the command to it."
        case .reader(let node): "Node \(node) is a reader. It holds no bodies and cannot vote, so it cannot be a survivor."
        case .unreachable(let node): "Node \(node) does not answer. Start it, or leave it out of the survivors."
        case .leaderAnswers(let leader, let node):
            "The cluster still has a leader: node \(leader)\(leader == node ? "" : ", which node \(node) hears"). To move a working cluster, use `site switch`."
        case .leaderReturned(let leader):
            "The old cluster has a leader again: node \(leader). Either stop its nodes and repeat the command, or keep it and run `rustfs-metadata reinstate` on the frozen nodes. See docs/troubleshooting/promotion.md."
        case .rivalServes(let node):
            "Node \(node) serves another cluster that was promoted from the same one. Either stop that cluster and repeat the command, or keep it and rejoin these nodes to it."
        case .abandoned(let founder):
            "The other survivors have gone on without node \(founder), so the cluster that it founded will never serve. Stop it, and rejoin it to their cluster. If that cluster is lost, stop them instead and promote node \(founder) alone."
        case .quorumAnswers(let voters):
            "A quorum of the voters answers (\(list(voters))), so the cluster can elect a leader without a promotion."
        case .otherSurvivors(let nodes):
            "This cluster is already being promoted, or was promoted, with the survivors \(list(nodes)). Repeat that command; only nodes that no longer answer may be left out. If that is refused too, stop the frozen nodes, run `rustfs-metadata reinstate` on them, and begin again."
        case .superseded(let successor):
            "This node's cluster was superseded by cluster \(successor). \(StopReason.advice(supersededBy: successor))."
        case .damagedFounder(let node):
            "Node \(node) has the newest log, but its store is damaged. Stop it and leave it out of the survivors, which loses the entries that only it has."
        case .noState: "The survivors have not received the cluster's metadata yet, so there is nothing to promote."
        case .busy(let node): "Node \(node) is in the middle of another step of a promotion. Repeat the command."
        case .failed(let node, let reason): "A step failed on node \(node): \(reason). Repeat the command to continue."
        }
    }
}
