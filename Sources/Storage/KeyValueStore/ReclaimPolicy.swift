/// Decides which flushes and compactions are worth their cost to get the space of deleted records back.
///
/// A deletion is a small record, which frees nothing until a compaction brings it together with the record that it deletes. RocksDB
/// compacts only as writes fill its levels. Here, every compaction must be expected to free a share of what it rewrites, so that
/// the extra work is bounded by what clients delete. Long runs of deleted entries also slow listings down, however little space
/// they take, so they have rules of their own.
package struct ReclaimPolicy: Sendable {
    package enum Situation: Sendable {
        /// Clients are writing, so RocksDB's own compactions will do most of the work.
        case busy
        case quiet
        case shortOfSpace

        /// How many bytes may be rewritten to free one.
        var costMax: Int {
            switch self {
            case .busy: 2
            case .quiet: 10
            case .shortOfSpace: 50
            }
        }

        /// How many looks at the store lie between two rounds of work.
        var lookCountBetweenRounds: Int {
            switch self {
            case .busy: 15
            case .quiet: 5
            case .shortOfSpace: 1
            }
        }
    }

    /// One compaction.
    package struct Step: Sendable, Equatable {
        package var tables: [UInt64]
        /// Where the output goes. The tables there that overlap the others are input, too.
        package var level: Int
        /// Live blobs are moved out of this many of the oldest blob files.
        package var blobFileCount = 0
    }

    /// Less is not worth a flush or a compaction.
    private static let gainByteCountMin = 1 << 20
    /// Blobs are moved in portions, because RocksDB's own compactions wait meanwhile.
    private static let portionByteCount = 256 << 20
    /// A flush adds a table to level 0, and RocksDB slows writes down at 20 of them.
    private static let levelZeroCountMax = 12

    private let situation: Situation
    /// What a flush or a compaction may write. The rest of the free space is for the writes that go on meanwhile.
    package let roomByteCount: Int

    package init(_ situation: Situation, freeByteCount: Int) {
        self.situation = situation
        roomByteCount = freeByteCount - freeByteCount / 8
    }

    /// Whether the deletions in the memtables are worth a flush, which also frees the write-ahead log.
    package func wantsFlush(_ families: [FamilyFiles]) -> Bool {
        let gain = families.sum { self.gain(of: $0.memtable.deletionCount, in: $0) }
        return gain >= Self.gainByteCountMin && mayFlush(families)
    }

    private func mayFlush(_ families: [FamilyFiles]) -> Bool {
        // A flush that fails stops the store.
        let fits = families.sum(\.memtable.byteCount) + Self.gainByteCountMin <= roomByteCount
        return fits
            && families.allSatisfy { family in family.tables.count(where: { $0.level == 0 }) < Self.levelZeroCountMax }
    }

    /// Deletions go first: they turn blobs into garbage, which need not be moved then.
    package func nextStep(in family: FamilyFiles) -> Step? { applyingDeletions(in: family) ?? movingBlobs(in: family) }

    /// An estimate of what deleted records still take up.
    package static func reclaimableByteCount(of family: FamilyFiles) -> Int {
        let deletionCount = family.tables.sum(\.deletionCount) + family.memtable.deletionCount
        return ReclaimPolicy(.busy, freeByteCount: 0).gain(of: deletionCount, in: family)
            + family.blobFiles.sum(\.garbageByteCount)
    }

    // MARK: Deletions

    private func gain(of deletionCount: Int, in family: FamilyFiles) -> Int {
        deletionCount == 0 ? 0 : min(deletionCount, family.recordCount) * recordByteCount(in: family)
    }

    /// A deletion does not say how large its record is, so the average stands in. With time to spare or no space, it is assumed to be
    /// a blob: else a few large values among many small ones would never be reclaimed.
    private func recordByteCount(in family: FamilyFiles) -> Int {
        let tableByteCount = family.tables.sum { $0.entryCount > 0 ? $0.byteCount : 0 }
        let byteCount = tableByteCount + family.blobFiles.sum(\.liveByteCount) + family.memtable.byteCount
        let average = byteCount / max(1, family.recordCount)
        guard situation != .busy else { return average }
        return max(average, family.blobFiles.sum(\.byteCount) / max(1, family.blobFiles.sum(\.blobCount)))
    }

    /// Takes deletions one level down, the highest first. In the lowest level they are dropped.
    private func applyingDeletions(in family: FamilyFiles) -> Step? {
        let settled = family.tables.filter(\.isSettled)
        let lower = settled.filter { $0.level > 0 && $0.deletionCount > 0 }.sorted { $0.level < $1.level }
        let (recordCount, recordByteCount) = (family.recordCount, self.recordByteCount(in: family))
        // The tables of level 0 overlap, and go together.
        for tables in [settled.filter { $0.level == 0 }] + lower.map({ [$0] }) {
            let gain = min(tables.sum(\.deletionCount), recordCount) * recordByteCount
            guard gain >= Self.gainByteCountMin else { continue }
            let merge = Merge(tables, in: family)
            if merge.inputByteCount / situation.costMax <= gain, merge.outputByteCount <= roomByteCount { return merge.step }
        }
        return nil
    }

    // MARK: Runs

    /// How many bytes may be rewritten for each look, on average, to clear runs.
    var clearingByteCountPerLook: Int { situation == .quiet ? 32 << 20 : 8 << 20 }

    /// The cost of a flush that helps to clear a run in this family, in bytes, or nil if there should be none. Every fourth or
    /// eighth flush makes RocksDB merge level 0 into the next level.
    func costOfFlush(clearing family: Int, of families: [FamilyFiles], isRead: Bool) -> Int? {
        // Even a load of only PUTs deletes a few records. It fills the memtables by itself, and should not pay for more flushes.
        let areDeletionsRare = families[family].memtable.deletionCount < families.sum(\.memtable.entryCount) / 16
        if situation == .busy, !isRead, areDeletionsRare { return nil }
        guard families[family].memtable.deletionCount >= DeletedRun.entryCountMin / 4, mayFlush(families) else { return nil }
        return min(32 << 20, families.sum { $0.tables.sum(\.byteCount) } / 4)
    }

    /// The tables of a level that may hold a run's deletions, grouped by compaction.
    package static func tablesOfRun(in family: FamilyFiles, level: Int) -> [[FamilyFiles.Table]] {
        let settled = family.tables.filter { $0.level == level && $0.isSettled }
        let holding = settled.filter { $0.overlapsRun && ($0.deletionCount > 0 || $0.entryCount == 0) }
        return level == 0 && !holding.isEmpty ? [settled] : holding.map { [$0] }
    }

    /// Takes the deletions in these tables one level down. The run must be long in proportion to the work, which delays the
    /// clearing of other runs.
    package func step(
        clearing tables: [FamilyFiles.Table], in family: FamilyFiles, entryCount: Int, isRead: Bool
    ) -> (step: Step, byteCount: Int)? {
        let byteCountPerEntryMax = isRead ? 256 << 10 : 16 << 10
        let merge = Merge(tables, in: family)
        let isWorthwhile = merge.inputByteCount <= entryCount * byteCountPerEntryMax
        return isWorthwhile && merge.inputByteCount <= roomByteCount ? (merge.step, merge.inputByteCount) : nil
    }

    // MARK: Blobs

    /// RocksDB can move blobs only out of the oldest files, and only while it rewrites the tables that refer to them.
    private func movingBlobs(in family: FamilyFiles) -> Step? {
        let referring = Dictionary(grouping: family.tables.filter { $0.oldestBlobFile != nil }, by: \.oldestBlobFile)
        var (gain, cost, tableByteCount) = (0, 0, 0)
        var best = (fileCount: 0, profit: 0, tableByteCount: 0)
        for (index, file) in family.blobFiles.enumerated() {
            gain += file.garbageByteCount
            cost += file.liveByteCount
            tableByteCount += referring[file.number]?.sum(\.byteCount) ?? 0
            let profit = gain * situation.costMax - cost - tableByteCount
            if gain >= Self.gainByteCountMin, profit > best.profit { best = (index + 1, profit, tableByteCount) }
        }
        let files = family.blobFiles.prefix(best.fileCount)
        guard let table = files.lazy.compactMap({ referring[$0.number]?.first }).first else { return nil }
        let merge = Merge(table.level == 0 ? family.tables.filter { $0.level == 0 } : [table], in: family, staying: true)
        // Each portion rewrites the tables again, so it is large where they are.
        var left = min(roomByteCount - merge.inputByteCount, max(Self.portionByteCount, 4 * best.tableByteCount))
        var step = merge.step
        for file in files {
            left -= file.liveByteCount
            guard left >= 0 else { break }
            step.blobFileCount += 1
        }
        return files.prefix(step.blobFileCount).contains { $0.number == table.oldestBlobFile } ? step : nil
    }

    /// Tables of one level with those that they overlap in the next level that has any.
    private struct Merge {
        let step: Step
        let inputByteCount: Int
        /// An estimate, which takes deletions to be spread evenly.
        let outputByteCount: Int

        /// - Parameter staying: the tables are only rewritten where they are, unless that is level 0.
        init(_ tables: [FamilyFiles.Table], in family: FamilyFiles, staying: Bool = false) {
            let from = tables[0].level
            let next = staying && from > 0 ? nil : family.tables.map(\.level).filter { $0 > from }.min()
            let first = tables.reduce(Int.max) { min($0, $1.keys.lowerBound) }
            let last = tables.reduce(Int.min) { max($0, $1.keys.upperBound) }
            let below = family.tables.filter { $0.level == next && $0.keys.overlaps(first...last) }
            let deletionCount = tables.sum(\.deletionCount)
            let recordCount = (family.tables.filter { $0.level >= from && $0.keys.overlaps(first...last) }).sum(\.recordCount)
            let survivingShare = 1 - min(1, Double(deletionCount) / Double(max(1, recordCount)))
            step = Step(tables: tables.map(\.number), level: next ?? (from == 0 ? family.lastLevel : from))
            inputByteCount = tables.sum(\.byteCount) + below.sum(\.byteCount)
            outputByteCount = tables.sum(\.byteCount) + Int(Double(below.sum(\.byteCount)) * survivingShare)
        }
    }
}

extension FamilyFiles.Table {
    fileprivate var recordCount: Int { max(0, entryCount - deletionCount) }
}

extension FamilyFiles {
    /// Entries that are no deletions, whether or not they have been deleted since.
    fileprivate var recordCount: Int { tables.sum(\.recordCount) + max(0, memtable.entryCount - memtable.deletionCount) }
}

extension Array {
    fileprivate func sum(_ value: (Element) -> Int) -> Int { reduce(0) { $0 + value($1) } }
}
