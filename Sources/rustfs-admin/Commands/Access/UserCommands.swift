import AdminDocuments
import ArgumentParser

struct UserCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "user", abstract: "Users: people and programs.",
        subcommands: [
            CreateUser.self, ListUsers.self, UserInfo.self, DisableUser.self, EnableUser.self, DeleteUser.self,
        ])
}

struct CreateUser: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Create a user.",
        discussion: """
            A user may do nothing but what policies allow: its own, those of its groups, and those of buckets. `rustfs-admin policy list` shows \
            the ready-made ones.
            """)

    @Argument(help: "The name.")
    var name: String

    @Option(help: ArgumentHelp("A policy that the user gets. Give several to attach several.", valueName: "name"))
    var policy: [String] = []

    @Option(help: ArgumentHelp("A group that the user joins. Give several to join several.", valueName: "name"))
    var group: [String] = []

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let policies = try await iam.existingPolicies(policy)
        for group in group { try await iam.call("GetGroup", ["GroupName": group, "MaxItems": "1"]) }
        let user = IAMIdentity(kind: .user, name: name)
        let answer = try await iam.call("CreateUser", user.with())
        try await iam.attach(policies, to: user)
        for group in group { try await iam.call("AddUserToGroup", user.with(["GroupName": group])) }
        show(
            answer,
            "User \(name) was created. `rustfs-admin key create --user \(name)\(options.accountArgument)` makes an access key.")
    }
}

struct ListUsers: AccessCommand {
    static let configuration = CommandConfiguration(commandName: "list", abstract: "List the users.")

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        show(
            "Users", try await iam.details(of: .user),
            [
                "NAME": { $0["UserName"].cell },
                "STATUS": { Ban.status($0["UserPolicyList"].each("PolicyName")) },
                "POLICIES": {
                    ($0["AttachedManagedPolicies"].each("PolicyName") + $0["UserPolicyList"].each("PolicyName")).cell
                },
                "GROUPS": { $0["GroupList"].cell },
                "CREATED": { $0["CreateDate"].cell },
            ])
    }
}

struct UserInfo: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "info", abstract: "Show a user with its policies, groups and access keys.",
        discussion: "`rustfs-admin policy show` prints the documents of policies, with --user those of inline ones.")

    @Argument(help: "The name.")
    var name: String

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let identity = IAMIdentity(kind: .user, name: name)
        let user = try await iam.call("GetUser", identity.with())["User"]
        let policies = try await iam.policies(of: identity)
        let groups = try await iam.list("ListGroupsForUser", "Groups", identity.with())
        let keys = try await iam.list("ListAccessKeys", "AccessKeyMetadata", identity.with())
        let attached = try await iam.names(ofAttached: policies.managed)
        show(
            .fields([
                "User": user, "AttachedPolicies": .list(policies.managed), "PolicyNames": .list(policies.own),
                "Groups": .list(groups), "AccessKeyMetadata": .list(keys),
            ]),
            "User:      \(user["UserName"].cell) (\(user["Arn"].cell))",
            "Status:    \(Ban.status(.list(policies.own)))",
            "Created:   \(user["CreateDate"].cell)",
            "Policies:  \(attached.cell)",
            "Inline:    \(AccessValue.list(policies.own).cell)",
            "Boundary:  \(user["PermissionsBoundary"]["PermissionsBoundaryArn"].cell)",
            "Groups:    \(AccessValue.list(groups).each("GroupName").cell)",
            "Keys:      \(AccessValue.list(keys.map { .text("\($0["AccessKeyId"].text) (\($0.keyStatus))") }).cell)")
    }
}

/// An inline policy that denies everything. It wins over all others, and so ends sessions as well as keys, which IAM's own way
/// to disable keys does not.
private enum Ban {
    static let name = "rustfs-admin.disabled"
    static let document = #"{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"*","Resource":"*"}]}"#

    /// - Parameter names: of the user's own policies.
    static func status(_ names: AccessValue) -> String { names.list.contains(.text(name)) ? "disabled" : "enabled" }
}

struct DisableUser: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "disable", abstract: "Deny a user everything, whatever key or session it uses.",
        discussion: "Its keys, policies and groups stay, and hold again after `user enable`.")

    @Argument(help: "The name.")
    var name: String

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let answer = try await iam.call(
            "PutUserPolicy", ["UserName": name, "PolicyName": Ban.name, "PolicyDocument": Ban.document])
        show(answer, "User \(name) may do nothing now.")
    }
}

struct EnableUser: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "enable", abstract: "Let a disabled user do again what its policies allow.",
        discussion: "Sessions that were begun before do not come back.")

    @Argument(help: "The name.")
    var name: String

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let user = IAMIdentity(kind: .user, name: name)
        if try await iam.list("ListUserPolicies", "PolicyNames", user.with()).contains(.text(Ban.name)) {
            _ = try await iam.endSessions(of: user)
            try await iam.call("DeleteUserPolicy", user.with(["PolicyName": Ban.name]))
        }
        show(.fields([:]), "User \(name) may do what its policies allow.")
    }
}

struct DeleteUser: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete a user. Its buckets and objects stay.")

    @Argument(help: "The name.")
    var name: String

    @Flag(help: "Delete its access keys and its own policies, too.")
    var force = false

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let user = IAMIdentity(kind: .user, name: name)
        if force {
            // The keys first: whatever happens then, nobody has fewer denials and still a key.
            for key in try await iam.list("ListAccessKeys", "AccessKeyMetadata", user.with()) {
                try await iam.call("DeleteAccessKey", user.with(["AccessKeyId": key["AccessKeyId"].text]))
            }
            for group in try await iam.list("ListGroupsForUser", "Groups", user.with()) {
                try await iam.call("RemoveUserFromGroup", user.with(["GroupName": group["GroupName"].text]))
            }
            try await iam.removePolicies(of: user)
        }
        show(try await iam.delete("DeleteUser", user.with()), "User \(name) is deleted.")
    }
}
