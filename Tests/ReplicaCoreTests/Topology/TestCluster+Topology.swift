import MetadataState
import Raft
import ReplicaCore
import Testing

extension TestCluster {
    static func settings(inSite site: String) -> ReplicaSettings {
        var settings = TestCluster.settings
        settings.version = .newest
        settings.profile = MemberProfile(site: site)
        settings.autopilot.lookMilliseconds = 50
        settings.snapshots.chunkByteCount = 4096
        return settings
    }

    /// Three voters in the site "east", and a learner in each of these.
    static func east(learners: [String] = []) throws -> TestCluster {
        let cluster = try ready(3, settings: settings(inSite: "east"))
        try cluster.run { cluster.leadersTopology.profiles.count == 3 }
        for role in MemberRole.allCases {
            try cluster.change(.addToken(JoinToken(hash: tokenHash(role.rawValue), role: role), milliseconds: .max))
        }
        for site in learners { try cluster.startJoined(in: site) }
        return cluster
    }

    static func tokenHash(_ number: UInt8) -> [UInt8] { Array(repeating: number, count: JoinToken.hashByteCount) }

    static func quickPlan(_ voters: [String: Int] = ["east": 3], leaderSites: [String] = []) -> Plan {
        var plan = Plan(voters: voters, leaderSites: leaderSites)
        (plan.replaceAfter, plan.reapReadersAfter, plan.stableAfter, plan.slowAfter) = (2000, 1000, 300, 500)
        return plan
    }

    var leadersTopology: Topology { leader?.replica?.local.topology ?? Topology() }
    var leadersConfiguration: Configuration { leader?.replica?.local.core.configuration ?? Configuration() }

    /// Asks a follower unless told otherwise, so that the command and its outcome go through their bytes.
    func answer(to command: OperatorCommand, on asked: TestNode? = nil) throws -> CommandOutcome {
        let node = asked ?? followers[0]
        let token = self.token()
        node.handle(.ask(token, command, deadline: now.adding(milliseconds: 10_000)), at: now)
        try run { node.commands[token] != nil }
        return try #require(node.commands[token])
    }

    func change(_ change: TopologyChange, _ location: SourceLocation = #_sourceLocation) throws {
        let outcome = try answer(to: .changeTopology(change))
        try #require(outcome == .done, sourceLocation: location)
    }

    func expectRefusal(
        of command: OperatorCommand, _ kind: TopologyRefusal.Kind, _ words: String,
        _ location: SourceLocation = #_sourceLocation
    ) throws {
        let (topology, configuration) = (leadersTopology, leadersConfiguration)
        let outcome = try answer(to: command)
        guard case .refused(.topology(let refusal)) = outcome, refusal.kind == kind, refusal.description.contains(words) else {
            Issue.record("\(outcome)", sourceLocation: location)
            return
        }
        #expect(leadersTopology == topology && leadersConfiguration == configuration, sourceLocation: location)
    }

    func admit(_ request: JoinRequest) throws -> JoinGrant {
        let outcome = try answer(to: .join(request))
        var grant: JoinGrant?
        if case .joined(let given) = outcome { grant = given }
        return try #require(grant, "\(outcome)")
    }

    @discardableResult
    func startJoined(in site: String = "east", as role: MemberRole = .member) throws -> TestNode {
        let disk = 1000 + token().rawValue
        let grant = try admit(JoinRequest(disk: disk, token: role.rawValue, site: site))
        let node = try add(TestNode(grant.node, incarnation: disk, configured: [], settings: Self.settings(inSite: site)))
        try run { node.replica?.local.applied == leader?.replica?.local.applied }
        return node
    }
}

extension JoinRequest {
    init(disk: UInt64, token: UInt8 = 0, site: String? = nil) {
        self.init(
            tokenHash: TestCluster.tokenHash(token), incarnation: Incarnation(disk), address: Array("disk-\(disk)".utf8),
            site: site)
    }
}
