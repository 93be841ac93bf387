import Checksum
import Engines
import MetadataState

/// The queue behind locks and elections, in the same layout as the Python client's.
///
/// Each attempt puts its own key, `NAME/` and 32 random hexadecimal digits, so attempts that share a lease exclude each other, and
/// a repeated release cannot remove a later entry. The entry with the lowest revision is the owner.
///
/// Every decision comes from one linearizable listing. The change feed only says when to list again, so gaps in it do no harm.
struct ContenderQueue: Sendable {
    struct Entry: Equatable {
        var key: String
        var revision: UInt64
    }

    struct Listing {
        /// By revision.
        var entries: [Entry]
        /// The first entry's object, if it was asked for.
        var first: SmallObject?
        var position: ChangePosition
    }

    static let lost = MetadataError(.lockLost, "the caller's entry was deleted or changed, or its lease has ended")
    /// Leaves room in a key for the slash and the digits.
    private static let nameByteCountMax = 1024 - 33
    private static let retryPause = Duration.milliseconds(250)

    let name: String
    let bucket: String
    let store: any MetadataEngine

    private var prefix: String { name + "/" }

    private func checkName() throws(MetadataError) {
        guard (1...Self.nameByteCountMax).contains(name.utf8.count), name.utf8.last != UInt8(ascii: "/") else {
            throw MetadataError(
                .invalidArgument, "the name must have 1 to \(Self.nameByteCountMax) bytes, and not end with a slash")
        }
    }

    // MARK: Contending

    func acquire(lease: LeaseID, value: [UInt8]) async throws -> Ownership {
        let own = try await join(lease: lease, value: value)
        do {
            while true {
                let listing = try await listPatiently()
                guard let place = listing.entries.firstIndex(of: own) else { throw Self.lost }
                if place == 0 { return Ownership(queue: self, entry: own) }
                // Only the next in line lists again after a release.
                try await waitForChange(of: [listing.entries[place - 1].key, own.key], after: listing.position)
            }
        } catch {
            try? await leave(own.key)
            throw error
        }
    }

    func tryAcquire(lease: LeaseID) async throws -> Ownership? {
        let own = try await join(lease: lease, value: [])
        do {
            guard let place = try await list().entries.firstIndex(of: own) else { throw Self.lost }
            if place == 0 { return Ownership(queue: self, entry: own) }
        } catch {
            try? await leave(own.key)
            try Task.checkCancellation()
            throw error
        }
        try? await leave(own.key)
        return nil
    }

    func withOwnership<Value: Sendable>(
        timeToLive: Duration, value: [UInt8], _ body: @escaping @Sendable (Ownership) async throws -> Value
    ) async throws -> Value {
        // Revoking the lease removes the entry.
        try await store.withLease(timeToLive: timeToLive) { lease in
            let ownership = try await acquire(lease: lease, value: value)
            return try await withThrowingTaskGroup(of: Value?.self) { group in
                group.addTask { .some(try await body(ownership)) }
                group.addTask {
                    do { try await ownership.waitUntilLost() } catch is CancellationError { return .none }
                    throw Self.lost
                }
                defer { group.cancelAll() }
                for try await case let result? in group { return result }
                preconditionFailure("the body returns or throws")
            }
        }
    }

    private func join(lease: LeaseID, value: [UInt8]) async throws -> Entry {
        try checkName()
        try Task.checkCancellation()
        let content = try StoredContent(.bytes(value))
        try await store.refuseIfEncrypting(bucket)
        let id = IdempotencyToken(high: .random(in: 0 ... .max), low: .random(in: 0 ... .max), parameters: 0)
        let key = prefix + id.high.hexadecimal + id.low.hexadecimal
        var target = store.core.reference(to: bucket)
        target.cause?.request = RequestAttempt(id, number: 0)
        let options = PutOptions(attributes: ObjectAttributes(), condition: .absent, lease: lease)
        do throws(EngineError) {
            let written = try await store.engine.write(store.core.putRequest(key, in: target, content, options))
            return Entry(key: key, revision: written.revision)
        } catch {
            // Without the fence, the put could take effect after the deletion and block the queue while the lease lives.
            if error.isOutcomeUnknown { removeInBackground(key, after: FenceRequest(attempt: RequestAttempt(id, number: 1))) }
            throw MetadataError(error)
        }
    }

    // MARK: Leaving

    /// Works in a cancelled task, too.
    func leave(_ key: String) async throws(MetadataError) {
        do throws(EngineError) { _ = try await store.engine.write(removal(of: key)) } catch {
            if error.code == .noSuchKey || error.code == .noSuchBucket { return }
            removeInBackground(key, after: nil)
            throw MetadataError(error)
        }
    }

    /// The condition keeps a repetition from adding a delete marker.
    private func removal(of key: String) -> DeleteObject {
        DeleteObject(
            bucket: store.core.reference(to: bucket), key: ObjectKey(validated: Array(key.utf8)), versionID: nil,
            owner: store.core.owner,
            conditions: WriteConditions(.present, revision: nil))
    }

    /// Tries until the engine is closed. It does not hold the `EngineCore`, so it does not keep an abandoned engine open.
    private func removeInBackground(_ key: String, after fence: FenceRequest?) {
        Task { [engine = store.engine, removal = removal(of: key)] in
            while (try? engine.publication.view()) != nil {
                do throws(EngineError) {
                    if let fence { try await engine.write(fence) }
                    _ = try await engine.write(removal)
                    return
                } catch {
                    if error.code == .noSuchKey || error.code == .noSuchBucket { return }
                }
                try? await Task.sleep(for: Self.retryPause)
            }
        }
    }

    // MARK: Observing

    func list(withFirst: Bool = false) async throws(MetadataError) -> Listing {
        try checkName()
        var request = ListObjects(
            bucket: store.core.reference(to: bucket), prefix: Array(prefix.utf8), delimiter: Array("/".utf8))
        request.detail = withFirst ? .contents : .stamps
        var entries: [Entry] = []
        var first: SmallObject?
        do throws(EngineError) {
            let (history, end) = try await store.engine.listAllObjects(request) { [request] page in
                for (index, object) in page.objects.enumerated() {
                    let digits = object.key.bytes.dropFirst(request.prefix.count)
                    guard digits.count == 32, digits.allSatisfy({ "0123456789abcdef".utf8.contains($0) }) else { continue }
                    let revision = page.stamps[index].revision
                    entries.append(Entry(key: object.key.description, revision: revision))
                    if withFirst, revision < first?.info.revision ?? .max { first = page.contents[index] }
                }
                return request.maxKeys
            }
            entries.sort { $0.revision < $1.revision }
            return Listing(entries: entries, first: first, position: ChangePosition(history: history, end))
        } catch { throw MetadataError(error) }
    }

    /// Waits while the cluster has no quorum, so that a contender keeps its place.
    func listPatiently(withFirst: Bool = false) async throws -> Listing {
        while true {
            try Task.checkCancellation()
            do throws(MetadataError) { return try await list(withFirst: withFirst) } catch {
                // The engine reports a cancelled listing as `unavailable`.
                try Task.checkCancellation()
                guard error.code == .timeout || error.code == .staleRead else { throw error }
            }
            try await Task.sleep(for: Self.retryPause)
        }
    }

    /// Returns when one of the keys may have changed, or when cancelled. - Parameter keys: nil for any key of the queue.
    func waitForChange(of keys: [String]?, after position: ChangePosition) async throws(MetadataError) {
        var changes = store.watch(after: position, buckets: [bucket], prefix: prefix).makeAsyncIterator()
        do throws(MetadataError) {
            while let change = try await changes.next(isolation: #isolation) {
                if keys?.contains(change.key ?? "") ?? true { return }
            }
        } catch {
            guard error.code == .changesExpired || error.code == .historyChanged else { throw error }
        }
    }
}
