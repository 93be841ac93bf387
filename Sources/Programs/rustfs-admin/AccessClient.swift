import AccessPolicy
import AdminDocuments
import Foundation
import NIOHTTP1
import TextFormats

/// Has actions of IAM's API performed by a node.
struct AccessClient: AccessCaller {
    let client: AdminClient
    /// Nil: the root account.
    let account: String?
    let seconds: Int

    @discardableResult
    func call(_ action: String, _ parameters: [String: String?]) async throws(AdminFailure) -> AccessValue {
        let request = AccessRequest(action, parameters.compactMapValues { $0 }, account: account)
        let answer = try await client.ask(.POST, "/iam", body: AdminJSON.encode(request), seconds: seconds)
        return try AdminClient.decode(AccessValue.self, answer)
    }
}

/// A user, a group or a role. IAM's actions for the three differ by this word only.
struct IAMIdentity: Sendable {
    enum Kind: String { case user = "User", group = "Group", role = "Role" }

    var kind: Kind
    var name: String

    /// The parameters that name it, and others.
    func with(_ others: [String: String?] = [:]) -> [String: String?] {
        others.merging(["\(kind.rawValue)Name": name]) { _, own in own }
    }
}

extension AccessClient {
    /// Adds a hint to the message if the node refuses the call with this code.
    func call(
        _ action: String, _ parameters: [String: String?], hint: String, if code: String
    ) async throws(AdminFailure) -> AccessValue {
        do throws(AdminFailure) { return try await call(action, parameters) } catch { throw error.adding(hint, to: code) }
    }

    /// - Parameter name: or the ARN.
    func policy(_ name: String) async throws(AdminFailure) -> AccessValue {
        let arn = try await policyARN(name)
        return try await call("GetPolicy", ["PolicyArn": arn], hint: "See `rustfs-admin policy list`.", if: "NoSuchEntity")[
            "Policy"]
    }

    /// ARNs of policies that are there. Asked before anything is made, so that a mistyped name leaves nothing half done.
    func existingPolicies(_ names: [String]) async throws(AdminFailure) -> [String] {
        var arns: [String] = []
        for name in names { arns.append(try await policy(name)["Arn"].text) }
        return arns
    }

    func attach(_ policies: [String], to identity: IAMIdentity) async throws(AdminFailure) {
        for arn in policies { try await call("Attach\(identity.kind.rawValue)Policy", identity.with(["PolicyArn": arn])) }
    }

    /// The managed policies that it has, and the names of its own.
    func policies(of identity: IAMIdentity) async throws(AdminFailure) -> (managed: [AccessValue], own: [AccessValue]) {
        let kind = identity.kind.rawValue
        return (
            try await list("ListAttached\(kind)Policies", "AttachedPolicies", identity.with()),
            try await list("List\(kind)Policies", "PolicyNames", identity.with())
        )
    }

    func removePolicies(of identity: IAMIdentity, except kept: [String] = []) async throws(AdminFailure) {
        let (kind, policies) = (identity.kind.rawValue, try await policies(of: identity))
        for policy in policies.managed {
            try await call("Detach\(kind)Policy", identity.with(["PolicyArn": policy["PolicyArn"].text]))
        }
        for name in policies.own where !kept.contains(name.text) {
            try await call("Delete\(kind)Policy", identity.with(["PolicyName": name.text]))
        }
    }

    /// Denies everything to the sessions that it has begun until now, as "Revoke active sessions" does in AWS's console.
    /// - Returns: the time before which they were begun.
    func endSessions(of identity: IAMIdentity) async throws(AdminFailure) -> String {
        // Sessions begin at whole seconds, and one of this second must end, too.
        let time = ISODate.text(secondsFromNow: 1)
        let ending = RevokingPolicy(endingSessionsBefore: time)
        let parameters = identity.with(["PolicyName": ending.name, "PolicyDocument": ending.text])
        try await call("Put\(identity.kind.rawValue)Policy", parameters)
        return time
    }

    /// All of a kind, each with its policies and a user with its groups.
    func details(of kind: IAMIdentity.Kind) async throws(AdminFailure) -> [AccessValue] {
        try await list("GetAccountAuthorizationDetails", "\(kind.rawValue)DetailList", ["Filter.member.1": kind.rawValue])
    }

    /// IAM deletes nothing on which something hangs.
    @discardableResult
    func delete(_ action: String, _ parameters: [String: String?]) async throws(AdminFailure) -> AccessValue {
        try await call(
            action, parameters, hint: "Use --force to remove everything that depends on it; see --help.", if: "DeleteConflict")
    }
}
