import ReplicaCore

/// Where the members of a cluster with a plan are.
package enum Layout: String, Sendable, CaseIterable {
    case fiveVoters = "5"
    case standby = "3+3"
    case threeSites = "2+2+1"
    case twoSites = "2+2"
    case threeVoters = "3"

    /// The site of each founder.
    var founders: [String] {
        switch self {
        case .threeVoters, .standby: ["east", "east", "east"]
        case .fiveVoters: ["east", "east", "east", "east", "east"]
        case .twoSites: ["east", "east", "west", "west"]
        case .threeSites: ["east", "east", "west", "west", "north"]
        }
    }

    /// The site of each member that is no reader, including those that join by token.
    var members: [String] {
        switch self {
        case .threeVoters, .fiveVoters, .twoSites: founders + ["east"]
        case .standby: founders + ["west", "west", "west"]
        case .threeSites: founders
        }
    }

    var sites: [String] { Set(members).sorted() }

    /// Some of the simulated outages are longer than its waits, and most are shorter.
    var plan: Plan {
        // North has one voter, so a slow leader there has to leave its preferred site.
        var plan = Plan(voters: Self.counts(founders), leaderSites: self == .threeSites ? ["north", "east"] : [])
        (plan.replaceAfter, plan.reapAfter, plan.reapReadersAfter) = (1_200, 2_000, 1_000)
        (plan.stableAfter, plan.replaceEvery, plan.slowAfter) = (300, 3_500, 500)
        return plan
    }

    static func counts(_ sites: [String]) -> [String: Int] { Dictionary(sites.map { ($0, 1) }, uniquingKeysWith: +) }
}
