import Foundation
import ServerSettings
import Testing

@Suite("A configuration that is weaker than docs/reference/harden.md advises brings a warning")
struct HardeningTests {
    private static let keys = "s3:\n  access_key: an-operator\n  secret_key: a-secret-of-tests\n"
    private static let address = "  address: '10.0.0.1:9000'\n"

    private func advice(_ yaml: String) throws -> [ConfigurationDiagnostic] {
        try ServerConfiguration.parse(yaml: yaml, file: "no-such-file.yaml").advice
    }

    @Test("Each warning leads to a heading of the page")
    func anchors() throws {
        let page = try String(contentsOfFile: RepositoryFiles.path("docs/reference/harden.md"), encoding: .utf8)
        let headings = page.split(separator: "\n").filter { $0.hasPrefix("## ") }.map { $0.dropFirst(3).lowercased() }
        for topic in HardeningTopic.allCases { #expect(headings.contains(topic.rawValue)) }
    }

    static let cases: [(yaml: String, topics: [HardeningTopic])] = [
        ("", [.credentials]),
        (keys, []),
        ("s3: {access_key: an-operator, secret_key: change-me-before-use}", [.credentials]),
        (
            keys + "  users: [{access_key: abc, secret_key: change-me-as-well, canonical_id: a, display_name: b}]",
            [.credentials]
        ),
        (keys + address, [.encryption]),
        (keys + address + "tls: {certificate_file: /dev/null, private_key_file: /dev/zero}", []),
        (keys + "admin: {address: ':9100'}", [.administration]),
        (keys + "admin: {address: '[::1]:9100', token: a-token-of-sixteen}", []),
        (keys + "admin: {address: ':9100', token: a-token-of-sixteen}", [.encryption]),
        (
            keys + "admin: {address: ':9100', tls: {certificate_file: /dev/null, private_key_file: /dev/null}}",
            [.administration]
        ),
        (
            keys
                + "admin: {address: ':9100', tls: {certificate_file: /dev/null, private_key_file: /dev/null, client_ca_file: /dev/null}}",
            []
        ),
    ]

    @Test("Every weakness is told, and nothing else", arguments: cases)
    func topics(yaml: String, topics: [HardeningTopic]) throws {
        let advice = try advice(yaml)
        #expect(advice.compactMap(\.hardening) == topics)
        for secret in ["a-secret-of-tests", "a-token-of-sixteen"] { #expect(!"\(advice)".contains(secret)) }
        for (line, topic) in zip(advice, topics) {
            #expect("\(line)".hasPrefix("no-such-file.yaml:") && "\(line)".contains(": warning: "), "\(line)")
            #expect("\(line)".hasSuffix("(docs/reference/harden.md#\(topic.rawValue))"))
        }
    }

    @Test("It names the line that a person mends, or the file where there is none")
    func places() throws {
        #expect(
            try "\(advice(Self.keys + Self.address))".contains("no-such-file.yaml:4: warning: s3.address: is 10.0.0.1:9000"))
        #expect(try "\(advice(""))".contains("no-such-file.yaml: warning: s3.access_key: is public"))
    }

    @Test(
        "A file with a secret that every user of the machine may read is told",
        arguments: [(0o600, 0), (0o640, 0), (0o644, 1), (0o666, 1), (0o604, 1)])
    func modes(mode: Int, count: Int) throws {
        let directory = FileManager.default.temporaryDirectory.appending(path: "hardening-\(UUID())")
        try FileManager.default.createDirectory(at: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: directory) }
        let (file, token) = (directory.appending(path: "server.yaml"), directory.appending(path: "token"))
        let secret = directory.appending(path: "cluster-secret")
        func write(_ text: String, to url: URL) throws {
            try Data(text.utf8).write(to: url)
            try FileManager.default.setAttributes([.posixPermissions: mode], ofItemAtPath: url.path)
        }
        try write("a-token-of-sixteen\n", to: token)
        try write("a-secret-of-the-cluster\n", to: secret)
        let replication = "{node_id: 1, secret_file: '\(secret.path)', nodes: [{id: 1, address: 'a:1'}]}"
        try write(
            Self.keys
                + "admin: {token_file: '\(token.path)'}\nmetadata: {engine_type: replicated, replication: \(replication)}",
            to: file)
        let advice = try ServerConfiguration.load(file: file.path).advice
        #expect(advice.compactMap(\.hardening) == Array(repeating: .files, count: 3 * count))
        // One key for both endpoints is one file to mend.
        let tls = "{certificate_file: /dev/null, private_key_file: '\(token.path)'}"
        try write("tls: \(tls)\nadmin: {tls: \(tls)}", to: file)
        let shared = try ServerConfiguration.load(file: file.path).advice.filter { $0.hardening == .files }
        #expect(shared.compactMap(\.key) == (count == 0 ? [] : ["tls.private_key_file"]))
        try write(
            "s3:\n  access_key: an-operator\n  secret_key_file: '\(token.path)'\n"
                + "  users: [{access_key: abc, secret_key_file: '\(secret.path)', canonical_id: a, display_name: b}]\n",
            to: file)
        #expect(
            try ServerConfiguration.load(file: file.path).advice.compactMap(\.key)
                == (count == 0 ? [] : ["s3.secret_key_file", "s3.users[0].secret_key_file"]))
        // Without a secret in it, it may be anybody's to read.
        try write("s3: {region: eu-central-1}", to: file)
        let variables = ["RUSTFS_ACCESS_KEY": "an-operator", "RUSTFS_SECRET_KEY": "a-secret-of-tests"]
        #expect(try ServerConfiguration.load(file: file.path, environment: variables).advice.isEmpty)
    }
}

extension LoadedConfiguration {
    /// What it could be safer in.
    var advice: [ConfigurationDiagnostic] { remarks.filter { $0.hardening != nil } }
}
