import Authorization
import Engines
import MetadataState
import Synchronization

/// The buckets of all listeners with one scope, each as it was last seen. One that has been deleted stays until every listener
/// has read that in the feed: its last changes are still told. Any thread.
final class ListenedBuckets: Sendable {
    struct Scope: Hashable, Sendable {
        /// The caller's.
        let account: String
        /// Empty: all of the account's.
        let bucket: String
        /// Another history of the feed may give the same ids to other buckets.
        let history: UInt64
    }

    /// Keeps the buckets that one listener still needs, until the last reference goes.
    final class Reader: Sendable {
        let buckets: ListenedBuckets

        init(of buckets: ListenedBuckets, at position: CommitPosition) {
            self.buckets = buckets
            pass([], upTo: position)
        }

        deinit {
            let id = ObjectIdentifier(self)
            buckets.state.withLock { $0.positions[id] = nil }
        }

        func pass(_ changes: [ListedChange], upTo position: CommitPosition) {
            let id = ObjectIdentifier(self)
            buckets.state.withLock { state in
                state.positions[id] = position
                for change in changes where change.record.kind == .bucketDeleted {
                    state.noteDeletion(of: change.record.bucketID, by: change.position)
                }
                state.prune()
            }
        }
    }

    private struct State: Sendable {
        var copies: [BucketID: BucketCopy] = [:]
        var positions: [ObjectIdentifier: CommitPosition] = [:]
        var deleted: [BucketID: CommitPosition] = [:]
        /// The same, in the order in which they were noticed.
        var deletions: ArraySlice<(id: BucketID, position: CommitPosition)> = []

        mutating func noteDeletion(of id: BucketID, by position: CommitPosition) {
            guard copies[id] != nil, deleted[id] == nil else { return }
            deleted[id] = position
            deletions.append((id, position))
        }

        mutating func prune() {
            guard !deletions.isEmpty, let slowest = positions.values.min() else { return }
            while let first = deletions.first, first.position <= slowest || deletions.count > BucketCopies.deletedCountMax {
                copies[first.id] = nil
                deleted[first.id] = nil
                deletions.removeFirst()
            }
        }
    }

    private let scope: Scope
    private let copies: BucketCopies
    private let state = Mutex(State())
    /// So that an older copy never replaces a newer one.
    private let copying = AsyncLock()
    /// So that only one listener at a time holds a list of all buckets.
    private let listing = AsyncLock()

    init(_ scope: Scope, copies: BucketCopies) { (self.scope, self.copies) = (scope, copies) }

    /// - Parameter begin: from `lookUpAll`. A bucket that was gone by then may have had newer rules than an earlier listener saw.
    subscript(id: BucketID, since begin: CommitPosition) -> BucketCopy? {
        state.withLock { state -> BucketCopy? in
            if let deletion = state.deleted[id], deletion <= begin { return nil }
            return state.copies[id]
        }
    }

    /// For a listener that begins. It also finds deletions that only listeners who have left would have read.
    /// - Returns: the id of the scope's one bucket, and where the feed ends afterwards.
    func lookUpAll(_ engine: some ObjectEngine) async throws(EngineError) -> (BucketID?, CommitPosition) {
        await listing.lock()
        defer { listing.unlock() }
        if Task.isCancelled { throw EngineError(.unavailable, "the client has left") }
        // A copy that is still being made may be older than this listener too.
        await copying.lock()
        var gone = state.withLock { Set($0.copies.keys) }
        copying.unlock()
        let only = scope.bucket.isEmpty ? nil : try await lookUp(scope.bucket, engine)
        if let only { gone.remove(only) }
        var next: String? = scope.bucket.isEmpty ? "" : nil
        while let after = next {
            let page = try await engine.listBuckets(
                ListBuckets(owner: scope.account, startAfter: after, maxBuckets: 1000), read: .eventual)
            for info in page.buckets {
                // One that was deleted since the page was read stays in `gone`, because its copy is out of date.
                var present: BucketID? = info.id
                if !isCurrent(info) { present = try await lookUp(info.name, engine) }
                if let present { gone.remove(present) }
            }
            next = page.nextStartAfter
        }
        let end = try await engine.listChanges(ListChanges(after: nil, maxChanges: 0)).end
        for id in gone { state.withLock { $0.noteDeletion(of: id, by: end) } }
        return (only, end)
    }

    /// Takes note of the bucket as this node has it now. - Returns: nil if it is gone, or outside the scope.
    func lookUp(_ name: String, _ engine: some ObjectEngine) async throws(EngineError) -> BucketID? {
        var isCopying = false
        defer { if isCopying { copying.unlock() } }
        while true {
            do throws(EngineError) {
                let info = try await engine.getBucket(BucketReference(name: name, requiredOwner: nil), read: .eventual)
                guard !scope.bucket.isEmpty || info.owner.canonicalID == scope.account else { return nil }
                if isCurrent(info) { return info.id }
                if isCopying {
                    try await keep(info, engine)
                    return info.id
                }
                await copying.lock()
                isCopying = true
            } catch {
                if error.code == .noSuchBucket { return nil }
                guard error.code == .accessChanged else { throw error }
            }
        }
    }

    private func isCurrent(_ info: BucketInfo) -> Bool {
        state.withLock { $0.copies[info.id] }.map { $0.version == info.documents } ?? false
    }

    private func keep(_ info: BucketInfo, _ engine: some ObjectEngine) async throws(EngineError) {
        var documents = BucketDocuments()
        if let version = info.documents {
            documents = try await engine.getBucketDocuments(
                BucketReference(name: info.name, documents: version), read: .eventual
            )
            .only([.policy, .publicAccessBlock, .accessControlList, .ownershipControls])
        }
        let kept = await copies.copy(info, with: documents, for: scope.account)
        state.withLock { $0.copies[info.id] = kept }
    }
}
