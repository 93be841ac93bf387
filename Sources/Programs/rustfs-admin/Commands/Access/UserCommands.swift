import AccessPolicy
import AdminDocuments
import ArgumentParser

struct UserCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "user", abstract: "Manage users, for both people and programs.",
        subcommands: [
            CreateUser.self, ListUsers.self, UserInfo.self, DisableUser.self, EnableUser.self, DeleteUser.self,
        ])
}

struct CreateUser: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Create a user.",
        discussion: """
            A user may do only what a policy allows: one of its own, one of its groups', or a bucket policy. `rustfs-admin \
            policy list` shows the ready-made policies.
            """)

    @Argument(help: "The name of the user.")
    var name: String

    @Option(help: ArgumentHelp("Attach this policy to the user. May be repeated.", valueName: "name"))
    var policy: [String] = []

    @Option(help: ArgumentHelp("Add the user to this group. May be repeated.", valueName: "name"))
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
            "User \(name) was created. `rustfs-admin key create --user \(name)\(options.accountArgument)` creates an access key."
        )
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
                "POLICIES": { $0.policyNames(of: .user).cell },
                "GROUPS": { $0["GroupList"].cell },
                "CREATED": { $0["CreateDate"].cell },
            ])
    }
}

struct UserInfo: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "info", abstract: "Show a user with its policies, groups and access keys.",
        discussion: "`rustfs-admin policy show` prints a policy's document. Add --user for an inline policy.")

    @Argument(help: "The name of the user.")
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

enum Ban {
    static let name = RevokingPolicy.ban.name

    /// - Parameter names: of the user's own policies.
    static func status(_ names: AccessValue) -> String { names.list.contains(.text(name)) ? "disabled" : "enabled" }
}

struct DisableUser: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "disable", abstract: "Deny a user all access, with any key or session.",
        discussion: "The user keeps its keys, policies and groups, which take effect again after `user enable`.")

    @Argument(help: "The name of the user.")
    var name: String

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let answer = try await iam.call(
            "PutUserPolicy", ["UserName": name, "PolicyName": Ban.name, "PolicyDocument": RevokingPolicy.ban.text],
            hint: "Send the command to the leader, where it takes turns with the other changes.", if: "ConcurrentModification")
        show(answer, "User \(name) is disabled.")
    }
}

struct EnableUser: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "enable", abstract: "Restore the access of a disabled user.",
        discussion: "Sessions that started earlier remain invalid.")

    @Argument(help: "The name of the user.")
    var name: String

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let user = IAMIdentity(kind: .user, name: name)
        if try await iam.list("ListUserPolicies", "PolicyNames", user.with()).contains(.text(Ban.name)) {
            _ = try await iam.endSessions(of: user)
            try await iam.call("DeleteUserPolicy", user.with(["PolicyName": Ban.name]))
        }
        show(.fields([:]), "User \(name) is enabled.")
    }
}

struct DeleteUser: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete a user. Its buckets and objects are kept.")

    @Argument(help: "The name of the user.")
    var name: String

    @Flag(help: "Also delete its access keys and inline policies, and detach its managed policies.")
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
            try await iam.removePolicies(of: user, except: RevokingPolicy.names)
        }
        show(try await iam.delete("DeleteUser", user.with()), "User \(name) was deleted.")
    }
}
