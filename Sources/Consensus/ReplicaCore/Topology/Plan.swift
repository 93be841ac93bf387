/// What the operator wants the autopilot to maintain. All times are in milliseconds.
package struct Plan: Hashable, Sendable {
    /// Far more than is useful, and few enough that one change of members can exchange them all and carry the plan.
    package static let voterCountMax = 15

    /// The number of voters in each site that has any.
    package var voters: [String: Int]
    /// The sites that should lead, the preferred one first. Empty: any.
    package var leaderSites: [String]
    /// The silence after which a spare takes a voter's place.
    package var replaceAfter: UInt64 = 600_000
    /// The silence after which a spare is removed.
    package var reapAfter: UInt64 = 259_200_000
    package var reapReadersAfter: UInt64 = 300_000
    /// How long a node must be healthy before it gets a vote, or the leadership for the sake of its site.
    package var stableAfter: UInt64 = 60_000
    /// The least time between two replacements.
    package var replaceEvery: UInt64 = 3_600_000
    /// How long a leader must be slow before it steps aside.
    package var slowAfter: UInt64 = 8_000

    package init(voters: [String: Int], leaderSites: [String] = []) {
        self.voters = voters
        self.leaderSites = leaderSites
    }

    /// The sites with voters, sorted.
    package var sites: [String] { voters.keys.sorted() }
    package var voterCount: Int { voters.values.reduce(0, +) }

    /// Why no cluster could follow this plan.
    package var defect: String? {
        guard !voters.isEmpty else { return "the plan has no voters" }
        guard (sites + leaderSites).allSatisfy(MemberProfile.isValid(name:)) else {
            return "a site's name must have \(MemberProfile.nameRule)"
        }
        if let site = sites.first(where: { voters[$0, default: 0] < 1 }) {
            return "site \(site) needs at least one voter; leave a standby site out of the plan"
        }
        guard voters.values.allSatisfy({ $0 <= Self.voterCountMax }), voterCount <= Self.voterCountMax else {
            return "a plan can have at most \(Self.voterCountMax) voters"
        }
        if let site = leaderSites.first(where: { voters[$0] == nil }) { return "leader site \(site) has no voters in the plan" }
        guard Set(leaderSites).count == leaderSites.count else { return "a leader site is listed twice" }
        guard min(replaceAfter, reapAfter, reapReadersAfter, slowAfter) > 0 else {
            return "replace-after, reap-after, reap-readers-after and slow-after must be greater than zero"
        }
        return nil
    }

    /// A site with a lower rank is preferred as the leader's.
    func leaderRank(of site: String) -> Int { leaderSites.firstIndex(of: site) ?? leaderSites.count }
}
