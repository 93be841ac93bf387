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
    static let digitCount = 32
    /// Leaves room in a key for the slash and the digits.
    private static let nameByteCountMax = 1024 - 1 - digitCount
    private static let retryPause = Duration.milliseconds(250)
    private static let outages: [MetadataError.Code] = [.timeout, .staleRead, .outcomeUnknown]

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

    func acquire(lease: LeaseID, value: [UInt8], timeout: Duration?) async throws -> Ownership {
        try await Contention.run(timeout: timeout) { contention in
            try await repeating(after: Self.outages, contention) {
                try await waitInLine(lease: lease, value: value, contention)
            }
        }
    }

    func tryAcquire(lease: LeaseID) async throws -> Ownership? {
        try await Contention.run(timeout: nil) { contention -> Ownership? in
            let own = try await join(lease: lease, value: [])
            do {
                guard let place = try await list().entries.firstIndex(of: own) else { throw Self.lost }
                if place == 0 {
                    try contention.win()
                    return Ownership(queue: self, entry: own)
                }
            } catch {
                try? await leave(own.key)
                throw error
            }
            try? await leave(own.key)
            return nil
        }
    }

    func withOwnership<Value: Sendable>(
        timeToLive: Duration, value: [UInt8], timeout: Duration?, _ body: @escaping @Sendable (Ownership) async throws -> Value
    ) async throws -> Value {
        try await Contention.run(timeout: timeout) { contention in
            try await repeating(after: Self.outages + [.leaseLost, .noSuchLease, .lockLost], contention) {
                // Revoking the lease removes the entry.
                try await store.withLease(timeToLive: timeToLive) { lease in
                    try await hold(waitInLine(lease: lease, value: value, contention), body)
                }
            }
        }
    }

    /// An attempt that has won is never repeated, because the caller's work has begun.
    private func repeating<Value: Sendable>(
        after codes: [MetadataError.Code], _ contention: Contention, _ attempt: () async throws -> Value
    ) async throws -> Value {
        while true {
            do { return try await attempt() } catch let error as MetadataError {
                guard codes.contains(error.code), !contention.isWon else { throw error }
            }
            try await Task.sleep(for: Self.retryPause)
            // Waits for a quorum by reading, so that an outage does not pile up writes of unknown outcome.
            _ = try await listPatiently()
        }
    }

    private func waitInLine(lease: LeaseID, value: [UInt8], _ contention: Contention) async throws -> Ownership {
        let own = try await join(lease: lease, value: value)
        do {
            while true {
                let listing = try await listPatiently()
                guard let place = listing.entries.firstIndex(of: own) else { throw Self.lost }
                if place == 0 {
                    try contention.win()
                    return Ownership(queue: self, entry: own)
                }
                // Only the next in line lists again after a release.
                try await waitForChange(of: [listing.entries[place - 1].key, own.key], after: listing.position)
            }
        } catch {
            try? await leave(own.key)
            throw error
        }
    }

    private func hold<Value: Sendable>(
        _ ownership: Ownership, _ body: @escaping @Sendable (Ownership) async throws -> Value
    ) async throws -> Value {
        try await withThrowingTaskGroup(of: Value?.self) { group in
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
                    guard digits.count == Self.digitCount, digits.allSatisfy({ "0123456789abcdef".utf8.contains($0) }) else {
                        continue
                    }
                    // A copy of an entry, as from a backup tool, has no lease. Nobody would ever remove it.
                    guard page.stamps[index].lease != 0 else { continue }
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
                guard Self.outages.contains(error.code) else { throw error }
            }
            try await Task.sleep(for: Self.retryPause)
        }
    }

    /// Returns when one of the keys may have changed, or when cancelled. - Parameter keys: nil for any key of the queue.
    func waitForChange(of keys: [String]?, after position: ChangePosition) async throws(MetadataError) {
        var request = ListChanges(after: nil, buckets: [bucket], prefix: Array(prefix.utf8))
        request.goOn(from: position)
        let wanted: [[UInt8]] = keys?.map { Array($0.utf8) } ?? []
        // Only the keys themselves are watched, so a handover wakes only the next in line.
        let subscription = store.core.coordinator.watchers.subscribe(
            to: FeedInterest(buckets: request.buckets, prefixes: keys == nil ? [request.prefix] : wanted))
        do throws(EngineError) {
            while !Task.isCancelled {
                let page = try await subscription.next(request, from: store.core.engine)
                for change in page.changes {
                    let key = change.listed.record.key
                    if keys == nil ? key.count == request.prefix.count + Self.digitCount : wanted.contains(key) { return }
                }
                let end =
                    page.isLast ? await subscription.wait(FeedWait(after: page.end, history: page.history)).position : page.end
                request.goOn(from: ChangePosition(history: page.history, end))
            }
        } catch {
            // The engine reports a cancelled read as `unavailable`.
            if Task.isCancelled || error.code == .changesExpired || error.code == .historyChanged { return }
            throw MetadataError(error)
        }
    }
}
