import Dispatch
import Synchronization

/// Looks at a database every few seconds, and performs what `ReclaimPolicy` decides. It also keeps RocksDB from beginning a
/// compaction that the disk has no room for.
final class RocksDBReclaimer: Sendable {
    private struct State {
        /// Nil once it is stopped.
        var database: RocksDBDatabase?
        var sequence: UInt64
        var lookCountSinceRound = Int.max / 2
    }

    /// A round ends after so many compactions, so that one under steady load ends at all.
    private static let stepCountMax = 64

    private let options: RocksDBOptions
    private let familyCount: Int
    private let queue = DispatchQueue(label: "store-reclaimer")
    /// Held during a look.
    private let state: Mutex<State>
    private let reclaimableByteCount = Atomic(0)
    private let compactionCount = Atomic(0)

    init(_ database: RocksDBDatabase, familyCount: Int, options: RocksDBOptions) {
        self.options = options
        self.familyCount = familyCount
        state = Mutex(State(database: database, sequence: database.newestSequence))
        database.limitCompactions(to: policy(.quiet, database).roomByteCount)
        lookLater()
    }

    /// Waits for the round that is under way, which ends at once if the database is closed, and lets go of the database.
    func stop() { state.withLock { $0.database = nil } }

    var statistics: [KeyValueStoreStatistic] {
        [
            KeyValueStoreStatistic(name: "reclaimable_bytes", value: Double(reclaimableByteCount.load(ordering: .relaxed))),
            KeyValueStoreStatistic(name: "reclaim_compactions", value: Double(compactionCount.load(ordering: .relaxed))),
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
        let sequence = database.newestSequence
        let isShort = RocksDBDirectory.freeByteCount(at: database.path) / 2 < options.reservedBytes
        let situation: ReclaimPolicy.Situation = isShort ? .shortOfSpace : sequence == state.sequence ? .quiet : .busy
        state.sequence = sequence
        database.limitCompactions(to: policy(situation, database).roomByteCount)
        state.lookCountSinceRound += 1
        if state.lookCountSinceRound >= situation.lookCountBetweenRounds {
            // A write that holds the lock may be waiting for a compaction, and that for the next look.
            if database.writer.withLockIfAvailable({ $0.failure != nil }) == true { return false }
            do throws(KeyValueStoreError) {
                if try reclaim(database, situation) { state.lookCountSinceRound = 0 }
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
                    try perform(step, on: files, ofFamily: family, database)
                else { break }
                stepCount += 1
                compactionCount.add(1, ordering: .relaxed)
            }
        }
        return flushes || stepCount > 0
    }

    /// - Returns: false: one of RocksDB's own compactions was in the way.
    private func perform(
        _ step: ReclaimPolicy.Step, on files: FamilyFiles, ofFamily family: Int, _ database: RocksDBDatabase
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
        return try database.compact(step, ofFamily: family, tableByteCount: options.tableFileBytes)
    }

    private func files(of database: RocksDBDatabase) -> [FamilyFiles] { (0..<familyCount).map(database.files(ofFamily:)) }

    private func policy(_ situation: ReclaimPolicy.Situation, _ database: RocksDBDatabase) -> ReclaimPolicy {
        ReclaimPolicy(situation, freeByteCount: RocksDBDirectory.freeByteCount(at: database.path))
    }
}
