/// What is to be decided.
package struct Request: Sendable {
    package var principal: Principal
    package var action: Action
    /// An ARN, as `arn(bucket:key:)` makes them.
    package var resource: String
    /// The account that owns the resource, or will own it.
    package var resourceAccount: String

    package init(principal: Principal, action: Action, resource: String, resourceAccount: String) {
        self.principal = principal
        self.action = action
        self.resource = resource
        self.resourceAccount = resourceAccount
    }

    package static func arn(bucket: String, key: String? = nil) -> String {
        key.map { "arn:aws:s3:::\(bucket)/\($0)" } ?? "arn:aws:s3:::\(bucket)"
    }
}
