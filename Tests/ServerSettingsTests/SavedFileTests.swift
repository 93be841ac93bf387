import Foundation
import ServerSettings
import Testing

@Suite("Configurations and secrets are read as people save them")
struct SavedFileTests {
    private static let secret = "a-secret-of-these-tests"

    private func load(_ yaml: String, _ environment: [String: String] = [:]) throws(InvalidConfiguration) -> ServerConfiguration
    {
        try ServerConfiguration.parse(yaml: yaml, file: "t.yaml", environment: environment).configuration
    }

    /// Errors and warnings, without what could be safer.
    private func remarks(_ yaml: String, _ environment: [String: String] = [:]) -> [String] {
        let all: [ConfigurationDiagnostic]
        do { all = try ServerConfiguration.parse(yaml: yaml, file: "t.yaml", environment: environment).remarks } catch {
            all = error.diagnostics
        }
        return all.filter { $0.hardening == nil }.map(\.description)
    }

    private func withFile(_ bytes: some Sequence<UInt8>, _ body: (String) throws -> Void) throws {
        let file = FileManager.default.temporaryDirectory.appendingPathComponent("saved-\(UUID().uuidString)")
        try Data(bytes).write(to: file)
        defer { try? FileManager.default.removeItem(at: file) }
        try body(file.path)
    }

    private static func ways(ofSaving text: String) -> [[UInt8]] {
        let windows = "\u{FEFF}\(text)\r\n"
        let utf16: [UInt8] = windows.utf16.flatMap { [UInt8($0 & 0xFF), UInt8($0 >> 8)] }
        return [Array(text.utf8), Array(windows.utf8), utf16, Array("\n \(text) \r\n\t\n".utf8)]
    }

    @Test("Every file of secrets gives the same secret", arguments: ways(ofSaving: secret))
    func secrets(bytes: [UInt8]) throws {
        try withFile(bytes) { path in
            let configuration = try load("", ["RUSTFS_SECRET_KEY_FILE": path, "RUSTFS_MASTER_KEY_FILE": path])
            #expect(configuration.s3.root.secretKey == Self.secret && configuration.encryption.secrets == [Self.secret])
            #expect(try CredentialFile.adminToken(path).secret == Self.secret)
        }
    }

    @Test("A master key with a carriage return inside is the one that it always was")
    func earlierKeys() throws {
        try withFile("\(Self.secret)\rmore\r\n\u{FEFF}\(Self.secret)".utf8) { path in
            let secrets = try SecretFile(path).secrets
            #expect(secrets == ["\(Self.secret)more", Self.secret])
        }
    }

    @Test("A configuration may have any encoding", arguments: ways(ofSaving: "data_dir: dätä"))
    func encodings(bytes: [UInt8]) throws {
        try withFile(bytes.filter { $0 != 0x09 }) { path in
            let loaded = try ServerConfiguration.load(file: path)
            #expect(loaded.configuration.dataDirectory == "dätä")
        }
    }

    @Test("Line ends behind values are dropped, and a path keeps its spaces")
    func lineEnds() throws {
        let plain = [
            "RUSTFS_S3_ADDRESS": "127.0.0.1:1", "RUSTFS_LOG_LEVEL": "debug", "RUSTFS_SECRET_KEY": Self.secret,
            "RUSTFS_S3_DOMAINS": "a.example,b.example", "RUSTFS_CONSOLE_ENABLED": "false", "RUSTFS_DATA_DIR": "d",
            "RUSTFS_BLOCK_CACHE_BYTES": "2000000",
        ]
        #expect(try load("", plain.mapValues { "\($0)\r" }) == load("", plain))
        #expect(try load("s3:\n  secret_key: |\n    \(Self.secret)\n").s3.root.secretKey == Self.secret)
        #expect(try load("data_dir: ' d '").dataDirectory == " d ")
    }

    @Test(
        "YAML's other spellings mean the same",
        arguments: [
            ("console: {enabled: False}", "console: {enabled: false}"), ("s3: {signature_v2: NO}", "s3: {signature_v2: false}"),
            ("console: {enabled: TRUE}", ""), ("grpc: {address: Off}", "grpc: {address: off}"),
            ("storage: {reserved_bytes: 0x1F}", "storage: {reserved_bytes: 31}"),
            ("storage: {reserved_bytes: 0o17}", "storage: {reserved_bytes: +015}"),
            (
                "bootstrap: {users: [&a {name: a, policies: [p]}, &b {name: b, <<: *a}, {<<: [{policies: [q]}, *b], name: c}]}",
                "bootstrap: {users: [{name: a, policies: [p]}, {name: b, policies: [p]}, {name: c, policies: [q]}]}"
            ),
            (
                "bootstrap: {policies: [{name: p, document: {<<: {Version: v}}}]}",
                "bootstrap: {policies: [{name: p, document: {Version: v}}]}"
            ),
        ])
    func spellings(yaml: String, plain: String) throws {
        #expect(try load(yaml) == load(plain))
    }

    @Test("Aliases are bounded, also in keys and in depth", arguments: ["", "? *a11\n: x\n"])
    func aliases(end: String) {
        let wide = (1...11).map { "a\($0): &a\($0) [\(String(repeating: "*a\($0 - 1), ", count: 9))]\n" }.joined()
        #expect(remarks("a0: &a0 ''\n" + wide + end) == ["t.yaml:7: the aliases up to this line expand to more than 4 MiB"])
        let deep = (1...500).map { "a\($0): &a\($0) [*a\($0 - 1)]\n" }.joined()
        #expect(remarks("a0: &a0 ''\n" + deep + end) == ["t.yaml:64: lists and maps are nested more than 64 levels deep"])
    }

    @Test(
        "A placeholder never becomes a secret key or a token",
        arguments: ["${SECRET_KEY}", "${secret:-fallback}", "prefix-${SECRET}", "$(SECRET_KEY)", "{{ vault_secret }}"])
    func placeholders(text: String) throws {
        let user = "bootstrap: {users: [{name: a, access_key: abc, secret_key: '\(text)'}]}"
        for yaml in ["s3: {secret_key: '\(text)'}", "admin: {token: '\(text)'}", user] {
            let error = #expect(throws: InvalidConfiguration.self) { try load(yaml) }?.description ?? ""
            #expect(error.contains("variables are not expanded") && !error.contains(text))
        }
        #expect(remarks("s3: {secret_key: '\(text)'}").first?.hasSuffix("set RUSTFS_SECRET_KEY in the environment") == true)
        #expect(throws: InvalidConfiguration.self) { try load("", ["RUSTFS_SECRET_KEY": text]) }
        try withFile(text.utf8) { path in
            #expect(throws: InvalidConfiguration.self) { try load("", ["RUSTFS_SECRET_KEY_FILE": path]) }
        }
    }

    @Test("Where a node could not do without it, or it may be meant, it is kept with a warning")
    func keptPlaceholders() throws {
        try withFile("${THE_MASTER_KEY}".utf8) { path in
            let environment = ["RUSTFS_MASTER_KEY_FILE": path]
            let secrets = try load("", environment).encryption.secrets
            #expect(secrets == ["${THE_MASTER_KEY}"])
            #expect(remarks("", environment).first?.contains("seems to contain a placeholder") == true)
        }
        for yaml in ["data_dir: ${HOME}/data", "s3: {secret_key: $UPERSECRET}", "s3: {secret_key: !ENV SECRET_KEY}"] {
            #expect(remarks(yaml).map { $0.hasPrefix("t.yaml:1: warning: ") } == [true])
        }
        #expect(remarks("s3: {secret_key: 'pa$$w${r}d%x%'}") == [])
        #expect(remarks("bootstrap: {policies: [{name: p, document: {Resource: '${aws:username}'}}]}") == [])
    }

    @Test(
        "A message names the cause",
        arguments: [
            ("s3: {address: 'http://127.0.0.1:9000'}", "use host:port, without http://"),
            ("s3: {address: 'localhost:9000/'}", "without a path"),
            ("s3:\n\taddress: a", "t.yaml:2: invalid YAML: the line is indented with a tab; use spaces (column 1)"),
            (
                "s3:\n    region: a\n  address: b",
                "t.yaml:3: invalid YAML: this does not fit into the section that begins on line 1"
            ),
            ("s3:\n  region: 'a\n", "the quote that opens on line 2 is not closed"),
            ("s3:\n  secret_key: @password", "needs quotes (column 15)"), ("s3:\n  secret_key: !password", "needs quotes"),
            (#"data_dir: "C:\data""#, "use single quotes"), ("s3: {<<: text}", "<<: must be a map to merge"),
            (#"log: {level: "a\rb\u202E"}"#, #"is 'a\rb\u202E'"#), (#"data_dir: "a\nb""#, "(a line break)"),
            ("s3:\n\u{A0}region: a", "it contains a no-break space"),
            ("data_dir:\u{A0}a\ns3: {}", "line 1 contains a no-break space"),
            ("s3: {address: '${HOST}'}", "(variables are not expanded here)"),
        ])
    func causes(yaml: String, expected: String) {
        let remarks = remarks(yaml)
        #expect(remarks.count == 1 && remarks[0].contains(expected), "\(remarks)")
    }
}
