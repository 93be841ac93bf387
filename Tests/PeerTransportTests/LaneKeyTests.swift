import LogTestKit
import NIOCore
import NIOSSL
import PeerTransport
import Testing

@Suite("The key of the lanes that follow the control lane", .timeLimit(.minutes(1)))
struct LaneKeyTests {
    private static func tls(hasLaneKey: Bool = true) throws -> PeerTransportTLS {
        var tls = try PeerTransportTLS(secrets: ["a secret of the cluster"])
        if !hasLaneKey { tls.laneKey = nil }
        return tls
    }

    @Test("Only a dialler with the acceptor's key is welcome, and not on the control lane")
    func proof() async throws {
        let tls = try Self.tls()
        let right = try LaneKey(try #require(tls.laneKey).bytes).context
        var anonymous = TLSConfiguration.makeClientConfiguration()
        anonymous.verifySignatureAlgorithms = [.ed25519]
        let cases: [(NIOSSLContext, PeerLane, isWelcome: Bool)] = [
            (right, .log, true), (right, .control, false), (try LaneKey().context, .log, false),
            (try NIOSSLContext(configuration: anonymous), .log, false),
        ]
        let node = TestNode(node: 2, tls: tls)
        try await withNodes(node, admission: { _ in nil }) {
            for (context, lane, isWelcome) in cases {
                let raw = try await RawPeer(port: node.port, opening: lane)
                try await raw.secure(context)
                try await raw.send(RawPeer.hello(to: 2, as: 1, lane: lane))
                try await waitUntil { try raw.isClosed || raw.answer != nil }
                let kind = try raw.answer?.kind
                #expect(kind == (isWelcome ? .welcome(lane) : nil), "\(node.log.lines)")
                try await raw.close()
            }
        }
    }

    @Test("Its certificate never changes, because peers of other releases compare all of it")
    func certificate() throws {
        let bytes = try LaneKey([UInt8](repeating: 0, count: 32)).certificate.toDERBytes()
        let expected = [
            "3067305a020101300506032b65703000301e170d373030313031303030303030",
            "5a170d3730303130313030303030305a3000302a300506032b6570032100",
            "3b6a27bcceb6a42d62a3a8d02a6f0d73653215771de243a63ac048a18b59da29", "300506032b657003020000",
        ]
        #expect(bytes.map { ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined() == expected.joined())
    }

    @Test("It is not sent on a connection without TLS")
    func plain() async throws {
        var tls = try Self.tls()
        tls.allowsPlain = true
        let node = TestNode(node: 2, tls: tls)
        try await withNodes(node, admission: { _ in nil }) {
            let raw = try await RawPeer(port: node.port)
            try await raw.send(RawPeer.hello(to: 2, as: 1))
            try await waitUntil { try raw.answer != nil }
            let answer = try #require(try raw.answer)
            #expect(answer.kind == .welcome(.control) && answer.laneKey == nil)
        }
    }

    @Test("All lanes come back after a peer is upgraded, restarted with a new key, and rolled back", arguments: [false, true])
    func restarts(hasBulkLoop: Bool) async throws {
        let first = TestNode(node: 1, tls: try Self.tls(), hasBulkLoop: hasBulkLoop)
        try await withNodes(first, admission: { _ in nil }) {
            var port = 0
            for hasLaneKey in [false, true, true, false] {
                let second = TestNode(node: 2, tls: try Self.tls(hasLaneKey: hasLaneKey), hasBulkLoop: hasBulkLoop)
                // It is still dialling the port, and may connect as soon as that is bound.
                first.forgetEvents()
                try await second.start(port: port, admission: { _ in nil })
                port = second.port
                try await first.contact(second)
                try await second.contact(first)
                try await waitUntil { first.count(.connected(2, version: 1)) == 1 }
                try await waitUntil { try await first.isConnected(to: 2) }
                try await waitUntil { try await second.isConnected(to: 1) }
                try await first.send("there", to: second, lane: .log)
                try await waitUntil { !second.frames.isEmpty }
                #expect(second.frames.map(\.body) == [ByteBuffer(string: "there")])
                try await second.close()
            }
        }
    }
}
