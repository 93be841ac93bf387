import Engines
import MetadataState
import NIOCore

/// A position in the change feed, between one change and the next.
///
/// Save its string form to resume after a restart, or on another node of the same cluster.
public struct ChangePosition: Sendable, Hashable, LosslessStringConvertible {
    /// Another one after the state was replaced by a snapshot's. 0: nothing had been changed yet.
    let history: UInt64
    let position: CommitPosition

    init(history: UInt64, _ position: CommitPosition) {
        self.history = history
        self.position = position
    }

    /// Parses a position, or returns `nil` if the string is not one.
    public init?(_ description: String) {
        let parts = description.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count == 3, let history = UInt64(parts[0]), let index = UInt64(parts[1]), let offset = UInt32(parts[2])
        else { return nil }
        self.init(history: history, CommitPosition(index: index, offset: offset))
    }

    public var description: String { "\(history)-\(position.index)-\(position.offset)" }
}

/// A change to an object or a bucket.
public struct Change: Sendable, Hashable {
    /// The kind of a change. Later releases may add kinds.
    public struct Kind: Sendable, Hashable, CustomStringConvertible {
        public let description: String

        fileprivate init(_ description: String) { self.description = description }

        /// An object, or a new version of it, was written.
        public static let objectCreated = Kind("objectCreated")
        /// An object or a version was permanently deleted.
        public static let objectDeleted = Kind("objectDeleted")
        /// An object was hidden by a delete marker.
        public static let deleteMarkerCreated = Kind("deleteMarkerCreated")
        /// An object's tags, attributes or access control list changed, but its content did not.
        public static let objectUpdated = Kind("objectUpdated")
        public static let bucketCreated = Kind("bucketCreated")
        public static let bucketDeleted = Kind("bucketDeleted")
        /// A bucket's versioning state, its tags or one of its configuration documents changed.
        public static let bucketUpdated = Kind("bucketUpdated")
    }

    /// The position from which to resume after this change.
    public var position: ChangePosition
    public var kind: Kind
    /// The time of the change, in milliseconds since the Unix epoch.
    public var milliseconds: UInt64
    public var bucket: String
    /// The object's key, or `nil` if the change concerns the bucket itself.
    public var key: String?
    public var versionID: VersionID?
    /// The size of the object, if the change wrote one.
    public var byteCount: UInt64?
    /// The revision that the change made. It is 0 for a change to a bucket, and for one from a release without revisions.
    public var revision: UInt64
    /// Whether the object was deleted because its lease ended.
    public var isLeaseEnd: Bool
    /// The object's metadata and small body, in a watch `withBodies`. It is `nil` for a deletion, and if the version has been
    /// changed or removed since, in which case a later change follows.
    public var content: FetchedObject?
}

/// One page of the change feed.
public struct ChangePage: Sendable, Hashable {
    /// The changes, in the order in which they happened.
    public var changes: [Change]
    /// The position after everything that this call examined. Continue listing or watching from here.
    public var position: ChangePosition
    /// Whether there were no further changes at the time of the call.
    public var isLast: Bool

    fileprivate init(_ page: FeedPage, withBodies: Bool, from engine: any EngineCore.Engine) async throws(EngineError) {
        changes = page.changes.map { Change($0.listed, history: page.history) }
        position = ChangePosition(history: page.history, page.end)
        isLast = page.isLast
        guard withBodies, !changes.isEmpty else { return }
        let objects = try await engine.scan(.eventual) { reader throws(MetadataReadError) in
            try reader.objects(of: page.changes)
        }
        if objects.count < changes.count {
            changes.removeSubrange(objects.count...)
            (position, isLast) = (changes[objects.count - 1].position, false)
        }
        for case (let index, let object?) in objects.enumerated() {
            changes[index].content = try FetchedObject(changes[index].key ?? "", object)
        }
    }
}

/// An endless sequence of changes, delivered as they happen. See ``MetadataEngine/watch(after:buckets:prefix:)``.
public struct Changes: AsyncSequence, Sendable {
    public typealias Element = Change
    public typealias Failure = MetadataError

    let engine: any EngineCore.Engine
    let watchers: FeedWatchers
    let request: ListChanges
    let withBodies: Bool

    public func makeAsyncIterator() -> Iterator { Iterator(self) }

    public struct Iterator: AsyncIteratorProtocol {
        let engine: any EngineCore.Engine
        var request: ListChanges
        let withBodies: Bool
        /// In reverse.
        var page: [Change] = []
        private let watchers: FeedWatchers
        private var subscription: FeedSubscription?
        /// Set if the last page reached the end of the feed.
        private var wait: FeedWait?

        init(_ changes: Changes) {
            (engine, watchers, request, withBodies) = (changes.engine, changes.watchers, changes.request, changes.withBodies)
        }

        /// Waits for the next change.
        ///
        /// - Returns: The next change, or `nil` if the task is cancelled.
        /// - Throws: ``MetadataError/Code/changesExpired``, ``MetadataError/Code/historyChanged``, or
        ///   ``MetadataError/Code/unavailable`` if the engine is closed.
        public mutating func next(isolation actor: isolated (any Actor)? = #isolation) async throws(MetadataError) -> Change? {
            while page.isEmpty {
                try await readPage(mayWait: true, isolation: actor)
                if Task.isCancelled { return nil }
            }
            return page.removeLast()
        }

        public mutating func next() async throws(MetadataError) -> Change? { try await next(isolation: nil) }

        /// - Parameter mayWait: at the end of the feed, it first waits until there may be more.
        mutating func readPage(mayWait: Bool, isolation actor: isolated (any Actor)?) async throws(MetadataError) {
            // A copy of an iterator goes its own way.
            if !isKnownUniquelyReferenced(&self.subscription) { (self.subscription, wait) = (nil, nil) }
            let subscription = subscription ?? watchers.subscribe(to: FeedInterest(request))
            self.subscription = subscription
            if let wait = wait.take(), mayWait {
                request.goOn(from: ChangePosition(history: request.history, await subscription.wait(wait).position))
                if Task.isCancelled { return }
            }
            let request = request
            let found = try await answering { () async throws(EngineError) in
                try await ChangePage(try await subscription.next(request, from: engine), withBodies: withBodies, from: engine)
            }
            self.request.goOn(from: found.position)
            page = found.changes.reversed()
            guard found.isLast else { return }
            wait = FeedWait(after: found.position.position, history: found.position.history, foundCount: page.count)
        }
    }
}

extension FeedSubscription {
    /// The next page of the request that it was made for.
    func next(_ request: ListChanges, from engine: any EngineCore.Engine) async throws(EngineError) -> FeedPage {
        if let page = page(after: request.after, history: request.history) { return page }
        return FeedPage(try await engine.listChanges(request))
    }
}

extension MetadataEngine {
    /// Returns the current end of the change feed, which follows every write that was acknowledged before the call.
    ///
    /// To keep a copy up to date, get the position, list the objects, and then watch from that position. You may see a change
    /// that happened in between twice, but you will not miss any.
    public func changePosition() async throws(MetadataError) -> ChangePosition {
        try await answering { () async throws(EngineError) in
            let page = try await engine.listChanges(ListChanges(after: nil, maxChanges: 0, read: .linearizable))
            return ChangePosition(history: page.history, page.end)
        }
    }

    /// Lists up to 1,000 changes after a position without waiting for new ones. A page may be empty even if more follow.
    ///
    /// The parameters and errors are the same as for ``watch(after:buckets:prefix:)``.
    public func listChanges(
        after position: ChangePosition?, buckets: Set<String> = [], prefix: String = ""
    ) async throws(MetadataError) -> ChangePage {
        try await listChanges(after: position, buckets: buckets, prefix: prefix, withBodies: false)
    }

    /// Lists changes, optionally with their ``Change/content``. A page then ends after about 1 MiB of bodies.
    @_disfavoredOverload
    public func listChanges(
        after position: ChangePosition?, buckets: Set<String> = [], prefix: String = "", withBodies: Bool
    ) async throws(MetadataError) -> ChangePage {
        let request = ListChanges(position, buckets, prefix)
        return try await answering { () async throws(EngineError) in
            try await ChangePage(FeedPage(try await engine.listChanges(request)), withBodies: withBodies, from: engine)
        }
    }

    /// Delivers each change after a position once and in order, and then waits for new changes.
    ///
    /// Changes are retained for ``EngineConfiguration/changesAgeMax``, so a program can resume after being offline that long.
    ///
    /// - Parameters:
    ///   - position: Where to start, or `nil` for the oldest retained change.
    ///   - buckets: The buckets to watch. An empty set means all buckets.
    ///   - prefix: Reports only keys with this prefix. A prefix also excludes changes to the buckets themselves.
    public func watch(after position: ChangePosition?, buckets: Set<String> = [], prefix: String = "") -> Changes {
        watch(after: position, buckets: buckets, prefix: prefix, withBodies: false)
    }

    /// Watches changes, optionally with their ``Change/content``.
    @_disfavoredOverload
    public func watch(after position: ChangePosition?, buckets: Set<String> = [], prefix: String = "", withBodies: Bool)
        -> Changes
    {
        Changes(
            engine: engine, watchers: core.coordinator.watchers, request: ListChanges(position, buckets, prefix),
            withBodies: withBodies)
    }
}

extension EngineReader {
    /// The versions that the first changes made, up to about a megabyte, like a page of a listing.
    fileprivate func objects(of changes: [FeedChange]) throws(MetadataReadError) -> [SmallObject?] {
        var (objects, byteCount): ([SmallObject?], Int) = ([], 0)
        for change in changes where byteCount < 1 << 20 {
            let object = try version(madeBy: change.listed.record, orRevised: false)?.object
            objects.append(object)
            byteCount += object?.bytes?.readableBytes ?? 0
        }
        return objects
    }
}

extension ListChanges {
    fileprivate init(_ position: ChangePosition?, _ buckets: Set<String>, _ prefix: String) {
        self.init(after: nil, buckets: buckets, prefix: Array(prefix.utf8))
        if let position { goOn(from: position) }
    }

    mutating func goOn(from position: ChangePosition) {
        history = position.history
        // Without a history nothing had ever been changed: the first change will be behind the position, wherever it is.
        after = position.history == 0 ? nil : position.position
    }
}

extension Change {
    fileprivate init(_ change: ListedChange, history: UInt64) {
        let record = change.record
        self.init(
            position: ChangePosition(history: history, change.position), kind: Kind(record.kind),
            milliseconds: record.timestamp,
            bucket: record.bucket, key: record.key.isEmpty ? nil : String(decoding: record.key, as: UTF8.self),
            versionID: record.versionID.map { VersionID($0) }, byteCount: record.kind == .objectCreated ? record.size : nil,
            revision: record.revision, isLeaseEnd: record.cause.means == .lease)
    }
}

extension Change.Kind {
    fileprivate init(_ kind: ChangeRecord.Kind) {
        self =
            switch kind {
            case .objectCreated: .objectCreated
            case .objectDeleted: .objectDeleted
            case .deleteMarkerCreated: .deleteMarkerCreated
            case .tagsChanged, .accessControlListChanged, .metadataChanged: .objectUpdated
            case .bucketCreated: .bucketCreated
            case .bucketDeleted: .bucketDeleted
            case .bucketChanged: .bucketUpdated
            }
    }
}
