/// The log as the core knows it: the terms of all entries, the membership changes among them, and the newest entries themselves.
///
/// ```
///   base          applied   handedToApply   commit        durable      last
///    |---------------|-----------|------------|--------------|-----------|
///          snapshot         cached entries: cacheFirst … last
/// ```
///
/// `commit` may lie beyond `durable`; what is handed to the applier never does.
struct ReplicaLog: Sendable {
    /// The last entry that the log has forgotten; a snapshot contains it.
    private(set) var baseIndex: LogIndex
    private(set) var baseTerm: Term
    private(set) var termRuns: [TermRun]
    private(set) var commit: LogIndex
    /// Up to here the log on the disk is this one.
    private(set) var durable: LogIndex
    private(set) var applied: LogIndex
    private(set) var handedToApply: LogIndex
    /// The next entry to be handed to the log's writer.
    private(set) var firstUnwritten: LogIndex
    /// Entries of type `configurationChange` that the log holds.
    private(set) var changes: [Entry]
    private(set) var cache: EntryCache

    /// - Precondition: the parts belong to one log.
    init(_ stored: StoredLog, entryOverheadByteCount: Int) {
        baseIndex = stored.baseIndex
        baseTerm = stored.baseTerm
        termRuns = stored.termRuns
        changes = stored.changes
        commit = stored.commit
        durable = stored.lastIndex
        applied = stored.applied
        handedToApply = stored.applied
        firstUnwritten = stored.lastIndex.next
        cache = EntryCache(
            stored.newestEntries, endingAt: stored.lastIndex, entryOverheadByteCount: entryOverheadByteCount)
        precondition(
            max(baseIndex, stored.configurationIndex) <= applied && applied <= commit && commit <= lastIndex,
            "the stored positions are out of order")
    }

    var lastIndex: LogIndex { cache.lastIndex }
    var lastTerm: Term { termRuns.last?.term ?? baseTerm }

    // MARK: Terms

    /// Nil before the base and behind the end.
    func term(at index: LogIndex) -> Term? {
        if index == baseIndex { return baseTerm }
        guard index > baseIndex, index <= lastIndex else { return nil }
        return termRuns.run(holding: index).term
    }

    /// The newest entry at or before `index` of a term not later than `term`, with its term; what lies before the base counts as
    /// the base's.
    func newestEntry(upTo index: LogIndex, term: Term) -> (index: LogIndex, term: Term) {
        var index = min(index, lastIndex)
        while index > baseIndex {
            let run = termRuns.run(holding: index)
            if run.term <= term { return (index, run.term) }
            index = run.firstIndex.previous
        }
        return (baseIndex, baseTerm)
    }

    /// Whether a log that ends there has all that this one may have committed (Raft paper, section 5.4.1).
    func isUpToDate(lastIndex index: LogIndex, lastTerm term: Term) -> Bool {
        term > lastTerm || (term == lastTerm && index >= lastIndex)
    }

    // MARK: Changing

    /// - Precondition: it follows the last one.
    mutating func append(_ entry: Entry) {
        precondition(entry.index == lastIndex.next && entry.term >= lastTerm, "an entry that does not follow")
        if termRuns.last?.term != entry.term { termRuns.append(TermRun(firstIndex: entry.index, term: entry.term)) }
        if entry.type == .configurationChange { changes.append(entry) }
        cache.append(entry)
    }

    /// Takes away the entries from `index` on.
    mutating func truncate(from index: LogIndex) {
        precondition(index > commit, "a committed entry would be taken away")
        termRuns.truncate(from: index)
        while let change = changes.last, change.index >= index { changes.removeLast() }
        cache.truncate(from: index)
        firstUnwritten = min(firstUnwritten, index)
        durable = min(durable, index.previous)
    }

    mutating func restart(at mark: SnapshotMark) {
        baseIndex = mark.index
        baseTerm = mark.term
        termRuns = []
        changes = []
        cache.restart(behind: mark.index)
        commit = mark.index
        durable = mark.index
        firstUnwritten = mark.index.next
        handedToApply = mark.index
    }

    /// Forgets what a snapshot contains. - Precondition: it is applied.
    mutating func compact(to index: LogIndex) {
        guard index > baseIndex, let term = term(at: index) else { return }
        precondition(index <= applied, "an entry that is not applied would be forgotten")
        termRuns.forget(upTo: index, of: lastIndex)
        changes.removeAll { $0.index <= index }
        cache.forget(upTo: index)
        (baseIndex, baseTerm) = (index, term)
    }

    // MARK: Positions

    mutating func advanceCommit(to index: LogIndex) {
        precondition(index <= lastIndex, "what is not there cannot be committed")
        commit = max(commit, index)
    }

    /// The entries that wait for the log's writer.
    mutating func takeUnwritten() -> [Entry] {
        guard firstUnwritten <= lastIndex else { return [] }
        let entries = cache.entries(from: firstUnwritten, to: lastIndex)
        firstUnwritten = lastIndex.next
        return entries
    }

    mutating func advanceDurable(to index: LogIndex) {
        durable = max(durable, min(index, lastIndex))
    }

    mutating func advanceApplied(to index: LogIndex) {
        precondition(index <= handedToApply, "an entry was applied that was not handed out")
        applied = max(applied, index)
    }

    mutating func handToApply(upTo index: LogIndex) {
        handedToApply = index
    }

    /// Drops the oldest entries of the cache. What is not durable stays, and what is not committed, of which there is little.
    ///
    /// - Parameter needed: the first entry that somebody will ask for. One that was dropped is read from the log.
    mutating func trimCache(_ settings: borrowing RaftSettings, neededFrom needed: LogIndex) {
        let unstable = min(firstUnwritten, min(durable, commit).next)
        cache.trim(byteCountMax: settings.cacheByteCountMax, keepingFrom: unstable)
        cache.trim(byteCountMax: settings.spareCacheByteCountMax, keepingFrom: min(unstable, needed))
    }

    /// The oldest membership change behind `floor`.
    func firstChange(after floor: LogIndex) -> LogIndex? {
        positionsOfChanges(after: floor).first.map { changes[$0].index }
    }

    /// Each commit asks, and readers that come and go leave thousands of changes in the log.
    func positionsOfChanges(after floor: LogIndex) -> Range<Int> {
        changes.partitioningIndex { $0.index > floor }..<changes.count
    }
}

/// What a start finds on the disk.
package struct StoredLog: Sendable {
    /// The entry before the first that the log holds; (0, 0) if none was forgotten.
    package var baseIndex = LogIndex.zero
    package var baseTerm = Term.zero
    /// The configuration at the base, or at `configurationIndex` if that lies behind it.
    package var baseConfiguration = Configuration()
    /// The changes up to there are in `baseConfiguration`, which the log's older entries do not say; not beyond what is applied.
    package var configurationIndex = LogIndex.zero
    package var lastIndex = LogIndex.zero
    /// Where each term of the held entries begins.
    package var termRuns: [TermRun] = []
    /// The held entries of type `configurationChange`.
    package var changes: [Entry] = []
    /// Held entries up to the last one; fewer are read when they are needed.
    package var newestEntries: [Entry] = []
    package var term = Term.zero
    package var vote: NodeID?
    package var commit = LogIndex.zero
    /// The state machine contains these; not before the base, nor beyond the log.
    package var applied = LogIndex.zero

    package init() {}
}
