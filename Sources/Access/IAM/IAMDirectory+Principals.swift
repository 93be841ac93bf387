package import AccessPolicy

extension IAMDirectory {
    /// The ids of the accounts, users and roles that a policy names, as `Policy.naming` takes them. They are kept with the
    /// policy: whoever gets one of the names later is not meant.
    /// - Throws: `.malformedPolicy` if one of them does not exist.
    package func principalIDs(in policy: Policy) throws(IAMError) -> [String] {
        var ids: [String] = []
        for principal in policy.namedPrincipals.sorted() {
            guard let id = try id(ofPrincipal: principal) else {
                throw .malformedPolicy("Invalid principal in policy: \"AWS\":\"\(principal)\"")
            }
            ids.append(id)
        }
        return ids
    }

    /// - Parameter principal: an account's number, or the ARN of a user, a role or a role's session.
    private func id(ofPrincipal principal: String) throws(IAMError) -> String? {
        let parts = principal.split(separator: ":", maxSplits: 5, omittingEmptySubsequences: false)
        let account = parts.count == 6 ? String(parts[4]) : principal
        guard canonicalID(account) != nil else { return nil }
        guard parts.count == 6 else { return account }
        let path = parts[5].split(separator: "/")
        if path.count == 3, path[0] == "assumed-role" {
            return try resource(.role, name: String(path[1]), account: account)?.id
        }
        return try resource(arn: principal)?.id
    }
}
