import Dispatch
import Synchronization

/// Looks at a database every few seconds, and performs what `ReclaimPolicy` decides. It also keeps RocksDB from beginning a
/// compaction that the disk has no room for, and adapts the layout of new tables to the size of the store.
final class RocksDBReclaimer: Sendable {
    private struct State {
        /// Nil once it is stopped.
        var database: RocksDBDatabase?
        var sequence: UInt64
        var lookCountSinceRound = Int.max / 2
        var lookCountSinceSamples = 0
        /// The work spent on runs that the looks since then have not yet paid for, in bytes rewritten.
        var clearingDebt = 0
    }

    /// A round ends after so many compactions, so that one under steady load ends at all.
    private static let stepCountMax = 64
    /// Skipping an entry takes about as long as rewriting this many bytes.
    private static let byteCountPerSkip = 16

    private let options: RocksDBOptions
    private let familyCount: Int
    private let queue = DispatchQueue(label: "store-reclaimer")
    /// Held during a look.
    private let state: Mutex<State>
    private let reclaimableByteCount = Atomic(0)
    private let compactionCount = Atomic(0)
    private let runCompactionCount = Atomic(0)

    init(_ database: RocksDBDatabase, familyCount: Int, options: RocksDBOptions) {
        self.options = options
        self.familyCount = familyCount
        state = Mutex(State(database: database, sequence: database.newestSequence))
        database.limitCompactions(to: policy(.quiet, database).roomByteCount)
        database.chooseTableLayout(options)
        lookLater()
    }

    /// Waits for the round that is under way, which ends at once if the database is closed, and lets go of the database.
    func stop() { state.withLock { $0.database = nil } }

    var statistics: [KeyValueStoreStatistic] {
        [
            KeyValueStoreStatistic(name: "reclaimable_bytes", value: Double(reclaimableByteCount.load(ordering: .relaxed))),
            KeyValueStoreStatistic(name: "reclaim_compactions", value: Double(compactionCount.load(ordering: .relaxed))),
            KeyValueStoreStatistic(name: "listing_compactions", value: Double(runCompactionCount.load(ordering: .relaxed))),
        ]
    }

    private func lookLater() {
        queue.asyncAfter(deadline: .now() + .milliseconds(options.reclaimLookMilliseconds)) { [weak self] in
            guard let self else { return }
            if state.withLock({ look(&$0) }) { lookLater() }
        }
    }

    /// - Returns: whether there is a reason to look again.
    private func look(_ state: inout State) -> Bool {
        guard let database = state.database, !database.isClosed else { return false }
        database.chooseTableLayout(options)
        let sequence = database.newestSequence
        let isShort = RocksDBDirectory.freeByteCount(at: database.path) / 2 < options.reservedBytes
        let situation: ReclaimPolicy.Situation = isShort ? .shortOfSpace : sequence == state.sequence ? .quiet : .busy
        state.sequence = sequence
        database.limitCompactions(to: policy(situation, database).roomByteCount)
        state.lookCountSinceRound += 1
        state.lookCountSinceSamples += 1
        state.clearingDebt = max(0, state.clearingDebt - policy(situation, database).clearingByteCountPerLook)
        // The count is negative for a while after a failure.
        if state.lookCountSinceRound > 0 {
            // A write that holds the lock may be waiting for a compaction, and that for the next look.
            if database.writer.withLockIfAvailable({ $0.failure != nil }) == true { return false }
            do throws(KeyValueStoreError) {
                if state.lookCountSinceRound >= situation.lookCountBetweenRounds, try reclaim(database, situation) {
                    state.lookCountSinceRound = 0
                }
                if state.lookCountSinceSamples >= situation.lookCountBetweenRounds, state.clearingDebt == 0 {
                    state.lookCountSinceSamples = 0
                    try clearRuns(from: [.cursor, .deletion], database, situation, debt: &state.clearingDebt)
                } else if state.clearingDebt == 0 {
                    try clearRuns(from: [.cursor], database, situation, debt: &state.clearingDebt)
                }
            } catch {
                if database.isClosed { return false }
                options.log?(RocksDBLogLine(level: .warning, message: "space cannot be reclaimed now: \(error)"))
                state.lookCountSinceRound = -ReclaimPolicy.Situation.busy.lookCountBetweenRounds
            }
        }
        let reclaimable = files(of: database).reduce(0) { $0 + ReclaimPolicy.reclaimableByteCount(of: $1) }
        reclaimableByteCount.store(reclaimable, ordering: .relaxed)
        return true
    }

    /// One round. - Returns: whether it has done anything.
    private func reclaim(
        _ database: RocksDBDatabase, _ situation: ReclaimPolicy.Situation
    ) throws(KeyValueStoreError) -> Bool {
        let flushes = policy(situation, database).wantsFlush(files(of: database))
        if flushes { try database.flush() }
        var stepCount = 0
        for family in 0..<familyCount {
            for _ in 0..<Self.stepCountMax {
                let files = database.files(ofFamily: family)
                guard let step = policy(situation, database).nextStep(in: files),
                    try perform(step, on: files, ofFamily: family, database, tableByteCount: options.tableFileBytes)
                else { break }
                stepCount += 1
                compactionCount.add(1, ordering: .relaxed)
            }
        }
        return flushes || stepCount > 0
    }

    /// Follows the hints until the budget is spent. The remaining ones wait for a later look.
    private func clearRuns(
        from sources: [DeletedRunHints.Source], _ database: RocksDBDatabase, _ situation: ReclaimPolicy.Situation,
        debt: inout Int
    ) throws(KeyValueStoreError) {
        let policy = policy(situation, database)
        var hasFlushed = false
        for source in sources {
            let isRead = source == .cursor
            for case (let family, let hints?) in database.runHints.enumerated() {
                var keys = hints.take(from: source)
                defer { for key in keys { hints.add(key, from: source) } }
                while debt < policy.clearingByteCountPerLook * situation.lookCountBetweenRounds, let key = keys.popLast() {
                    let run = try database.deletedRun(at: key, inFamily: family)
                    keys.removeAll(where: run.isFound)
                    guard run.entryCount >= DeletedRun.entryCountMin else { continue }
                    debt += run.entryCount * Self.byteCountPerSkip
                    if !hasFlushed, let cost = policy.costOfFlush(clearing: family, of: files(of: database), isRead: isRead) {
                        try database.flush()
                        hasFlushed = true
                        debt += cost
                    }
                    // No compaction shortens a run that is still in the memtable.
                    if !hasFlushed, 2 * database.files(ofFamily: family).memtable.deletionCount >= run.entryCount {
                        hints.add(key, from: .deletion)
                        continue
                    }
                    // A snapshot or another compaction may have been in the way, so the run is measured again later.
                    if try clear(run, ofFamily: family, isRead: isRead, database, debt: &debt) {
                        hints.add(key, from: .deletion)
                    }
                }
            }
        }
    }

    /// Takes the run's deletions down through all levels. - Returns: false if the policy refuses.
    private func clear(
        _ run: DeletedRun, ofFamily family: Int, isRead: Bool, _ database: RocksDBDatabase, debt: inout Int
    ) throws(KeyValueStoreError) -> Bool {
        var files = database.files(ofFamily: family, around: run)
        for level in 0...files.lastLevel {
            for numbers in ReclaimPolicy.tablesOfRun(in: files, level: level).map({ $0.map(\.number) }) {
                // A table's `keys` are comparable only within one listing of the files.
                let tables = files.tables.filter { $0.level == level && numbers.contains($0.number) }
                if tables.isEmpty { continue }
                let next = policy(.quiet, database).step(
                    clearing: tables, in: files, entryCount: run.entryCount, isRead: isRead)
                guard let (step, byteCount) = next else { return false }
                // A queue soon leaves another run in the same place, which is cheaper to clear from a small table.
                let size = options.tableFileBytes / (isRead && byteCount <= 2 * options.tableFileBytes ? 8 : 1)
                guard try perform(step, on: files, ofFamily: family, database, tableByteCount: size) else { return true }
                debt += byteCount
                runCompactionCount.add(1, ordering: .relaxed)
                files = database.files(ofFamily: family, around: run)
            }
        }
        return true
    }

    /// - Returns: false: one of RocksDB's own compactions was in the way.
    private func perform(
        _ step: ReclaimPolicy.Step, on files: FamilyFiles, ofFamily family: Int, _ database: RocksDBDatabase,
        tableByteCount: UInt64
    ) throws(KeyValueStoreError) -> Bool {
        // The limit counts a compaction's input. The policy has judged this one by its output, which may be next to nothing.
        database.limitCompactions(to: nil)
        defer {
            if step.blobFileCount > 0 { try? database.moveBlobs(outOfOldest: 0, ofFamily: family) }
            database.limitCompactions(to: policy(.quiet, database).roomByteCount)
        }
        if step.blobFileCount > 0 {
            // RocksDB rounds down.
            let share = (Double(step.blobFileCount) + 0.5) / Double(files.blobFiles.count)
            try database.moveBlobs(outOfOldest: min(1, share), ofFamily: family)
        }
        return try database.compact(step, ofFamily: family, tableByteCount: tableByteCount)
    }

    private func files(of database: RocksDBDatabase) -> [FamilyFiles] { (0..<familyCount).map { database.files(ofFamily: $0) } }

    private func policy(_ situation: ReclaimPolicy.Situation, _ database: RocksDBDatabase) -> ReclaimPolicy {
        ReclaimPolicy(situation, freeByteCount: RocksDBDirectory.freeByteCount(at: database.path))
    }
}
