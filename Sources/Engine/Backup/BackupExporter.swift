import BodyIdentity
import Engines
import FileAccess
import Glibc
package import Logging
import MetadataState
import NIOPosix
import Synchronization

/// Writes an engine's state to files or streams, one at a time, beside whatever else the engine does.
///
/// ```
///   checkpoint ─► claim ─► copy the live records ─► check them ─► header, files and bodies, at a rate ─► sync ─► read it back ─► name
/// ```
///
/// A file gets its name only when it has passed the checks of a restore. What blocks runs on a thread of its own and of low priority.
/// A stream is not read back. It gets its end last, when nothing else can fail.
/// Bodies that belong in the file are kept until they are copied, whatever is deleted meanwhile.
/// The header lists the bodies, so after one that cannot be read the backup starts again, and first finds all such bodies.
/// A failure leaves nothing; a crash may leave `<path>.….partial` and a claim, which can be removed.
package final class BackupExporter: Sendable {
    private enum Destination: Sendable {
        case file(directory: String)
        case stream(BackupSink)

        var sink: BackupSink? { if case .stream(let sink) = self { sink } else { nil } }
    }

    package typealias Recorder = @Sendable (BackupFile) async throws -> Void

    /// An export that has begun.
    package struct Export: Sendable {
        package let id: String
        package let task: Task<Result<BackupFile, BackupError>, Never>
    }

    private struct State {
        var exports = RecentExports()
        var task: Task<Result<BackupFile, BackupError>, Never>?
        var isClosed = false
        /// The last backup has met a body that cannot be read.
        var expectsLoss = false
        var incompleteIndex: UInt64?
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
    package var latest: BackupProgress? { state.withLock { $0.exports.latest } }

    /// Nil if no export has this id, or if it is too old to be kept (`RecentExports`).
    package func progress(of id: String) -> BackupProgress? { state.withLock { $0.exports[id] } }

    /// The last log entry in the newest backup that lacked unreadable objects or was refused its claim.
    package var incompleteIndex: UInt64? { state.withLock { $0.incompleteIndex } }

    /// Makes a backup, and returns when it is durable under its name.
    package func create(_ request: BackupRequest) async throws(BackupError) -> BackupFile {
        try await start(request).task.value.get()
    }

    /// Begins to make a backup, if the path will do.
    ///
    /// - Parameter sink: takes the backup in place of a file.
    /// - Parameter record: is called with a complete backup before its progress says so. Its failure is only logged.
    /// - Throws: `.badPath`, `.exists`, `.busy`, `.fileSystem`, `.stopped`.
    @discardableResult
    package func start(
        _ request: BackupRequest, sink: BackupSink? = nil, record: Recorder? = nil
    ) async throws(BackupError) -> Export {
        let fileSystem = source.fileSystem
        let threads = NIOThreadPool(numberOfThreads: 1)
        threads.start()
        do throws(BackupError) {
            let destination = try await BackupError.blocking(on: threads) { () throws(BackupError) -> Destination in
                // Of this thread alone, on Linux.
                _ = setpriority(Int32(PRIO_PROCESS.rawValue), 0, 10)
                if let sink { return .stream(sink) }
                return .file(directory: try Self.check(request.path, fileSystem))
            }
            var implied = request
            if request.base?.isSelfContained == true { implied.isSelfContained = true }
            if implied.isSelfContained || request.base != nil { implied.withData = true }
            return try begin(implied, to: destination, threads, record)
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
        _ request: BackupRequest, to destination: Destination, _ threads: NIOThreadPool, _ record: Recorder?
    ) throws(BackupError) -> Export {
        try state.withLock { state throws(BackupError) in
            if state.isClosed { throw .stopped }
            if let latest = state.exports.latest, case .running = latest.state { throw .busy(path: latest.request.path) }
            let progress = BackupProgress(request, isStreamed: destination.sink != nil)
            state.exports.add(progress)
            let task = Task { [self] in
                let result = await run(request, to: destination, threads, record)
                try? await threads.shutdownGracefully()
                return result
            }
            state.task = task
            return Export(id: progress.exportID, task: task)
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
        _ request: BackupRequest, to destination: Destination, _ threads: NIOThreadPool, _ record: Recorder?
    ) async -> Result<BackupFile, BackupError> {
        logger.info(
            "Writing a snapshot file", metadata: ["path": "\(request.path)", "with_data": "\(request.withData)"])
        let surveys = request.withData && !request.failsOnLoss && (request.skipsLost || state.withLock { $0.expectsLoss })
        var result = await attempt(request, surveying: surveys, to: destination, threads)
        if case .failure(let error) = result, error.isOfBody, !surveys, !request.failsOnLoss {
            logger.warning("A body cannot be read, so the snapshot must start again", metadata: ["error": "\(error)"])
            if destination.sink == nil {
                result = await attempt(request, surveying: true, to: destination, threads)
            } else {
                change { $0.isRepeatable = true }
            }
        }
        if case .success(let file) = result, let record {
            do { try await record(file) } catch {
                logger.warning("The snapshot was not recorded as the last good backup", metadata: ["error": "\(error)"])
            }
        }
        report(result, request)
        return result
    }

    private func attempt(
        _ request: BackupRequest, surveying surveys: Bool, to destination: Destination, _ threads: NIOThreadPool
    ) async -> Result<BackupFile, BackupError> {
        do throws(BackupError) {
            let file = try await export(request, surveying: surveys, to: destination, threads)
            state.withLock { state in
                if request.withData { state.expectsLoss = !file.lost.isEmpty }
                if state.exports.latest?.isIncomplete == true { state.incompleteIndex = file.header.index }
            }
            return .success(file)
        } catch {
            if error.isOfBody { state.withLock { $0.expectsLoss = true } }
            return .failure(error)
        }
    }

    private func report(_ result: Result<BackupFile, BackupError>, _ request: BackupRequest) {
        switch result {
        case .success(let file):
            change { progress in
                progress.state = .done(id: file.end.id)
                progress.lost = file.lost
                progress.shortfall = file.shortfall
                progress.carriesMasterKey = file.header.carriesMasterKey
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
        state.withLock { $0.exports.changeLatest(body) }
    }

    private func export(
        _ request: BackupRequest, surveying surveys: Bool, to destination: Destination, _ threads: NIOThreadPool
    ) async throws(BackupError) -> BackupFile {
        var (exported, reservation) = try await makeCheckpoint(request, threads)
        defer { source.bodies.lifetimes.unreserve(reservation, through: nil) }
        let result: Result<BackupFile, BackupError>
        var claim: StateClaim?
        do throws(BackupError) {
            if let mark = request.uploadMark {
                try await checking(exported, threads) { [exported] () throws(BackupError) in
                    try exported.refuseUpload(marked: mark)
                }
            }
            let created = clock()
            claim = try await BackupError.blocking(on: threads) { [source, exported] () throws(BackupError) -> StateClaim? in
                guard let outside = source.outside, !request.skipsClaim else { return nil }
                let node: UInt64? = request.isSelfContained ? source.bodies.makeBodyID().origin >> 48 : nil
                return try StateClaim.of(exported.snapshot, created: created, whileRunningOn: node, outside.settings)
            }
            let (lostStores, refusal) = try await take(claim, for: request)
            claim = claim?.omitting(lostStores)
            if refusal == nil { await claim?.dropLeftovers(logger) }
            var lost = request.skipsCopy ? [] : try await keepLiveRecords(of: &exported, request, threads)
            let bodies = surveys ? try await lostBodies(of: exported, in: lostStores, request, threads) : []
            if !bodies.isEmpty || !lost.isEmpty {
                (exported, lost) = try await BackupError.blocking(on: threads) { [exported, lost] () throws(BackupError) in
                    try exported.givingUp(bodies, and: lost)
                }
            }
            // A self-contained file has the bodies themselves, and the horizon keeps deleted ones for `keep_days` meanwhile.
            let missingClaim = request.isSelfContained ? nil : refusal
            change { $0.isIncomplete = !lost.isEmpty || missingClaim != nil }
            let lasting = request.isSelfContained || refusal != nil ? nil : claim?.name
            var file = try await write(exported, request, reservation, claim: lasting, to: destination, threads)
            file.lost = lost
            file.shortfall = Self.shortfall(lostCount: request.skipsLost ? 0 : lost.count, missingClaim: missingClaim)
            result = .success(file)
        } catch { result = .failure(error) }
        if (try? result.get())?.header.outside?.claim == nil {
            await claim?.drop(logger)
        } else if let outside = source.outside {
            claim?.note(in: outside)
        }
        _ = await threads.runBlocking { [exported] in exported.remove() }
        let file = try result.get()
        // The claim stays even if this fails, because the receiver may have got the whole backup.
        if let sink = destination.sink { try await BackupEncoder.send(file.end.encode(), to: sink) }
        return file
    }

    private static func shortfall(lostCount: Int, missingClaim: BackupError?) -> String? {
        var sentences: [String] = []
        if lostCount > 0 { sentences.append("It lacks the objects that cannot be read (\(lostCount) in all).") }
        if let missingClaim { sentences.append("Its outside bodies may be deleted after keep_days: \(missingClaim)") }
        return sentences.isEmpty ? nil : "The snapshot was written, but is incomplete. \(sentences.joined(separator: " "))"
    }

    /// A store that refuses the claim may still hold every body, so the backup goes on.
    private func take(
        _ claim: StateClaim?, for request: BackupRequest
    ) async throws(BackupError) -> (lostStores: Set<String>, refusal: BackupError?) {
        guard let claim else { return ([], nil) }
        do throws(BackupError) { return (try await claim.take(skipsLost: request.withData && request.skipsLost), nil) } catch {
            if Task.isCancelled || request.failsOnLoss && !request.isSelfContained { throw error }
            logger.warning("The snapshot goes on without a claim", metadata: ["error": "\(error)"])
            return ([], error)
        }
    }

    /// Replaces the checkpoint with a store that has nothing but its records. - Returns: the small objects that cannot be read.
    private func keepLiveRecords(
        of exported: inout ExportedState, _ request: BackupRequest, _ threads: NIOThreadPool
    ) async throws(BackupError) -> [LostObject] {
        let checkpoint = exported
        let (copy, damaged) = try await LiveRecordCopy.make(of: checkpoint, request, source, threads)
        exported = copy
        _ = await threads.runBlocking { checkpoint.remove() }
        return damaged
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
        var lost = try await BackupError.blocking(on: threads) { () throws(BackupError) in
            try StoredReferences.ids(inStores: lostStores, of: exported.snapshot)
        }
        var inBase = BodyInventory.Cursor(request.base?.inventory)
        for id in lost.sorted() where inBase.contains(id) { lost.remove(id) }
        let outside = try await BackupError.blocking(on: threads) { () throws(BackupError) -> OutsideState? in
            try BackupError.reading(exported.snapshot) { state throws(MetadataReadError) in try state.outsideState() }
        }
        var survey = BodySurvey(request, from: source, outside: outside, lost: lost)
        try await forEachBody(of: exported, request, threads) { body, copy async throws(BackupError) in
            try await survey.add(body, from: copy)
        }
        try await survey.finish()
        return survey.lost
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
        _ exported: ExportedState, _ request: BackupRequest, _ reservation: Int, claim: String?, to destination: Destination,
        _ threads: NIOThreadPool
    ) async throws(BackupError) -> BackupFile {
        let (source, program, created) = (source, program, clock())
        let header = try await BackupError.blocking(on: threads) { () throws(BackupError) in
            let header = try exported.makeHeader(request, source, program: program, created: created, claim: claim)
            if case .file(let directory) = destination {
                try BackupError.requireSpace(
                    header.fileByteCount, sparing: request.spareByteCount, at: directory, source.fileSystem)
            }
            return header
        }
        change { progress in
            progress.index = header.index
            progress.fileByteCount = header.fileByteCount
            progress.omittedBodyCount = header.hasBodies ? 0 : header.figures.bodies
        }
        try await checking(exported, threads) { () throws(BackupError) in try exported.snapshot.requireConsistency() }
        let target = try await BackupError.blocking(on: threads) { () throws(BackupError) -> BackupEncoder.Target in
            switch destination {
            case .file(let directory):
                return .file(try BackupWriter(request.path, in: directory, fileSystem: source.fileSystem))
            case .stream(let sink): return .stream(sink)
            }
        }
        let encoder = BackupEncoder(to: target, from: source, pace: ByteRateLimiter(request), threads: threads) {
            [self] byteCount in change { $0.writtenByteCount = byteCount }
        }
        var bodies = BodyReadAhead(from: source, to: encoder) { source.bodies.lifetimes.unreserve(reservation, through: $0) }
        do throws(BackupError) {
            try await encoder.writeState(header, in: exported.directory)
            if header.hasBodies {
                try await forEachBody(of: exported, request, threads) { body, copy async throws(BackupError) in
                    try await bodies.add(body, from: copy)
                }
                try await bodies.finish()
            }
            if case .file(let writer) = target {
                try await checking(exported, threads) { [self] () throws(BackupError) in
                    try writer.write(encoder.end.encode())
                    // The store in the file has the checksums of the checkpoint, whose records were checked above.
                    try writer.finish { written throws(BackupError) in
                        try written.verify(against: exported.snapshot) { state.withLock { $0.isClosed } }
                    }
                }
            }
            return BackupFile(header, encoder.end, path: request.path)
        } catch {
            await bodies.abandon()
            if case .file(let writer) = target { _ = await threads.runBlocking { writer.abandon() } }
            throw error
        }
    }

    /// Visits the bodies that belong in the file.
    private func forEachBody(
        of exported: ExportedState, _ request: BackupRequest, _ threads: NIOThreadPool,
        _ visit: (StoredBody, OutsideCopy?) async throws(BackupError) -> Void
    ) async throws(BackupError) {
        var selection = BodySelection(isSelfContained: request.isSelfContained, base: request.base)
        var last: BodyID?
        repeat {
            if Task.isCancelled { throw .stopped }
            let page = try await BackupError.blocking(on: threads) { [last] () throws(BackupError) in
                try StoredReferences.page(of: exported.snapshot, after: last, countMax: ExportedState.pageCount)
            }
            for (id, reference) in page where selection.includes(id, reference) {
                try await visit(StoredBody(id: id, length: reference.length), reference.copy)
            }
            last = page.last?.id
        } while last != nil
    }
}
