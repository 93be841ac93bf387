/// The callers that share one part of a node's capacity.
package struct Tenant: Sendable, Hashable {
    package enum Kind: String, Sendable {
        /// An IAM user, or the root user of a configured account.
        case user
        /// All sessions of a role.
        case role
        /// The anonymous callers of a bucket.
        case bucket
    }

    package static let defaultWeight = 10
    /// The canonical id that S3 has for all anonymous callers.
    package static let anonymousID = "65a011a29cdf8ec533ec3d1ccaae921c"

    package var kind: Kind
    package var name: String
    /// Users of two accounts may have the same name. They have one label and one weight, but a share each.
    package var account: String

    package init(_ kind: Kind, _ name: String, account: String = "") {
        (self.kind, self.name, self.account) = (kind, name, account)
    }

    /// How weights and figures name it, such as `user:backup`.
    package var label: String { "\(kind.rawValue):\(name)" }

    /// Stands for all tenants of its kind that a full table has no room for.
    var overflow: Tenant { Tenant(kind, "*") }

    /// Many requests pay for this, and the name is nearly always enough.
    package func hash(into hasher: inout Hasher) { hasher.combine(name) }
}
