import IAM
import Migration
import NIOHTTP1
import S3API
package import S3Requests
import TextFormats

/// Users, groups and policies of a server, each by its name.
package struct Identities: Equatable, Sendable {
    /// A user or a group.
    struct Identity: Equatable {
        var path = "/"
        var policies: Set<String> = []
        var inlinePolicies: [String: String] = [:]
        var boundary: String?
        var groups: Set<String> = []
        var keys: [Key] = []
        var isMigrated = false

        /// Whether adding to it can give it just the rights of the other one.
        func isPart(of other: Identity) -> Bool {
            policies.isSubset(of: other.policies) && groups.isSubset(of: other.groups) && boundary == other.boundary
                && inlinePolicies.allSatisfy { other.inlinePolicies[$0].map(PolicyText.meaning) == PolicyText.meaning(of: $1) }
        }
    }

    struct Key: Equatable {
        var id: String
        var secret: String
        var isActive: Bool
        var expiration: String?
    }

    /// Sends the requests that change something. A dry run has no client for them.
    private struct Changes {
        let client: S3Client?

        @discardableResult
        func iam(_ action: String, _ parameters: [String: String?]) async throws -> XMLElement? {
            try await client?.iam(action, parameters)
        }
    }

    /// Of users that a run has made: to another user of the same name it must give neither keys nor rights.
    private static let tag = "rustfs-migrated"
    /// With 100 entries each.
    private static let pageCountMax = 1000

    var users: [String: Identity] = [:]
    var groups: [String: Identity] = [:]
    var policies: [String: String] = [:]
    /// Put before the name of a policy that would hide a ready-made one. Nil: names stay as they are.
    var prefixOfHidingPolicies: String?
    private var policyARNs: [String: String] = [:]
    private var roles: [String] = []

    init() {}

    /// By IAM's API.
    package init(at client: S3Client, log: MigrationLog) async throws {
        // A short answer may lack a user, or a policy that denies something.
        self = try await confirmed { try await Identities(at: client) }
        // Those that AWS manages become the account's own: ours of the same name may allow more.
        for (name, arn) in policyARNs where policies[name] == nil {
            await log.attempt("policy \(name)") {
                let id = try await client.iam("GetPolicy", ["PolicyArn": arn]).child("Policy")?.value("DefaultVersionId")
                let version = try await client.iam("GetPolicyVersion", ["PolicyArn": arn, "VersionId": id])
                policies[name] = try Self.policy(version.child("PolicyVersion")?.value("Document"))
            }
        }
        if !users.isEmpty {
            log.remark("access keys", "the IAM API does not expose secret keys: use `rustfs-admin key create`")
        }
        for role in roles {
            log.remark("role \(role)", "roles are not copied: their trust policies refer to the source's account")
        }
    }

    private init(at client: S3Client) async throws {
        var parameters: [String: String?] = [
            "Filter.member.1": "User", "Filter.member.2": "Group", "Filter.member.3": "Role",
            "Filter.member.4": "LocalManagedPolicy",
        ]
        for _ in 0..<Self.pageCountMax {
            let page = try await client.iam("GetAccountAuthorizationDetails", parameters)
            for user in page.members("UserDetailList") { users[user.value("UserName") ?? ""] = try identity(user, "User") }
            for group in page.members("GroupDetailList") {
                groups[group.value("GroupName") ?? ""] = try identity(group, "Group")
            }
            roles += page.members("RoleDetailList").compactMap { $0.value("RoleName") }
            for policy in page.members("Policies") {
                let version = policy.members("PolicyVersionList").first { $0.value("IsDefaultVersion")?.lowercased() == "true" }
                let name = name(ofPolicy: policy.value("Arn") ?? "")
                policies[name] = try Self.policy(version?.value("Document"))
            }
            guard page.value("IsTruncated") == "true" else { return }
            parameters["Marker"] = page.value("Marker")
        }
        throw MigrationError("the list of users does not end")
    }

    private mutating func identity(_ element: XMLElement, _ kind: String) throws -> Identity {
        var identity = Identity(path: element.value("Path") ?? "/")
        identity.policies = Set(
            element.members("AttachedManagedPolicies").compactMap { $0.value("PolicyArn") }.map { name(ofPolicy: $0) })
        identity.boundary = element.child("PermissionsBoundary")?.value("PermissionsBoundaryArn").map { name(ofPolicy: $0) }
        identity.groups = Set(element.members("GroupList").map(\.trimmedText))
        identity.isMigrated = element.members("Tags").contains { $0.value("Key") == Self.tag }
        for policy in element.members("\(kind)PolicyList") {
            identity.inlinePolicies[policy.value("PolicyName") ?? ""] = try Self.policy(policy.value("PolicyDocument"))
        }
        return identity
    }

    /// One of AWS may have the name of one of the account.
    private mutating func name(ofPolicy arn: String) -> String {
        let name = (arn.hasPrefix("arn:aws:iam::aws:") ? "aws-" : "") + String(arn.split(separator: "/").last ?? "")
        policyARNs[name] = arn
        return name
    }

    /// AWS percent-encodes it, and not every other server does.
    private static func policy(_ text: String?) throws -> String {
        let text = text ?? ""
        return text.hasPrefix("{") ? text : try S3Target.percentDecoded(Array(text.utf8)[...]).text
    }

    /// Gives a client of the destination that signs with this access key and secret.
    package typealias Signing = @Sendable (String, String) async throws -> S3Client

    /// Adds what is missing. Whoever would lack a policy or a group is left out, since that may deny something.
    /// - Parameter keepsExtra: a user of an earlier run whom the source lacks is no failure.
    package func copy(to client: S3Client, keepsExtra: Bool, isDryRun: Bool, signing: Signing, log: MigrationLog) async throws {
        var renamed = self
        if let prefix = prefixOfHidingPolicies {
            let readyMade = try await client.iam("ListPolicies", ["Scope": "AWS"]).members("Policies")
            var taken = Set(readyMade.compactMap { $0.value("PolicyName")?.lowercased() })
            let hiding = policies.keys.filter { taken.contains($0.lowercased()) }.sorted()
            taken.formUnion(policies.keys.map { $0.lowercased() })
            for name in hiding {
                var new = prefix + name
                while !taken.insert(new.lowercased()).inserted { new = prefix + new }
                renamed.rename(policy: name, to: new)
                log.remark("policy \(name)", "a ready-made policy has that name, so it is called \(new) here")
            }
        }
        try await renamed.add(to: client, keepsExtra: keepsExtra, isDryRun: isDryRun, signing: signing, log: log)
    }

    private mutating func rename(policy name: String, to new: String) {
        func renaming(_ identity: Identity) -> Identity {
            var identity = identity
            if identity.policies.remove(name) != nil { identity.policies.insert(new) }
            return identity
        }
        let document = policies.removeValue(forKey: name)
        policies[new] = document
        (users, groups) = (users.mapValues(renaming), groups.mapValues(renaming))
    }

    private func add(to client: S3Client, keepsExtra: Bool, isDryRun: Bool, signing: Signing, log: MigrationLog) async throws {
        let changes = Changes(client: isDryRun ? nil : client)
        let here = try await Identities(at: client)
        var arns: [String: String] = [:]
        for (name, document) in policies.sorted(by: { $0.key < $1.key }) {
            await log.attempt("policy \(name)") {
                if let ours = here.policies[name] {
                    guard PolicyText.meaning(of: ours) == PolicyText.meaning(of: document) else { throw Self.nameTaken }
                    arns[name] = here.policyARNs[name]
                } else {
                    let made = try await changes.iam("CreatePolicy", ["PolicyName": name, "PolicyDocument": document])
                    arns[name] = isDryRun ? name : made?.child("Policy")?.value("Arn")
                }
            }
        }
        var takenGroups: Set<String> = []
        for (name, group) in groups.sorted(by: { $0.key < $1.key }) {
            await log.attempt("group \(name)") {
                if let ours = here.groups[name] {
                    guard ours.isPart(of: group),
                        here.users.values.allSatisfy({ $0.isMigrated || !$0.groups.contains(name) })
                    else { throw Self.nameTaken }
                }
                try await Self.make("Group", name, group, over: here.groups[name], arns: arns, changes)
                takenGroups.insert(name)
            }
        }
        for (name, user) in users.sorted(by: { $0.key < $1.key }) {
            await log.attempt("user \(name)") {
                guard here.users[name]?.isMigrated != false else { throw Self.nameTaken }
                let keys =
                    here.users[name] == nil
                    ? [] : try await client.iam("ListAccessKeys", ["UserName": name]).members("AccessKeyMetadata")
                let present = Set(keys.compactMap { $0.value("AccessKeyId") })
                func disable(_ key: Key) async throws {
                    try await changes.iam("UpdateAccessKey", ["UserName": name, "AccessKeyId": key.id, "Status": "Inactive"])
                }
                // First, so that no other failure leaves them in force.
                for key in user.keys where !key.isActive && present.contains(key.id) { try await disable(key) }
                if let group = user.groups.subtracting(takenGroups).min() {
                    throw MigrationError("its group \(group) was not copied")
                }
                try await Self.make("User", name, user, over: here.users[name], arns: arns, changes)
                for group in user.groups { try await changes.iam("AddUserToGroup", ["UserName": name, "GroupName": group]) }
                // Last, when all that restricts the user is there.
                for key in user.keys {
                    await log.attempt("key \(key.id)") {
                        if present.contains(key.id) {
                            // The attempt would count as a use of the key.
                            if key.isActive, !isDryRun { try await Self.compareSecret(of: key, signing) }
                        } else {
                            try await changes.iam(
                                "CreateAccessKey",
                                [
                                    "UserName": name, "AccessKeyId": key.id, "SecretAccessKey": key.secret,
                                    "ExpirationDate": key.expiration,
                                ])
                            if !key.isActive { try await disable(key) }
                            if here.users[name] != nil {
                                log.remark(
                                    "key \(key.id)", "it was missing from user \(name): delete it if it had been revoked here")
                            }
                        }
                    }
                }
                // IAM's API gives no keys, so those here were made by hand.
                let surplus = present.subtracting(user.keys.map(\.id))
                guard here.users[name]?.isPart(of: user) != false, user.keys.isEmpty || surplus.isEmpty else {
                    let ours = here.users[name] ?? user
                    let names =
                        ours.policies.subtracting(user.policies).map { "policy \($0)" }
                        + ours.groups.subtracting(user.groups).map { "group \($0)" }
                        + (user.keys.isEmpty ? [] : surplus.map { "key \($0)" })
                    let which = names.isEmpty ? "inline policies or a boundary" : names.sorted().joined(separator: ", ")
                    throw MigrationError(
                        "it has rights or keys here that it does not have at the source, which are kept: \(which)")
                }
                log.count { $0.users += 1 }
            }
        }
        for name in here.users.filter(\.value.isMigrated).keys.sorted() where users[name] == nil {
            let text = "an earlier run created it, but the source does not have it"
            if keepsExtra {
                log.remark("user \(name)", "\(text): it is kept, with its keys")
            } else {
                log.fail("user \(name)", "\(text), and its keys still work: delete it here, or see --keep-extra")
            }
        }
        guard here.users.values.contains(where: \.isMigrated) else { return }
        // Nothing tells who made them. They grant nothing but to users, and those of the source were compared above.
        let extra =
            here.groups.keys.filter { groups[$0] == nil }.map { "group \($0)" }
            + here.policies.keys.filter { policies[$0] == nil }.map { "policy \($0)" }
        for name in extra.sorted() { log.remark(name, "it exists only here and is kept") }
    }

    /// No request reveals a secret, so the source's is tried.
    private static func compareSecret(of key: Key, _ signing: Signing) async throws {
        let request = S3Client.Request(
            method: .POST, headers: ["content-type": "application/x-www-form-urlencoded"],
            body: Array("Action=GetCallerIdentity&Version=2011-06-15".utf8), service: "sts")
        do { try await signing(key.id, key.secret).send(request) } catch let error as MigrationError where !error.isTransient {
            guard error.code == "SignatureDoesNotMatch" else { return }
            throw MigrationError(
                "it has another secret here than at the source: delete the key here, and run the command again")
        }
    }

    private static let nameTaken = MigrationError("a different one with that name already exists here and is kept")

    private static func make(
        _ kind: String, _ name: String, _ identity: Identity, over existing: Identity?, arns: [String: String],
        _ changes: Changes
    ) async throws {
        func arn(_ policy: String) throws -> String {
            guard let arn = arns[policy] else { throw MigrationError("its policy \(policy) was not copied") }
            return arn
        }
        let (attached, boundary) = (try identity.policies.sorted().map(arn), try identity.boundary.map(arn))
        if existing == nil {
            var parameters: [String: String?] = ["\(kind)Name": name, "Path": identity.path, "PermissionsBoundary": boundary]
            if kind == "User" { parameters.merge(["Tags.member.1.Key": tag, "Tags.member.1.Value": "true"]) { $1 } }
            try await changes.iam("Create\(kind)", parameters)
        }
        for (policy, document) in identity.inlinePolicies where existing?.inlinePolicies[policy] == nil {
            if kind == "User", policy == MinIODefaults.ownKeysPolicyName {
                try await changes.iam(
                    "TagUser", ["UserName": name, "Tags.member.1.Key": IAMRequest.mainKeyTag, "Tags.member.1.Value": "true"])
            }
            try await changes.iam("Put\(kind)Policy", ["\(kind)Name": name, "PolicyName": policy, "PolicyDocument": document])
        }
        for arn in attached { try await changes.iam("Attach\(kind)Policy", ["\(kind)Name": name, "PolicyArn": arn]) }
    }
}

extension S3Client {
    @discardableResult
    fileprivate func iam(_ action: String, _ parameters: [String: String?]) async throws -> XMLElement {
        let form = "Action=\(action)&Version=2010-05-08&" + Self.encoded(parameters)
        let answer = try await document(
            "\(action)Response",
            .init(
                method: .POST, headers: ["content-type": "application/x-www-form-urlencoded"], body: Array(form.utf8),
                service: "iam"))
        return answer.child("\(action)Result") ?? answer
    }
}

extension XMLElement {
    fileprivate func members(_ list: String) -> [XMLElement] { child(list)?.children ?? [] }
}
