import AdminDocuments
import ArgumentParser

struct GroupCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "group", abstract: "Manage groups. A group's policies apply to all its users.",
        subcommands: [
            CreateGroup.self, ListGroups.self, GroupInfo.self, AddUser.self, RemoveUser.self, DeleteGroup.self,
        ])
}

struct CreateGroup: AccessCommand {
    static let configuration = CommandConfiguration(commandName: "create", abstract: "Create a group.")

    @Argument(help: "The name of the group.")
    var name: String

    @Option(help: ArgumentHelp("Attach this policy to the group. May be repeated.", valueName: "name"))
    var policy: [String] = []

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let policies = try await iam.existingPolicies(policy)
        let group = IAMIdentity(kind: .group, name: name)
        let answer = try await iam.call("CreateGroup", group.with())
        try await iam.attach(policies, to: group)
        show(
            answer,
            "Group \(name) was created. `rustfs-admin group add-user \(name) USER\(options.accountArgument)` adds a user.")
    }
}

struct ListGroups: AccessCommand {
    static let configuration = CommandConfiguration(commandName: "list", abstract: "List the groups.")

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        show(
            "Groups", try await iam.details(of: .group),
            [
                "NAME": { $0["GroupName"].cell },
                "POLICIES": { $0.policyNames(of: .group).cell },
                "CREATED": { $0["CreateDate"].cell },
            ])
    }
}

struct GroupInfo: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "info", abstract: "Show a group with its policies and users.")

    @Argument(help: "The name of the group.")
    var name: String

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let identity = IAMIdentity(kind: .group, name: name)
        let group = try await iam.call("GetGroup", identity.with(["MaxItems": "1"]))["Group"]
        let users = try await iam.list("GetGroup", "Users", identity.with())
        let policies = try await iam.policies(of: identity)
        let attached = try await iam.names(ofAttached: policies.managed)
        show(
            .fields([
                "Group": group, "Users": .list(users), "AttachedPolicies": .list(policies.managed),
                "PolicyNames": .list(policies.own),
            ]),
            "Group:     \(group["GroupName"].cell) (\(group["Arn"].cell))",
            "Created:   \(group["CreateDate"].cell)",
            "Policies:  \(attached.cell)",
            "Inline:    \(AccessValue.list(policies.own).cell)",
            "Users:     \(AccessValue.list(users).each("UserName").cell)")
    }
}

struct AddUser: AccessCommand {
    static let configuration = CommandConfiguration(abstract: "Add a user to a group.")

    @Argument(help: "The name of the group.")
    var name: String

    @Argument(help: "The name of the user.")
    var user: String

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        show(
            try await iam.call("AddUserToGroup", ["GroupName": name, "UserName": user]),
            "User \(user) is a member of group \(name).")
    }
}

struct RemoveUser: AccessCommand {
    static let configuration = CommandConfiguration(abstract: "Remove a user from a group.")

    @Argument(help: "The name of the group.")
    var name: String

    @Argument(help: "The name of the user.")
    var user: String

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        show(
            try await iam.call("RemoveUserFromGroup", ["GroupName": name, "UserName": user]),
            "User \(user) is not a member of group \(name).")
    }
}

struct DeleteGroup: AccessCommand {
    static let configuration = CommandConfiguration(commandName: "delete", abstract: "Delete a group. Its users are kept.")

    @Argument(help: "The name of the group.")
    var name: String

    @Flag(help: "Also remove its users, delete its inline policies and detach its managed policies.")
    var force = false

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let group = IAMIdentity(kind: .group, name: name)
        if force {
            for user in try await iam.list("GetGroup", "Users", group.with()) {
                try await iam.call("RemoveUserFromGroup", group.with(["UserName": user["UserName"].text]))
            }
            try await iam.removePolicies(of: group)
        }
        show(try await iam.delete("DeleteGroup", group.with()), "Group \(name) was deleted.")
    }
}
