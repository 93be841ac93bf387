import TextFormats

extension ServerConfiguration {
    /// Items that the service creates once, and keeps in step with later edits.
    package struct Bootstrap: Sendable, Equatable {
        package struct Policy: Sendable, Equatable {
            package var name: String
            /// JSON that nobody has checked.
            package var document: String
        }
        package struct Group: Sendable, Equatable {
            package var name: String
            /// Names or ARNs.
            package var policies: [String]
        }
        package struct AccessKey: Sendable, Equatable {
            package var id: String
            package var secret: String
            /// Where the secret stands, if that is a file of its own.
            package var secretFile: String?
        }
        package struct User: Sendable, Equatable {
            package var name: String
            /// Names or ARNs.
            package var policies: [String]
            package var groups: [String]
            package var accessKey: AccessKey?
        }
        package struct Bucket: Sendable, Equatable {
            package var name: String
            package var isVersioned: Bool
            /// JSON that nobody has checked.
            package var policy: String?
        }

        /// Where all this stands, if that is a file of its own.
        package var file: String?
        /// Whether there is a file, or any of the four lists, even an empty one. Only then is a missing item a removed one.
        package var hasLists = false
        package var policies: [Policy] = []
        package var groups: [Group] = []
        package var users: [User] = []
        package var buckets: [Bucket] = []
        /// Buckets without settings, which an environment variable can list.
        package var bucketNames: [String] = []

        package var allBuckets: [Bucket] {
            let described = Set(buckets.map(\.name))
            return buckets + bucketNames.filter { !described.contains($0) }.map { Bucket(name: $0, isVersioned: false) }
        }

        package var isEmpty: Bool { policies.isEmpty && groups.isEmpty && users.isEmpty && allBuckets.isEmpty }
    }
}

/// The `bootstrap` section as read, from the configuration or from a file of its own.
struct BootstrapKeys {
    typealias Bootstrap = ServerConfiguration.Bootstrap

    private(set) var value = Bootstrap()
    private var file: Located<String>?
    /// Of each kind. They must differ in more than case, as IAM's names must.
    private var names: [String: [Located<String>]] = [:]
    private var accessKeys: [Located<String>] = []
    private var secrets: [(key: Located<String>?, file: Located<CredentialFile>?)] = []

    init(reading section: ConfigurationSection, _ reader: ConfigurationReader) {
        file = section.optional("file", .path, environment: "RUSTFS_BOOTSTRAP_FILE")
        readLists(of: section)
        value.hasLists = file != nil || ["policies", "groups", "users", "buckets"].contains(where: section.has)
        if let file, value.isEmpty {
            reader.section(section.path, inFile: file) { readLists(of: $0) }
            value.file = file.value
        } else if let file {
            reader.report(about: file, "is set together with other keys of the section; put all of them in one place")
        }
        let plain = section.values("bucket_names", .text("name"), environment: "RUSTFS_BOOTSTRAP_BUCKETS")
        for (index, name) in plain.enumerated() { reader.locate("bootstrap.bucket_names[\(index)]", at: name.origin) }
        value.bucketNames = plain.map { $0.value.withoutSurroundingSpace }
    }

    /// After a reported problem values are placeholders: the configuration is refused as a whole.
    private mutating func readLists(of section: ConfigurationSection) {
        value.policies =
            section.list("policies") { policy in
                Bootstrap.Policy(
                    name: name("policy", policy), document: policy.required("document", .policy)?.value ?? "")
            }?.elements ?? []
        value.groups =
            section.list("groups") { group in
                Bootstrap.Group(name: name("group", group), policies: group.values("policies", .text("name")).map(\.value))
            }?.elements ?? []
        value.users =
            section.list("users") { user in
                Bootstrap.User(
                    name: name("user", user), policies: user.values("policies", .text("name")).map(\.value),
                    groups: user.values("groups", .text("name")).map(\.value), accessKey: accessKey(user))
            }?.elements ?? []
        value.buckets =
            section.list("buckets") { bucket in
                bucket.adviseIfMalformed("write '- name: NAME', or list plain names in bootstrap.bucket_names")
                return Bootstrap.Bucket(
                    name: name("bucket", bucket), isVersioned: bucket.value("versioning", .truth, default: false).value,
                    policy: bucket.optional("policy", .policy)?.value)
            }?.elements ?? []
    }

    private mutating func name(_ kind: String, _ section: ConfigurationSection) -> String {
        guard let name = section.required("name", .word("name", lengths: 1...64, besides: "+=,.@-")) else { return "" }
        names[kind, default: []].append(Located(value: name.value.lowercased(), key: name.key, origin: name.origin))
        return name.value
    }

    /// A key and its secret, or neither.
    private mutating func accessKey(_ section: ConfigurationSection) -> Bootstrap.AccessKey? {
        let type = ValueType.word("access key", lengths: 3...128, besides: ".-")
        let isGiven = ["access_key", "secret_key", "secret_key_file"].contains(where: section.has)
        let id = isGiven ? section.required("access_key", type) : section.optional("access_key", type)
        let (secret, file) = section.secretKey(isRequired: isGiven)
        secrets.append((secret, file))
        guard let id, let text = file?.value.secret ?? secret?.value else { return nil }
        accessKeys.append(id)
        return Bootstrap.AccessKey(id: id.value, secret: text, secretFile: file?.value.path)
    }

    /// - Parameter accounts: whose access keys nobody else can have.
    func check(_ reader: ConfigurationReader, accounts: [AccountKeys]) {
        for (kind, names) in names.sorted(by: { $0.key < $1.key }) { reader.checkUnique(names, what: "name of a \(kind)") }
        for secret in secrets { reader.checkOnce(secret.key, secret.file, what: "secret key") }
        reader.checkUnique(accessKeys, what: "access key", isSecret: true)
        for key in accessKeys {
            guard let account = accounts.first(where: { $0.accessKey.value == key.value }) else { continue }
            reader.report(about: key, "is also the access key of an account (\(account.accessKey.key))")
        }
    }
}

extension ValueType<String> {
    /// Letters, digits, `_`, and a few other characters, as IAM has them in names. Messages do not repeat what was written.
    static func word(_ name: String, lengths: ClosedRange<Int>, besides others: String) -> Self {
        key(name, lengths: lengths).then { (text) throws(ValueProblem) in
            guard text.utf8.allSatisfy({ $0.isLetterOrDigit(or: "_\(others)") }) else {
                throw ValueProblem("may contain only letters, digits and _ \(others.map { "\($0)" }.joined( separator: " "))")
            }
            return text
        }
    }

    /// A policy document: JSON, or the same in YAML. What it says is for those to check who know policies.
    static var policy: Self {
        Self(
            name: "policy",
            parse: { (raw) throws(ValueProblem) in
                guard raw.text.hasPrefix("{") else {
                    throw ValueProblem("must be a policy, as keys and values or as a JSON string")
                }
                return raw.text
            },
            write: { $0 }, takesMap: true)
    }
}
