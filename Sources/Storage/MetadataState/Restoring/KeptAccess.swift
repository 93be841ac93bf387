import Checksum
package import KeyValueStore

/// Something whose access a restore did not simply put back, for the operator.
package struct Revocation: Hashable, Sendable {
    package enum Outcome: String, Sendable {
        /// The running cluster has deleted or disabled it.
        case disabled
        /// It keeps the permissions, or the secret, that it has in the running cluster.
        case kept
        /// A deleted bucket that returns with a policy or an access control list.
        case returned
    }

    package var kind: String
    /// Nil for a bucket, and for the whole cluster.
    package var account: String?
    package var name: String
    package var outcome: Outcome

    package init(_ kind: String, account: String?, name: String, _ outcome: Outcome) {
        (self.kind, self.account, self.name, self.outcome) = (kind, account, name, outcome)
    }
}

/// Decides the access records of a restored state. Only the layer that decides about requests knows what they say.
package protocol AccessMerger: Sendable {
    /// Whether the two states seal their secrets with the same key, under whichever master keys.
    func sharesSealingKey(_ saved: AccessRecords, _ running: AccessRecords) -> Bool
    /// - Returns: changes of the saved records. Nil: some cannot be read.
    func merge(_ saved: AccessRecords, _ running: AccessRecords) -> (changes: [AccessChange], revocations: [Revocation])?
    /// Whether replacing a bucket's policy may have taken a right away. Empty: there is none.
    func mayRestrict(bucketPolicy saved: [UInt8], _ running: [UInt8]) -> Bool
}

/// What keeps a saved state from giving back a right that the running one has taken away (docs/internals/snapshots.md).
package struct KeptAccess: Sendable {
    package private(set) var amendments: [StateAmendment] = []
    package private(set) var revocations: [Revocation] = []

    /// - Parameters:
    ///   - offered: what the backup hands down, before any amendment.
    ///   - mayDescend: nothing rules out that the running state comes from the saved one.
    ///   - merger: without one, all users, keys and policies stay as they are in the running state.
    package init<Reader: KeyValueReader>(
        restoring saved: MetadataReader<Reader>, _ offered: InheritedAccess, over running: MetadataReader<Reader>,
        isSameCluster: Bool, mayDescend: Bool, merger: (any AccessMerger)?
    ) throws(MetadataReadError) {
        var (old, new) = (try AccessRecords(saved), try AccessRecords(running))
        _ = InheritedAccess.take(from: &old)
        let inherited = InheritedAccess.take(from: &new)
        let later = isSameCluster || merger == nil ? nil : inherited.flatMap(offered.following)
        let outdated = later == nil ? nil : inherited
        var isRelated = mayDescend || old.sharesRandomRecord(with: new) || merger?.sharesSealingKey(old, new) == true
        for name in try saved.bucketNames().values.sorted() {
            guard let bucket = try saved.bucket(named: name) else { continue }
            let documents = try saved.documents(of: bucket)
            let other = try running.bucket(named: name).flatMap { $0.owner.canonicalID == bucket.owner.canonicalID ? $0 : nil }
            var current = BucketDocuments()
            if let other { current = try running.documents(of: other) }
            outdated?.update(&current, to: documents, of: name)
            if let other {
                if other.id == bucket.id, other.createdMilliseconds == bucket.createdMilliseconds { isRelated = true }
                keep(current, over: documents, of: name, merger)
            } else if [.policy, .accessControlList].contains(where: { documents[$0] != current[$0] }) {
                revocations.append(Revocation("bucket", account: nil, name: name, .returned))
            }
        }
        // A cluster that never had this data has revoked none of it.
        guard isRelated else {
            (amendments, revocations) = (try InheritedAccess.amendments(storing: offered, in: saved), [])
            return
        }
        outdated?.update(&new, to: old)
        let merged = merger?.merge(old, new) ?? old.replacing(by: new)
        amendments += merged.changes.map { .keep($0) }
        amendments += try InheritedAccess.amendments(storing: later ?? inherited, in: saved)
        revocations = merged.revocations + revocations
    }

    private mutating func keep(
        _ running: BucketDocuments, over saved: BucketDocuments, of name: String, _ merger: (any AccessMerger)?
    ) {
        let kinds = BucketDocumentKind.allCases.filter { kind in
            guard kind.affectsAccess, saved[kind] != running[kind] else { return false }
            switch kind {
            case .policy: return merger?.mayRestrict(bucketPolicy: saved[kind], running[kind]) ?? true
            case .accessControlList: return !saved[kind].isEmpty
            case .publicAccessBlock: return !running[kind].isEmpty
            default: return true
            }
        }
        amendments += kinds.map { .keepDocument($0, running[$0], bucket: name) }
        if !kinds.isEmpty { revocations.append(Revocation("bucket", account: nil, name: name, .kept)) }
    }
}

extension AccessRecords {
    /// Of all accounts.
    package var all: [String: [UInt8]] {
        var all: [String: [UInt8]] = [:]
        for owner in Set(usage.keys).union([.cluster]) {
            forEach(withPrefix: owner == .cluster ? "" : owner.name) { key, value in all[key] = value }
        }
        return all
    }

    /// Sealed keys and the ids behind names are random, so only states with a common past have the same.
    fileprivate func sharesRandomRecord(with other: AccessRecords) -> Bool {
        all.contains { key, value in
            let isRandom = key == Self.sealingKeyName || key.hasPrefix("key/") || key.dropFirst(12).hasPrefix("/name/")
            return isRandom && other[key] == value
        }
    }

    /// Restored objects may need this state's sealing keys, so those stay.
    fileprivate func replacing(by running: AccessRecords) -> (changes: [AccessChange], revocations: [Revocation]) {
        var changes = Set(all.keys).union(running.all.keys).sorted()
            .filter { self[$0] != running[$0] && !$0.hasSuffix("/editors") }
            .filter { running[$0] != nil || $0 != Self.sealingKeyName && !$0.hasPrefix(Self.retiredKeyPrefix) }
            .map { AccessChange(key: $0, value: running[$0]) }
        if let own = self[Self.sealingKeyName], changes.contains(where: { $0.key == Self.sealingKeyName }) {
            let name = RecordHash.contribution(KeySchema.system, KeySchema.accessState, own).low.hexadecimal
            changes.append(AccessChange(key: Self.retiredKeyPrefix + name, value: own))
        }
        return (changes, changes.isEmpty ? [] : [Revocation("cluster", account: nil, name: "", .kept)])
    }
}

extension MetadataChange {
    /// Whether it changes something that `KeptAccess` compares.
    package var affectsAccess: Bool {
        switch self {
        case .changeAccess: true
        case .setBucketDocument(let request): request.kind.affectsAccess
        default: false
        }
    }
}
