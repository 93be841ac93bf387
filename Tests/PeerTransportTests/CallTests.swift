import NIOCore
import PeerTransport
import Testing

@Suite("Calls between clusters", .timeLimit(.minutes(1)))
struct CallTests {
    struct Case: Sendable {
        var secrets = ["the secret of the cluster"]
        var cluster: UInt64 = 8
        var node: UInt64 = 1
        var incarnation: UInt64? = 10
        var isAnswered = false
    }

    @Test(
        "A call is answered if it has the secret, and names the node and its disk or cluster",
        arguments: [
            Case(isAnswered: true), Case(cluster: 7, incarnation: nil, isAnswered: true),
            Case(secrets: ["the next secret", "the secret of the cluster"], isAnswered: true),
            Case(secrets: ["another secret"]),
            Case(secrets: []), Case(node: 3), Case(incarnation: 11), Case(incarnation: nil),
        ])
    func admission(_ call: Case) async throws {
        let node = TestNode(node: 1, tls: try PeerTransportTLS(secrets: Case().secrets))
        try await node.start()
        try await node.run { transport in
            transport.answerCall = { [loop = transport.eventLoop] in loop.makeSucceededFuture(Array($0.reversed())) }
        }
        let caller = PeerCaller(
            identity: PeerIdentity(cluster: call.cluster, node: 2, incarnation: 20), eventLoop: node.loop,
            settings: PeerTransportSettings(), tls: call.secrets.isEmpty ? nil : try PeerTransportTLS(secrets: call.secrets))
        let contact = PeerContact(node: call.node, incarnation: call.incarnation, address: node.address)
        let answer = await caller.call(contact, [1, 2, 3], timeoutMilliseconds: 30_000)
        #expect(answer == (call.isAnswered ? [3, 2, 1] : nil))
        try await node.close()
    }

    @Test(
        "A call for another disk is never carried out, and is answered only if it is authenticated", arguments: [false, true])
    func stray(hasSecret: Bool) async throws {
        let tls = hasSecret ? try PeerTransportTLS(secrets: Case().secrets) : nil
        let node = TestNode(node: 1, tls: tls)
        try await node.start()
        try await node.run { transport in
            transport.answerCall = { [loop = transport.eventLoop] in loop.makeSucceededFuture($0) }
            transport.answerStrayCall = { [UInt8($0.node)] }
        }
        let caller = PeerCaller(
            identity: PeerIdentity(cluster: 8, node: 2, incarnation: 20), eventLoop: node.loop,
            settings: PeerTransportSettings(), tls: tls)
        let contact = PeerContact(node: 1, incarnation: 11, address: node.address)
        #expect(await caller.call(contact, [9], timeoutMilliseconds: 30_000) == (hasSecret ? [2] : nil))
        try await node.close()
    }
}
