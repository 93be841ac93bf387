import Foundation
import ServerSettings
import Testing

@Suite("What a new service has from the beginning on stands in the configuration")
struct BootstrapTests {
    private static let secret = "a-secret-of-this-test"
    private static let lists = """
        policies:
          - name: photos-only
            document:
              Version: 2012-10-17
              Statement:
                - {Effect: Allow, Action: 's3:*', Resource: ["arn:aws:s3:::photos", "a\\"\\\\\\t"]}
          - name: as-text
            document: |
              {"Version": "2012-10-17",
               "Statement": []}
        groups:
          - {name: Programs, policies: [photos-only, 'arn:aws:iam::aws:policy/readonly']}
        users:
          - {name: app, groups: [Programs], policies: [readwrite], access_key: app-key, secret_key: \(secret)}
          - name: person
        buckets:
          - {name: photos, versioning: true, policy: {"Version": "2012-10-17"}}
          - name: other

        """

    private func load(
        _ yaml: String, environment: [String: String] = [:]
    ) throws -> (bootstrap: ServerConfiguration.Bootstrap, remarks: [ConfigurationDiagnostic]) {
        let loaded = try ServerConfiguration.parse(yaml: yaml, file: "t.yaml", environment: environment)
        return (loaded.configuration.bootstrap, loaded.remarks)
    }

    private func errors(_ yaml: String, environment: [String: String] = [:]) -> [String] {
        do { _ = try load(yaml, environment: environment) } catch {
            return (error as? InvalidConfiguration)?.diagnostics.filter { $0.severity == .error }.map(\.description) ?? [
                "\(error)"
            ]
        }
        return []
    }

    private func indented(_ text: String) -> String {
        "bootstrap:\n" + text.split(separator: "\n").map { "  \($0)\n" }.joined()
    }

    private func withFile(_ text: String, mode: Int = 0o600, _ body: (String) throws -> Void) throws {
        let path = FileManager.default.temporaryDirectory.appendingPathComponent("bootstrap-\(UUID().uuidString)").path
        try #require(
            FileManager.default.createFile(atPath: path, contents: Data(text.utf8), attributes: [.posixPermissions: mode]))
        defer { try? FileManager.default.removeItem(atPath: path) }
        try body(path)
    }

    private func check(_ bootstrap: ServerConfiguration.Bootstrap) {
        #expect(bootstrap.policies.map(\.name) == ["photos-only", "as-text"])
        // A map becomes JSON, whose values are texts, in the order of the file.
        #expect(
            bootstrap.policies[0].document
                == #"{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:*","Resource":["arn:aws:s3:::photos","a\"\\\u0009"]}]}"#
        )
        #expect(bootstrap.policies[1].document == "{\"Version\": \"2012-10-17\",\n \"Statement\": []}\n")
        #expect(bootstrap.groups.map(\.name) == ["Programs"])
        #expect(bootstrap.groups[0].policies == ["photos-only", "arn:aws:iam::aws:policy/readonly"])
        #expect(bootstrap.users.map(\.name) == ["app", "person"])
        #expect(bootstrap.users[0].policies == ["readwrite"] && bootstrap.users[0].groups == ["Programs"])
        #expect(bootstrap.users[0].accessKey?.id == "app-key" && bootstrap.users[0].accessKey?.secret == Self.secret)
        #expect(bootstrap.users[1].accessKey == nil)
        #expect(bootstrap.buckets.map(\.name) == ["photos", "other"])
        #expect(bootstrap.buckets.map(\.isVersioned) == [true, false])
        #expect(bootstrap.buckets.map(\.policy) == [#"{"Version":"2012-10-17"}"#, nil])
    }

    @Test("Nothing is there unless something is written")
    func empty() throws {
        for yaml in ["", "bootstrap:", "bootstrap:\n  users:"] { #expect(try load(yaml).bootstrap.isEmpty) }
    }

    @Test("It stands in the configuration, or in a file of its own that a key or a variable names")
    func places() throws {
        check(try load(indented(Self.lists)).bootstrap)
        try withFile(Self.lists) { path in
            for loaded in [
                try load("bootstrap: {file: '\(path)'}"), try load("", environment: ["RUSTFS_BOOTSTRAP_FILE": path]),
            ] {
                check(loaded.bootstrap)
                #expect(loaded.bootstrap.file == path)
                #expect(loaded.remarks.allSatisfy { $0.hardening != .files })
            }
            #expect(
                errors("bootstrap: {users: [{name: a}]}", environment: ["RUSTFS_BOOTSTRAP_FILE": path])
                    .first?.contains("is set together with other keys") == true)
        }
    }

    @Test("A file with a secret that every user of the machine may read is told")
    func modes() throws {
        try withFile(Self.lists, mode: 0o644) { path in
            let remarks = try load("bootstrap: {file: '\(path)'}").remarks.filter { $0.hardening == .files }
            #expect(remarks.map(\.key) == ["bootstrap.file"])
        }
        try withFile(Self.secret, mode: 0o644) { path in
            let loaded = try load("bootstrap: {users: [{name: a, access_key: abc, secret_key_file: '\(path)'}]}")
            #expect(loaded.bootstrap.users[0].accessKey?.secret == Self.secret)
            #expect(
                loaded.remarks.filter { $0.hardening == .files }.map(\.key) == ["bootstrap.users[0].secret_key_file"])
        }
    }

    /// Lines below `bootstrap:`, and the beginning of the one error.
    static let wrong: [(String, String)] = [
        ("user: []", "t.yaml:2: bootstrap.user: unknown key; did you mean 'users'?"),
        ("users: [{policies: [a]}]", "t.yaml:2: bootstrap.users[0].name: is missing"),
        ("users: [{name: 'a b'}]", "t.yaml:2: bootstrap.users[0].name: must be visible ASCII"),
        ("users: [{name: 'a/b'}]", "t.yaml:2: bootstrap.users[0].name: may contain only letters, digits and _"),
        ("users:\n  - name: bob\n  - name: Bob", "t.yaml:4: bootstrap.users[1].name: the name of a user bob is used twice"),
        ("users: [{name: a, access_key: abc}]", "t.yaml:2: bootstrap.users[0].secret_key: is missing"),
        ("users: [{name: a, secret_key: 12345678}]", "t.yaml:2: bootstrap.users[0].access_key: is missing"),
        ("users: [{name: a, access_key: a/b, secret_key: 12345678}]", "t.yaml:2: bootstrap.users[0].access_key: must be"),
        (
            "users: [{name: a, access_key: rustfsadmin, secret_key: 12345678}]",
            "t.yaml:2: bootstrap.users[0].access_key: is also the access key of an account (s3.access_key)"
        ),
        (
            "users:\n  - {name: a, access_key: abc, secret_key: 12345678}\n  - {name: b, access_key: abc, secret_key: 12345678}",
            "t.yaml:4: bootstrap.users[1].access_key: the access key is used twice"
        ),
        ("policies: [{name: a}]", "t.yaml:2: bootstrap.policies[0].document: is missing"),
        ("policies: [{name: a, document: text}]", "t.yaml:2: bootstrap.policies[0].document: must be a policy"),
        ("policies: [{name: a, document: [b]}]", "t.yaml:2: bootstrap.policies[0].document: must be a single value (policy)"),
        ("buckets: [{name: a, versioning: 1}]", "t.yaml:2: bootstrap.buckets[0].versioning: is '1'"),
        ("file: /no/such/file", "/no/such/file: bootstrap.file: cannot be opened"),
    ]

    @Test("One wrong thing is one error, with its line", arguments: wrong)
    func wrongKeys(lines: String, expected: String) {
        let errors = errors(indented(lines))
        #expect(errors.count == 1 && errors[0].hasPrefix(expected), "got: \(errors)")
    }

    @Test("What is wrong in a file of its own is told with that file's name and line, and checks of others find it, too")
    func ownFile() throws {
        try withFile("users:\n  - name: a\n    grups: [b]\n") { path in
            #expect(
                errors("bootstrap: {file: '\(path)'}")
                    == ["\(path):3: bootstrap.users[0].grups: unknown key; did you mean 'groups'?"])
        }
        try withFile("users: [") { path in
            #expect(errors("bootstrap: {file: '\(path)'}").first?.hasPrefix("\(path):") == true)
        }
        try withFile("policies:\n  - name: a\n    document: {}\n") { path in
            let error = #expect(throws: InvalidConfiguration.self) {
                try ServerConfiguration.parse(yaml: "bootstrap: {file: '\(path)'}", file: "t.yaml") { _, report in
                    report(.error, "bootstrap.policies[0].document", "is no policy")
                }
            }
            #expect(error?.diagnostics.first?.description == "\(path):3: bootstrap.policies[0].document: is no policy")
        }
    }
}
