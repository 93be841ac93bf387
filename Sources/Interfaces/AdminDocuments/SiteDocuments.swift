/// A site as one node sees it.
package struct SiteDocument: Codable, Sendable, Equatable {
    package static let defaultName = "default"

    package var name: String
    package var voters: [UInt64] = []
    /// Spares and standbys.
    package var learners: [UInt64] = []
    package var readers: [UInt64] = []
    package var silent: [UInt64] = []
    package var hasLeader = false
    package var plannedVoters: Int?
    /// Of the member that is least behind, which is what promoting the site would lose. Readers do not count.
    package var lagMs: UInt64?
    /// From the node that answers to the nearest other node of the site.
    package var roundTripMs: UInt64?
    /// Of the member that lacks the fewest.
    package var bodiesMissing: UInt64?
    /// It has the leader, or enough members that could take over. Nil: it has only readers, or no leader is heard.
    package var canTakeOver: Bool?
    /// What its members lack, in sentences. Nil: nothing.
    package var lacks: [String]?

    package init(name: String) {
        self.name = name
    }
}

extension SiteDocument {
    /// - Parameter plan: voters by site.
    /// - Returns: sorted by name, including the sites that only the plan names.
    package static func all(of nodes: [ClusterStatusDocument.Node], plan: [String: Int]?) -> [SiteDocument] {
        // A site that is cut off has all entries that it knows of, however many it is missing.
        let isLagKnown = nodes.contains { $0.role == "leader" && $0.isAlive }
        return Set(nodes.compactMap(\.site)).union((plan ?? [:]).keys).sorted().map { name in
            let own = nodes.filter { $0.site == name }
            let living = own.filter { $0.isAlive && $0.duty != .reader }
            var site = SiteDocument(name: name)
            site.voters = own.filter { $0.duty == .voter }.map(\.id)
            site.learners = own.filter { $0.duty == .spare || $0.duty == .standby }.map(\.id)
            site.readers = own.filter { $0.duty == .reader }.map(\.id)
            site.silent = own.filter { !$0.isAlive }.map(\.id)
            site.hasLeader = own.contains { $0.role == "leader" }
            site.plannedVoters = plan.map { $0[name] ?? 0 }
            site.lagMs = isLagKnown ? living.compactMap(\.lagMs).min() : nil
            site.roundTripMs = own.filter(\.isAlive).compactMap(\.roundTripMs).min()
            site.bodiesMissing = living.compactMap(\.bodiesMissing).min()
            let answers = own.compactMap(\.canTakeOver)
            // A site with fewer members than there are voters can still be promoted.
            let needed = min(answers.count, nodes.count { $0.duty == .voter })
            if isLagKnown, !answers.isEmpty { site.canTakeOver = site.hasLeader || answers.count(where: { $0 }) >= needed }
            let lacks = own.flatMap { $0.lacks ?? [] }.map(\.message)
            site.lacks = lacks.isEmpty ? nil : lacks
            return site
        }
    }

    /// Readers come and go, and do not count.
    package var isSilent: Bool { !(voters + learners).isEmpty && (voters + learners).allSatisfy { silent.contains($0) } }

    package var meetsPlan: Bool { voters.count == plannedVoters && !voters.contains { silent.contains($0) } }
}

/// `GET /sites`.
package struct SiteListDocument: Codable, Sendable, Equatable {
    package var nodeId: UInt64
    package var sites: [SiteDocument]
    /// Why the node that answers is not ready.
    package var reason: String?
    package var rivalClusters: [String]?
    package var epoch: String?
    package var supersedingEpoch: String?
    package var outgoingVoters: [UInt64]?

    package init(_ status: ClusterStatusDocument) {
        nodeId = status.nodeId
        sites = status.sites ?? []
        reason = status.isDraining ? "draining" : status.reason
        rivalClusters = status.rivalClusters
        (epoch, supersedingEpoch) = (status.epoch, status.supersedingEpoch)
        outgoingVoters = status.outgoingVoters
    }
}

/// The body of `POST /sites/promote`.
package struct PromotionRequest: Codable, Sendable, Equatable {
    package var survivors: [UInt64]
    package var acceptLoss: Bool
    package var withoutClaim: Bool

    package init(survivors: [UInt64], acceptLoss: Bool, withoutClaim: Bool = false) {
        self.survivors = survivors
        self.acceptLoss = acceptLoss
        self.withoutClaim = withoutClaim
    }
}

/// What a promotion would lose, and how far it is.
package struct PromotionDocument: Codable, Sendable, Equatable {
    package enum Stage: String, Codable, Sendable {
        case preview
        case underWay = "under_way"
        case done
    }

    package var stage: Stage
    package var promoted: Bool
    package var survivors: [UInt64]
    /// Nodes that answer, but were not named.
    package var excluded: [UInt64] = []
    /// What the survivors lack to serve everything. Nil: nothing is known.
    package var warnings: [String]?
    /// The survivor with the newest log.
    package var founder: UInt64
    package var lastIndex: UInt64
    package var lastEntryTime: String?
    /// When the founder last heard a leader, and how long ago that is.
    package var lastContactTime: String?
    package var sinceLastContactMs: UInt64?
    /// What the other fields take for granted.
    package var conditions: [String]?
    /// At the last contact.
    package var lagMs: UInt64?
    /// The survivors meet every quorum of the old voters.
    package var keepsAcknowledgedWrites = false
    /// The log ends before this entry, a restore whose file no survivor has.
    package var skippedRestore: UInt64?
    /// Nil once the promotion has begun.
    package var lostBodies: UInt64?
    package var lostObjectCount: UInt64?
    package var lostObjects: [LostObjectDocument] = []
    /// Of the new cluster.
    package var clusterId: String?

    package init(stage: Stage, survivors: [UInt64], founder: UInt64, lastIndex: UInt64) {
        self.stage = stage
        promoted = stage == .done
        self.survivors = survivors
        self.founder = founder
        self.lastIndex = lastIndex
    }
}

/// `GET /sites/lost`.
package struct LostBodiesDocument: Codable, Sendable, Equatable {
    /// Keeps the answer below what `rustfs-admin` accepts, even with the longest keys.
    package static let pageCountMax = 2000

    package var lostBodies: UInt64
    package var lostObjectCount: UInt64
    package var lostObjects: [LostObjectDocument]

    package init(lostBodies: UInt64, lostObjectCount: UInt64, lostObjects: [LostObjectDocument]) {
        self.lostBodies = lostBodies
        self.lostObjectCount = lostObjectCount
        self.lostObjects = lostObjects
    }
}
