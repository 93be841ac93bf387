import Synchronization

/// The deletions and deleted records between two live records. A cursor skips them one by one until a compaction drops them.
struct DeletedRun {
    /// Skipping this many entries takes about as long as the rest of a short listing.
    static let entryCountMin = 1000

    /// The keys on either side, or nil at an end of the family.
    var after: [UInt8]?
    var before: [UInt8]?
    var entryCount = 0

    /// Whether a hint with this key leads to this run.
    func isFound(at key: [UInt8]) -> Bool {
        after.map { compareBytes($0, key) < 0 } ?? true && before.map { compareBytes(key, $0) <= 0 } ?? true
    }
}

/// The keys of one family at which `RocksDBReclaimer` looks for a `DeletedRun`.
///
/// Samples of the deletions reveal a run before anybody reads it. Samples of the cursors reveal the runs that slow readers down now,
/// including those from before the store was opened.
final class DeletedRunHints: Sendable {
    enum Source: Int {
        case deletion, cursor
    }

    /// The intervals are primes, so that they do not fall into step with a workload. The shortest run gets several samples.
    private static let deletionInterval = 127
    /// Counting makes a cursor a few percent slower.
    private static let cursorInterval = 13
    /// For each source. The oldest key is dropped first.
    private static let keyCountMax = 128

    private let deletionCount = Atomic(0)
    private let cursorCount = Atomic(0)
    private let keys = Mutex<[[[UInt8]]]>([[], []])

    func samplesDeletion() -> Bool { deletionCount.wrappingAdd(1, ordering: .relaxed).newValue % Self.deletionInterval == 0 }

    func samplesCursor() -> Bool { cursorCount.wrappingAdd(1, ordering: .relaxed).oldValue % Self.cursorInterval == 0 }

    func add(_ key: [UInt8], from source: Source) {
        keys.withLock { keys in
            if keys[source.rawValue].count == Self.keyCountMax { keys[source.rawValue].removeFirst() }
            keys[source.rawValue].append(key)
        }
    }

    func take(from source: Source) -> [[UInt8]] { keys.withLock { exchange(&$0[source.rawValue], with: []) } }
}
