import MetadataState
import NIOCore

/// Elects one of an application's processes as its leader. This is unrelated to the leader of the cluster.
///
/// An election is a ``Lock`` whose holder publishes a value, such as its address.
public struct Election: Sendable {
    /// The candidate that leads.
    public struct Leader: Sendable, Hashable {
        /// The value with which it campaigned.
        public var value: [UInt8]
        /// Its ``Ownership/token``.
        public var token: UInt64

        fileprivate init?(_ listing: ContenderQueue.Listing) throws(MetadataError) {
            guard let first = listing.first else { return nil }
            if first.info.isEncrypted { throw MetadataError(.encrypted, "only the server can decrypt the leader's value") }
            guard let bytes = first.bytes, !first.info.isExternal else {
                throw MetadataError(.invalidArgument, "a large or external object is stored among the candidates")
            }
            (value, token) = (Array(bytes.readableBytesView), first.info.revision)
        }
    }

    /// An endless sequence of leaders, in which `nil` means that there is no candidate. See ``Election/observe()``.
    public struct Leaders: AsyncSequence, Sendable {
        public typealias Element = Leader?

        let queue: ContenderQueue

        public func makeAsyncIterator() -> Iterator { Iterator(queue: queue) }

        public struct Iterator: AsyncIteratorProtocol {
            let queue: ContenderQueue
            var delivered: Leader??

            /// Waits until the leader differs from the last one delivered. The sequence ends if the task is cancelled.
            public mutating func next(isolation actor: isolated (any Actor)? = #isolation) async throws -> Leader?? {
                do {
                    while true {
                        let listing = try await queue.listPatiently(withFirst: true)
                        let current = Leader??.some(try Leader(listing))
                        if exchange(&delivered, with: current) != current { return current }
                        try await queue.waitForChange(of: listing.entries.first.map { [$0.key] }, after: listing.position)
                    }
                } catch is CancellationError { return .none }
            }

            public mutating func next() async throws -> Leader?? { try await next(isolation: nil) }
        }
    }

    private let queue: ContenderQueue

    /// The parameters are those of ``Lock/init(_:in:on:)``.
    public init(_ name: String, in bucket: String, on engine: any MetadataEngine) {
        queue = ContenderQueue(name: name, bucket: bucket, store: engine)
    }

    /// Campaigns with a value, runs `body` as the leader, and resigns. It works like ``Lock/withLock(timeToLive:_:)``.
    public func withLeadership<Value: Sendable>(
        _ value: [UInt8], timeToLive: Duration = .seconds(10), _ body: @escaping @Sendable (Ownership) async throws -> Value
    ) async throws -> Value {
        try await queue.withOwnership(timeToLive: timeToLive, value: value, timeout: nil, body)
    }

    /// Campaigns for a limited time. It works like ``Lock/withLock(timeToLive:timeout:_:)``.
    public func withLeadership<Value: Sendable>(
        _ value: [UInt8], timeToLive: Duration = .seconds(10), timeout: Duration,
        _ body: @escaping @Sendable (Ownership) async throws -> Value
    ) async throws -> Value {
        try await queue.withOwnership(timeToLive: timeToLive, value: value, timeout: timeout, body)
    }

    /// Waits until the caller is the leader. It works like ``Lock/acquire(lease:)``.
    ///
    /// - Parameters:
    ///   - value: What observers see while the caller leads, at most 128 KiB.
    ///   - lease: A lease that you keep alive. The candidacy ends with it.
    public func campaign(_ value: [UInt8], lease: LeaseID) async throws -> Ownership {
        try await queue.acquire(lease: lease, value: value, timeout: nil)
    }

    /// Campaigns for a limited time. It works like ``Lock/acquire(lease:timeout:)``.
    public func campaign(_ value: [UInt8], lease: LeaseID, timeout: Duration) async throws -> Ownership {
        try await queue.acquire(lease: lease, value: value, timeout: timeout)
    }

    /// Gives up the leadership. This is the same as ``Ownership/release()``.
    public func resign(_ leadership: Ownership) async throws(MetadataError) { try await leadership.release() }

    /// Returns the current leader, or `nil` if there is no candidate.
    public func leader() async throws(MetadataError) -> Leader? { try Leader(await queue.list(withFirst: true)) }

    /// Delivers the current leader, and then each new one. A leader that comes and goes between two reads is skipped.
    public func observe() -> Leaders { Leaders(queue: queue) }
}
