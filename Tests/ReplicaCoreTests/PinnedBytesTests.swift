import MetadataState
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

/// The fields follow docs/formats/topology.md and peer-messages.md. A round trip alone would miss a change to both directions.
@Suite("The topology, commands and reports keep their bytes")
struct PinnedBytesTests {
    private let node = NodeID(4)
    private let hash = [UInt8](fields: "9/32")
    private let epoch = Epoch(milliseconds: 1, revision: 2, random: 3)
    private let members = (value: [Member(NodeIdentity(NodeID(4), Incarnation(6)), address: [97])], fields: "1/2 4 6 1/1 a")
    private let profile = (value: MemberProfile(site: "west", zone: "b", role: .reader), fields: "4/2 west 1/2 b 1/1")
    private let decision = (value: Decision(.reap, action: "go", reason: "why"), fields: "3/1 2/2 go 3/2 why 0")
    private let plan = (
        value: Plan(voters: ["west": 1, "east": 2], leaderSites: ["west"]),
        fields: "2/2 4/2 east 2/1 4/2 west 1/1  1/2 4/2 west  600000 259200000 300000 60000 3600000 8000"
    )

    @Test func theTopologyRecord() throws {
        var topology = Topology()
        #expect(topology.encode() == [UInt8](fields: "1/1 0/1 0 0/2 0/2 0/1 0/2 0/2 0/2 0/1 0/1 0/2 0/2 0/2 0/2"))
        var token = JoinToken(hash: hash, role: .reader, site: "west", nodeCountMax: 3)
        (token.expiresAt, token.isRevoked, token.nodes) = (12, true, [node])
        (topology.plan, topology.pausedUntil, topology.profiles) = (plan.value, 11, [node: profile.value])
        (topology.tokens, topology.slowMark) = ([token], SlowMark(node: node, until: 13, milliseconds: 14))
        (topology.drains, topology.tenantWeights) = ([node: 15, NodeID(2): 16], ["t": 17])
        (topology.decisions, topology.replacedAt, topology.areVotersChosen) = ([decision.value], 18, true)
        topology.assigned = [4...6, 8...9]
        topology.predecessors = [
            Predecessor(
                cluster: ClusterID(19), members: members.value, forkIndex: LogIndex(21), forkTerm: Term(2),
                committedIndex: LogIndex(20))
        ]
        (topology.pendingVoters, topology.abandoned) = ([node], [ClusterID(22)])
        let fields = """
            1/1 \(plan.fields)  11  1/2 4 \(profile.fields)
            1/2 9/32 1/1 1/1 4/2 west 1/1 3/4 12 1/1 1/2 4  1/1 4 13 14
            2/2 2 16 4 15  1/2 1/2 t 17/4
            1/2 \(decision.fields)  1/1 18  1/1
            2/2 4 6 8 9
            1/2 19 \(members.fields) 21 2 20
            1/2 4  1/2 22
            """
        var later = topology
        (later.epoch, later.origin, later.returnable) = (epoch, ClusterID(23), members.value)
        for (value, fields) in [(topology, "1/1 \(fields)"), (later, "2/1 \(fields)  1 2 3  1/1 23  \(members.fields)")] {
            #expect(value.encode() == [UInt8](fields: fields))
            #expect(try Topology.decode([UInt8](fields: fields)) == value)
        }
    }

    @Test func changesOfTheTopology() throws {
        let changes: [(TopologyChange, String)] = [
            (.setPlan(nil), "1/1 0/1"),
            (.pause(milliseconds: 5), "2/1 5"),
            (.resume, "3/1"),
            (.addToken(JoinToken(hash: hash, role: .member), milliseconds: 5), "4/1 9/32 0/1 0/1 0/1 \(UInt64.max) 0/1 0/2 5"),
            (.revokeToken(id: "ab"), "5/1 2/2 ab"),
            (.drain(node, start: 5), "6/1 4 5"),
            (.undrain(node), "7/1 4"),
            (.setTenantWeight("t", 5), "8/1 1/2 t 1/1 5/4"),
            (.setProfile(node, profile.value), "9/1 4 \(profile.fields)"),
            (.markSlow(node, milliseconds: 5), "10/1 4 5"),
            (.record(decision.value), "11/1 \(decision.fields)"),
            (.admit(node, profile.value, tokenHash: hash, isAssigned: true), "12/1 4 \(profile.fields) 9/32 1/1"),
            (.chooseVoters, "13/1"),
            (.amendPlan(from: nil, to: plan.value), "14/1 0/1 1/1 \(plan.fields)"),
            (.abandon(ClusterID(5)), "15/1 5"),
            (.raiseEpoch(epoch), "16/1 1 2 3"),
            (.claimForRemoved, "17/1"),
        ]
        for (change, fields) in changes { try expect(command: .changeTopology(change), "7/1 \(fields)") }
        let update = [UInt8](fields: "7 17/2 " + changes.map { $0.1 }.joined(separator: " "))
        let entry = Command.topology(TopologyUpdate(changes.map { $0.0 }, at: 7)).encoded()
        #expect(Array(entry.suffix(update.count)) == update)
    }

    @Test func commands() throws {
        try expect(command: .add(node, address: [97]), "1/1 4 1/1 a")
        try expect(command: .remove(node, isForced: true), "2/1 4 1/1")
        try expect(command: .replace(NodeID(3), with: node, address: [97]), "3/1 3 4 1/1 a")
        try expect(command: .transferLeadership(to: node), "4/1 4")
        try expect(command: .changeAddress(node, address: []), "5/1 4 0/1")
        try expect(command: .verify, "6/1")
        try expect(command: .setVoters([NodeID(1), node]), "8/1 2/2 1 4")
        try expect(command: .switchSite("west"), "9/1 4/2 west")
        let request = JoinRequest(
            tokenHash: hash, incarnation: Incarnation(6), address: [97], site: "west", zone: "b", version: ClusterVersion(13),
            node: node,
            cluster: ClusterID(5))
        try expect(command: .join(request), "10/1 9/32 6 1/1 a 1/1 4/2 west 1/2 b 13/4 1/1 4 1/1 5")
        try expect(command: .leave(node), "11/1 4")
    }

    @Test func outcomes() throws {
        let grant = JoinGrant(node: node, cluster: ClusterID(5), profile: profile.value, members: members.value)
        let outcomes: [(CommandOutcome, String)] = [
            (.done, "0/1"),
            (.refused(.notLeader(nil)), "1/1 1/1 0"),
            (.refused(.alreadyVoter(node)), "1/1 3/1 4"),
            (.refused(.notMember(node)), "1/1 4/1 4"),
            (.refused(.notEmpty(node)), "1/1 6/1 4"),
            (.refused(.unreachable(node)), "1/1 7/1 4"),
            (.refused(.unsupportedVersion(node, ClusterVersion(13))), "1/1 8/1 4 13/4"),
            (.refused(.didNotCatchUp(node, behind: 5)), "1/1 9/1 4 5"),
            (.refused(.bodiesLacking(5)), "1/1 10/1 5"),
            (.refused(.change(.losesQuorum(active: 1, needed: 2))), "1/1 11/1 1/4 2/4"),
            (.refused(.transfer(.notVoter(node))), "1/1 12/1 4"),
            (.refused(.transfer(.inactive(node))), "1/1 13/1 4"),
            (.refused(.outdated(node)), "1/1 18/1 4"),
            (.refused(.topology(TopologyRefusal(.denied, "why"))), "1/1 19/1 3/1 3/2 why"),
            (.unknown(.timedOut), "2/1 2/1"),
            (.verified(CommandMessageCases.comparison), "3/1 7 2/2  1 1/1 5 \(UInt64.max)  2 0/1"),
            (.joined(grant), "4/1 4 5 \(profile.fields) \(members.fields)"),
        ]
        for (outcome, fields) in outcomes {
            try expect(.commandAnswer(CommandAnswer(start: 2, number: 3, outcome: outcome)), "65/1 2 3 \(fields)")
        }
    }

    @Test func reports() throws {
        let health = HealthReport(
            process: 7, start: 2, lastIndexAtStart: LogIndex(5), held: LogIndex(8), configuredAddress: [97],
            findings: [HealthReport.Finding(node, NodeProblems(rawValue: 6))])
        try expect(.health(health), "52/1 7 2 5 8 1/1 a 0/1 1/2 4 6/4")
        try expect(.digestRequest(DigestRequest(index: LogIndex(7))), "66/1 7")
        try expect(.digestAnswer(DigestAnswer(index: LogIndex(7), digest: nil)), "67/1 7 0/1")
        try expect(.store(PeerMessageTests.storeReport), "68/1 1/1 1 2 3 4 1/1 5 6 7")
        var status = AutopilotStatus(.waiting, next: "go", reason: "why")
        (status.readySpares, status.silentSites) = ([node], ["west"])
        try expect(.autopilot(status), "70/1 3/1 2/2 go 3/2 why 1/2 4 1/2 4/2 west")
    }

    private func expect(command: OperatorCommand, _ fields: String) throws {
        try expect(.command(CommandRequest(term: Term(1), start: 2, number: 3, command: command)), "64/1 1 2 3 \(fields)")
    }

    private func expect(_ message: PeerMessage, _ fields: String) throws {
        let bytes = [UInt8](fields: "1/1 3/1 5 1 11 2 12 \(fields)")
        #expect(PeerMessageTests.envelope(message).encoded() == bytes, "\(message)")
        #expect(try PeerEnvelope(decoding: bytes).message == message)
    }
}
