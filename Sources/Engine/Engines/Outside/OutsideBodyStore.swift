package import BodyIdentity
package import FileAccess
package import Logging
package import MetadataState
import ObjectDataStore
import Synchronization

/// An engine's bodies, wherever they are: in its own files or in outside stores.
package final class OutsideBodyStore: BodyStore {
    package let settings: OutsideSettings
    /// The engine's own files.
    package let local: any BodyStore
    let failedReads = FailedReads()
    private let publication: EnginePublication
    private let stores: [WatchedStore]
    private let cache: SegmentCache?
    /// The cache is used only by a node that has outside stores, or that learns that it is a reader.
    private let isCacheDormant = Mutex(true)
    /// For a reader's requests to the members.
    private let peerReads = MemoryAllowance(byteCountMax: 32 << 20)
    private let owner = Mutex<Owner>(Owner())
    private let workers: WorkerRunner

    private struct Owner: Sendable { weak var engine: (any AnyObject & CoordinatedEngine)? }

    package init(
        _ settings: OutsideSettings, local: any BodyStore, publication: EnginePublication, reservedByteCount: UInt64,
        fileSystem: any FileSystem, workers: WorkerRunner, logger: Logger
    ) {
        self.workers = workers
        (self.settings, self.local, self.publication) = (settings, local, publication)
        stores = settings.stores.map {
            WatchedStore($0, uploadByteCount: settings.memoryByteCount / settings.stores.count, logger: logger)
        }
        cache = settings.cachePath.map {
            SegmentCache(
                path: $0, byteCountMax: settings.cacheByteCount, reservedByteCount: reservedByteCount, fileSystem, logger)
        }
    }

    /// Opens the cache and starts the probes. `close` must follow.
    package func start(in engine: any AnyObject & CoordinatedEngine) {
        owner.withLock { $0.engine = engine }
        if !stores.isEmpty { startCache() }
        workers.start(stores.map(probeWorker))
    }

    private func probeWorker(for store: WatchedStore) -> Worker {
        Worker("outside-probe/\(store.name)", WorkerSchedule(every: .seconds(10))) { [self] context in
            guard let problem = await probe(store.name) else { return .idle }
            context.fail(problem)
            // A failing store is probed more often, unless each probe is a large upload.
            return store.refusedByteCount > 1 << 20 ? .idle : .wait(.seconds(2))
        }
    }

    private func startCache() {
        guard let cache else { return }
        isCacheDormant.withLock { isDormant in
            guard exchange(&isDormant, with: false) else { return }
            cache.start()
            let trimming = Worker("cache-trim", WorkerSchedule(every: .milliseconds(250))) { _ in
                await cache.trim()
                return .idle
            }
            workers.start([trimming])
        }
    }

    package func close() async {
        isCacheDormant.withLock { $0 = false }
        await cache?.close()
    }

    func engine() throws(EngineError) -> any CoordinatedEngine {
        guard let engine = owner.withLock({ $0.engine }) else { throw EngineError(.unavailable, "the engine is closed") }
        return engine
    }

    // MARK: Stores

    package func storeName(ofClass storageClass: String) -> String? {
        settings.stores.first { $0.storageClass == storageClass }?.name
    }

    func store(named name: String) throws(EngineError) -> WatchedStore {
        guard let store = stores.first(where: { $0.name == name }) else {
            throw EngineError(store: name, "is not configured on this node", "add it to `stores` and restart the node")
        }
        return store
    }

    /// The store, registered if it was not yet, and known to be the bucket that the state means.
    /// - Parameter afresh: reads the marker now, instead of relying on the last probe.
    package func verifiedStore(_ name: String, afresh: Bool = false) async throws(EngineError) -> any OutsideStore {
        let store = try store(named: name)
        if try publication.view().outside?[store: name] == nil { try await register(store) }
        try await verifyMarker(of: store, afresh: afresh)
        return store
    }

    func verifyMarker(of store: WatchedStore, afresh: Bool) async throws(EngineError) {
        guard let id = try publication.view().outside?[store: store.name]?.id else { throw Self.replaced }
        try await store.verify(id, afresh: afresh)
    }

    static let replaced = EngineError(.unavailable, "the state has just been replaced")

    /// The marker comes first, so that the state never has an id without one. If nodes race, the first entry decides.
    private func register(_ store: WatchedStore) async throws(EngineError) {
        let engine = try engine()
        guard try await engine.hasOutsideStores() else { throw .olderMembers }
        guard try await engine.view(.linearizable).outside?[store: store.name] == nil else { return }
        try await OutsideMarker.put(store.proposedID, in: store, named: store.name)
        try await engine.prepareWrite(.register(store: store.name, id: store.proposedID, lineage: .random()))
    }

    /// Checks a store. What it finds in the bucket's settings takes effect on this node at once.
    package func check(_ name: String) async throws(EngineError) -> OutsideStoreCheck { try await store(named: name).check() }

    /// Reads the marker and a new stamp, and returns the store's problem if it has one. It registers nothing.
    package func probe(_ name: String) async -> String? {
        do throws(EngineError) {
            let store = try store(named: name)
            let hour = Duration.milliseconds(settings.day.milliseconds / 24)
            let state = try publication.view().outside
            await store.probe(state?[store: name]?.id, state?.lineages, checkingBucketEvery: min(hour, .seconds(50)))
            return store.figures.problem
        } catch { return error.detail }
    }

    /// The stores that this node's state needs and its configuration lacks.
    package func missingStores() -> [String] {
        let needed = (try? publication.view())?.outside?.neededStores ?? []
        return needed.filter { name in !stores.contains { $0.name == name } }
    }

    /// Whether a store that the state needs has a problem on this node.
    package var isNeededStoreFailing: Bool {
        let needed = (try? publication.view())?.outside?.neededStores ?? []
        return stores.contains { needed.contains($0.name) && $0.figures.problem != nil }
    }

    package var figures: OutsideFigures {
        var figures = OutsideFigures(stores: stores.map(\.figures), unconfiguredStores: missingStores())
        figures.bufferedByteCount = stores.reduce(0) { $0 + $1.uploads.byteCount }
        if !isCacheDormant.withLock({ $0 }) { cache?.report(to: &figures) }
        return figures
    }

    // MARK: Reading

    package func makeReader(for purpose: BodyReadPurpose) -> any StoredBodyReader {
        var files = local.makeReader(for: purpose)
        if purpose == .request, !keepsFiles {
            startCache()
            files = CachingReader(files, cache: cache, memory: peerReads)
        }
        if stores.isEmpty, (try? publication.view())?.outside == nil { return files }
        return PlacedReader(self, files: files, cache: purpose == .request ? cache : nil)
    }

    /// Reads exactly this copy, and never from the cache.
    package func makeReader(of copy: OutsideCopy) -> any StoredBodyReader {
        SingleCopyReader(reader: CopyReader(self, cache: nil), copy: copy)
    }

    /// Nil if the state has never had a store, or no longer knows the body.
    package func location(of id: BodyID, _ options: ReadOptions) async throws(EngineError) -> BodyLocation? {
        if try publication.view().outside == nil { return nil }
        return try await engine().read(options) { reader throws(MetadataReadError) in try reader.metadata.location(of: id) }
    }

    // MARK: The rest of BodyStore

    package func discard(_ ids: [BodyID]) async {
        // A reservation that cannot be released now expires.
        for id in ids where id.isBornOutside { _ = try? await engine().prepareWrite(.discard(id)) }
        let files = ids.filter { !$0.isBornOutside }
        if !files.isEmpty { await local.discard(files) }
    }

    package var lifetimes: BodyLifetimes { local.lifetimes }
    package var heldCount: Int { local.heldCount }
    package var keepsFiles: Bool { local.keepsFiles }

    package func makeBodyID() -> BodyID { local.makeBodyID() }
    package func makeWriter() async throws(EngineError) -> any ObjectBodyWriter { try await local.makeWriter() }
    package func abandonReturn(of ids: [BodyID]) { local.abandonReturn(of: ids) }

    package func makeWriter(returning id: BodyID) async throws(EngineError) -> any ObjectBodyWriter {
        try await local.makeWriter(returning: id)
    }

    package func findKeepers(of ids: [BodyID], asOf index: UInt64) async -> [[UInt64]?] {
        await local.findKeepers(of: ids, asOf: index)
    }
}

extension CoordinatedEngine {
    /// Like `canStore(.outsideStores)`, but not false just because this node is behind or the cluster has only now started.
    package func hasOutsideStores() async throws(EngineError) -> Bool {
        if canStore(.outsideStores) { return true }
        _ = try await awaitRead(.linearizable)
        return try await hasCoordination() && canStore(.outsideStores)
    }
}
