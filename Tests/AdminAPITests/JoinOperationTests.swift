import AdminAPI
import AdminDocuments
import LogTestKit
import MetadataState
import NIOHTTP1
import Raft
import ReplicaCore
import Testing

@Suite("Joining with a token")
struct JoinOperationTests {
    private static let body = #"{"address":"four:7000","incarnation":"00000000000000ff","supported_version":13,"zone":"b"}"#

    private let bench: OperationBench
    private let secret: String
    private let token: JoinToken

    /// The token is committed, but this node has not applied it yet.
    init() async throws {
        let member = Member(NodeIdentity(NodeID(4), Incarnation(255)), address: Array("four:7000".utf8))
        let profile = MemberProfile(site: "east", role: .reader)
        let bench = OperationBench(
            .joined(JoinGrant(node: NodeID(4), cluster: ClusterID(77), profile: profile, members: [member])))
        let answer = await bench.ask(.POST, "/autopilot/tokens", body: #"{"role":"reader"}"#)
        let made = try AdminJSON.decode(JoinTokenDocument.self, Array(answer.text.utf8))
        var topology = Topology()
        for case .changeTopology(.addToken(let token, _)) in bench.cluster.commands { topology.tokens.append(token) }
        bench.cluster.commit(topology)
        self.bench = bench
        secret = try #require(made.token)
        token = try #require(topology.tokens.first)
    }

    @Test("The token alone admits a node, under any host name")
    func join() async throws {
        let answer = await bench.ask(.POST, "/join", body: Self.body, token: secret, hosts: ["admin.example.com"])
        let members = [NewNodeRequest(id: 4, address: "four:7000")]
        let joined = try AdminJSON.decode(JoinDocument.self, Array(answer.text.utf8))
        #expect(joined == JoinDocument(id: 4, clusterId: "77", role: "reader", site: "east", members: members))
        let request = JoinRequest(
            tokenHash: token.hash, incarnation: Incarnation(255), address: Array("four:7000".utf8), zone: "b",
            version: ClusterVersion(13))
        #expect(bench.cluster.commands.last == .join(request))
        #expect(bench.log.count("join token \(token.id)") == 1)
    }

    @Test("No other credentials admit a node, and the token allows nothing else")
    func separate() async {
        #expect(await bench.ask(.POST, "/join", body: Self.body, token: nil, certificate: "operator").status == 401)
        for other in [OperationBench.token, String(secret.dropLast()), token.id] {
            #expect(await bench.ask(.POST, "/join", body: Self.body, token: other).code == "InvalidJoinToken")
        }
        let foreign = await bench.ask(.POST, "/join", body: Self.body, token: secret.replacing(".77.", with: ".78."))
        #expect(foreign.status == 403 && foreign.text.contains("another cluster (78)"))
        #expect(await bench.ask(.POST, "/autopilot/off", body: "{}", token: secret).status == 401)
        #expect(bench.cluster.commands.count == 1)
    }

    @Test(
        "A malformed join reaches no leader",
        arguments: [("ff", "00"), ("ff", "f"), (":7000", ":x"), ("13", "0"), ("zone", "cluster_id"), ("\"b\"", "\"b c\"")])
    func malformed(old: String, new: String) async {
        #expect(await bench.ask(.POST, "/join", body: Self.body.replacing(old, with: new), token: secret).status == 400)
        #expect(bench.cluster.commands.count == 1)
    }

    @Test("A made-up token for another cluster is refused without asking the leader")
    func stranger() async {
        #expect(await bench.ask(.POST, "/join", body: Self.body, token: secret.replacing(".77.", with: ".78.")).status == 403)
        #expect(await bench.cluster.topology().tokens.isEmpty)
    }

    @Test("The secret is shown once, even if it is mistaken for its id")
    func secrecy() async {
        let joined = await bench.ask(.POST, "/join", body: Self.body, token: secret)
        let listed = await bench.ask(.GET, "/autopilot/tokens")
        let mistaken = await bench.ask(.DELETE, "/autopilot/tokens/\(secret)")
        #expect(listed.text.contains(token.id) && mistaken.status == 400 && bench.log.count("revoke-token") == 1)
        for text in [joined.text, listed.text, mistaken.text] + bench.log.lines { #expect(!text.contains(secret.suffix(32))) }
    }
}
