import MetadataState
package import Raft
package import ReplicaCore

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
        /// These are frozen, and must join the tentative cluster.
        case follow([NodeID], Succession)
        /// The old cluster is still down, so the founder may give the first vote.
        case confirm(Succession)
        /// The decision is made, and the survivors are restarting.
        case wait(Succession)
        case done(Succession)
    }

    private static let olderNodesWarning =
        "The other nodes may run a release before 1.0.0, which a promotion does not stop. Keep them stopped until you have upgraded them."

    package private(set) var step = Step.found
    /// The survivors, sorted by node.
    package private(set) var pledge: [Member] = []
    /// The survivor with the newest log. Meaningful for `freeze` and `found`.
    package private(set) var founder: MemberReport
    /// Every quorum includes a survivor.
    package private(set) var keepsAcknowledgedWrites = false
    /// Members other than readers that answer, and are no survivors.
    package private(set) var excluded: [NodeID] = []
    /// What the survivors lack to serve everything, in sentences. It never blocks a promotion, which may be the only way left.
    package private(set) var warnings: [String] = []

    /// - Parameter others: of those in `own.members` that have answered, and of the former members if `own` is tentative.
    package init(survivors: [NodeID], own: MemberReport, others: [MemberReport]) throws(PromotionRefusal) {
        founder = own
        let nodes = survivors.sorted()
        try Self.check(nodes, own)
        let all = [own] + others
        let informed = own.knowing(others.map(\.news))
        let members = all.filter { $0.cluster == own.cluster }
        let newest = members.max { $0.applied < $1.applied } ?? own
        let made = Self.succession(madeBy: nodes, own, newest.configuration)
        if let made, own.hasState, own.leader != nil, !own.isTentative {
            step = .done(made)
            return
        }
        var reports: [MemberReport] = []
        for node in nodes {
            guard let member = own.members.member(node) else { throw .notMember(node) }
            guard !own.readers.contains(node) else { throw .reader(node) }
            guard let report = all.first(where: { $0.identity == member.identity }) else { throw .unreachable(node) }
            pledge.append(member)
            reports.append(report)
            if report.lacks != 0 { warnings += Lacks(rawValue: report.lacks).sentences(about: node) }
        }
        if own.hasState, own.version < .oldestServed { warnings.append(Self.olderNodesWarning) }
        let tentative = try Self.tentativeSuccession(of: reports, among: all)
        if let tentative, nodes.allSatisfy({ tentative.survivors.member($0) != nil }) {
            let late = reports.filter { $0.cluster == tentative.predecessor && $0.reaction(among: reports, start: 0) != nil }
            guard late.isEmpty else {
                step = .follow(late.map(\.node), tentative)
                return
            }
        }
        if let decided = made ?? all.compactMap({ Self.decision(of: $0, binding: informed, nodes) }).first {
            guard decided.isContinued(by: nodes) else { throw .otherSurvivors(decided.survivors.map(\.node)) }
            try Self.requireProspect(of: decided, all)
            // A node without a state does not know the old members, so it has not asked them.
            step = tentative?.successor == decided.successor && own.hasState ? .confirm(decided) : .wait(decided)
            return
        }
        if own.hasState, let winner = informed.outranking { throw .superseded(by: winner.cluster) }
        if own.givesUpWaiting(with: nodes), let begun = own.successions.last {
            try Self.requireProspect(of: begun, all)
            if others.contains(where: { begun.survivors.member($0.node) != nil }) {
                throw .otherSurvivors(begun.survivors.map(\.node))
            }
        } else {
            try Self.requireOutage(members, newest.configuration)
        }
        try Self.requireAgreement(on: nodes, members)
        let adrift = reports.filter { Self.isAdrift($0, among: all) }
        guard adrift.isEmpty else {
            step = .recall(adrift.map(\.node))
            return
        }
        for report in reports where report.cluster != own.cluster || !report.standing.mayFreeze(with: nodes, in: own.cluster) {
            if let tentative { try Self.requireProspect(of: tentative, all) }
            throw .busy(report.node)
        }
        founder = try Self.founder(among: reports)
        if founder.isTentative { try Self.requireOutage(before: founder, all) }
        excluded = members.map(\.node).filter { !nodes.contains($0) && !own.readers.contains($0) }.sorted()
        let lost = newest.configuration.members.filter { !nodes.contains($0) }
        // A tentative cluster does not know what its own promotion has lost.
        keepsAcknowledgedWrites =
            !newest.configuration.isQuorum(holders: lost) && !founder.isChangingMembers && !founder.isTentative
        let unfrozen = reports.filter { $0.isRunning || $0.standing.survivors.map(\.node) != nodes }
        if !unfrozen.isEmpty { step = .freeze(unfrozen.map(\.node)) }
    }

    /// What can be refused before any other node is asked.
    package static func check(_ survivors: [NodeID], _ own: MemberReport) throws(PromotionRefusal) {
        guard !survivors.isEmpty, Set(survivors).count == survivors.count else { throw .invalidSurvivors }
        if case .superseded(let successor) = own.standing { throw .superseded(by: successor) }
        guard survivors.contains(own.node) else { throw .notSurvivor(own.node) }
        guard own.cluster != nil, !own.members.isEmpty else { throw .noState }
    }

    /// The promotion that this very command has made. Once the voters have moved elsewhere, the same survivors mean a new one.
    private static func succession(madeBy nodes: [NodeID], _ own: MemberReport, _ configuration: Configuration) -> Succession? {
        var last = own.successions.last
        if case .following(let departure) = own.standing, !own.hasState { last = departure.succession }
        guard own.isRunning, let last, last.isContinued(by: nodes) else { return nil }
        if nodes.count < last.survivors.count, !configuration.voters.allSatisfy(nodes.contains) { return nil }
        return configuration.voters.isEmpty || configuration.isQuorum(holders: nodes) ? last : nil
    }

    private static func decision(of report: MemberReport, binding own: MemberReport, _ nodes: [NodeID]) -> Succession? {
        if case .founding(let decided) = report.standing, decided.predecessor == own.cluster { return decided }
        guard let decided = report.succession(of: own.cluster), !own.disregards(report.epoch, report.successions)
        else { return nil }
        // A founder that this survivor has given up cannot hold it back by returning.
        let wasLeftOut = !nodes.contains(report.node) && own.standing.survivors.member(report.node) == nil
        return report.isTentative && wasLeftOut && decided.survivors.member(own.node) != nil ? nil : decided
    }

    /// Refuses to wait for a second survivor if none is going to follow the founder.
    private static func requireProspect(of made: Succession, _ all: [MemberReport]) throws(PromotionRefusal) {
        guard let founder = all.first(where: { $0.node == made.founder && $0.cluster == made.successor && $0.isTentative })
        else { return }
        let rest = all.filter { $0.node != made.founder && made.survivors.member($0.node) != nil }
        for report in rest {
            if report.cluster == made.successor { return }
            if case .following(let departure) = report.standing, departure.succession.successor == made.successor { return }
        }
        let willing = rest.filter { !$0.disregards(founder.epoch, founder.successions) }
        guard rest.isEmpty || willing.contains(where: { $0.standing.survivors.member(made.founder) != nil }) else {
            throw .abandoned(made.founder)
        }
    }

    /// The promotion that these survivors have begun, if it is not final. Refuses to go on if another cluster works.
    private static func tentativeSuccession(
        of reports: [MemberReport], among all: [MemberReport]
    ) throws(PromotionRefusal) -> Succession? {
        let notices = all.flatMap(\.notices)
        guard let waiting = reports.first(where: { $0.isTentative && $0.isRunning }), let begun = waiting.successions.last,
            !notices.contains(where: { $0.successor == begun.successor })
        else { return nil }
        // Advice about the founder is of no use to survivors that go on without it.
        if !reports.contains(where: { $0.node == begun.founder }), let winner = waiting.knowing(all.map(\.news)).outranking {
            throw .superseded(by: winner.cluster)
        }
        if case .superseded? = waiting.reaction(hearing: all.map(\.news), start: 0)?.standing {
            throw .abandoned(begun.founder)
        }
        try requireOutage(before: waiting, all)
        return begun
    }

    /// A tentative cluster may descend from another tentative one, so none of its predecessors need be superseded yet.
    private static func requireOutage(before tentative: MemberReport, _ all: [MemberReport]) throws(PromotionRefusal) {
        let line: [ClusterID?] = tentative.successions.map(\.predecessor) + [tentative.cluster]
        for other in all where other.leader != nil && !other.isTentative && !line.contains(other.cluster) {
            guard let made = other.successions.last(where: { line.contains($0.predecessor) }) else { continue }
            // With the higher epoch, it is enough that one survivor has given the other cluster up.
            let survivors = tentative.epoch > other.rank ? tentative.successions.last?.survivors ?? [] : []
            let judges = [tentative] + all.filter { survivors.member($0.node) != nil }
            guard judges.contains(where: { $0.ignores(made.successor, given: other.successions) }) else {
                throw .rivalServes(other.node)
            }
        }
        for begun in tentative.successions {
            let old = all.filter { $0.cluster == begun.predecessor }
            if let leader = old.compactMap(\.leader).first { throw .leaderReturned(leader) }
            if let newest = old.max(by: { $0.applied < $1.applied }) { try requireOutage(old, newest.configuration) }
        }
    }

    private static func requireOutage(_ members: [MemberReport], _ configuration: Configuration) throws(PromotionRefusal) {
        let hasBegun = members.contains { $0.standing.stopReason(in: $0.cluster) == .frozen }
        for report in members {
            guard let leader = report.leader else { continue }
            throw hasBegun ? .leaderReturned(leader) : .leaderAnswers(leader, to: report.node)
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
