/// A bucket as `apply` works with it.
struct BucketEntry {
    var view: BucketView
    /// What the stored record counts in the digest.
    var recordContribution: StateDigest
    /// Including the changes of the batch in progress.
    var counters: BucketCounters
    /// What the counters in the store count in the digest; `nil`: none are stored yet (the bucket was made in this batch).
    var countersContribution: StateDigest?
    var countersAreDirty: Bool

    var name: String { view.name }
    var record: BucketRecord { view.record }

    @inline(__always)
    fileprivate mutating func change<Result>(by body: (inout BucketEntry) -> Result) -> Result { body(&self) }
}

/// The buckets that were used lately: their records, and their counters, which change with nearly every operation and are
/// written once a batch.
///
/// Exact, because only `apply` changes buckets, and it changes them here first: `insert` when one is made, `update` when one changes,
/// `remove` when one goes. A batch that is not committed leaves the cache wrong; the whole state machine is discarded then.
struct BucketCache {
    /// Entries kept from batch to batch; about half a KiB each.
    static let bucketCountMax = 1024

    /// Entries of `recent` that are kept from batch to batch.
    private static let recentCountMax = 16

    /// The bucket of the last change, and mostly of the next one. It is in neither of the dictionaries, or outdated there.
    private var current: BucketEntry?
    /// Those that were changed lately. They are few, because the first change after a copy of the state machine copies them all.
    private var recent: [String: BucketEntry] = [:]
    /// The others, and outdated ones of `recent`.
    private var older: [String: BucketEntry] = [:]
    /// The names in `older`, oldest first; a bucket that went may still be named.
    private var olderNames: ArraySlice<String> = []
    /// Buckets with counters to be written, in the order of their first change; a bucket that went may still be named.
    private var dirtyNames: [String] = []

    subscript(name: String) -> BucketEntry? { current?.name == name ? current : recent[name] ?? older[name] }

    /// Makes the entry the current one. - Returns: nil if there is none.
    mutating func view(of name: String) -> BucketView? { withEntry(name) { $0.view } }

    /// Changes an entry in place. - Returns: nil if there is none.
    @inline(__always)
    private mutating func withEntry<Result>(_ name: String, _ body: (inout BucketEntry) -> Result) -> Result? {
        if current?.name != name { makeCurrent(name) }
        return current?.change(by: body)
    }

    private mutating func makeCurrent(_ name: String) {
        if let current { recent[current.name] = current }
        current = recent[name] ?? older[name]
    }

    /// - Precondition: there is none of that name.
    mutating func insert(_ entry: BucketEntry) {
        recent[entry.name] = entry
        if entry.countersAreDirty { dirtyNames.append(entry.name) }
    }

    mutating func update(_ name: String, record: BucketRecord, contribution: StateDigest) {
        withEntry(name) { ($0.view, $0.recordContribution) = (BucketView(name, record), contribution) }
    }

    mutating func remove(_ name: String) {
        if current?.name == name { current = nil }
        recent[name] = nil
        older[name] = nil
    }

    mutating func change(_ name: String, _ change: CounterChange) {
        let wasDirty = withEntry(name) { entry in
            entry.counters.add(change)
            return exchange(&entry.countersAreDirty, with: true)
        }
        guard let wasDirty else { preconditionFailure("a bucket in use is in the cache") }
        if !wasDirty { dirtyNames.append(name) }
    }

    /// Writes what changed; then drops entries if there are too many (they are read again when they are used again).
    mutating func finishBatch(_ write: (BucketEntry) -> StateDigest) {
        for name in exchange(&dirtyNames, with: []) {
            withEntry(name) { entry in
                guard entry.countersAreDirty else { return }
                entry.countersContribution = write(entry)
                entry.countersAreDirty = false
            }
        }
        guard recent.count > Self.recentCountMax else { return }
        olderNames += recent.keys.filter { older[$0] == nil }.sorted()
        older.merge(recent) { _, newer in newer }
        recent = [:]
        while olderNames.count > Self.bucketCountMax { older[olderNames.removeFirst()] = nil }
    }
}

/// A difference of counters.
struct CounterChange {
    var objects = 0
    var versions = 0
    /// Added with wrap-around: a subtraction is the addition of its complement.
    var bytes: UInt64 = 0
    /// What counts against allowances, if no `Meter` sees it.
    var weight = 0

    mutating func addVersion(size: UInt64) {
        versions += 1
        bytes &+= size
    }

    mutating func removeVersion(size: UInt64) {
        versions -= 1
        bytes &-= size
    }
}

extension BucketCounters {
    mutating func add(_ change: CounterChange) {
        objects &+= UInt64(bitPattern: Int64(change.objects))
        versions &+= UInt64(bitPattern: Int64(change.versions))
        bytes &+= change.bytes
    }
}
