import BodyIdentity
import FileAccess
import Logging
import MetadataState
import NIOCore
import NIOPosix
import Synchronization

/// Keeps blocks on the local disk that came from outside stores or, on a reader, from members. Whatever fails here only causes a miss.
///
/// One thread makes all changes to the files, and no read waits for it: when it falls behind, blocks are not cached.
final class SegmentCache: Sendable {
    private struct State {
        var index = CacheIndex()
        /// Held while the directory is ours to change.
        var lock: (any File)?
        var isClosed = false
        var hasWarned = false
        var queuedByteCount = 0
        var hitCount: UInt64 = 0
        var missCount: UInt64 = 0
    }

    /// The memory for blocks that wait to be written.
    private static let queuedByteCountMax = 32 << 20

    private let path: String
    private let byteCountMax: UInt64
    private let freeByteCountMin: UInt64
    private let fileSystem: any FileSystem
    private let logger: Logger
    private let state = Mutex(State())
    private let writer = NIOThreadPool(numberOfThreads: 1)
    private let readers = NIOThreadPool(numberOfThreads: 4)

    init(path: String, byteCountMax: UInt64, reservedByteCount: UInt64, _ fileSystem: any FileSystem, _ logger: Logger) {
        (self.path, self.byteCountMax, self.fileSystem, self.logger) = (path, byteCountMax, fileSystem, logger)
        // Local bodies are refused below twice the reserve, and the cache gives way before that.
        freeByteCountMin = 3 * min(reservedByteCount, .max / 4)
    }

    func start() {
        writer.start()
        readers.start()
        change { try $0.load() }
    }

    func close() async {
        state.withLock { $0.isClosed = true }
        try? await readers.shutdownGracefully()
        try? await writer.shutdownGracefully()
        state.withLock { $0.lock = nil }
    }

    func report(to figures: inout OutsideFigures) {
        figures.cacheByteCountMax = byteCountMax
        (figures.cacheByteCount, figures.cacheHitCount, figures.cacheMissCount) = state.withLock {
            ($0.index.byteCount, $0.hitCount, $0.missCount)
        }
    }

    // MARK: Reading

    func contains(_ range: Range<UInt64>, of body: BodyID) -> Bool {
        var offset = range.lowerBound
        while offset < range.upperBound {
            let blocks = BlockRun.blocks(covering: offset..<range.upperBound)
            let present = state.withLock { $0.index.mask(of: CacheKey(body, block: blocks.lowerBound)) }
            if CacheKey.mask(blocks) & ~present != 0 { return false }
            offset = blocks.upperBound * OutsideSegments.blockByteCount
        }
        return true
    }

    /// Nil unless all of these blocks are cached and intact.
    func read(_ blocks: Range<UInt64>, of body: StoredBody) async -> BlockRun? {
        let key = CacheKey(body.id, block: blocks.lowerBound)
        guard CacheKey.mask(blocks) & ~state.withLock({ $0.index.mask(of: key) }) == 0 else { return nil }
        let found = await readers.runBlocking { [self] in try? open(key, .read).read(blocks, of: body) }
        guard case let run?? = found else {
            change { try $0.remove(key) }
            return nil
        }
        state.withLock { state in
            state.index.use(key)
            state.hitCount += UInt64(blocks.count)
        }
        return run
    }

    // MARK: Writing

    /// Takes blocks that had to be fetched, unless they belong to a transfer so large that it would push most others out.
    func offer(_ run: BlockRun, transferByteCount: UInt64) {
        let byteCount = run.content.capacity
        let isTaken = state.withLock { state in
            state.missCount += UInt64(run.blocks.count)
            guard transferByteCount <= byteCountMax / 2, state.queuedByteCount < Self.queuedByteCountMax else { return false }
            state.queuedByteCount += byteCount
            return true
        }
        guard isTaken else { return }
        change { cache in
            defer { cache.state.withLock { $0.queuedByteCount -= byteCount } }
            try cache.insert(run)
        }
    }

    /// Gives space back if other files have filled the disk.
    func trim() async { _ = await writer.runBlocking { [self] in try? makeRoom(for: 0) } }

    private func change(_ work: @escaping @Sendable (SegmentCache) throws -> Void) {
        writer.submit { [self] pool in
            do { if pool == .active { try work(self) } } catch {
                if state.withLock({ exchange(&$0.hasWarned, with: true) }) { return }
                logger.warning(
                    "Cannot write to the cache of outside stores", metadata: ["path": "\(path)", "error": "\(error)"])
            }
        }
    }

    private func load() throws {
        let lockPath = path + "/CACHE-LOCK"
        // A cache that has been turned off is still emptied.
        guard try byteCountMax > 0 || fileSystem.exists(lockPath) else { return }
        try fileSystem.makeDirectories(path)
        let lock = try fileSystem.open(lockPath, .createIfMissing)
        try lock.lock()
        for key in try fileSystem.list(path).compactMap(CacheKey.init(fileName:)) {
            if state.withLock({ $0.isClosed }) { return }
            let mask = (try? open(key, .read).readMask()) ?? 0
            if mask == 0 { try? remove(key) } else { state.withLock { $0.index.use(key, adding: mask) } }
        }
        state.withLock { $0.lock = lock }
        _ = try makeRoom(for: 0)
    }

    private func insert(_ run: BlockRun) throws {
        let (key, added) = (CacheKey(run.body, block: run.first), CacheKey.mask(run.blocks))
        let isNew = state.withLock { state in
            state.index.use(key)
            return added & ~state.index.mask(of: key) != 0
        }
        guard isNew, try makeRoom(for: CacheIndex.byteCount(added)) else { return }
        do { try open(key, .createIfMissing).write(run, mask: state.withLock { $0.index.mask(of: key) } | added) } catch {
            try remove(key)
            throw error
        }
        state.withLock { $0.index.use(key, adding: added) }
    }

    private func makeRoom(for byteCount: UInt64) throws -> Bool {
        guard let used = state.withLock({ $0.lock == nil ? nil : $0.index.byteCount }) else { return false }
        // Asked once, because some file systems take a while to report the space of deleted files.
        let usable = used + min(try fileSystem.availableByteCount(at: path), .max / 2)
        let limit = min(byteCountMax, usable - min(usable, freeByteCountMin))
        while let key = state.withLock({ $0.index.byteCount + byteCount > limit ? $0.index.oldest : nil }) { try remove(key) }
        return byteCount <= limit
    }

    private func remove(_ key: CacheKey) throws {
        do throws(FileSystemError) { try fileSystem.unlink("\(path)/\(key.fileName)") } catch {
            guard error.code == .notFound else { throw error }
        }
        state.withLock { $0.index.remove(key) }
    }

    private func open(_ key: CacheKey, _ mode: OpenMode) throws(FileSystemError) -> CacheFile {
        CacheFile(file: try fileSystem.open("\(path)/\(key.fileName)", mode))
    }
}
