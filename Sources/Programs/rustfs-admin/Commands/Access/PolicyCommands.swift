import AdminDocuments
import ArgumentParser
import Foundation

struct PolicyCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "policy", abstract: "Manage policies, which define who may do what.",
        discussion: "You can refer to a policy by its name or its ARN.",
        subcommands: [
            CreatePolicy.self, UpdatePolicy.self, ListPolicies.self, ShowPolicy.self, AttachPolicy.self, DetachPolicy.self,
            DeletePolicy.self,
        ])
}

struct CreatePolicy: AccessCommand {
    static let configuration = CommandConfiguration(commandName: "create", abstract: "Create a policy.")

    @Argument(help: "The name of the policy.")
    var name: String

    @Argument(help: "The file with the policy document (JSON); - is standard input.")
    var file: String

    @Option(help: ArgumentHelp("A description of the policy.", valueName: "text"))
    var description: String?

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let parameters = ["PolicyName": name, "PolicyDocument": try LocalFile.policy(file), "Description": description]
        let hint = "`rustfs-admin policy update` replaces its document."
        let answer = try await iam.call("CreatePolicy", parameters, hint: hint, if: "EntityAlreadyExists")
        answer.showWarnings()
        show(
            answer,
            "Policy \(name) was created. `rustfs-admin policy attach \(name) --user USER\(options.accountArgument)` attaches it to a user."
        )
    }
}

struct UpdatePolicy: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "update", abstract: "Replace the document of a policy, wherever it is attached.",
        discussion: "IAM keeps up to five versions of a policy. At that limit, the oldest one is deleted.")

    @Argument(help: "The name of the policy.")
    var name: String

    @Argument(help: "The file with the policy document (JSON); - is standard input.")
    var file: String

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let document = try LocalFile.policy(file)
        let arn = try await iam.ownPolicy(name)
        let parameters = ["PolicyArn": arn, "PolicyDocument": document, "SetAsDefault": "true"]
        let answer: AccessValue
        do throws(AdminFailure) { answer = try await iam.call("CreatePolicyVersion", parameters) } catch {
            guard case .answered(_, let refusal) = error, refusal.code == "LimitExceeded" else { throw error }
            let versions = try await iam.list("ListPolicyVersions", "Versions", ["PolicyArn": arn])
            guard let oldest = versions.first(where: { !$0["IsDefaultVersion"].flag }) else { throw error }
            try await iam.call("DeletePolicyVersion", ["PolicyArn": arn, "VersionId": oldest["VersionId"].text])
            answer = try await iam.call("CreatePolicyVersion", parameters)
        }
        answer.showWarnings()
        show(answer, "Policy \(name) was updated.")
    }
}

struct ListPolicies: AccessCommand {
    static let configuration = CommandConfiguration(commandName: "list", abstract: "List the policies, ready-made ones first.")

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        show(
            "Policies", try await iam.list("ListPolicies", "Policies"),
            [
                "NAME": { $0["PolicyName"].cell },
                "READY-MADE": { $0.isReadyMade ? "yes" : "no" },
                "ATTACHED": { $0["AttachmentCount"].cell },
            ])
    }
}

struct ShowPolicy: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Print the document of a policy.",
        discussion: "With --user, --group or --role, prints an inline policy of that identity.")

    @Argument(help: "The name of the policy.")
    var name: String

    @OptionGroup var target: IdentityOptions

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let document =
            if let identity = target.identityIfAny { try await inline(of: identity, iam) } else { try await managed(iam) }
        // In either format, for `policy update`.
        Console.write(document.decodedDocument.trimmingCharacters(in: .newlines))
    }

    private func inline(of identity: IAMIdentity, _ iam: AccessClient) async throws(AdminFailure) -> AccessValue {
        let parameters = identity.with(["PolicyName": name])
        let hint = "To show a managed policy, omit --user, --group and --role."
        let answer = try await iam.call("Get\(identity.kind.rawValue)Policy", parameters, hint: hint, if: "NoSuchEntity")
        answer.showWarnings()
        return answer["PolicyDocument"]
    }

    private func managed(_ iam: AccessClient) async throws(AdminFailure) -> AccessValue {
        let policy = try await iam.policy(name)
        let version = ["PolicyArn": policy["Arn"].text, "VersionId": policy["DefaultVersionId"].text]
        let answer = try await iam.call("GetPolicyVersion", version)
        answer.showWarnings()
        return answer["PolicyVersion"]["Document"]
    }
}

extension AccessClient {
    /// The ARN of a policy that can be changed.
    fileprivate func ownPolicy(_ name: String) async throws(AdminFailure) -> String {
        let policy = try await policy(name)
        guard !policy.isReadyMade else {
            throw .usage("Policy \(name) is ready-made and cannot be changed. `rustfs-admin policy create` creates a new one.")
        }
        return policy["Arn"].text
    }
}

extension AccessValue {
    fileprivate var isReadyMade: Bool { self["Arn"].text.hasPrefix("arn:aws:iam::aws:") }

    /// What the node has to say about the policy of this answer, on standard error.
    fileprivate func showWarnings() {
        for warning in self["Warnings"].list { Console.warn("Warning: \(warning.cell)") }
    }

    /// IAM answers documents in percent-encoding.
    var decodedDocument: String { text.removingPercentEncoding ?? text }
}

struct AttachPolicy: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "attach", abstract: "Attach a policy to a user, a group or a role.")

    @Argument(help: "The name of the policy.")
    var name: String

    @OptionGroup var target: IdentityOptions

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let identity = try target.identity
        try await iam.attach(try await iam.existingPolicies([name]), to: identity)
        show(.fields([:]), "\(identity.kind.rawValue) \(identity.name) now has policy \(name).")
    }
}

struct DetachPolicy: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "detach", abstract: "Detach a policy from a user, a group or a role.")

    @Argument(help: "The name of the policy.")
    var name: String

    @OptionGroup var target: IdentityOptions

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let identity = try target.identity
        let parameters = identity.with(["PolicyArn": try await iam.policyARN(name, attachedTo: identity)])
        let answer: AccessValue
        do throws(AdminFailure) { answer = try await iam.call("Detach\(identity.kind.rawValue)Policy", parameters) } catch {
            let isInline = try await iam.policies(of: identity).own.contains(.text(name))
            let hint =
                isInline
                ? "\(name) is an inline policy: `aws iam delete-\(identity.kind)-policy` deletes it."
                : "It is not attached to \(identity.kind) \(identity.name)."
            throw error.adding(hint, to: "NoSuchEntity")
        }
        show(answer, "\(identity.kind.rawValue) \(identity.name) no longer has policy \(name).")
    }
}

struct DeletePolicy: AccessCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete a policy.",
        discussion:
            "A policy cannot be deleted while it is the permissions boundary of a user or a role, because that would widen their access."
    )

    @Argument(help: "The name of the policy.")
    var name: String

    @Flag(help: "Detach it from all users, groups and roles first.")
    var force = false

    @OptionGroup var options: AccessOptions

    func carryOut(with iam: AccessClient) async throws(AdminFailure) {
        let arn = try await iam.ownPolicy(name)
        if force {
            for kind in [IAMIdentity.Kind.user, .group, .role] { try await detach(arn, fromEvery: kind, iam) }
        }
        let policy = try await iam.call("GetPolicy", ["PolicyArn": arn])["Policy"]
        if policy["AttachmentCount"].number + policy["PermissionsBoundaryUsageCount"].number == 0 {
            for version in try await iam.list("ListPolicyVersions", "Versions", ["PolicyArn": arn])
            where !version["IsDefaultVersion"].flag {
                try await iam.call("DeletePolicyVersion", ["PolicyArn": arn, "VersionId": version["VersionId"].text])
            }
        }
        show(try await iam.delete("DeletePolicy", ["PolicyArn": arn]), "Policy \(name) was deleted.")
    }

    private func detach(
        _ arn: String, fromEvery kind: IAMIdentity.Kind, _ iam: AccessClient
    ) async throws(AdminFailure) {
        let filter = ["PolicyArn": arn, "EntityFilter": kind.rawValue, "PolicyUsageFilter": "PermissionsPolicy"]
        for entity in try await iam.list("ListEntitiesForPolicy", "Policy\(kind.rawValue)s", filter) {
            let identity = IAMIdentity(kind: kind, name: entity["\(kind.rawValue)Name"].text)
            try await iam.call("Detach\(kind.rawValue)Policy", identity.with(["PolicyArn": arn]))
        }
    }
}
