import LogTestKit
import PeerTransport
import Testing

@Suite("Why there is no connection", .timeLimit(.minutes(1)))
struct TroubleTests {
    @Test("Each cause is logged once, and the newest one is kept for the status")
    func causes() async throws {
        let (first, gone) = (TestNode(node: 1), TestNode(node: 2))
        let secured = TestNode(node: 2, tls: try PeerTransportTLS(secrets: ["a-secret-that-the-first-node-lacks"]))
        try await withNodes(first) {
            try await gone.start()
            try await gone.close()
            try await first.contact(gone)
            try await waitUntil { try await first.statistics().dialsFailed >= 3 }
            #expect(try await first.run { $0.trouble(with: 2) } == "\(gone.address): connection refused")

            try await secured.start(port: gone.port)
            try await waitUntil { try await first.run { $0.trouble(with: 2) ?? "" }.contains("requires a secret") }
            try await waitUntil { try await secured.statistics().handshakesFailed >= 3 }
            try await secured.close()
            #expect(first.log.count("cannot connect to a peer; retrying") == 2, "\(first.log.lines)")
        }
    }
}
