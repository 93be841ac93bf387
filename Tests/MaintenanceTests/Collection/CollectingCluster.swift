import BodyIdentity
import Maintenance
import MetadataState

/// The records of a cluster, and a driver for its steps. The simulator runs the same steps on the real state machine.
final class CollectingCluster: CollectionState {
    final class Bucket {
        var keys: Set<String> = []
        var undeletable: Set<String> = []
        var now: UInt64 = 1000
        /// Gives the keys that one listing or read sees, in place of the real ones.
        var shown: (_ keys: Set<String>, _ isListing: Bool) -> Set<String> = { keys, _ in keys }
    }

    static let keep: UInt64 = 100

    var bucket: Bucket
    var state = OutsideState(lineage: .unused())
    var records: [CopyRecord] = []
    var index: UInt64 = 1
    var notes: [OutsideClaim] = []
    var limit = DeletionLimit()

    init(_ bucket: Bucket = Bucket()) { self.bucket = bucket }

    var claimName: String { OutsideClaim.name(ofCluster: state.lineage) }

    func appliedIndex() -> UInt64 { index }
    func notedClaims(in store: String) -> [OutsideClaim] { notes }
    func copies(of body: BodyID) -> [CopyRecord] { records.filter { $0.copy.body == body } }

    func outsideState() -> OutsideState? {
        func count(_ phase: CopyRecord.Phase) -> BodyCount {
            let lengths = records.filter { $0.phase == phase }.map(\.length)
            return BodyCount(count: UInt64(lengths.count), bytes: lengths.reduce(0, +))
        }
        var (counted, store) = (state, OutsideStoreRecord(name: "far", id: state.lineage))
        (store.live, store.released) = (count(.live), count(.released))
        counted.stores = [store]
        return counted
    }

    func copies(after copy: OutsideCopy?, countMax: Int) -> [CopyRecord] {
        Array(records.filter { $0.copy.birth > copy?.birth ?? 0 }.prefix(countMax))
    }

    func reservations(after copy: OutsideCopy?, countMax: Int) -> [CopyRecord] {
        Array(copies(after: copy, countMax: .max).filter(\.isReserved).prefix(countMax))
    }

    func releasedCopies(in store: String, after record: CopyRecord?, countMax: Int) -> [CopyRecord] {
        let start = record?.release ?? 0
        return Array(records.filter { $0.release > start }.sorted { $0.release < $1.release }.prefix(countMax))
    }

    /// A copy of two segments.
    func put(isWhole: Bool = true) -> OutsideCopy {
        index += 1
        let copy = OutsideCopy(
            store: "far", lineage: state.lineage, nonce: 7, body: BodyID(origin: 1, sequence: index), birth: index)
        records.append(
            CopyRecord(
                copy, phase: isWhole ? .live : .reserved, isWhole: isWhole, length: isWhole ? 9 << 20 : 0,
                milliseconds: bucket.now))
        bucket.keys.formUnion([copy.key(segment: 0), copy.key(segment: 1)])
        return copy
    }

    func release(_ copy: OutsideCopy) {
        index += 1
        guard let place = records.firstIndex(where: { $0.copy == copy }) else { return }
        (records[place].phase, records[place].release, records[place].milliseconds) = (.released, index, bucket.now)
    }

    func segmentCounts(_ copies: OutsideCopy...) -> [Int] {
        copies.map { copy in bucket.keys.count { $0.starts(with: copy.keyPrefix) } }
    }

    func clone() -> CollectingCluster {
        let clone = CollectingCluster(bucket)
        (clone.state, clone.records, clone.index, clone.notes) = (state, records, index, notes)
        return clone
    }

    func claiming(_ name: String) -> OutsideSteps<Bool> {
        ClaimTaking(backup: name, of: state.lineages, at: index).steps(in: "far")
    }

    func backup(_ name: String) throws -> CollectingCluster? { try run(claiming(name)) ? clone() : nil }

    func restored(into replaced: CollectingCluster? = nil) throws -> CollectingCluster? {
        let (next, lineage) = (clone(), OutsideID.unused())
        guard try run(ClaimTaking(restoringAs: lineage, of: state.lineages, at: index).steps(in: "far")) else { return nil }
        next.state.lineages.fork(to: lineage, at: index, stores: ["far"])
        if let replaced { next.state.lineages.succeed(replaced.state.lineages, stores: ["far"]) }
        return next
    }

    func drop(_ names: String...) throws {
        for name in names { _ = try run(OutsideClaim.drop(name)) }
    }

    func adopt(_ other: CollectingCluster) throws {
        let adoption = Adoption(of: other.state.lineage, by: state.lineage, store: "far")
        if try run(adoption.check) { apply(adoption.change) }
    }

    func round(after milliseconds: UInt64 = keep, appliedByAll: UInt64 = .max) -> OutsideSteps<CollectionRound.Report> {
        bucket.now += milliseconds
        return CollectionRound(
            store: "far", lineage: state.lineage, keepMilliseconds: Self.keep, passed: bucket.now, appliedByAll: appliedByAll,
            token: .random(in: 0...UInt64.max), limit: limit
        ).steps
    }

    /// Two rounds, which is what an adoption takes.
    @discardableResult
    func collect() throws -> CollectionRound.Report {
        _ = try run(round())
        return try run(round())
    }

    @discardableResult
    func apply(_ change: OutsideChange) -> Bool {
        index += 1
        switch change {
        case .lineage(let change): return state.lineages.apply(change, at: index, milliseconds: bucket.now, stores: ["far"])
        case .forget(let copies, _): records.removeAll { copies.contains($0.copy) }
        case .expire(let copies, _): for copy in copies { release(copy) }
        case .noteClaim(let claim, _, let exists): notes = notes.filter { $0.keys != claim.keys } + (exists ? [claim] : [])
        default: preconditionFailure("the collector does not propose \(change)")
        }
        return true
    }

    func run<Value>(_ steps: OutsideSteps<Value>) throws -> Value {
        var steps = steps
        while true { if let value = try advance(&steps, by: 1) { return value } }
    }

    /// - Returns: nil unless the steps are done.
    func advance<Value>(_ steps: inout OutsideSteps<Value>, by count: Int) throws -> Value? {
        for _ in 0..<count {
            switch steps {
            case .done(let value): return value
            case .refused(let error): throw error
            case .put(let key, let next):
                bucket.keys.insert(key)
                steps = next()
            case .list(let prefix, let start, let next):
                let keys = bucket.shown(bucket.keys, true).filter { $0.hasPrefix(prefix) && $0 > start ?? "" }.sorted()
                steps = next(Array(keys.prefix(2)), keys.count <= 2)
            case .exists(let key, let next): steps = next(bucket.shown(bucket.keys, false).contains(key))
            case .delete(let keys, let next):
                let gone = Set(keys).subtracting(bucket.undeletable)
                bucket.keys.subtract(gone)
                steps = next(gone)
            case .read(let next): steps = try next(self)
            case .write(let change, let next):
                steps = next(apply(change) ? 1 : 0)
            }
        }
        return nil
    }
}

extension OutsideID {
    static func unused() -> OutsideID { OutsideID(high: .random(in: 0 ... .max), low: .random(in: 0 ... .max)) }
}
