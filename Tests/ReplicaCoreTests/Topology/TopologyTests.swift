import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

@Suite("The topology record")
struct TopologyTests {
    static let token = JoinToken(hash: TestCluster.tokenHash(7), role: .reader, site: "west", nodeCountMax: 2)
    static let decision = Decision(.replace, action: "this", reason: "that")
    static let changes: [TopologyChange] = [
        .setPlan(nil), .setPlan(Plan(voters: ["west": 1, "east": 2], leaderSites: ["west"])), .resume,
        .pause(milliseconds: .max),
        .addToken(token, milliseconds: 5), .revokeToken(id: token.id), .undrain(NodeID(1)), .drain(NodeID(1), start: 2),
        .setTenantWeight("user:a", nil), .setTenantWeight("user:b", 3),
        .admit(NodeID(3), MemberProfile(role: .reader), tokenHash: token.hash, isAssigned: true),
        .setProfile(NodeID(3), MemberProfile(site: "west", zone: "b")), .markSlow(NodeID(2), milliseconds: 9),
        .record(decision),
        .chooseVoters, .amendPlan(from: nil, to: Plan(voters: ["north": 1])), .abandon(ClusterID(8)), .abandon(ClusterID(8)),
    ]

    @Test("Changes count from the entry's time, keep a node's role, and survive a restart")
    func applies() throws {
        var bench = try ApplyBench()
        let report = try bench.apply(.topology(TopologyUpdate(Self.changes, at: 100)))
        try bench.reload()
        var topology = bench.machine.topology
        #expect(report.topology == topology)
        #expect(topology.plan?.sites == ["east", "west"])
        #expect(topology.abandoned == [ClusterID(8)])
        #expect(topology.pausedUntil == UInt64.max)
        #expect(topology.tokens.map(\.expiresAt) == [105])
        #expect(topology.slowNode(at: 108) == NodeID(2))
        #expect(topology.slowNode(at: 109) == nil)
        #expect(topology.profile(of: NodeID(3)) == MemberProfile(site: "west", zone: "b", role: .reader))

        topology.pendingVoters = [NodeID(2)]
        topology.predecessors = [
            Predecessor(
                cluster: ClusterID(5), members: ApplyBench.genesis.members, forkIndex: LogIndex(8), forkTerm: Term(2),
                committedIndex: LogIndex(7))
        ]
        let bytes = topology.encode()
        #expect(try Topology.decode(bytes) == topology)
        for count in 0..<bytes.count { #expect(throws: DecodingFault.self) { try Topology.decode(Array(bytes[..<count])) } }
    }

    @Test("The history is bounded, and only a token that has ended makes room for another")
    func bounds() throws {
        var bench = try ApplyBench()
        func add(_ number: UInt8) -> TopologyChange {
            .addToken(JoinToken(hash: TestCluster.tokenHash(number), role: .member), milliseconds: number == 3 ? 1 : .max)
        }
        var changes: [TopologyChange] = []
        for number in UInt8(0)..<70 { changes += [add(number), .record(Self.decision)] }
        try bench.apply(.topology(TopologyUpdate(changes, at: 1)))
        try bench.apply(.topology(TopologyUpdate([add(99)], at: 2)))
        try bench.reload()
        let kept: [UInt8] = (UInt8(0)..<64).filter { $0 != 3 } + [99]
        #expect(bench.machine.topology.tokens.map { $0.hash[0] } == kept)
        #expect(bench.machine.topology.decisions.count == Topology.decisionCountMax)
    }

    @Test("A change of members writes no record that an older build would not write")
    func unused() throws {
        var bench = try ApplyBench()
        let change = ConfigurationChange([MembershipStep(.remove, NodeID(3))])
        let report = try bench.apply([
            Entry(index: bench.index.next, term: Term(2), type: .configurationChange, payload: change.encoded())
        ])
        #expect(report.topology == nil)
        #expect(bench.machine.state.members.count == 3)
    }
}
