package import MetadataState

/// The changes that a watcher is woken for.
package struct FeedInterest: Sendable {
    /// Empty: all buckets.
    let buckets: Set<String>
    /// Never empty. The empty prefix also covers the changes to the buckets themselves.
    let prefixes: [[UInt8]]
    /// The watcher's right to the changes can end. It gets the changes to its buckets whatever its prefixes are, and is woken
    /// when the node may have missed a revocation.
    let isRevocable: Bool

    package init(buckets: Set<String>, prefixes: [[UInt8]], isRevocable: Bool = false) {
        (self.buckets, self.prefixes, self.isRevocable) = (buckets, prefixes.isEmpty ? [[]] : prefixes, isRevocable)
    }

    package init(_ request: ListChanges) { self.init(buckets: request.buckets, prefixes: [request.prefix]) }

    func includes(_ change: borrowing ChangeRecord) -> Bool {
        let key = change.key
        guard isRevocable && key.isEmpty || prefixes.contains(where: { key.starts(with: $0) }) else { return false }
        return buckets.isEmpty || buckets.contains(change.bucket)
    }
}

/// The access records that a watcher's right rests on, as they were when it was decided.
package struct WatchedAccess: Sendable {
    private let versions: AccessVersions?
    private let scopes: Set<AccessScope>

    package init(versions: AccessVersions?, scopes: Set<AccessScope>) { (self.versions, self.scopes) = (versions, scopes) }

    /// - Parameter other: may be older than the decision.
    func isOutdated(by other: AccessVersions?) -> Bool {
        guard let other, other.latest != versions?.latest else { return false }
        return scopes.contains { scope in versions.map { $0[scope] < other[scope] } ?? true }
    }
}
