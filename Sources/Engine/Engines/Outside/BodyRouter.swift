import Fairness
package import NIOPosix
package import BodyIdentity
package import FileAccess
package import Logging
package import MetadataState
import ObjectDataStore
import Synchronization

/// Leads to an engine's bodies, wherever they are: in its own files, in the cache or in outside stores.
///
/// It only reads the published state. Whatever needs the log, such as a reservation, is a method of the engine.
package final class BodyRouter: Sendable {
    package let settings: OutsideSettings
    package let ownFiles: any BodyStore
    let failedReads = FailedReads()
    let publication: EnginePublication
    private let threads: NIOThreadPool
    private let stores: [WatchedStore]
    private let cache: SegmentCache?
    /// The cache is used only by a node that has outside stores, or that learns that it is a reader.
    private let isCacheDormant = Mutex(true)
    /// For a reader's requests to the members.
    private let peerReads = MemoryShare(of: BytePool(byteCountMax: 32 << 20, isStrict: true))
    private let workers: WorkerRunner

    package init(
        _ settings: OutsideSettings, local: any BodyStore, publication: EnginePublication, threads: NIOThreadPool,
        reservedByteCount: UInt64, fileSystem: any FileSystem, workers: WorkerRunner, logger: Logger
    ) {
        self.workers = workers
        (self.settings, self.ownFiles, self.publication, self.threads) = (settings, local, publication, threads)
        stores = settings.stores.map {
            WatchedStore($0, uploadByteCount: settings.memoryByteCount / settings.stores.count, logger: logger)
        }
        cache = settings.cachePath.map {
            SegmentCache(
                path: $0, byteCountMax: settings.cacheByteCount, reservedByteCount: reservedByteCount, fileSystem, logger)
        }
    }

    /// Opens the cache and starts the probes. `close` must follow.
    package func start() {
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

    func verifyStamp(of store: WatchedStore, afresh: Bool = false) async throws(EngineError) {
        guard let lineages = try publication.view().outside?.lineages else { throw Self.replaced }
        try await store.verify(lineages[store: store.name].stamp, of: lineages.own, afresh: afresh)
    }

    func verifyMarker(of store: WatchedStore, afresh: Bool) async throws(EngineError) {
        guard let id = try publication.view().outside?[store: store.name]?.id else { throw Self.replaced }
        try await store.verify(id, afresh: afresh)
    }

    static let replaced = EngineError(.unavailable, "the state has just been replaced")

    /// Has the state note a claim before a round sees it, so that `confirmBucket` can put it back. It does not wait for a leader.
    package func noteSoon(_ claim: OutsideClaim, in name: String) {
        try? store(named: name).unnotedClaims.withLock { $0.append(claim) }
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
        figures.bufferedByteCount = stores.reduce(0) { $0 + $1.uploads.heldByteCount }
        if !isCacheDormant.withLock({ $0 }) { cache?.report(to: &figures) }
        return figures
    }

    // MARK: Reading

    func makeReader(for purpose: BodyReadPurpose, catchUp: @escaping PlacedReader.CatchUp) -> any StoredBodyReader {
        var files = ownFiles.makeReader(for: purpose)
        if purpose == .request, !ownFiles.keepsFiles {
            startCache()
            files = CachingReader(files, cache: cache, memory: peerReads)
        }
        if stores.isEmpty, (try? publication.view())?.outside == nil { return files }
        return PlacedReader(self, files: files, cache: purpose == .request ? cache : nil, catchUp: catchUp)
    }

    /// Reads exactly this copy, and never from the cache.
    package func makeReader(of copy: OutsideCopy) -> any StoredBodyReader {
        SingleCopyReader(reader: CopyReader(self, cache: nil), copy: copy)
    }

    /// By this node's newest view. Nil if the state has never had a store, or no longer knows the body.
    package func location(of id: BodyID) async throws(EngineError) -> BodyLocation? {
        let view = try publication.view()
        if view.outside == nil { return nil }
        let find: @Sendable (EngineReader) throws(MetadataReadError) -> BodyLocation? = { reader throws(MetadataReadError) in
            try reader.metadata.location(of: id)
        }
        if let found = try view.readFromMemory(find) { return found }
        return try await view.read(on: threads, find)
    }
}
