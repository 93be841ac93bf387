package import AdminDocuments

/// Users, groups, keys, policies and roles, by the actions of AWS IAM's API.
package protocol AccessAdministration: Sendable {
    /// Performs an action as the root user of an account, who may do everything in it.
    /// - Returns: the fields of the action's result; none where it has no result.
    /// - Throws: why not, with IAM's code and status.
    func perform(_ request: AccessRequest) async throws(AdminError) -> AccessValue
    /// The display name of each account, by its canonical id.
    var accounts: [String: String] { get }
}
