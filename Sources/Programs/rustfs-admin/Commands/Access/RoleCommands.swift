import AdminDocuments
import ArgumentParser

struct RoleCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "role", abstract: "Manage roles, which users and programs assume temporarily.",
        subcommands: [
            CreateRole.self, UpdateRole.self, ListRoles.self, RoleInfo.self, EndSessions.self, EnableRole.self, DeleteRole.self,
        ])
}

struct CreateRole: AccessCommand {
    static let configuration = CommandConfiguration(commandName: "create", abstract: "Create a role.")

    @Argument(help: "The name of the role.")
    var name: String

    @Argument(help: "The file with the trust policy (JSON), which defines who may assume the role; - is standard input.")
    var file: String

    @Option(help: ArgumentHelp("Attach this policy to the role. May be repeated.", valueName: "name"))
    var policy: [String] = []

    @Option(
        help: DurationArgument.help("The longest session, from 1h to 12h. (default: 1h)"), transform: DurationArgument.seconds)
    var maxSession: Int?

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let document = try LocalFile.policy(file)
        let policies = try await iam.existingPolicies(policy)
        let role = IAMIdentity(kind: .role, name: name)
        let answer = try await iam.call(
            "CreateRole",
            role.with(["AssumeRolePolicyDocument": document, "MaxSessionDuration": maxSession.map { "\($0)" }]))
        try await iam.attach(policies, to: role)
        show(answer, "Role \(name) was created: \(answer["Role"]["Arn"].cell)")
    }
}

struct UpdateRole: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "update", abstract: "Change who may assume a role.",
        discussion: "Existing sessions remain valid. `rustfs-admin role end-sessions` ends them.")

    @Argument(help: "The name of the role.")
    var name: String

    @Argument(help: "The file with the trust policy (JSON); - is standard input.")
    var file: String

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let answer = try await iam.call(
            "UpdateAssumeRolePolicy", ["RoleName": name, "PolicyDocument": try LocalFile.policy(file)])
        show(answer, "The trust policy of role \(name) was updated.")
    }
}

struct ListRoles: AccessCommand {
    static let configuration = CommandConfiguration(commandName: "list", abstract: "List the roles.")

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        show(
            "Roles", try await iam.details(of: .role),
            [
                "NAME": { $0["RoleName"].cell },
                "POLICIES": { $0.policyNames(of: .role).cell },
                "CREATED": { $0["CreateDate"].cell },
                "TRUSTS": { $0["AssumeRolePolicyDocument"].trusted.cell },
            ])
    }
}

extension AccessValue {
    /// Whom a trust policy allows something.
    fileprivate var trusted: AccessValue {
        guard let policy = try? AdminJSON.decode(AccessValue.self, Array(decodedDocument.utf8)) else {
            return .text(decodedDocument)
        }
        // A single statement needs no list.
        let statements = policy["Statement"].list.isEmpty ? [policy["Statement"]] : policy["Statement"].list
        return .list(statements.filter { $0["Effect"].text == "Allow" }.flatMap(\.["Principal"].texts))
    }

    private var texts: [AccessValue] {
        switch self {
        case .fields(let fields): fields.sorted { $0.key < $1.key }.flatMap(\.value.texts)
        case .list(let items): items.flatMap(\.texts)
        default: [self]
        }
    }
}

struct RoleInfo: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "info", abstract: "Show a role with its policies, and who may assume it.")

    @Argument(help: "The name of the role.")
    var name: String

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let identity = IAMIdentity(kind: .role, name: name)
        let role = try await iam.call("GetRole", identity.with())["Role"]
        let policies = try await iam.policies(of: identity)
        let attached = try await iam.names(ofAttached: policies.managed)
        show(
            .fields(["Role": role, "AttachedPolicies": .list(policies.managed), "PolicyNames": .list(policies.own)]),
            "Role:      \(role["RoleName"].cell) (\(role["Arn"].cell))",
            "Created:   \(role["CreateDate"].cell)",
            "Sessions:  up to \(role["MaxSessionDuration"].cell) seconds",
            "Policies:  \(attached.cell)",
            "Inline:    \(AccessValue.list(policies.own).cell)",
            "Boundary:  \(role["PermissionsBoundary"]["PermissionsBoundaryArn"].cell)",
            "Trust:     \(AccessValue.text(role["AssumeRolePolicyDocument"].decodedDocument).cell)")
    }
}

struct EndSessions: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "end-sessions", abstract: "End all current sessions of a role.",
        discussion: "Anyone who may assume the role can still start a new session.")

    @Argument(help: "The name of the role.")
    var name: String

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let time = try await iam.endSessions(of: IAMIdentity(kind: .role, name: name))
        show(.fields([:]), "Sessions of role \(name) that started before \(time) are now denied all access.")
    }
}

struct EnableRole: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "enable", abstract: "Enable a deleted role that a restore has brought back disabled.",
        discussion: "Sessions that started earlier remain invalid.")

    @Argument(help: "The name of the role.")
    var name: String

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let role = IAMIdentity(kind: .role, name: name)
        if try await iam.list("ListRolePolicies", "PolicyNames", role.with()).contains(.text(Ban.name)) {
            _ = try await iam.endSessions(of: role)
            try await iam.call("DeleteRolePolicy", role.with(["PolicyName": Ban.name]))
        }
        show(.fields([:]), "Role \(name) is enabled.")
    }
}

struct DeleteRole: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete a role and end its sessions.")

    @Argument(help: "The name of the role.")
    var name: String

    @Flag(help: "Also delete its inline policies and detach its managed policies.")
    var force = false

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let role = IAMIdentity(kind: .role, name: name)
        if force { try await iam.removePolicies(of: role) }
        show(try await iam.delete("DeleteRole", role.with()), "Role \(name) was deleted.")
    }
}
