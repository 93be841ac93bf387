/// An inline policy that denies everything. It wins over all others, and so ends sessions as well as keys, which IAM's own way
/// to disable keys does not.
package struct RevokingPolicy: Sendable {
    /// Disables a user or a role.
    package static let ban = RevokingPolicy(name: "rustfs-admin.disabled", condition: "")
    /// As in AWS's console.
    package static let endingName = "AWSRevokeOlderSessions"
    package static let names = [ban.name, endingName]

    package let name: String
    package let text: String

    private init(name: String, condition: String) {
        self.name = name
        text = #"{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"*","Resource":"*"\#(condition)}]}"#
    }

    /// - Parameter time: in ISO 8601.
    package init(endingSessionsBefore time: String) {
        self.init(name: Self.endingName, condition: #","Condition":{"DateLessThan":{"aws:TokenIssueTime":"\#(time)"}}"#)
    }
}
