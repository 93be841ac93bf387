/// What has a name in IAM. The four kinds share most of what is kept of them, and so most actions.
struct IAMResource: Recorded, Equatable, Sendable {
    enum Kind: String, CaseIterable, Sendable { case user, group, role, policy }

    /// An inline policy, or a version (`v1`) of a managed one.
    struct Document: Recorded, Equatable, Sendable {
        var name = ""
        var text = ""
        /// In seconds since 1970.
        var createdAt = 0

        mutating func code(with coder: inout RecordCoder) {
            coder.code(&name)
            coder.code(&text)
            coder.code(&createdAt)
        }
    }

    var kind = Kind.user
    /// Twelve digits, or `aws` for a ready-made policy.
    var account = ""
    /// Unique for all time: who gets the name of somebody deleted gets another id.
    var id = ""
    var name = ""
    var path = "/"
    /// In seconds since 1970.
    var createdAt = 0
    var updatedAt = 0
    var description = ""
    var tags: [Tag] = []
    /// In the order of their creation.
    var documents: [Document] = []

    /// ARNs of managed policies.
    var attachedPolicies: [String] = []
    /// The ARN of a managed policy.
    var boundary: String?

    /// Ids of the groups that a user is in.
    var groups: [String] = []
    var accessKeys: [String] = []

    /// Of a role: who may assume it, and for how long at most.
    var trustPolicy = ""
    /// Ids of the users and roles that it names. Whoever gets the name of one later is not meant.
    var trustedIDs: [String] = []
    var sessionSecondsMax = 3600

    /// Of a managed policy: which version holds, and how many there ever were.
    var defaultVersion = ""
    var versionCount = 0

    mutating func code(with coder: inout RecordCoder) {
        coder.code(&kind)
        coder.code(&account)
        coder.code(&id)
        coder.code(&name)
        coder.code(&path)
        coder.code(&createdAt)
        coder.code(&updatedAt)
        coder.code(&description)
        coder.code(&tags)
        coder.code(&documents)
        coder.code(&attachedPolicies)
        coder.code(&boundary)
        coder.code(&groups)
        coder.code(&accessKeys)
        coder.code(&trustPolicy)
        coder.code(&trustedIDs)
        coder.code(&sessionSecondsMax)
        coder.code(&defaultVersion)
        coder.code(&versionCount)
    }
}

extension IAMResource.Kind {
    /// As parameters and answers begin: `UserName`.
    var title: String {
        switch self {
        case .user: "User"
        case .group: "Group"
        case .role: "Role"
        case .policy: "Policy"
        }
    }

    /// By which AWS lets one tell ids.
    var idPrefix: String {
        switch self {
        case .user: "AIDA"
        case .group: "AGPA"
        case .role: "AROA"
        case .policy: "ANPA"
        }
    }
}

extension IAMResource {
    static func key(_ kind: Kind, id: String, account: String) -> String { "\(account)/\(kind.rawValue)/\(id)" }

    /// Names are the same in any case.
    static func nameKey(_ kind: Kind, name: String, account: String) -> String {
        "\(account)/name/\(kind.rawValue)/\(name.lowercased())"
    }

    static func arn(_ kind: Kind, account: String, path: String, name: String = "") -> String {
        "arn:aws:iam::\(account):\(kind.rawValue)\(path)\(name)"
    }

    /// The root user has no name. Its record exists once it has an access key.
    static func root(account: String) -> IAMResource { IAMResource(account: account, id: account) }

    var isRoot: Bool { id == account }

    var arn: String { isRoot ? "arn:aws:iam::\(account):root" : Self.arn(kind, account: account, path: path, name: name) }

    /// Of a managed policy.
    var defaultDocument: Document? { documents.first { $0.name == defaultVersion } }
}
