import MetadataState
import PromotionCore
import Raft
import ReplicaCore
import Replication

/// The result of ``ReplicatedMetadataEngine/promote(survivors:acceptingLoss:)``.
public struct SitePromotion: Sendable, Hashable {
    public enum Stage: Sendable, Hashable {
        /// Nothing was changed.
        case preview
        /// Reopen each survivor that ``ReplicatedMetadataEngine/needsReopening()``, and repeat the call.
        case underWay
        case done
    }

    public struct UnreadableObject: Sendable, Hashable {
        public var bucket: String
        public var key: String
    }

    public struct Loss: Sendable, Hashable {
        /// The time of the last write that is kept, in milliseconds since 1970, if the log has one.
        public var lastWriteMilliseconds: UInt64?
        /// The index of a restore whose snapshot no survivor has. It is lost, with everything after it.
        public var skippedRestoreIndex: UInt64?
        /// The number of versions and parts whose large body no survivor has.
        public var objectCount: UInt64
        /// The first 100 of them.
        public var objects: [UnreadableObject]
    }

    public var stage: Stage
    /// The survivor with the newest log.
    public var founderID: UInt64
    /// The last log entry that is kept.
    public var lastIndex: UInt64
    /// Whether the survivors have every acknowledged strong write, under the ``conditions``.
    public var keepsAcknowledgedWrites: Bool
    /// How far the founder was behind when it last heard from the leader, if that is known.
    public var lag: Duration?
    /// How long ago that was, if it is known. The old cluster may have accepted writes ever since.
    public var timeSinceLastContact: Duration?
    /// What this result takes for granted and cannot check, as sentences for an operator. It is empty if ``loss`` is `nil`.
    public var conditions: [String]
    /// The nodes other than readers that still respond, and will be superseded because they are not among the survivors.
    public var excludedIDs: [UInt64]
    /// What the survivors lack to serve everything, such as disk space. A warning never blocks the promotion.
    public var warnings: [String]
    /// It is `nil` on repeated calls once the promotion has begun.
    public var loss: Loss?
}

/// The result of ``ReplicatedMetadataEngine/rejoin(_:invitation:)``.
public struct RejoinReport: Sendable, Hashable {
    /// The number of changes that the node had and the promoted cluster lacks.
    public var lostChangeCount: Int
    /// The file that lists them, one per line, or `nil` if the node had already rejoined. Beside it, a file with the extension
    /// `.details` adds the version id and the new values of each change.
    public var lostChangesPath: String?
    /// The reasons why that list may be incomplete or too long.
    public var warnings: [String]
    /// The folders that hold the node's old metadata. Delete them when you no longer need them.
    public var setAsidePaths: [String]
}

extension ReplicatedMetadataEngine {
    /// Moves all votes and the leadership to the members in a site, without loss. The former voters become its standby.
    ///
    /// - Throws: ``MetadataError/Code/membershipRefused`` if the site is not ready, or ``MetadataError/Code/busy``. After
    ///   ``MetadataError/Code/outcomeUnknown``, repeat the call.
    public func switchSite(to site: String) async throws(MetadataError) { try await carryOut(.switchSite(site)) }

    /// Makes a new cluster of the survivors after the quorum is lost for good. Stop the other nodes' clients first.
    ///
    /// - Parameters:
    ///   - survivors: The ids of the nodes to continue with, including this one.
    ///   - acceptingLoss: If it is `false`, the call only reports what would be lost.
    /// - Throws: ``MetadataError/Code/membershipRefused``, for example while the old leader responds. After
    ///   ``MetadataError/Code/busy`` or ``MetadataError/Code/unavailable``, repeat the call.
    public func promote(survivors: [UInt64], acceptingLoss: Bool = false) async throws(MetadataError) -> SitePromotion {
        try await promote(survivors: survivors, acceptingLoss: acceptingLoss, withoutClaim: false)
    }

    /// Like ``promote(survivors:acceptingLoss:)``, which in a cluster without sites fails if it cannot claim the bodies in an outside
    /// store. Pass `withoutClaim` only if the other nodes are stopped for good, because they could delete those bodies.
    public func promote(survivors: [UInt64], acceptingLoss: Bool, withoutClaim: Bool) async throws(MetadataError)
        -> SitePromotion
    {
        var nodes: [NodeID] = []
        for id in survivors { nodes.append(try NodeID(checking: id)) }
        do throws(PromotionRefusal) {
            return SitePromotion(
                try await replicated.promote(survivors: nodes, acceptsLoss: acceptingLoss, skipsClaim: withoutClaim))
        } catch {
            let code: MetadataError.Code =
                switch error {
                case .invalidSurvivors: .invalidArgument
                case .busy: .busy
                case .unreachable, .failed: .unavailable
                default: .membershipRefused
                }
            throw MetadataError(code, error.description)
        }
    }

    /// Whether the node continues only after you close it and open it again with the same configuration. That happens to each
    /// survivor during a promotion, and to a reader that the autopilot has removed.
    public func needsReopening() async -> Bool {
        let reason = await replicated.node.reasonOfStop()
        return reason == .reopening || reason == .removed && ClusterJoiner.isReader(replicated)
    }

    /// Makes a closed node of a superseded cluster a standby of the promoted one. It deletes nothing, and is safe to repeat.
    ///
    /// - Parameters:
    ///   - configuration: The node's own configuration. Open the node with it afterwards.
    ///   - invitation: For a member of the promoted cluster. It is tried once.
    public static func rejoin(_ configuration: EngineConfiguration, invitation: ClusterConfiguration.Invitation)
        async throws(MetadataError) -> RejoinReport
    {
        try configuration.check()
        _ = try configuration.checkedCluster()
        do {
            let done = try await Rejoining.run(configuration, invitation)
            return RejoinReport(
                lostChangeCount: done.lost?.count ?? 0, lostChangesPath: done.lost?.path, warnings: done.lost?.doubts ?? [],
                setAsidePaths: done.setAside)
        } catch { throw MetadataError(opening: error) }
    }
}

extension SitePromotion {
    fileprivate init(_ outcome: PromotionOutcome) {
        let stage: Stage =
            switch outcome.stage {
            case .preview: .preview
            case .underWay: .underWay
            case .done: .done
            }
        let loss = outcome.loss.map { loss in
            Loss(
                lastWriteMilliseconds: loss.lastEntryMilliseconds, skippedRestoreIndex: loss.skippedRestore?.rawValue,
                objectCount: loss.objectCount,
                objects: loss.objects.map { UnreadableObject(bucket: $0.bucket, key: $0.key.description) })
        }
        self.init(
            stage: stage, founderID: outcome.founder.rawValue, lastIndex: outcome.lastIndex.rawValue,
            keepsAcknowledgedWrites: outcome.keepsAcknowledgedWrites, lag: outcome.lagMilliseconds.map { .milliseconds($0) },
            timeSinceLastContact: outcome.silenceMilliseconds.map { .milliseconds($0) }, conditions: outcome.conditions,
            excludedIDs: outcome.excluded.map(\.rawValue), warnings: outcome.warnings, loss: loss)
    }
}
