package import BodyIdentity
package import Engines
package import KeyValueStore
package import Logging
package import MetadataState
package import NIOPosix

/// Proves that every body and key of a saved state can be read, and amends a private copy of the state to name those that can.
/// docs/internals/snapshots.md has the rules. It takes memory for each lost object, and none for the others.
package struct RestoreProof: Sendable {
    /// About 500 MB. Only a restore into a directory may skip more, because it shares no process with a server.
    private static let lostCountMax = 1_000_000
    /// Each may hold a segment of 8 MiB.
    private static let taskCount = 16

    package private(set) var lost: [LostObject] = []
    package internal(set) var findings = RestoreFindings()
    package private(set) var isAmended = false
    /// See `StateAmendment.fork`. It is already set by `claim` if a store has not accepted.
    package private(set) var isForked = false
    /// Bodies that are looked for at a time.
    package var pageCount = ExportedState.pageCount

    /// Outside bodies that the base of a differential backup lists, because they were local then.
    private(set) var movedCount: UInt64 = 0

    /// Master keys that the state needs, and that the configuration of the new node lacks.
    var recoveredSecrets: [String] = []

    let file: OpenedBackup
    let store: RocksDBStore
    private(set) var finder: BodyFinder
    private let threads: NIOThreadPool

    /// It sends no request to a store yet.
    ///
    /// - Parameter store: unpacked from the file.
    package init(
        of file: OpenedBackup, in store: RocksDBStore, as lineage: OutsideID, replacing cluster: (any RunningCluster)?,
        skipsLost: Bool, _ settings: OutsideSettings, threads: NIOThreadPool, logger: Logger
    ) async throws(BackupError) {
        let saved = try await BackupError.blocking(on: threads) { () throws(BackupError) in
            try BackupError.records { () throws(MetadataStoreFailure) in
                try MetadataStateMachine(loading: store.makeSnapshot()).outside
            }
        }
        for name in saved?.neededStores ?? [] where !file.header.isSelfContained {
            _ = try settings.client(neededBySnapshot: name)
        }
        let running = try await Self.view(of: cluster)?.outside
        let stores = RestoreStores(saved: saved, running: running, lineage: lineage, settings, logger: logger)
        finder = BodyFinder(stores: stores, cluster: cluster, skipsLost: skipsLost)
        (self.file, self.store, self.threads) = (file, store, threads)
    }

    /// The first step. From here on, call `abandon` if the state is certain not to be used.
    package mutating func claim() async throws(BackupError) {
        guard let state = try await read(nil, { saved throws(MetadataReadError) in try saved.outsideState() }) else { return }
        if file.header.isSelfContained { return try await takeBodiesFromFile(state) }
        await finder.stores.claim(state, at: file.header.index)
        isForked = StateAmendment.forking(state, to: finder.stores.lineage, claimed: await finder.stores.claimed) != nil
    }

    /// - Parameters:
    ///   - damaged: in the file.
    ///   - progress: is told of so many more bytes of bodies.
    /// - Throws: `.absent`, `.keyless`, `.outsideStore`, `.cluster`, `.stopped`.
    package mutating func run(
        damaged: Set<BodyID>, keys: () -> (any KeyProbe)?, progress: (Int) -> Void = { _ in }
    ) async throws(BackupError) {
        let stores = finder.stores
        findings.damagedCount = damaged.count
        // What can refuse the restore comes before a whole store is duplicated.
        let hasKeys = try await proveKeys(with: keys())
        if isForked, !finder.skipsLost {
            var trial = looking
            try await trial.proveBodies(damaged: damaged) { _ in }
        }
        try await proveBodies(damaged: damaged, progress)
        // That may have taken hours, in which a key can be rotated.
        if hasKeys, finder.cluster != nil { _ = try await proveKeys(with: keys()) }
        let state = try await read { saved throws(MetadataReadError) in try saved.outsideState() }
        if let fork = StateAmendment.forking(state, to: stores.lineage, claimed: await stores.claimed) {
            try await amend([fork])
            isForked = true
        }
        guard isAmended else { return }
        try await BackupError.blocking(on: threads) { [store] () throws(BackupError) in
            try store.makeSnapshot().requireConsistency()
            try BackupError.store { () throws(KeyValueStoreError) in try store.flush() }
        }
    }

    /// The last step in a running cluster. A store whose disk is offline denies its segments just like one that has lost them.
    package mutating func claimLosses() async throws(BackupError) { findings.lossClaim = try await finder.stores.claimLosses() }

    /// Drops the claim, and deletes the duplicates.
    package func abandon() async { await finder.stores.abandon() }

    /// Those bodies of the running state that no place has.
    ///
    /// - Parameter isFinal: also lists the stores, which is slow, and is required before anything is given up.
    package func lostBodies(among ids: [BodyID], in running: RocksDBSnapshot, isFinal: Bool) async throws(BackupError) -> Set<
        BodyID
    > {
        let listed = isFinal ? try await finder.stores.copies(of: Set(ids)) : [:]
        var lost: Set<BodyID> = []
        for start in stride(from: 0, to: ids.count, by: pageCount) {
            let searches = try await looking.search(Array(ids[start...].prefix(pageCount)), in: running, listed: listed)
            lost.formUnion(searches.filter { $0.step == .lost }.map(\.body.id))
        }
        if isFinal { try await finder.stores.confirmMarkers() }
        return lost
    }

    /// The same proof, except that it copies and amends nothing.
    private var looking: RestoreProof {
        var proof = self
        proof.finder.copies = false
        return proof
    }

    // MARK: Bodies

    private mutating func proveBodies(damaged: Set<BodyID>, _ progress: (Int) -> Void) async throws(BackupError) {
        let snapshot = store.makeSnapshot()
        var (missing, marked, last) = ([StoredBody](), Set<BodyID>(), BodyID?.none)
        var inBase = BodyInventory.Cursor(file.header.base?.inventory)
        repeat {
            let page = try await BackupError.blocking(on: threads) { [last, pageCount] () throws(BackupError) in
                try StoredReferences.page(of: snapshot, after: last, countMax: pageCount)
            }
            let wanted = page.filter { $0.reference.copy != nil || !file.header.hasBodies || damaged.contains($0.id) }
            // A backup can read a body from a member before its mark is removed.
            let held = Set(page.map(\.id)).subtracting(wanted.map(\.id))
            try await amend(
                read(snapshot) { saved throws(MetadataReadError) in try saved.markedLost(among: held) }.map { .useFiles($0) })
            let moved: [BodyID] = wanted.filter { $0.reference.copy != nil && inBase.contains($0.id) }.map(\.id)
            movedCount += UInt64(moved.count)
            let spares = Set(moved.filter { !damaged.contains($0) })
            missing += try await settle(wanted.map(\.id), in: snapshot, spares: spares, &marked)
            if exceedsBound(missing.count + marked.count) { throw .tooManyLost(path: file.path, countMax: Self.lostCountMax) }
            for body in page { progress(Int(clamping: body.reference.length)) }
            last = page.last?.id
        } while last != nil

        let listed = missing.isEmpty ? [:] : try await finder.stores.copies(of: Set(missing.map(\.id)))
        let ids = listed.keys.sorted()
        missing.removeAll { listed[$0.id] != nil }
        for start in stride(from: 0, to: ids.count, by: pageCount) {
            missing += try await settle(Array(ids[start...].prefix(pageCount)), in: snapshot, listed: listed, &marked)
        }
        let rescued = try await takeTwins(of: missing.map(\.id) + marked)
        missing.removeAll { rescued.contains($0.id) }
        marked.subtract(rescued)
        if !missing.isEmpty {
            try await finder.stores.confirmMarkers()
            findings.unmarkedStores = await finder.stores.unmarked
        }
        lost = try await objects(needing: Set(missing.map(\.id)))
        // The state may still name bodies of deleted objects, which are no loss.
        guard lost.isEmpty || finder.skipsLost else {
            throw .absent(
                path: file.path, bodies: UInt64(missing.count), bytes: missing.reduce(0) { $0 &+ $1.length },
                isCollected: await finder.stores.isLate)
        }
        if !missing.isEmpty { try await amend(lost.map(StateAmendment.giveUp) + [.finishPartTasks]) }
        lost += try await objects(needing: marked)
    }

    /// Moves give the users of a shared body new ones, so the running state may have the bytes of a lost body under other ids.
    ///
    /// - Returns: the bodies that the nodes have again.
    private mutating func takeTwins(of ids: [BodyID]) async throws(BackupError) -> Set<BodyID> {
        guard !ids.isEmpty, let running = try await Self.view(of: finder.cluster)?.snapshot else { return [] }
        var open = try await read { saved throws(MetadataReadError) in
            try MetadataReader(running, tier: .all).twins(of: ids, in: saved)
        }
        var rescued: Set<BodyID> = []
        while !open.isEmpty {
            var proof = self
            for (id, twins) in Array(open.prefix(pageCount)) where proof.finder.savedIDs[twins[0]] == nil {
                proof.finder.savedIDs[twins[0]] = id
                open[id] = twins.count > 1 ? Array(twins.dropFirst()) : nil
            }
            let savedIDs = proof.finder.savedIDs
            let searches = try await proof.search(Array(savedIDs.keys), in: running)
            let found: [BodyID] = searches.filter { $0.step != .lost }.compactMap { savedIDs[$0.body.id] }
            try await amend(found.map { .useFiles($0) })
            for id in found { open[id] = nil }
            rescued.formUnion(found)
        }
        findings.rescuedCount += rescued.count
        return rescued
    }

    private func objects(needing ids: Set<BodyID>) async throws(BackupError) -> [LostObject] {
        ids.isEmpty ? [] : try await read { saved throws(MetadataReadError) in try saved.objects(needing: ids) }
    }

    /// - Parameter marked: gets the lost bodies that a promotion has marked. Their objects stay, and wait for them.
    /// - Returns: the other lost ones.
    private mutating func settle(
        _ ids: [BodyID], in snapshot: RocksDBSnapshot, listed: [BodyID: [OutsideCopy]] = [:], spares: Set<BodyID> = [],
        _ marked: inout Set<BodyID>
    ) async throws(BackupError) -> [StoredBody] {
        var (missing, amendments) = ([StoredBody](), [StateAmendment]())
        for search in try await search(ids, in: snapshot, listed: listed, spares: spares) {
            if let amendment = finder.amendment(after: search) {
                amendments.append(amendment)
                findings.rescuedCount += 1
            } else if case .found(.unclaimed) = search.step {
                findings.rescuedCount += 1
            } else if case .found = search.step {
                continue
            } else if spares.contains(search.body.id) {
                amendments.append(.useFiles(search.body.id))
                findings.rescuedCount += 1
            } else if search.step == .lost, search.isMarkedLost {
                amendments.append(.markLost(search.body))
                marked.insert(search.body.id)
            } else if search.step == .lost {
                missing.append(search.body)
            }
        }
        try await amend(amendments)
        return missing
    }

    /// - Parameter spares: the bodies that the base can supply. Their searches may also end with `.undecided`.
    /// - Returns: searches that have ended with `.found` or `.lost`.
    private func search(
        _ ids: [BodyID], in snapshot: RocksDBSnapshot, listed: [BodyID: [OutsideCopy]] = [:], spares: Set<BodyID> = []
    ) async throws(BackupError) -> [BodySearch] {
        let claimed = await finder.stores.claimed
        var open: [(id: BodyID, previous: BodySearch?)] = ids.map { ($0, nil) }
        var ended: [BodySearch] = []
        while !open.isEmpty {
            let view = try await Self.view(of: finder.cluster)
            let searches = try await read(snapshot) { [open] saved throws(MetadataReadError) in
                let running = view.map { MetadataReader($0.snapshot, tier: .all) }
                let displacing: Set<BodyID> = try running?.displacing(among: open.map { $0.id }, in: saved) ?? []
                return try open.map { item throws(MetadataReadError) in
                    try BodySearch(
                        for: item.id, in: saved, replacing: running, displacing: displacing, claimed: claimed,
                        listed: listed[item.id] ?? [], after: item.previous)
                }
            }
            open = []
            for search in try await perform(searches) {
                let hasSpare = spares.contains(search.body.id)
                if case .undecided(let reason) = search.step, !hasSpare { throw .outsideStore(reason: reason) }
                if search.step == .lost, !hasSpare { await finder.stores.missed(search) }
                if search.step == .again { open.append((search.body.id, search)) } else { ended.append(search) }
            }
        }
        return ended
    }

    private func perform(_ searches: [BodySearch]) async throws(BackupError) -> [BodySearch] {
        let holdings = await finder.cluster?.holdings(of: searches.map(\.body.id))
        do {
            let done = try await withThrowingTaskGroup(of: BodySearch.self) { [finder] group in
                var done: [BodySearch] = []
                for (place, search) in searches.enumerated() {
                    if place >= Self.taskCount, let next = try await group.next() { done.append(next) }
                    group.addTask { try await finder.run(search, holdings?[place]) }
                }
                for try await next in group { done.append(next) }
                return done
            }
            try Task.checkCancellation()
            return done
        } catch let error as EngineError where !Task.isCancelled { throw .cluster(error) } catch { throw .stopped }
    }

    // MARK: The two states

    func exceedsBound(_ lostCount: Int) -> Bool {
        lostCount > Self.lostCountMax && (finder.cluster != nil || !finder.skipsLost)
    }

    static func view(of cluster: (any RunningCluster)?) async throws(BackupError) -> EngineView? {
        do throws(EngineError) { return try await cluster?.view() } catch { throw .cluster(error) }
    }

    /// - Parameter snapshot: nil for the saved state as it is amended so far.
    func read<Value: Sendable>(
        _ snapshot: RocksDBSnapshot? = nil,
        _ work: @escaping @Sendable (MetadataReader<RocksDBSnapshot>) throws(MetadataReadError) -> Value
    ) async throws(BackupError) -> Value {
        if Task.isCancelled { throw .stopped }
        return try await BackupError.blocking(on: threads) { [store] () throws(BackupError) in
            try BackupError.reading(snapshot ?? store.makeSnapshot(), work)
        }
    }

    mutating func amend(_ amendments: [StateAmendment]) async throws(BackupError) {
        if amendments.isEmpty || !finder.copies { return }
        isAmended = true
        try await BackupError.blocking(on: threads) { [store] () throws(BackupError) in
            try BackupError.records { () throws(MetadataStoreFailure) in try StateAmendment.apply(amendments, to: store) }
        }
    }
}
