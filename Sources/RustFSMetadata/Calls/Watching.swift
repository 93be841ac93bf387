import Metadata

/// A place in the order of all changes: behind one change, and before the next.
///
/// Keep its text, and go on from there after a restart, or on another node of the same cluster.
public struct ChangePosition: Sendable, Hashable, LosslessStringConvertible {
    /// Another one after the state was replaced by a snapshot's. 0: nothing had been changed yet.
    let history: UInt64
    let position: CommitPosition

    init(history: UInt64, _ position: CommitPosition) {
        self.history = history
        self.position = position
    }

    /// - Returns: `nil` for a text that is no position.
    public init?(_ description: String) {
        let parts = description.split(separator: "-", omittingEmptySubsequences: false)
        guard parts.count == 3, let history = UInt64(parts[0]), let index = UInt64(parts[1]), let offset = UInt32(parts[2])
        else { return nil }
        self.init(history: history, CommitPosition(index: index, offset: offset))
    }

    public var description: String { "\(history)-\(position.index)-\(position.offset)" }
}

/// A change that was made.
public struct Change: Sendable, Hashable {
    /// Later releases may have more of them.
    public struct Kind: Sendable, Hashable, CustomStringConvertible {
        public let description: String

        fileprivate init(_ description: String) { self.description = description }

        /// An object was written, or a new version of it.
        public static let objectCreated = Kind("objectCreated")
        /// An object or a version has gone for good.
        public static let objectDeleted = Kind("objectDeleted")
        /// An object was hidden by a delete marker.
        public static let deleteMarkerCreated = Kind("deleteMarkerCreated")
        /// Its tags, its attributes or its access control list, and not its bytes.
        public static let objectUpdated = Kind("objectUpdated")
        public static let bucketCreated = Kind("bucketCreated")
        public static let bucketDeleted = Kind("bucketDeleted")
        /// Its versioning, its tags or a document.
        public static let bucketUpdated = Kind("bucketUpdated")
    }

    /// Behind this change: where to go on.
    public var position: ChangePosition
    public var kind: Kind
    /// Milliseconds since 1970, UTC.
    public var milliseconds: UInt64
    public var bucket: String
    /// `nil`: the change is one of the bucket.
    public var key: String?
    public var versionID: VersionID?
    /// Of an object that was written.
    public var byteCount: UInt64?
}

/// Changes that were made, up to some position.
public struct ChangePage: Sendable, Hashable {
    /// In the order in which they were made.
    public var changes: [Change]
    /// Behind everything that was looked at: list or watch on from here.
    public var position: ChangePosition
    /// There were no more when this was asked.
    public var isLast: Bool

    init(_ page: ListChangesPage) {
        changes = page.changes.map { Change($0, history: page.history) }
        position = ChangePosition(history: page.history, page.end)
        isLast = page.isLast
    }
}

/// Changes as they are made, without an end: see ``MetadataEngine/watch(after:buckets:prefix:)``.
public struct Changes: AsyncSequence, Sendable {
    public typealias Element = Change
    public typealias Failure = MetadataError

    let engine: any EngineCore.Engine
    let request: ListChanges

    public func makeAsyncIterator() -> Iterator { Iterator(engine: engine, request: request) }

    public struct Iterator: AsyncIteratorProtocol {
        let engine: any EngineCore.Engine
        var request: ListChanges
        /// In reverse.
        private var page: [Change] = []

        init(engine: any EngineCore.Engine, request: ListChanges) {
            self.engine = engine
            self.request = request
        }

        /// Waits for the next change.
        ///
        /// - Returns: `nil` when the task is cancelled.
        /// - Throws: ``MetadataError/Code/changesExpired``, ``MetadataError/Code/historyChanged``; ``MetadataError/Code/unavailable`` when
        ///   the engine is closed.
        public mutating func next(isolation actor: isolated (any Actor)? = #isolation) async throws(MetadataError) -> Change? {
            while page.isEmpty {
                let request = request
                let found = try await answering { () async throws(Metadata.MetadataError) in
                    try await engine.listChanges(request)
                }
                self.request.goOn(from: ChangePosition(history: found.history, found.end))
                page = ChangePage(found).changes.reversed()
                if page.isEmpty, found.isLast { await engine.awaitChange(after: found.end.index) }
                if Task.isCancelled { return nil }
            }
            return page.removeLast()
        }

        public mutating func next() async throws(MetadataError) -> Change? { try await next(isolation: nil) }
    }
}

extension MetadataEngine {
    /// Where the order of changes has come to: behind every write that was acknowledged before the call.
    ///
    /// To have a copy that stays right, ask for the position, list the objects, then watch from the position. What was changed meanwhile
    /// may come twice, and nothing is missing.
    public func changePosition() async throws(MetadataError) -> ChangePosition {
        try await answering { () async throws(Metadata.MetadataError) in
            let page = try await engine.listChanges(ListChanges(after: nil, maxChanges: 0, read: .linearizable))
            return ChangePosition(history: page.history, page.end)
        }
    }

    /// Changes that were made behind a position, without waiting for others: at most 1,000, and perhaps none before the last page.
    ///
    /// The parameters and errors are those of ``watch(after:buckets:prefix:)``.
    public func listChanges(
        after position: ChangePosition?, buckets: Set<String> = [], prefix: String = ""
    ) async throws(MetadataError) -> ChangePage {
        let request = ListChanges(position, buckets, prefix)
        return try await answering { () async throws(Metadata.MetadataError) in
            ChangePage(try await engine.listChanges(request))
        }
    }

    /// The changes from a position on, in the order in which they were made, each once, and then those to come.
    ///
    /// Changes are kept for a time (``EngineConfiguration/changesAgeMax``), so that a program can be away for as long.
    ///
    /// - Parameters:
    ///   - position: `nil`: from the oldest change that is kept.
    ///   - buckets: empty: all.
    ///   - prefix: of keys. With one there are no changes of buckets.
    public func watch(after position: ChangePosition?, buckets: Set<String> = [], prefix: String = "") -> Changes {
        Changes(engine: engine, request: ListChanges(position, buckets, prefix))
    }
}

extension ListChanges {
    fileprivate init(_ position: ChangePosition?, _ buckets: Set<String>, _ prefix: String) {
        self.init(after: nil, buckets: buckets, prefix: Array(prefix.utf8))
        if let position { goOn(from: position) }
    }

    fileprivate mutating func goOn(from position: ChangePosition) {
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
            versionID: record.versionID.map { VersionID($0) }, byteCount: record.kind == .objectCreated ? record.size : nil)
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
