import Foundation
import ServerSettings
import Testing

@Suite("Nodes of a cluster know each other by a secret, or by certificates")
struct PeerSecurityTests {
    private static let secret = "a-secret-of-the-cluster"

    /// - Parameter lines: of `metadata.replication`.
    private func load(
        _ lines: String..., address: String = "10.0.0.1:7000", engine: String = "replicated",
        environment: [String: String] = [:]
    ) throws -> (security: ServerConfiguration.Replication.PeerSecurity?, remarks: [String], advice: [ConfigurationDiagnostic])
    {
        let yaml = """
            metadata:
              engine_type: \(engine)
              replication:
                node_id: 1
                nodes: [{id: 1, address: 'localhost:1'}, {id: 2, address: '[::1]:2'}, {id: 3, address: '\(address)'}]

            """
        let loaded = try ServerConfiguration.parse(
            yaml: yaml + lines.map { "    \($0)\n" }.joined(), file: "t.yaml", environment: environment)
        return (
            loaded.configuration.metadata.replication?.security,
            loaded.remarks.filter { $0.hardening == nil }.map(\.description),
            loaded.advice
        )
    }

    private func error(_ body: () throws -> Void) -> String? {
        do { try body() } catch { return "\(error)" }
        return nil
    }

    private func withFile(_ text: String, _ body: (String) throws -> Void) throws {
        let path = FileManager.default.temporaryDirectory.appendingPathComponent("secret-\(UUID().uuidString)").path
        try #require(FileManager.default.createFile(atPath: path, contents: Data(text.utf8)))
        defer { try? FileManager.default.removeItem(atPath: path) }
        try body(path)
    }

    @Test("It stands in the configuration, in a variable, or in a file")
    func sources() throws {
        #expect(try load("secret: \(Self.secret)").security?.secrets == [Self.secret])
        #expect(try load(environment: ["RUSTFS_CLUSTER_SECRET": Self.secret]).security?.secrets == [Self.secret])
        for text in [Self.secret, Self.secret + "\n", "\n\(Self.secret)\r\n\n"] {
            try withFile(text) { path in
                let loaded = try load("secret_file: \(path)")
                #expect(loaded.security?.secrets == [Self.secret] && loaded.remarks == [])
                #expect(try load(environment: ["RUSTFS_CLUSTER_SECRET_FILE": path]).security?.secrets == [Self.secret])
            }
        }
        try withFile("\(Self.secret)\nthe-one-that-it-had-before\n") { path in
            let loaded = try load("secret_file: \(path)")
            #expect(loaded.security?.secrets == [Self.secret, "the-one-that-it-had-before"])
        }
    }

    @Test(
        "A file without a usable secret is refused, and nothing of it is repeated",
        arguments: [
            ("", "contains 0 secrets"), ("short", "line 1 has 5 characters; it must have 16 to 256"),
            ("\(secret)\nwith blanks within it", "line 2 must be visible ASCII characters"),
            (String(repeating: "\(secret)\n", count: 5), "contains 5 secrets"),
            (String(repeating: "x", count: 5000), "is larger than 4096 bytes"),
        ])
    func badFiles(text: String, expected: String) throws {
        try withFile(text) { path in
            let error = try #require(error { _ = try load("secret_file: \(path)") })
            #expect(error.hasPrefix("t.yaml:6: metadata.replication.secret_file: ") && error.contains(expected), "\(error)")
            #expect(!error.contains(Self.secret) && !error.contains("short") && !error.contains("blanks"))
        }
    }

    @Test(
        "Without any, a node that others than this machine reach does not start",
        arguments: [
            ("127.0.0.1:7000", true), ("127.1.2.3:7000", true), ("localhost:7000", true), ("[::1]:7000", true),
            ("192.168.1.101:7000", false), ("node-3.example:7000", false), ("127.example:7000", false),
            ("[fe80::1]:7000", false),
        ])
    func exposed(address: String, isAccepted: Bool) throws {
        let error = error { _ = try load(address: address) }
        #expect((error == nil) == isAccepted)
        if let error {
            #expect(error.hasPrefix("t.yaml:5: metadata.replication.nodes[2].address: is \(address)"), "\(error)")
            #expect(error.contains("openssl rand -hex 32") && error.contains("insecure_peers"))
        }
        // Where it listens counts alike.
        let listening = self.error {
            _ = try load("listen_address: '\(address)'", address: "127.0.0.1:3")
        }
        #expect((listening == nil) == isAccepted)
        #expect(try load("secret: \(Self.secret)", address: address).remarks == [])
        #expect(
            try load("tls: {certificate_file: /dev/null, private_key_file: /dev/null, ca_file: /dev/null}", address: address)
                .remarks == [])
        #expect(try load(address: address, engine: "local").remarks == [])
    }

    @Test("Who says that peers need no proof is believed, and warned at each start")
    func insecure() throws {
        for (lines, expected) in [
            ("insecure_peers: true", "read and change every object"),
            ("insecure_peers: true\n    secret: \(Self.secret)", "remove it as soon as"),
        ] {
            let loaded = try load(lines)
            #expect(loaded.security?.allowsInsecure == true)
            let advice = loaded.advice.filter { $0.hardening == .peers }
            #expect(advice.count == 1 && advice.allSatisfy { $0.message.contains(expected) }, "\(advice)")
        }
    }

    @Test("Two kinds of proof at a time are refused")
    func contradictions() throws {
        let certificates = "tls: {certificate_file: /dev/null, private_key_file: /dev/null, ca_file: /dev/null}"
        #expect(
            error { _ = try load("secret: \(Self.secret)", certificates) }?.contains(
                "only one of the two to authenticate peers") == true)
        try withFile(Self.secret) { path in
            let error = error {
                _ = try load("secret: \(Self.secret)", "secret_file: \(path)")
            }
            #expect(error?.contains("set the secret in only one of them") == true)
        }
    }
}
