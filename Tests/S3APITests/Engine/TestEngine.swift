import Engines
import FileAccess
import FileAccessTestKit
import Logging
import MetadataState
import NIOCore
import ObjectDataStore
import Synchronization
import Testing

/// A `LocalEngine` in memory, which a test can make wait, lag or fail as a cluster's node does.
final class TestEngine: ObjectEngine {
    struct State {
        /// Writes fail with this error before they reach the engine.
        var failure: EngineError?
        /// Objects are not in the cache, so reading one takes the asynchronous path.
        var isOnDisk = true
        /// Reads that are not eventual have to wait.
        var isBehind = false
        /// The view that the next wait for the newest state publishes.
        var newerView: EngineView?
        /// Replaces the size of every object that is looked up.
        var reportedSize: UInt64?
        /// One element for each of the next lookups, whose body no node has any more. An element is a deletion that follows it.
        var vanishing: [DeleteObject?] = []
        /// Runs between the decision and the commit of every write that names a stored body.
        var beforeNamingBody: (@Sendable () async -> Void)?
        /// The same for a change of the access record with this key.
        var beforeChanging: (key: String, run: @Sendable () async -> Void)?
        /// False: copies write their bytes again.
        var sharesBodies = true
        var waitCount = 0
        var updatesInPlace = 0
    }

    struct Reader: ObjectBodyReader {
        /// Nil once the body has vanished.
        let real: LocalEngine.BodyReader?

        var inlineBytes: ByteBuffer? { real?.inlineBytes }

        func read(at offset: UInt64, maxByteCount: Int) async throws(EngineError) -> ByteBuffer {
            guard let real else { throw EngineError(.unavailable) }
            return try await real.read(at: offset, maxByteCount: maxByteCount)
        }
    }

    /// The first write happens at 2026-09-21T14:13:20.123Z, and each further one a second later.
    private final class Clock: Sendable {
        let milliseconds = Atomic<UInt64>(1_789_999_999_123)
    }

    let real: LocalEngine
    let disk = FaultyFileSystem()
    let state = Mutex(State())
    private let clock = Clock()

    init() throws {
        var configuration = LocalEngineConfiguration(
            keyValuePath: "/memory/kv", objectDataPath: "/memory/bodies",
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        configuration.isStoreInMemory = true
        configuration.fileSystem = disk
        configuration.clock = { [clock] in clock.milliseconds.load(ordering: .relaxed) }
        (configuration.readThreadCount, configuration.bodyThreadCount) = (1, 1)
        try disk.makeDirectories(configuration.keyValuePath)
        real = try EngineScope.open(configuration)
    }

    // MARK: Calls that a test can interfere with

    func write(
        _ payload: MetadataOperation.Payload, consistency: WriteConsistency,
        completion: @escaping @Sendable (Result<MetadataOutcome?, EngineError>) -> Void
    ) {
        if let failure = state.withLock({ $0.failure }) { return completion(.failure(failure)) }
        if case .change(.updateMetadata) = payload { state.withLock { $0.updatesInPlace += 1 } }
        clock.milliseconds.add(1000, ordering: .relaxed)
        let namesBody = payload.namesBody || payload.changes.contains { [.shareObject, .sharePart].contains($0.opType) }
        var interfere = namesBody ? state.withLock({ $0.beforeNamingBody }) : nil
        if case .change(.changeAccess(let request)) = payload, let hook = state.withLock({ $0.beforeChanging }),
            request.changes.contains(where: { $0.key == hook.key })
        {
            interfere = hook.run
        }
        guard let interfere else {
            return real.write(payload, consistency: consistency, completion: completion)
        }
        Task {
            await interfere()
            real.write(payload, consistency: consistency, completion: completion)
        }
    }

    func headObject(_ request: GetObject) async throws(EngineError) -> ObjectInfo {
        reported(try await real.headObject(request))
    }

    func getObjectReader(_ request: GetObject) async throws(EngineError) -> (info: ObjectInfo, body: Reader) {
        let (info, body) = try await real.getObjectReader(request)
        let vanishing: DeleteObject?? = state.withLock { $0.vanishing.isEmpty ? .none : .some($0.vanishing.removeFirst()) }
        if case let deletion?? = vanishing { _ = try await write(deletion) }
        return (reported(info), Reader(real: vanishing == nil ? body : nil))
    }

    private func reported(_ info: ObjectInfo) -> ObjectInfo {
        var info = info
        info.size = state.withLock { $0.reportedSize } ?? info.size
        return info
    }

    func headAtHand(_ request: GetObject) throws(EngineError) -> ObjectInfo? {
        state.withLock { $0.isOnDisk } ? nil : try real.headAtHand(request)
    }

    func objectAtHand(_ request: GetObject) throws(EngineError) -> (info: ObjectInfo, bytes: ByteBuffer)? {
        state.withLock { $0.isOnDisk } ? nil : try real.objectAtHand(request)
    }

    func mustWait(toRead options: ReadOptions) throws(EngineError) -> Bool {
        try real.mustWait(toRead: options) || options.consistency != .eventual && state.withLock { $0.isBehind }
    }

    func awaitRead(_ options: ReadOptions, completion: @escaping @Sendable (Result<ReadOptions, EngineError>) -> Void) {
        let newer = state.withLock { state in
            state.waitCount += 1
            return state.newerView.take()
        }
        if let newer { real.publication.publish(newer) }
        real.awaitRead(.eventual, completion: completion)
    }

    // MARK: Bodies on the disk

    /// Checks the number of body files, finished or not. The engine deletes them in the background, so this waits for surplus ones.
    func expectBodies(_ count: Int, sourceLocation: SourceLocation = #_sourceLocation) async throws {
        let deadline = ContinuousClock.now + .seconds(30)
        while try bodyFiles().count > count, .now < deadline { try await Task.sleep(for: .milliseconds(1)) }
        #expect(try bodyFiles().count == count, sourceLocation: sourceLocation)
    }

    /// Flips a bit in the content of the only body.
    func damageBody(at offset: Int) throws {
        try disk.flipBit(0, ofByte: BodyFormat.headerByteCount + offset, in: try #require(try bodyFiles().first))
    }

    /// The files in the root are the store's own. Bodies are in `tmp` or in two levels of directories with two-digit names.
    private func bodyFiles(in directory: String = "/memory/bodies") throws -> [String] {
        try disk.list(directory).flatMap { name in
            if name == "tmp" || name.count == 2 { return try bodyFiles(in: "\(directory)/\(name)") }
            return name.count >= 32 ? ["\(directory)/\(name)"] : []
        }
    }
}
