package import BodyIdentity
import KeyValueStore
package import MetadataState

/// Work on one outside store, as a value: the next request, and a pure function from its answer to the remaining steps.
///
/// A driver performs the requests one at a time. It gives up when one fails, which is safe at every step, as a crash is.
package enum OutsideSteps<Value: Sendable>: Sendable {
    case done(Value)
    case refused(EngineError)
    /// Puts an empty object.
    case put(String, then: @Sendable () -> OutsideSteps<Value>)
    case list(prefix: String, after: String?, then: @Sendable ([String], _ isLast: Bool) -> OutsideSteps<Value>)
    /// Reads one key.
    case exists(String, then: @Sendable (Bool) -> OutsideSteps<Value>)
    /// The answer has the keys that are confirmed to be gone.
    case delete([String], then: @Sendable (Set<String>) -> OutsideSteps<Value>)
    /// The read must be linearizable.
    case read(then: @Sendable (any CollectionState) throws(MetadataReadError) -> OutsideSteps<Value>)
    case write(OutsideChange, then: @Sendable (UInt64) -> OutsideSteps<Value>)

    func then<Next>(_ next: @escaping @Sendable (Value) -> OutsideSteps<Next>) -> OutsideSteps<Next> {
        switch self {
        case .done(let value): return next(value)
        case .refused(let error): return .refused(error)
        case .put(let key, let rest): return .put(key) { rest().then(next) }
        case .list(let prefix, let key, let rest): return .list(prefix: prefix, after: key) { rest($0, $1).then(next) }
        case .exists(let key, let rest): return .exists(key) { rest($0).then(next) }
        case .delete(let keys, let rest): return .delete(keys) { rest($0).then(next) }
        case .read(let rest): return .read { state throws(MetadataReadError) in try rest(state).then(next) }
        case .write(let change, let rest): return .write(change) { rest($0).then(next) }
        }
    }

    /// Takes the steps for each item in turn, like `reduce`.
    static func each<Item: Sendable>(
        _ items: ArraySlice<Item>, from value: Value, _ steps: @escaping @Sendable (Value, Item) -> OutsideSteps<Value>
    ) -> OutsideSteps<Value> {
        guard let item = items.first else { return .done(value) }
        return steps(value, item).then { Self.each(items.dropFirst(), from: $0, steps) }
    }
}

/// What the steps read of the replicated state.
package protocol CollectionState {
    func appliedIndex() throws(MetadataReadError) -> UInt64
    func outsideState() throws(MetadataReadError) -> OutsideState?
    func notedClaims(in store: String) throws(MetadataReadError) -> [OutsideClaim]
    func copies(of body: BodyID) throws(MetadataReadError) -> [CopyRecord]
    func copies(after copy: OutsideCopy?, countMax: Int) throws(MetadataReadError) -> [CopyRecord]
    func reservations(after copy: OutsideCopy?, countMax: Int) throws(MetadataReadError) -> [CopyRecord]
    func releasedCopies(in store: String, after record: CopyRecord?, countMax: Int) throws(MetadataReadError) -> [CopyRecord]
}

extension MetadataReader: CollectionState {}

/// Steps that several tasks share.
enum StoreSteps {
    /// Records in one read or one log entry.
    static let pageCount = 250
    /// Of one lineage's claims or one copy's segments: about 20 MB of keys.
    private static let keyCountMax = 100_000
    /// The limit of S3's DeleteObjects.
    private static let deletionCountMax = 1000

    /// One listing, which may be wrong.
    static func keys(under prefix: String, after start: String? = nil, found: [String] = []) -> OutsideSteps<[String]> {
        .list(prefix: prefix, after: found.last ?? start) { page, isLast in
            let all = found + page
            // Some stores list folders as keys.
            if isLast { return .done(all.filter { $0.last != "/" }) }
            guard all.count < keyCountMax else { return .refused(EngineError(.limitExceeded, "\(prefix) has too many keys")) }
            return keys(under: prefix, after: start, found: all)
        }
    }

    /// The keys that either of two listings shows.
    static func keys(twiceUnder prefix: String) -> OutsideSteps<[String]> {
        keys(under: prefix).then { first in keys(under: prefix).then { .done(Set(first + $0).sorted()) } }
    }

    static func exists(_ key: String) -> OutsideSteps<Bool> { .exists(key) { .done($0) } }

    /// Reads each key. - Returns: those that are there.
    static func existing(among keys: [String]) -> OutsideSteps<[String]> {
        .each(keys[...], from: []) { found, key in exists(key).then { .done($0 ? found + [key] : found) } }
    }

    /// - Parameter check: runs before each batch.
    /// - Returns: the keys that may still exist.
    static func tryToDelete(_ keys: [String], check: OutsideSteps<Void>) -> OutsideSteps<Set<String>> {
        let starts = Array(stride(from: 0, to: keys.count, by: deletionCountMax))
        return .each(starts[...], from: []) { left, start in
            let batch = Array(keys[start...].prefix(deletionCountMax))
            return check.then { _ in .delete(batch) { gone in .done(left.union(Set(batch).subtracting(gone))) } }
        }
    }

    static func delete(_ keys: [String], check: OutsideSteps<Void> = .done(())) -> OutsideSteps<Void> {
        tryToDelete(keys, check: check).then { left in
            guard let key = left.min() else { return .done(()) }
            return .refused(EngineError(.unavailable, "the outside store did not delete \(key)"))
        }
    }

    static func put(_ key: String, unless exists: Bool = false) -> OutsideSteps<Void> {
        if exists { return .done(()) }
        return .put(key) { .done(()) }
    }
}

extension EngineError {
    static func wrongListing(lacking key: String) -> EngineError {
        EngineError(.outsideStore, "the outside store gave an incomplete listing: it lacks \(key)")
    }
}
