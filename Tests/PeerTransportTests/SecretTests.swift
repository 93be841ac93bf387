import LogTestKit
import NIOCore
import PeerTransport
import Testing

@Suite("A secret of the cluster", .timeLimit(.minutes(1)))
struct SecretTests {
    private static let secret = "a secret of the cluster"
    private static let other = "the secret that it gets next"

    /// What a node is configured with.
    enum Security: Sendable {
        case none
        case secrets([String])
        /// It goes over from none to a secret, or back.
        case both(String)

        var tls: PeerTransportTLS? {
            get throws {
                switch self {
                case .none: return nil
                case .secrets(let secrets): return try PeerTransportTLS(secrets: secrets)
                case .both(let secret):
                    var tls = try PeerTransportTLS(secrets: [secret])
                    tls.allowsPlain = true
                    return tls
                }
            }
        }
    }

    @Test(
        "Nodes that know it exchange frames on all lanes, large ones among them; the end of one is seen at once",
        arguments: [false, true])
    func frames(hasBulkLoop: Bool) async throws {
        let tls = try Security.secrets([Self.secret]).tls
        let (first, second) = (
            TestNode(node: 1, tls: tls, hasBulkLoop: hasBulkLoop), TestNode(node: 2, tls: tls, hasBulkLoop: hasBulkLoop)
        )
        try await withNodes(first, second, admission: { _ in nil }) {
            try await first.contact(second)
            try await second.contact(first)
            try await exchangeFrames(first, second)
        }
    }

    @Test(
        "Who does not know it, and who uses none, comes to nothing and learns nothing",
        arguments: [
            (Security.secrets([other]), Security.secrets([secret])), (.none, .secrets([secret])), (.secrets([secret]), .none),
            (.secrets([other, "a third one, of long ago"]), .secrets([secret])),
        ])
    func strangers(_ dialler: Security, _ acceptor: Security) async throws {
        let (first, second) = (TestNode(node: 1, tls: try dialler.tls), TestNode(node: 2, tls: try acceptor.tls))
        try await withNodes(first, second, admission: { _ in nil }) {
            try await first.contact(second)
            try await waitUntil { try await first.statistics().dialsFailed + first.statistics().malformedConnections >= 6 }
            try await waitUntil { try await second.statistics().handshakesFailed > 0 }
            #expect(try await first.statistics().handshakesFailed == 0)
            #expect(first.events.isEmpty && second.events.isEmpty && second.frames.isEmpty)
            #expect(first.log.lines.count + second.log.lines.count <= 3, "\(first.log.lines) \(second.log.lines)")
        }
    }

    @Test(
        "The log says what is wrong with the secrets, in the words of the configuration",
        arguments: [
            (
                Security.secrets([other]), Security.secrets([secret]),
                "the two nodes have different secrets: compare metadata.replication.secret"
            ),
            (.none, .secrets([secret]), "only one of the two nodes has a secret or certificates"),
        ])
    func words(_ dialler: Security, _ acceptor: Security, words: String) async throws {
        let (first, second) = (TestNode(node: 1, tls: try dialler.tls), TestNode(node: 2, tls: try acceptor.tls))
        try await withNodes(first, second, admission: { _ in nil }) {
            try await first.contact(second)
            try await waitUntil { (first.log.lines + second.log.lines).contains { $0.contains(words) } }
        }
    }

    @Test("Before it is proven not a byte of the node goes out, whatever comes")
    func silence() async throws {
        let node = TestNode(node: 2, tls: try Security.secrets([Self.secret]).tls)
        try await withNodes(node, admission: { _ in nil }) {
            for lane in PeerLane.framed {
                let raw = try await RawPeer(port: node.port, opening: lane)
                try await raw.send(RawPeer.hello(to: 2, as: 1, lane: lane))
                try await waitUntil { raw.isClosed }
                // At most an alert of TLS: its record has a type, a version, a length of 2, a level and a reason.
                #expect(raw.received.readableBytes == 0 || raw.received.readableBytes == 7, "\(raw.received)")
            }
            #expect(try await node.statistics().handshakesFailed == UInt64(PeerLane.framed.count))
        }
    }

    @Test(
        "Each step of a rolling restart leaves all nodes able to speak with each other, in both directions",
        arguments: [
            // From none to one, and back the same way.
            (Security.both(secret), Security.none), (.both(secret), .both(secret)), (.both(secret), .secrets([secret])),
            // From one to another.
            (.secrets([other, secret]), .secrets([secret])), (.secrets([other, secret]), .secrets([other, secret])),
            (.secrets([other, secret]), .secrets([other])),
        ], [false, true])
    func transition(_ pair: (Security, Security), hasBulkLoop: Bool) async throws {
        let first = TestNode(node: 1, tls: try pair.0.tls, hasBulkLoop: hasBulkLoop)
        let second = TestNode(node: 2, tls: try pair.1.tls, hasBulkLoop: hasBulkLoop)
        try await withNodes(first, second, admission: { _ in nil }) {
            try await first.contact(second)
            try await second.contact(first)
            try await waitUntil { try await first.isConnected(to: 2) }
            try await waitUntil { try await second.isConnected(to: 1) }
            for lane in [PeerLane.control, .log] {
                try await first.send("there", to: second, lane: lane)
                try await second.send("back", to: first, lane: lane)
            }
            try await waitUntil { first.frames.count == 2 && second.frames.count == 2 }
            #expect(!first.log.lines.contains { $0.contains("cannot connect to a peer") }, "\(first.log.lines)")
        }
    }

    @Test("A peer that was restarted with a secret is spoken to with it, though it knew none before")
    func upgrade() async throws {
        let first = TestNode(node: 1, tls: try Security.both(Self.secret).tls)
        let plain = TestNode(node: 2)
        let strict = TestNode(node: 2, tls: try Security.secrets([Self.secret]).tls)
        try await withNodes(first, plain, admission: { _ in nil }) {
            try await first.contact(plain)
            try await waitUntil { try await first.isConnected(to: 2) }
            try await plain.close()
            try await strict.start(port: plain.port, admission: { _ in nil })
            try await waitUntil { first.count(.connected(2, version: 1)) == 2 }
            try await first.send("proven", to: strict)
            try await waitUntil { strict.frames.count == 1 }
            try await strict.close()
        }
    }
}
