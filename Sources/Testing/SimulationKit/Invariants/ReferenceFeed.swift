import InMemoryStorage
import KeyValueStore
import MetadataState
import Raft
import ReplicaCore

/// The change feed as the reference replica has written it, entry by entry: invariant 35. The state's digest does not cover the feed, so
/// nothing else would notice a replica whose feed differs.
struct ReferenceFeed {
    /// The entity tags of some objects; nil for one that is not there.
    typealias Tags = [(object: KeyedHistory.Object, etag: EntityTag?)]

    private let genesis: LogIndex
    private let tally: InvariantTally
    /// The history after each entry, and the changes that the entry made; the genesis is the first.
    private var steps: [(history: ChangeHistory?, changes: [ListedChange])]
    /// Of all records of the current history.
    private var byteCount: UInt64? = 0

    init(genesis: LogIndex, _ snapshot: InMemorySnapshot, tally: InvariantTally) throws(InvariantViolation) {
        let (history, changes) = try Self.read(snapshot, from: genesis, upTo: genesis)
        (self.genesis, self.tally) = (genesis, tally)
        steps = [(history, changes)]
        // A promoted cluster goes on with its predecessor's records.
        if let history, history.start < history.beginning { byteCount = nil }
    }

    /// The reference has applied an entry. Whoever follows the feed must now know what became of each object that the entry names.
    ///
    /// - Parameter before: these objects as they were.
    mutating func applied(
        _ index: LogIndex, at version: ClusterVersion, before: Tags, _ snapshot: InMemorySnapshot
    ) throws(InvariantViolation) {
        let (history, changes) = try Self.read(snapshot, from: index, upTo: index)
        if history?.beginning != steps.last?.history?.beginning { byteCount = 0 }
        steps.append((history, changes))
        try ensure(
            .equalChanges, (history != nil) == ApplyRules(at: version).keepsChangeFeed,
            "at \(index), in cluster version \(version), there is \(history == nil ? "no" : "a") feed")
        guard history != nil else { return }
        for change in changes {
            let expected = byteCount ?? change.record.precedingByteCount
            try ensure(
                .equalChanges, change.record.precedingByteCount == expected,
                "a change at \(index) follows \(change.record.precedingByteCount) bytes, not \(expected)")
            byteCount = expected + UInt64(change.record.encode().count)
        }
        for (old, new) in zip(before, try Self.tags(of: before.map(\.object), in: snapshot)) {
            var told = old.etag
            for record in changes.map(\.record)
            where record.bucket == old.object.bucket && record.key.elementsEqual(old.object.key.utf8) {
                if record.kind == .objectCreated { told = record.etag }
                // No version in these buckets is deleted by its id, so none comes to light below.
                if record.kind == .objectDeleted || record.kind == .deleteMarkerCreated { told = nil }
            }
            try ensure(.equalChanges, told == new.etag, "the feed does not tell what entry \(index) did to \(old.object)")
        }
    }

    /// Compares a node's feed with this one.
    ///
    /// - Parameter first: the entry to begin with, if its changes are still kept.
    /// - Parameter last: the last entry that the node's state contains.
    func compare(_ snapshot: InMemorySnapshot, from first: LogIndex, upTo last: LogIndex, on node: NodeID)
        throws(InvariantViolation)
    {
        guard steps.indices.contains(last - genesis) else { return }
        let (history, changes) = try Self.read(snapshot, from: first, upTo: last)
        try ensure(
            .equalChanges, history == steps[last - genesis].history, "the feed of node \(node) has another history at \(last)")
        guard let start = history?.start else { return }
        let expected = steps[max(0, first - genesis)...(last - genesis)].flatMap(\.changes).filter { $0.position >= start }
        if !expected.isEmpty { tally.count(.equalChanges) }
        guard changes != expected else { return }
        let index = (zip(expected, changes).first { $0 != $1 }?.0.position.index).map { "at \($0)" } ?? "up to \(last)"
        throw InvariantViolation(.equalChanges, "the feed of node \(node) has other changes \(index) than the log leads to")
    }

    // MARK: Reading

    private static func read(
        _ snapshot: InMemorySnapshot, from first: LogIndex, upTo last: LogIndex
    ) throws(InvariantViolation) -> (ChangeHistory?, [ListedChange]) {
        let reader = MetadataReader(snapshot, tier: .all)
        do {
            guard let history = try reader.changeHistory() else { return (nil, []) }
            let shift = try RestoreState(of: snapshot).shift
            let (first, last) = (max(shift.stateIndex(of: first), history.beginning.index), shift.stateIndex(of: last))
            let after = first > history.start.index ? CommitPosition(index: first - 1, offset: .max) : nil
            var page = try reader.changes(ListChanges(after: after), upTo: last)
            var changes = page.changes
            while !page.isLast {
                page = try reader.changes(ListChanges(after: page.end, history: page.history), upTo: last)
                changes += page.changes
            }
            return (history, changes)
        } catch { throw InvariantViolation(.equalChanges, "a feed cannot be read at \(last): \(error)") }
    }

    static func tags(of objects: [KeyedHistory.Object], in snapshot: InMemorySnapshot) throws(InvariantViolation) -> Tags {
        let reader = MetadataReader(snapshot, tier: .all)
        var tags: Tags = []
        do throws(MetadataReadError) {
            for object in objects {
                guard let bucket = try reader.bucket(named: object.bucket) else { continue }
                let record = try reader.newest(of: Action.key(object.key), in: bucket)?.record
                tags.append((object, record.flatMap { $0.flags.contains(.isDeleteMarker) ? nil : $0.etag }))
            }
        } catch { throw InvariantViolation(.noInternalError, "the reference state cannot be read: \(error)") }
        return tags
    }

    /// The objects that an entry may put or delete.
    static func objects(in entry: Entry) -> [KeyedHistory.Object] {
        entry.changes.flatMap { objects(in: $0) }
    }

    private static func objects(in change: MetadataChange) -> [KeyedHistory.Object] {
        let keys: [ObjectKey] =
            switch change {
            case .putObject(let request): [request.key]
            case .shareObject(let request): [request.key]
            case .deleteObject(let request): [request.key]
            case .renameObject(let request): [request.source, request.destination]
            case .completeMultipartUpload(let request): [request.upload.key]
            default: []
            }
        guard let bucket = change.bucket?.name, Workload.buckets.contains(bucket) else { return [] }
        return keys.map { KeyedHistory.Object(bucket: bucket, key: "\($0)") }
    }
}

extension Entry {
    var operation: MetadataOperation? {
        guard type == .normal, !payload.isEmpty,
            case .operation(let carried)? = try? Command(decoding: payload), carried.kind == .metadata
        else { return nil }
        return try? MetadataOperation(decoding: carried.operation.span)
    }

    var changes: [MetadataChange] { operation?.payload.changes ?? [] }
}
