import BodyIdentity
import Checksum
import Engines
import FileAccess
import Glibc
package import Logging
import MetadataState
import NIOPosix
import ObjectDataStore
import Synchronization

/// Writes an engine's state to files, one at a time, beside whatever else the engine does.
///
/// ```
///   checkpoint (links) ─► claim ─► check the records ─► header, files and bodies, at a rate ─► sync ─► read it back ─► name
/// ```
///
/// A file gets its name only when it has passed the checks of a restore. What blocks runs on a thread of its own and of low priority.
/// Bodies that belong in the file are kept until they are copied, whatever is deleted meanwhile.
/// A failure leaves nothing; a crash may leave `<path>.….partial` and a claim, which can be removed.
package final class BackupExporter: Sendable {
    /// Bytes that are written at once: what else the disk is asked for meanwhile waits for no more. A multiple of a body's block.
    private static let chunkByteCount = 2 * BodyFormat.blockByteCount

    private struct State {
        var progress: BackupProgress?
        var task: Task<Result<BackupFile, BackupError>, Never>?
        var isClosed = false
    }

    private let source: BackupSource
    private let program: String
    private let clock: @Sendable () -> UInt64
    private let logger: Logger
    private let state = Mutex(State())

    /// - Parameters:
    ///   - program: is written into the files.
    ///   - clock: milliseconds UTC.
    package init(
        _ source: BackupSource, program: String = "rustfs-metadata", logger: Logger? = nil,
        clock: @escaping @Sendable () -> UInt64 = LocalEngineConfiguration.systemClock
    ) {
        self.source = source
        self.program = program
        self.clock = clock
        self.logger = logger ?? Logger(label: "backup") { _ in SwiftLogNoOpLogHandler() }
    }

    /// Of the export that began last; nil: none has.
    package var progress: BackupProgress? { state.withLock { $0.progress } }

    /// Makes a backup, and returns when it is durable under its name.
    package func create(_ request: BackupRequest) async throws(BackupError) -> BackupFile {
        try await start(request).value.get()
    }

    /// Begins to make a backup, if the path will do.
    ///
    /// - Throws: `.badPath`, `.exists`, `.busy`, `.fileSystem`, `.stopped`.
    @discardableResult
    package func start(_ request: BackupRequest) async throws(BackupError) -> Task<Result<BackupFile, BackupError>, Never> {
        let fileSystem = source.fileSystem
        let threads = NIOThreadPool(numberOfThreads: 1)
        threads.start()
        do throws(BackupError) {
            let directory = try await BackupError.blocking(on: threads) { () throws(BackupError) in
                // Of this thread alone, on Linux.
                _ = setpriority(Int32(PRIO_PROCESS.rawValue), 0, 10)
                return try Self.check(request.path, fileSystem)
            }
            return try begin(request, in: directory, threads)
        } catch {
            try? await threads.shutdownGracefully()
            throw error
        }
    }

    /// Ends an export that is under way, without a file, and refuses others.
    package func close() async {
        let task = state.withLock { state in
            state.isClosed = true
            return state.task
        }
        task?.cancel()
        _ = await task?.value
    }

    private func begin(
        _ request: BackupRequest, in directory: String, _ threads: NIOThreadPool
    ) throws(BackupError) -> Task<Result<BackupFile, BackupError>, Never> {
        try state.withLock { state throws(BackupError) in
            if state.isClosed { throw .stopped }
            if let progress = state.progress, case .running = progress.state { throw .busy(path: progress.request.path) }
            state.progress = BackupProgress(request)
            let task = Task { [self] in
                let result = await run(request, in: directory, threads)
                try? await threads.shutdownGracefully()
                return result
            }
            state.task = task
            return task
        }
    }

    /// - Returns: the directory that the file will be in.
    private static func check(_ path: String, _ fileSystem: any FileSystem) throws(BackupError) -> String {
        guard path.hasPrefix("/"), !path.utf8.contains(0) else {
            throw .badPath(path: path, reason: "it must be an absolute path")
        }
        guard path.hasSuffix(BackupFormat.nameSuffix), !path.hasSuffix("/\(BackupFormat.nameSuffix)") else {
            throw .badPath(path: path, reason: "its name must end with \(BackupFormat.nameSuffix)")
        }
        let end = path.lastIndex(of: "/") ?? path.startIndex
        let directory = end == path.startIndex ? "/" : String(path[..<end])
        let isDirectory: Bool
        do throws(FileSystemError) { isDirectory = try fileSystem.status(directory).isDirectory } catch {
            guard error.code == .notFound else { throw .fileSystem(error) }
            throw .badPath(path: path, reason: "there is no directory \(directory)")
        }
        guard isDirectory else { throw .badPath(path: path, reason: "\(directory) is not a directory") }
        // Whatever has the name, be it a directory.
        do throws(FileSystemError) { _ = try fileSystem.status(path) } catch {
            guard error.code == .notFound else { throw .fileSystem(error) }
            return directory
        }
        throw .exists(path: path)
    }

    // MARK: One export

    private func run(
        _ request: BackupRequest, in directory: String, _ threads: NIOThreadPool
    ) async -> Result<BackupFile, BackupError> {
        logger.info(
            "Writing a snapshot file", metadata: ["path": "\(request.path)", "with_data": "\(request.withData)"])
        let result: Result<BackupFile, BackupError>
        do throws(BackupError) {
            result = .success(try await export(request, in: directory, threads))
        } catch { result = .failure(error) }
        report(result, request)
        return result
    }

    private func report(_ result: Result<BackupFile, BackupError>, _ request: BackupRequest) {
        switch result {
        case .success(let file):
            change { progress in
                progress.state = .done(id: file.end.id)
                progress.lost = file.lost
                progress.claim = file.header.outside?.claim
            }
            if !file.lost.isEmpty {
                logger.warning(
                    "Objects with lost bodies were left out of the snapshot",
                    metadata: ["path": "\(request.path)", "objects": "\(file.lost.count)"])
            }
            logger.info(
                "A snapshot was written to a file",
                metadata: [
                    "path": "\(request.path)", "id": "\(file.end.id)", "index": "\(file.header.index)",
                    "bytes": "\(file.header.fileByteCount)",
                ])
        case .failure(let error):
            change { $0.state = .failed(error) }
            logger.error("Failed to write a snapshot file", metadata: ["path": "\(request.path)", "error": "\(error)"])
        }
    }

    private func change(_ body: (inout BackupProgress) -> Void) {
        state.withLock { state in
            if var progress = state.progress {
                body(&progress)
                state.progress = progress
            }
        }
    }

    private func export(
        _ request: BackupRequest, in directory: String, _ threads: NIOThreadPool
    ) async throws(BackupError) -> BackupFile {
        var (exported, reservation) = try await makeCheckpoint(request, threads)
        defer { source.bodies.lifetimes.unreserve(reservation, through: nil) }
        let result: Result<BackupFile, BackupError>
        var claim: StateClaim?
        do throws(BackupError) {
            let (snapshot, created) = (exported.snapshot, clock())
            claim = try await BackupError.blocking(on: threads) { [source] () throws(BackupError) -> StateClaim? in
                guard let outside = source.outside, !request.skipsClaim else { return nil }
                return try StateClaim.of(snapshot, created: created, outside.settings)
            }
            let skipsLost = request.withData && request.skipsLost
            let lostStores = try await claim?.take(skipsLost: skipsLost) ?? []
            var lost: [LostObject] = []
            let bodies = skipsLost ? try await lostBodies(of: exported, in: lostStores, request, threads) : []
            if !bodies.isEmpty {
                (exported, lost) = try await BackupError.blocking(on: threads) { [exported] () throws(BackupError) in
                    try exported.givingUp(bodies)
                }
            }
            var file = try await write(exported, request, reservation, claim: claim?.name, in: directory, threads)
            file.lost = lost
            result = .success(file)
        } catch { result = .failure(error) }
        if (try? result.get())?.header.outside?.claim == nil {
            await claim?.drop(logger)
        } else if let outside = source.outside {
            claim?.note(in: outside)
        }
        _ = await threads.runBlocking { [exported] in exported.remove() }
        return try result.get()
    }

    /// No body is deleted from before the checkpoint until those that belong in the file are reserved.
    private func makeCheckpoint(
        _ request: BackupRequest, _ threads: NIOThreadPool
    ) async throws(BackupError) -> (ExportedState, reservation: Int) {
        try await BackupError.blocking(on: threads) { [source] () throws(BackupError) in
            let lifetimes = source.bodies.lifetimes
            let lookup = lifetimes.beginLookup()
            defer { lifetimes.endLookup(lookup, pinning: []) }
            let exported = try ExportedState(source)
            do throws(BackupError) {
                return (exported, lifetimes.reserve(request.withData ? try exported.makeReservation() : BodyReservation()))
            } catch {
                exported.remove()
                throw error
            }
        }
    }

    /// Reads every body once, because the header and the store must be final before the first body is written.
    private func lostBodies(
        of exported: ExportedState, in lostStores: Set<String>, _ request: BackupRequest, _ threads: NIOThreadPool
    ) async throws(BackupError) -> Set<BodyID> {
        let pace = ByteRateLimiter(request)
        var lost = try await BackupError.blocking(on: threads) { () throws(BackupError) in
            try StoredReferences.ids(inStores: lostStores, of: exported.snapshot)
        }
        try await forEachBody(of: exported, threads) { body async throws(BackupError) in
            do throws(BackupError) {
                try await source.read(body, chunkByteCount: Self.chunkByteCount) { bytes, _ async throws(BackupError) in
                    try await pace.spendOrStop(bytes.count)
                }
            } catch {
                guard case .body = error else { throw error }
                lost.insert(body.id)
            }
        }
        return lost
    }

    /// Runs a check on the thread. It may take long, so a server that stops does not wait for its end.
    private func checking<Value: Sendable>(
        _ exported: ExportedState, _ threads: NIOThreadPool, _ work: @escaping @Sendable () throws(BackupError) -> Value
    ) async throws(BackupError) -> Value {
        let outcome = await withTaskCancellationHandler {
            await threads.runBlocking { Result { () throws(BackupError) in try work() } }
        } onCancel: {
            exported.interrupt()
        }
        guard let outcome else { throw .stopped }
        if case .failure = outcome, Task.isCancelled { throw .stopped }
        return try outcome.get()
    }

    private func write(
        _ exported: ExportedState, _ request: BackupRequest, _ reservation: Int, claim: String?, in directory: String,
        _ threads: NIOThreadPool
    ) async throws(BackupError) -> BackupFile {
        let (source, program, created) = (source, program, clock())
        let header = try await BackupError.blocking(on: threads) { () throws(BackupError) in
            let header = try exported.makeHeader(request, source, program: program, created: created, claim: claim)
            try BackupError.requireSpace(header.fileByteCount, at: directory, source.fileSystem)
            return header
        }
        change { progress in
            progress.index = header.index
            progress.fileByteCount = header.fileByteCount
            progress.omittedBodyCount = header.hasBodies ? 0 : header.figures.bodies
        }
        try await checking(exported, threads) { () throws(BackupError) in try exported.snapshot.requireConsistency() }
        let writer = try await BackupError.blocking(on: threads) { () throws(BackupError) in
            try BackupWriter(request.path, in: directory, fileSystem: source.fileSystem)
        }
        do throws(BackupError) {
            try await BackupError.blocking(on: threads) { () throws(BackupError) in try writer.write(header.encode()) }
            let pace = ByteRateLimiter(request)
            for file in header.files { try await copy(file, of: exported, to: writer, pace, threads) }
            if header.hasBodies {
                try await forEachBody(of: exported, threads) { body async throws(BackupError) in
                    try await copy(body, to: writer, pace, threads)
                    source.bodies.lifetimes.unreserve(reservation, through: body.id)
                }
            }
            return try await checking(exported, threads) { [self] () throws(BackupError) in
                // The store in the file has the checksums of the checkpoint, whose records were checked above.
                let end = try writer.finish { written throws(BackupError) in
                    try written.verify(against: exported.snapshot) { state.withLock { $0.isClosed } }
                }
                return BackupFile(header, end, path: request.path)
            }
        } catch {
            _ = await threads.runBlocking { writer.abandon() }
            throw error
        }
    }

    private func copy(
        _ file: BackupHeader.StoreFile, of exported: ExportedState, to writer: BackupWriter, _ pace: ByteRateLimiter,
        _ threads: NIOThreadPool
    ) async throws(BackupError) {
        let path = "\(exported.directory)/\(file.name)"
        let fileSystem = source.fileSystem
        let opened = try await BackupError.blocking(on: threads) { () throws(BackupError) in
            try BackupError.files { () throws(FileSystemError) in try fileSystem.open(path, .read) }
        }
        var (done, checksum): (UInt64, UInt32) = (0, 0)
        while done < file.byteCount {
            let (place, seed) = (done, checksum)
            let count = Int(min(file.byteCount - done, UInt64(Self.chunkByteCount)))
            checksum = try await BackupError.blocking(on: threads) { () throws(BackupError) in
                let bytes = try BackupError.files { () throws(FileSystemError) in
                    try opened.readBytes(at: place, byteCount: count)
                }
                guard bytes.count == count else { throw BackupError.damaged(path: path, reason: "it was truncated") }
                try writer.write(bytes)
                return unsafe bytes.withUnsafeBytes { unsafe CRC32C.checksum($0, seed: seed) }
            }
            done += UInt64(count)
            try await written(count, writer, pace)
        }
        let sum = checksum
        try await BackupError.blocking(on: threads) { () throws(BackupError) in
            var bytes: [UInt8] = []
            bytes.appendLittleEndian(sum)
            try writer.write(bytes)
        }
    }

    private func forEachBody(
        of exported: ExportedState, _ threads: NIOThreadPool, _ visit: (StoredBody) async throws(BackupError) -> Void
    ) async throws(BackupError) {
        var last: BodyID?
        while true {
            let after = last
            let page = try await BackupError.blocking(on: threads) { () throws(BackupError) in try exported.bodies(after: after)
            }
            if page.isEmpty { return }
            for body in page { try await visit(body) }
            last = page.last?.id
        }
    }

    private func copy(
        _ body: StoredBody, to writer: BackupWriter, _ pace: ByteRateLimiter, _ threads: NIOThreadPool
    ) async throws(BackupError) {
        try await BackupError.blocking(on: threads) { () throws(BackupError) in try writer.writeHead(of: body) }
        var blockChecksums: [UInt32] = []
        try await source.read(body, chunkByteCount: Self.chunkByteCount) { bytes, _ async throws(BackupError) in
            let first = UInt64(blockChecksums.count)
            blockChecksums += try await BackupError.blocking(on: threads) { () throws(BackupError) in
                try writer.write(bytes)
                return BodyFormat.blockChecksums(bytes, id: body.id, firstBlock: first)
            }
            try await written(bytes.count, writer, pace)
        }
        let checksums = blockChecksums
        try await BackupError.blocking(on: threads) { () throws(BackupError) in try writer.writeChecksums(checksums) }
    }

    private func written(_ byteCount: Int, _ writer: BackupWriter, _ pace: ByteRateLimiter) async throws(BackupError) {
        let offset = writer.offset
        change { $0.writtenByteCount = offset }
        try await pace.spendOrStop(byteCount)
    }
}
