/// A lock that all nodes of a cluster share. Contenders get it in the order in which they asked.
///
/// ```swift
/// try await Lock("compaction", in: "locks", on: engine).withLock { ownership in
///     var transaction = Transaction()
///     transaction.require(ownership)
///     transaction.put("manifest", in: "tables", .bytes(manifest))
///     try await engine.commit(transaction)
/// }
/// ```
///
/// A holder that is paused can lose the lock without noticing. Guard its writes with ``Transaction/require(_:)``, and pass
/// ``Ownership/token`` to other systems. The lock is not reentrant, even for callers that share a lease.
public struct Lock: Sendable {
    private let queue: ContenderQueue

    /// - Parameters:
    ///   - name: 1 to 991 bytes, without a slash at the end. The contenders are objects under `name/`.
    ///   - bucket: An existing bucket. If it is versioned, each attempt leaves a version and a delete marker behind.
    ///   - engine: An open engine.
    public init(_ name: String, in bucket: String, on engine: any MetadataEngine) {
        queue = ContenderQueue(name: name, bucket: bucket, store: engine)
    }

    /// Waits for the lock, runs `body`, and releases the lock. `body` is cancelled if the lock is lost, or may have been.
    ///
    /// The wait outlasts outages: a waiter that loses its lease or its entry joins the queue again. `body` runs at most once.
    ///
    /// - Parameters:
    ///   - timeToLive: How long the lock stays held after this process dies. See ``MetadataEngine/withLease(timeToLive:_:)``.
    ///   - body: The work that needs the lock.
    /// - Throws: ``MetadataError/Code/leaseLost``, ``MetadataError/Code/lockLost``, or the errors of `body` and ``acquire(lease:)``.
    public func withLock<Value: Sendable>(
        timeToLive: Duration = .seconds(10), _ body: @escaping @Sendable (Ownership) async throws -> Value
    ) async throws -> Value {
        try await queue.withOwnership(timeToLive: timeToLive, value: [], timeout: nil, body)
    }

    /// Like ``withLock(timeToLive:_:)``, but throws ``MetadataError/Code/timeout`` if the wait takes longer than `timeout`.
    /// The timeout does not limit `body`.
    public func withLock<Value: Sendable>(
        timeToLive: Duration = .seconds(10), timeout: Duration, _ body: @escaping @Sendable (Ownership) async throws -> Value
    ) async throws -> Value {
        try await queue.withOwnership(timeToLive: timeToLive, value: [], timeout: timeout, body)
    }

    /// Waits for the lock, and holds it until ``Ownership/release()`` or the end of the lease, which you must keep alive.
    ///
    /// If the call throws, it leaves the queue. Without a quorum, that happens in the background once the quorum is back.
    ///
    /// - Throws: `CancellationError`, or a ``MetadataError`` such as ``MetadataError/Code/noSuchLease``.
    ///   ``MetadataError/Code/lockLost`` means that the lease ended, or the entry was removed, during the wait.
    public func acquire(lease: LeaseID) async throws -> Ownership {
        try await queue.acquire(lease: lease, value: [], timeout: nil)
    }

    /// Like ``acquire(lease:)``, but throws ``MetadataError/Code/timeout`` if the wait takes longer than `timeout`.
    public func acquire(lease: LeaseID, timeout: Duration) async throws -> Ownership {
        try await queue.acquire(lease: lease, value: [], timeout: timeout)
    }

    /// Works like ``acquire(lease:)``, but returns `nil` instead of waiting for another contender.
    public func tryAcquire(lease: LeaseID) async throws -> Ownership? { try await queue.tryAcquire(lease: lease) }
}

/// The result of acquiring a ``Lock`` or winning an ``Election``. Discarding it does not release anything.
public struct Ownership: Sendable {
    let queue: ContenderQueue
    let entry: ContenderQueue.Entry

    public var bucket: String { queue.bucket }
    /// The key of the owner's entry.
    public var key: String { entry.key }
    /// The fencing token: the entry's revision. Each owner has a greater token than those before it.
    public var token: UInt64 { entry.revision }

    /// Lets the next contender in. It is safe to call more than once, after a loss, and in a cancelled task.
    ///
    /// If the call throws, the engine keeps trying in the background until it is closed.
    public func release() async throws(MetadataError) { try await queue.leave(key) }

    /// Returns once this node learns that the ownership has ended.
    ///
    /// A node that is cut off learns nothing. ``MetadataEngine/withLease(timeToLive:_:)`` covers that case.
    ///
    /// - Throws: `CancellationError`, or ``MetadataError/Code/unavailable`` if the engine is closed.
    public func waitUntilLost() async throws {
        while true {
            let listing = try await queue.listPatiently()
            guard listing.entries.first == entry else { return }
            try await queue.waitForChange(of: [key], after: listing.position)
        }
    }
}
