import BodyCore
import BodyIdentity
import Engines
import KeyValueStore
import Logging
import MetadataState
import ObjectDataStore
import Raft
import ReplicaCore

/// The second half of a pass: finds the files that nothing refers to.
extension BodyKeeper {
    /// How far the current pass has got.
    struct OrphanSearch {
        /// The ledger's count, and the state's last entry, when the search began.
        var replacementCount = 0
        var index: UInt64 = 0
        /// Those that are still to be listed.
        var directories: [ObjectDataStore.Directory] = []
        var bodyCount = 0
        /// The orphans of each slice, as of the time when it was listed.
        var candidates: [[BodyID]] = []
        var hasSeenRestore = false
    }

    /// What one pass over the orphans leaves to the next.
    struct OrphanPasses {
        var search = OrphanSearch()
        /// Nil before the first.
        var history: OrphanHistory?
        /// The ledger's count when the last one began.
        var replacementCount = 0
        /// The explained orphans as the disk has them; nil: it may have others.
        var saved: Set<BodyID>?
    }

    func listOrphans(isFirst: Bool, _ passes: inout OrphanPasses) async throws -> BodyStepResult {
        let replacementCount = ledger.replacementCount
        let (isRestoring, index) = try await reading { view in
            let restore = try RestoreState(of: view.snapshot)
            return (restore.preparation != nil, restore.shift.entry(reaching: view.applied.index).rawValue)
        }
        // A new node receives bodies long before its first state. The first pass runs anyway, to report an existing hold.
        if index == 0, passes.history != nil { return .done }
        if isFirst {
            passes.search = OrphanSearch(
                replacementCount: replacementCount, index: index, directories: try await store.directories())
        }
        if isRestoring { passes.search.hasSeenRestore = true }
        var ids: [BodyID] = []
        var examinedCount = 0
        while examinedCount < Self.batchCount, let directory = passes.search.directories.popLast() {
            let found = try await store.bodies(in: directory)
            ids += found
            examinedCount += max(1, found.count)
        }
        passes.search.bodyCount += ids.count
        let candidates = try await unreferenced(among: ids)
        if !candidates.isEmpty { passes.search.candidates.append(candidates) }
        guard passes.search.directories.isEmpty else { return .moreFiles(examinedCount: examinedCount) }
        return try await concludeSearch(&passes)
    }

    /// Files of bodies that have moved to an outside store are no orphans, and are released here.
    private func unreferenced(among ids: [BodyID]) async throws -> [BodyID] {
        try Task.checkCancellation()
        let unneeded = zip(ids, try await lengths(of: ids)).filter { $0.1 == nil }.map(\.0)
        if unneeded.isEmpty { return [] }
        let moved = try await reading { view in
            Set(try unneeded.filter { try MetadataReader(view.snapshot, tier: .all).bodyReference($0)?.isLocal == false })
        }
        // A hold means that the state is in doubt, including what it says about moves.
        guard !moved.isEmpty, try await !store.isHolding() else { return unneeded }
        lifetimes.release(Array(moved))
        return unneeded.filter { !moved.contains($0) }
    }

    private func concludeSearch(_ passes: inout OrphanPasses) async throws -> BodyStepResult {
        let search = passes.search
        passes.search = OrphanSearch()
        let (index, bodyCount, isRestoring) = (search.index, search.bodyCount, search.hasSeenRestore)
        // The first slices may be hours old.
        var orphans: [BodyID] = []
        for slice in search.candidates { orphans += try await unreferenced(among: slice) }
        let missingCount = ledger.withState { $0.missingCount }
        if missingCount > 0 || !orphans.isEmpty {
            logger.info(
                "bodies were compared with the state",
                metadata: ["missing": "\(missingCount)", "orphaned": "\(orphans.count)"])
        }
        let isHeld = try await store.isHolding()
        let wasReplaced = try await store.wasReplaced(upTo: index)
        var hasChangedClusters = false
        if index > 0 { hasChangedClusters = try await store.setAside(orphans) }
        let isExpected = isRestoring || wasReplaced || hasChangedClusters || passes.replacementCount != ledger.replacementCount
        var history = passes.history ?? OrphanHistory()
        if passes.history == nil, !isHeld { history = OrphanHistory(explained: try await store.loadExplained()) }
        let unexplainedCount = history.found(orphans, isExpected: isExpected, isHeld: isHeld)
        (passes.history, passes.replacementCount) = (history, search.replacementCount)
        if wasReplaced { passes.saved = nil }
        let isAllowed = try await store.mayDelete(orphanCount: unexplainedCount, of: bodyCount)
        if isAllowed, !OrphanLimit.isPlausible(orphanCount: unexplainedCount, bodyCount: bodyCount) {
            passes.history?.explainAll()
        }
        if let explained = passes.history?.explained, explained != passes.saved {
            passes.saved = try await store.saveExplained(explained, upTo: index) ? explained : nil
        }
        // Orphans that are held back are kept as they are during a restore: their grace time runs, and none is abandoned.
        return .orphans(orphans, isRestoring: isRestoring || !isAllowed || index == 0)
    }
}
