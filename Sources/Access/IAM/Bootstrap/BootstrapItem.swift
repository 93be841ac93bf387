/// A policy, group, user or bucket, as the `bootstrap` section of one node has it.
package struct BootstrapItem: Sendable {
    package enum Kind: String, Sendable { case policy, group, user, bucket }

    package var kind: Kind
    package var name: String
    /// False for an item that the section does not have, or has no longer. All its settings are empty.
    package var isListed = true
    /// Names or ARNs.
    package var policies: [String] = []
    package var groups: [String] = []
    package var accessKey: (id: String, secret: String)?
    /// Of a policy, or the policy of a bucket.
    package var document: String?
    package var isVersioned = false

    package init(_ kind: Kind, _ name: String) { (self.kind, self.name) = (kind, name) }

    /// For logs, and of the note that release 1.0.0 kept while it created the item.
    package var title: String { "\(kind.rawValue)=\(name)" }
}

/// The node that reads its `bootstrap` section.
package struct BootstrapNode: Sendable {
    /// Of a node that is no member of a cluster.
    package static let singleID = "local"

    package var id: String
    /// The ids of all members of its cluster.
    package var members: Set<String>
    /// False if it has no section to compare with its last one. What it had before is then left to the operator.
    package var hasSection = true
    /// It has a section, and the members have not changed for so long that all of them have read theirs.
    package var isSettled = false
    /// The policies that its section defines, in small letters.
    package var policyNames: Set<String> = []

    package init(id: String, members: Set<String>) { (self.id, self.members) = (id, members.union([id])) }
}

/// What a decision about an item needs besides the access records.
package struct BootstrapContext {
    package struct Bucket: Sendable {
        /// Whether it belongs to the root account.
        package var isOwn: Bool
        package var policy: String?
        package var isVersioned: Bool

        package init(isOwn: Bool, policy: String?, isVersioned: Bool) {
            (self.isOwn, self.policy, self.isVersioned) = (isOwn, policy, isVersioned)
        }
    }

    package var node: BootstrapNode
    /// The root user's. Each call is a copy of it, with an action and parameters.
    package var request: IAMRequest
    /// The bucket that has the item's name.
    package var bucket: Bucket?
    /// Whether the state has ever had an access key.
    package var hasHadKeys = false
    /// A short hash without spaces.
    package var digest: (_ text: String) -> String
    /// The secret's keyed hash under each sealing key, the current one first: a name for that key, a space, and the hash.
    package var secretDigests: (_ secret: String) -> [String] = { _ in [] }
    /// The reverse of `IAMRequest.seal`.
    package var open: (_ sealed: [UInt8], _ accessKeyID: String) -> String? = { _, _ in nil }

    package init(node: BootstrapNode, request: IAMRequest, digest: @escaping (String) -> String) {
        (self.node, self.request, self.digest) = (node, request, digest)
    }
}

/// What has to happen for one item.
package struct BootstrapOutcome: Sendable {
    /// Buckets are not in the access records, so they cannot change together with their record. The record says first that a
    /// setting is due. The write is made once `changes` is empty, and the next decision finds it done.
    package enum BucketWrite: Equatable, Sendable {
        case create, setPolicy, setVersioning
    }

    /// All of them hold together, or none does.
    package var changes: [IAMChange] = []
    /// The calls that make up the changes, or the one that was refused.
    package var calls: [(action: String, target: String)] = []
    package var bucketWrite: BucketWrite?
    /// Where the section is not in force, and why. They name no key.
    package var remarks: [String] = []
    /// If set, nothing changes.
    package var refusal: IAMError?

    package init() {}
}
