import AdminDocuments

/// An account's policy may have the name of a ready-made one, and an identity may have either or both.
extension AccessClient {
    /// What to call each of these policies in a command: its name, or its ARN if the name stands for another policy.
    func names(ofAttached policies: [AccessValue]) async throws(AdminFailure) -> AccessValue {
        var names: [AccessValue] = []
        for policy in policies {
            let (name, arn) = (policy["PolicyName"].text, policy["PolicyArn"].text)
            let meant = arn.hasPrefix("arn:aws:iam::aws:") ? try await policyARN(name) : arn
            names.append(.text(meant.hasPrefix("arn:aws:iam::aws:") || meant == arn ? name : arn))
        }
        return .list(names)
    }

    /// The policy of that name that the identity has. If it has both or neither, it is the one that the name always stands for.
    func policyARN(_ name: String, attachedTo identity: IAMIdentity) async throws(AdminFailure) -> String {
        let attached = try await list("ListAttached\(identity.kind.rawValue)Policies", "AttachedPolicies", identity.with())
            .filter { $0["PolicyName"].text.lowercased() == name.lowercased() }
        return attached.count == 1 ? attached[0]["PolicyArn"].text : try await policyARN(name)
    }
}
