import MetadataState
package import Raft

/// Decides the next step of `site promote` from what the members report. It keeps nothing, so any survivor can continue at any time
/// (docs/decisions/0031-sites.md).
package struct Promotion: Sendable {
    package enum Step: Hashable, Sendable {
        /// These have set their metadata aside for a founder that is gone, and must take it back.
        case recall([NodeID])
        /// These must stop following, in this order.
        case freeze([NodeID])
        /// All are frozen: the founder records its decision.
        case found
        /// The decision is made, and the survivors are restarting.
        case wait(Succession)
        case done(Succession)
    }

    package private(set) var step = Step.found
    /// The survivors, sorted by node.
    package private(set) var pledge: [Member] = []
    /// The survivor with the newest log. Meaningful for `freeze` and `found`.
    package private(set) var founder: MemberReport
    /// Every quorum includes a survivor.
    package private(set) var keepsAcknowledgedWrites = false
    /// Members that answer, and are no survivors.
    package private(set) var excluded: [NodeID] = []

    /// - Parameter others: of those in `own.members` that have answered.
    package init(survivors: [NodeID], own: MemberReport, others: [MemberReport]) throws(PromotionRefusal) {
        founder = own
        let nodes = survivors.sorted()
        try Self.check(nodes, own)
        let made = Self.succession(madeBy: nodes, own)
        if let made, own.hasState, own.leader != nil {
            step = .done(made)
            return
        }
        let all = [own] + others
        var reports: [MemberReport] = []
        for node in nodes {
            guard let member = own.members.member(node) else { throw .notMember(node) }
            guard !own.readers.contains(node) else { throw .reader(node) }
            guard let report = all.first(where: { $0.identity == member.identity }) else { throw .unreachable(node) }
            pledge.append(member)
            reports.append(report)
        }
        if let decided = made ?? all.lazy.compactMap({ Self.decision(of: $0, about: own.cluster) }).first {
            guard decided.survivors.map(\.node) == nodes else { throw .otherSurvivors(decided.survivors.map(\.node)) }
            step = .wait(decided)
            return
        }
        let members = all.filter { $0.cluster == own.cluster }
        let newest = members.max { $0.applied < $1.applied } ?? own
        try Self.requireOutage(members, newest.configuration)
        try Self.requireAgreement(on: nodes, members)
        let adrift = reports.filter { Self.isAdrift($0, among: all) }
        guard adrift.isEmpty else {
            step = .recall(adrift.map(\.node))
            return
        }
        for report in reports where report.cluster != own.cluster || !report.standing.mayFreeze(with: nodes, in: own.cluster) {
            throw .busy(report.node)
        }
        founder = try Self.founder(among: reports)
        excluded = members.map(\.node).filter { !nodes.contains($0) }.sorted()
        let lost = newest.configuration.members.filter { !nodes.contains($0) }
        keepsAcknowledgedWrites = !newest.configuration.isQuorum(holders: lost) && !founder.isChangingMembers
        let unfrozen = reports.filter { $0.isRunning || $0.standing.survivors.map(\.node) != nodes }
        if !unfrozen.isEmpty { step = .freeze(unfrozen.map(\.node)) }
    }

    /// What can be refused before any other node is asked.
    package static func check(_ survivors: [NodeID], _ own: MemberReport) throws(PromotionRefusal) {
        guard !survivors.isEmpty, Set(survivors).count == survivors.count else { throw .invalidSurvivors }
        if case .superseded(let successor) = own.standing { throw .superseded(by: successor) }
        guard survivors.contains(own.node) else { throw .notSurvivor(own.node) }
        guard own.cluster != nil, !own.members.isEmpty else { throw .noState }
        guard !own.hasState || own.version >= .sites else { throw .olderVersion }
    }

    /// The promotion that this very command has made. Once the voters have moved elsewhere, the same survivors mean a new one.
    private static func succession(madeBy nodes: [NodeID], _ own: MemberReport) -> Succession? {
        var last = own.successions.last
        if case .following(let departure) = own.standing, !own.hasState { last = departure.succession }
        guard own.isRunning, last?.survivors.map(\.node) == nodes else { return nil }
        return !own.hasState || own.configuration.isQuorum(holders: nodes) ? last : nil
    }

    private static func decision(of report: MemberReport, about cluster: ClusterID?) -> Succession? {
        if case .founding(let decided) = report.standing, decided.predecessor == cluster { return decided }
        return report.succession(of: cluster)
    }

    private static func requireOutage(_ members: [MemberReport], _ configuration: Configuration) throws(PromotionRefusal) {
        for report in members {
            if let leader = report.leader { throw .leaderAnswers(leader, to: report.node) }
        }
        let voters = members.filter { $0.isRunning && configuration.hasVoter($0.node) }.map(\.node).sorted()
        if !voters.isEmpty, configuration.isQuorum(holders: voters) { throw .quorumAnswers(voters) }
    }

    /// A promotion that has begun can only go on without survivors that no longer answer.
    private static func requireAgreement(on nodes: [NodeID], _ members: [MemberReport]) throws(PromotionRefusal) {
        for report in members {
            guard case .frozen(let survivors, _) = report.standing else { continue }
            let dropsLiving = members.contains { survivors.member($0.node) != nil && !nodes.contains($0.node) }
            if dropsLiving || !report.standing.mayFreeze(with: nodes, in: report.cluster) {
                throw .otherSurvivors(survivors.map(\.node))
            }
        }
    }

    private static func isAdrift(_ report: MemberReport, among all: [MemberReport]) -> Bool {
        guard case .following(let departure) = report.standing, departure.end != nil, report.isRunning else { return false }
        return !all.contains { $0.cluster == report.cluster && $0.hasState }
    }

    private static func founder(among reports: [MemberReport]) throws(PromotionRefusal) -> MemberReport {
        let end = reports.filter(\.hasState).map(\.end).max()
        let newest = reports.filter { $0.hasState && $0.end == end }
        guard let first = newest.first else { throw .noState }
        guard let sound = newest.first(where: { !$0.isDamaged }) else { throw .damagedFounder(first.node) }
        return sound
    }
}
