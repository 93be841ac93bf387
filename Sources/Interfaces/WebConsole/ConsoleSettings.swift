package import OpenID

/// What the console must know of its node.
package struct ConsoleSettings: Sendable {
    /// The address is that of the administration endpoint, which gets all other paths.
    package var sharesAddress = true
    /// Access keys whose secrets are public, if the node has credentials or others than this machine reach the console.
    package var barredKeys: Set<String> = []
    /// Access keys whose secrets are public. Only somebody who may administer the node anyway signs in with them.
    package var publicKeys: Set<String> = []
    /// The ARNs that notifications of buckets may name.
    package var webhooks: [String] = []
    /// Whoever signs in by the provider assumes the first of the roles (ARNs) that trusts them.
    package var openID: (client: OpenIDClient, roles: [String])?
    /// Where others reach the S3 endpoint. `{host}` stands for the name by which the browser knows this node.
    let s3URL: @Sendable () -> String
    /// On the disk of the store.
    let freeByteCount: @Sendable () async -> UInt64?
    /// With less than this free, writes are refused.
    package var reservedByteCount = 0
    /// Orphaned bodies that wait for an operator's decision.
    package var heldBodyCount: @Sendable () -> Int = { 0 }

    package init(s3URL: @escaping @Sendable () -> String, freeByteCount: @escaping @Sendable () async -> UInt64?) {
        (self.s3URL, self.freeByteCount) = (s3URL, freeByteCount)
    }
}
