import BodyIdentity
import InMemoryStorage
import KeyValueStore
import MetadataState
import Raft
import ReplicaCore

/// Holds the keys of the outside stores, and compares them with the committed state and the claims: invariants 50 to 53.
final class OutsideOracle {
    private let tally: InvariantTally
    private(set) var events: [OutsideEvent: Int] = [:]
    private var buckets: [String: SimulatedBucket] = [:]

    // Of the newest committed state.
    private(set) var state: OutsideState?
    private var references: [BodyID: BodyReference] = [:]
    private var reserved: Set<OutsideCopy> = []
    private var returnIndexes: [BodyID: UInt64] = [:]

    private var everReserved: Set<OutsideCopy> = []
    private var lost: Set<OutsideCopy> = []
    /// Segments that arrived after their reservation had ended. `keep_days` outlasts a real request, but not a simulated one.
    private var lateKeys: Set<String> = []
    private var claims: [String: [BodyID: BodyReference]] = [:]
    private var droppedClaims: Set<String> = []
    /// The nodes that confirmed a move back, by the entry that began it.
    var keepers: [UInt64: [Int]] = [:]
    /// The most that a collector was told. A member below it has joined since, or is replaying its log.
    var appliedByAll: UInt64 = 0
    /// What held up the last complete round in each store.
    var reports: [String: String] = [:]

    init(tally: InvariantTally) { self.tally = tally }

    func count(_ event: OutsideEvent) { events[event, default: 0] += 1 }

    // MARK: The stores

    subscript(store: String) -> SimulatedBucket { buckets[store] ?? SimulatedBucket() }

    func isWhole(_ copy: OutsideCopy, length: UInt64) -> Bool {
        (0..<OutsideSegments(length: length).count).allSatisfy { self[copy.store].contains(copy.key(segment: $0)) }
    }

    func put(_ key: String, in store: String) throws(InvariantViolation) {
        buckets[store, default: SimulatedBucket()].put(key)
        guard let copy = OutsideCopy.parse(key, store: store)?.copy else { return }
        try tally.ensure(
            .recordsPrecedeKeys, everReserved.contains(copy), "\(key) is put, but no committed entry has reserved it")
        if !reserved.contains(copy) { lateKeys.insert(key) }
    }

    func delete(_ keys: [String], in store: String, members: [SimulatedNode]) throws {
        for key in keys where self[store].contains(key) {
            buckets[store]?.delete(key)
            guard let copy = OutsideCopy.parse(key, store: store)?.copy else { continue }
            count(copy.lineage == state?.lineage ? .deleted : .adopted)
            var users = claims.filter { $0.value[copy.body]?.copy == copy }.keys.sorted()
            if references[copy.body]?.copy == copy { users.append("the committed state") }
            for node in members where node.isUp {
                let reader = node.reader
                guard try reader.appliedIndex() >= appliedByAll else { continue }
                if try reader.bodyReference(copy.body)?.copy == copy { users.append("node \(node.number)") }
            }
            try tally.ensure(.namedCopiesAreWhole, users.isEmpty, "\(key) is deleted, although it is named by \(users)")
        }
    }

    /// The store loses a segment, which no claim can prevent.
    func lose(_ copy: OutsideCopy) {
        buckets[copy.store]?.delete(copy.key(segment: 0))
        lost.insert(copy)
    }

    /// A restore puts copies into its new lineage before any entry names them.
    func allow(_ copy: OutsideCopy) { everReserved.insert(copy) }

    // MARK: Claims

    func accepted(_ name: String, of reader: SimulatedReader) throws {
        guard !droppedClaims.contains(name) else { return }
        let named = try Self.references(in: reader)
        for (_, reference) in named where reference.copy.map(lost.contains) != true {
            try expectWhole(reference, "the accepted claim \(name)")
        }
        claims[name] = Dictionary(uniqueKeysWithValues: named)
        count(.claimed)
    }

    func drop(_ name: String) {
        claims[name] = nil
        droppedClaims.insert(name)
    }

    // MARK: The log

    func hasCopy(_ id: BodyID) -> Bool { references[id]?.copy != nil }

    /// - Returns: the bodies whose move back the entry has finished, with the nodes that promised to keep them.
    func applied(_ index: LogIndex, _ replica: ReferenceReplica) throws(InvariantViolation) -> [(StoredBody, [Int])] {
        do { return try compare(index, MetadataReader(replica.snapshot, tier: .all)) } catch {
            throw error as? InvariantViolation ?? InvariantViolation(.noInternalError, "the copies cannot be read: \(error)")
        }
    }

    private func compare(_ index: LogIndex, _ reader: SimulatedReader) throws -> [(StoredBody, [Int])] {
        guard let now = try reader.outsideState() else { return [] }
        let (named, isRestored) = (try Self.references(in: reader), now.lineage != state?.lineage)
        var returned: [(StoredBody, [Int])] = []
        for (id, reference) in named where reference.copy != references[id]?.copy {
            try expectWhole(reference, "entry \(index)")
            if isRestored { continue }
            if reference.copy == nil {
                count(.movedBack)
                returned.append((StoredBody(id: id, length: reference.length), keepers[returnIndexes[id] ?? 0] ?? []))
            } else {
                count(references[id].map { $0.copy == nil ? .movedOut : .movedOn } ?? .written)
            }
        }
        if isRestored {
            // From here on, the cluster may delete what its restored state releases.
            drop(OutsideClaim.name(ofCluster: now.lineage))
            if named.contains(where: { $0.1.copy != nil }) { count(.restored) }
        }
        (state, references) = (now, Dictionary(uniqueKeysWithValues: named))
        reserved = Set(try reader.reservations(after: nil, countMax: .max).map(\.copy).filter { $0.lineage == now.lineage })
        everReserved.formUnion(reserved)
        for (id, reference) in named where reference.isLocal && reference.copy != nil {
            returnIndexes[id] = try reader.move(of: id)?.returnIndex
        }
        return returned
    }

    private func expectWhole(_ reference: BodyReference, _ user: String) throws(InvariantViolation) {
        guard let copy = reference.copy else { return }
        try tally.ensure(
            .namedCopiesAreWhole, isWhole(copy, length: reference.length),
            "\(user) names \(copy.keyPrefix), which lacks a segment")
    }

    private static func references(in reader: SimulatedReader) throws(MetadataReadError) -> [(BodyID, BodyReference)] {
        var found: [(BodyID, BodyReference)] = []
        var cursor = try reader.cursor(in: KeySchema.bodies, from: [], to: [0xFF])
        while cursor.isValid {
            if let id = cursor.withKey({ KeySchema.bodyID(in: $0) }) {
                found.append((id, try cursor.decodeValue(BodyReference.decode)))
            }
            try cursor.step()
        }
        return found
    }

    // MARK: The end

    /// For the report of a failed run.
    var lines: [String] {
        buckets.keys.sorted().flatMap { store -> [String] in
            let others: [String] = state?.lineages[store: store].others.map { "\($0)" } ?? []
            return ["store \(store): \(reports[store] ?? "the collector reports nothing")"]
                + (others + self[store].keys).map { "  " + $0 }
        }
    }

    /// What a healed cluster still has to move or collect; nil: nothing.
    var obstacle: String? {
        guard let state else { return nil }
        tally.count(.onlyNamedKeysStay)
        if state.moves.count > 0 || state.jobCount > 0 {
            return "\(state.moves.count) moves and \(state.jobCount) jobs are left"
        }
        if let store = state.stores.first(where: { $0.reserved.count > 0 || $0.released.count > 0 }) {
            return "store \(store.name) has reserved or released copies"
        }
        for store in buckets.keys.sorted() {
            for key in self[store].keys where !lateKeys.contains(key) {
                guard let copy = OutsideCopy.parse(key, store: store)?.copy, references[copy.body]?.copy != copy else {
                    continue
                }
                return "store \(store) keeps \(key), which nothing names"
            }
        }
        return nil
    }
}
