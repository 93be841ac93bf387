import Backup
import BodyIdentity
import BodyReplication
import Engines
import FileAccess
import Glibc
import KeyValueStore
import Logging
import MetadataState
import NIOCore
import NIOPosix
import Raft
import ReplicaCore
import Synchronization

/// Replaces the state of the running cluster by that of a snapshot file on this node, one at a time.
///
/// ```
///   verify ─► claim ─► begin (nothing is deleted from here on) ─► who has which bodies? ─► send what is missing, and the state ─► replace
///                         └── any failure: cancel, and drop the claim; nothing has changed
/// ```
///
/// What blocks runs on a thread of its own, with low priority. Bodies are handled a page at a time.
package final class SnapshotRestorer: Sendable {
    private struct State {
        var progress: RestoreProgress?
        var task: Task<Result<RestoredSnapshot, RestoreError>, Never>?
        var isClosed = false
        var pageBodyCount = 0
        weak var engine: ReplicatedEngine?
    }

    /// Bytes that are read at once.
    private static let chunkByteCount = 256 << 10
    /// Sent bodies that a failed restore deletes at once. The search for orphans finds the others.
    private static let discardCountMax = 100_000
    /// For so long a member may take to say what it has; it may be behind by so much.
    private static let memberMilliseconds: UInt64 = 15_000
    /// For the beginning and the end.
    private static let stepMilliseconds: UInt64 = 30_000
    private static let cancelRetrySeconds = 1
    /// Each replica makes a store of the file, and this one before it knows that it was done.
    private static let replaceMilliseconds: UInt64 = 3_600_000

    private let node: RaftNode
    private let bodies: ReplicatedBodyStore
    private let keyValuePath: String
    private let fileSystem: any FileSystem
    private let logger: Logger
    private let state = Mutex(State())

    init(_ node: RaftNode, bodies: ReplicatedBodyStore, keyValuePath: String, fileSystem: any FileSystem, logger: Logger) {
        self.node = node
        self.bodies = bodies
        self.keyValuePath = keyValuePath
        self.fileSystem = fileSystem
        self.logger = logger
    }

    /// Before the first restore. The engine knows which versions are locked, and until when.
    func attach(to engine: ReplicatedEngine) { state.withLock { $0.engine = engine } }

    /// Of the one that began last; nil: none has.
    package var progress: RestoreProgress? { state.withLock { $0.progress } }

    /// Begins.
    ///
    /// - Parameter pageBodyCount: bodies that the members are asked about at once; nil: as many as a message takes.
    /// - Throws: `.busy`, `.stopped`.
    @discardableResult
    package func start(
        _ path: String, pageBodyCount: Int? = nil
    ) throws(RestoreError) -> Task<Result<RestoredSnapshot, RestoreError>, Never> {
        try state.withLock { state throws(RestoreError) in
            if state.isClosed { throw .stopped }
            if let progress = state.progress, case .running = progress.state { throw .busy(path: progress.path) }
            state.progress = RestoreProgress(path: path)
            state.pageBodyCount = pageBodyCount ?? BodyMessage.holdsCountMax
            let task = Task { await run(path) }
            state.task = task
            return task
        }
    }

    /// Gives up what is under way, if it can be, and refuses others.
    func cancel() {
        state.withLock { state in
            state.isClosed = true
            return state.task
        }?.cancel()
    }

    /// Returns when nothing is under way. What has been proposed has its outcome when the node is closed.
    func close() async {
        cancel()
        _ = await state.withLock { $0.task }?.value
    }

    private func change(_ body: (inout RestoreProgress) -> Void) {
        state.withLock { state in
            if var progress = state.progress {
                body(&progress)
                state.progress = progress
            }
        }
    }

    private func enter(_ phase: RestoreProgress.Phase, byteCount: UInt64 = 0) {
        change { progress in
            progress.state = .running(phase)
            (progress.doneByteCount, progress.byteCount) = (0, byteCount)
        }
    }

    private func did(_ byteCount: Int) { change { $0.doneByteCount = min($0.byteCount, $0.doneByteCount + UInt64(byteCount)) } }

    // MARK: One restore

    private func run(_ path: String) async -> Result<RestoredSnapshot, RestoreError> {
        logger.notice("Restoring a snapshot", metadata: ["path": "\(path)"])
        let threads = NIOThreadPool(numberOfThreads: 1)
        threads.start()
        let result: Result<RestoredSnapshot, RestoreError>
        do throws(RestoreError) {
            result = .success(try await verify(path, on: threads))
        } catch { result = .failure(error) }
        try? await threads.shutdownGracefully()
        switch result {
        case .success(let restored):
            change { progress in
                progress.state = .done(entry: restored.entry)
                progress.hasPausedLifecycle = restored.file.hasPausedLifecycle
            }
            if restored.file.hasPausedLifecycle {
                logger.warning("Lifecycle is paused after a restore; check the rules, then run `rustfs-admin lifecycle resume`")
            }
            logger.notice(
                "A snapshot was restored",
                metadata: ["path": "\(path)", "id": "\(restored.file.end.id)", "entry": "\(restored.entry)"])
        case .failure(let error):
            change { $0.state = .failed(error) }
            logger.error("Failed to restore a snapshot", metadata: ["path": "\(path)", "error": "\(error)"])
        }
        return result
    }

    private func verify(_ path: String, on threads: NIOThreadPool) async throws(RestoreError) -> RestoredSnapshot {
        let (fileSystem, keyValuePath) = (fileSystem, keyValuePath)
        let file = try await blocking(threads) { () throws(BackupError) in
            // Of this thread alone, on Linux, and of those that it starts to check the records.
            _ = setpriority(Int32(PRIO_PROCESS.rawValue), 0, 10)
            return try OpenedBackup(opening: path, fileSystem: fileSystem)
        }
        change { progress in
            progress.id = file.end.id
            progress.byteCount = file.header.fileByteCount
        }
        let status = await node.status()
        let needed = max(ClusterVersion.restores.rawValue, file.header.stateVersion)
        guard status.version >= needed else { throw .version(status.version, needed: needed) }
        guard file.header.index <= status.applied.index else {
            throw .younger(path: path, index: file.header.index, applied: status.applied.index)
        }
        let state = try await blocking(threads) { [self] () throws(BackupError) in
            try file.verify { did($0) }
            // Twice: beside the state, and as the next one.
            try BackupError.requireSpace(2 * file.header.storeByteCount, at: keyValuePath, fileSystem)
            return try ExportedState(of: file, besideStoreAt: keyValuePath, fileSystem: fileSystem)
        }
        let result: Result<RestoredSnapshot, RestoreError>
        do throws(RestoreError) {
            result = .success(try await restore(file, state, on: threads))
        } catch { result = .failure(error) }
        _ = await threads.runBlocking { state.remove() }
        return try result.get()
    }

    private func restore(
        _ file: OpenedBackup, _ state: ExportedState, on threads: NIOThreadPool
    ) async throws(RestoreError) -> RestoredSnapshot {
        var summary = file.summary
        summary.hasPausedLifecycle = try await blocking(threads) { () throws(BackupError) in try state.hasLifecycleRules() }
        let id = RestoreID(high: .random(in: .min ... .max), low: .random(in: .min ... .max))
        let claim = try await takeClaim(on: state, for: id, on: threads)
        var mayBeReplaced = false
        var attempt = RestoreAttempt(id, in: await node.bodies.members())
        var result = Result<UInt64, RestoreError>.failure(.stopped)
        steps: while let step = attempt.step {
            switch step {
            case .propose(let change):
                let outcome = await propose(change)
                attempt.proposed(outcome)
                if case .cancel = change {
                    if attempt.step == step, await !waitToRetry(outcome) { break steps }
                } else {
                    result = Self.entry(of: outcome)
                }
                if case .replace = change {
                    mayBeReplaced = if case .failure(.refused) = result { false } else { true }
                }
            case .prepare:
                do throws(RestoreError) { try await prepare(file, state, &attempt, on: threads) } catch {
                    result = .failure(error)
                    attempt.failed()
                }
            case .discard(let ids):
                node.bodies.discardEverywhere(ids)
                node.bodies.ledger.discarded(ids)
                attempt.discarded()
            }
        }
        if !mayBeReplaced { await claim?.drop(logger) }
        if case .failure(.refused(let refusal)) = result, refusal.code == .objectLocked {
            // The log does not say which version was locked meanwhile.
            try await checkLocks(file, state, on: threads)
        }
        return RestoredSnapshot(file: summary, entry: try result.get())
    }

    private func attachedEngine() throws(RestoreError) -> ReplicatedEngine {
        guard let engine = state.withLock({ $0.engine }) else { throw .stopped }
        return engine
    }

    private func takeClaim(
        on saved: ExportedState, for id: RestoreID, on threads: NIOThreadPool
    ) async throws(RestoreError) -> StateClaim? {
        let settings = try attachedEngine().outside.settings
        let claim = try await blocking(threads) { () throws(BackupError) in
            try StateClaim.of(saved.snapshot, for: .restoredState(lineage: id.lineage), settings)
        }
        do throws(BackupError) { _ = try await claim?.take() } catch {
            await claim?.drop(logger)
            throw Task.isCancelled ? .stopped : .file(error)
        }
        return claim
    }

    /// - Throws: `.locked`.
    private func checkLocks(_ file: OpenedBackup, _ saved: ExportedState, on threads: NIOThreadPool) async throws(RestoreError)
    {
        let engine = try attachedEngine()
        let view: EngineView
        do throws(EngineError) { view = try await engine.view(.linearizable) } catch { throw .refused(error) }
        let passed = engine.passedMilliseconds
        let found = await threads.runBlocking { () -> Result<LockConflict?, MetadataReadError> in
            Result { () throws(MetadataReadError) in
                try LockConflict.first(replacing: view.snapshot, with: saved.snapshot, passed: passed)
            }
        }
        switch found {
        case .success(let conflict)?: if let conflict { throw .locked(path: file.path, conflict) }
        case .failure(.failed(let error))?: throw .refused(error)
        case .failure(.needsDisk)?: preconditionFailure("the search may read the disk")
        case nil: throw .stopped
        }
    }

    /// - Returns: false: the server is stopping, and its next start ends the preparation.
    private func waitToRetry(_ outcome: ProposalOutcome) async -> Bool {
        if state.withLock({ $0.isClosed }) { return false }
        logger.warning("The end of the restore is not committed yet; retrying", metadata: ["outcome": "\(outcome)"])
        // The task may be cancelled, which must not hurry this.
        await Task { try? await Task.sleep(for: .seconds(Self.cancelRetrySeconds)) }.value
        return true
    }

    private func propose(_ step: RestoreStep) async -> ProposalOutcome {
        let node = node
        let milliseconds = if case .replace = step { Self.replaceMilliseconds } else { Self.stepMilliseconds }
        return await withCheckedContinuation { caller in
            node.propose(step.encoded(), kind: .restore, level: .majority, timeoutMilliseconds: milliseconds) {
                caller.resume(returning: $0)
            }
        }
    }

    private static func entry(of outcome: ProposalOutcome) -> Result<UInt64, RestoreError> {
        switch (outcome, outcome.result) {
        case (.committed(let index, .change(.success)), _): return .success(index.rawValue)
        case (.committed(_, .change(.failure(let error))), _), (.refused, .failure(let error)): return .failure(.refused(error))
        case (.unknown, .failure(let error)): return .failure(.unknown(error))
        case (.committed, _), (.accepted, _), (.refused, _), (.unknown, _):
            preconditionFailure("a step of a restore is one change, committed or not")
        }
    }

    private func prepare(
        _ file: OpenedBackup, _ state: ExportedState, _ attempt: inout RestoreAttempt, on threads: NIOThreadPool
    ) async throws(RestoreError) {
        enter(.comparing, byteCount: file.header.figures.bodyBytes)
        try await checkLocks(file, state, on: threads)
        let missing = try await countMissing(of: state, &attempt, on: threads, progress: did)
        if missing.bodies > 0, !file.header.hasBodies {
            let absent = try await countMissing(of: state, &attempt, exceptMovedOut: true, on: threads)
            guard absent.bodies == 0 else { throw .absent(path: file.path, bodies: absent.bodies, bytes: absent.bytes) }
        }
        enter(.sending, byteCount: missing.bytes + file.stateByteCount)
        if missing.bodies > 0 { try await sendBodies(of: file, state, &attempt, on: threads) }
        let body = try await sendState(of: file, &attempt, on: threads)
        // What was sent counts only on members that say that they delete nothing.
        let leftCount = missing.bodies > 0 ? try await countMissing(of: state, &attempt, on: threads).bodies : 0
        guard leftCount == 0, try await missingBodies(of: [body.id], &attempt).isEmpty else {
            throw .refused(EngineError(.unavailable, "too few members have received the data that the snapshot needs"))
        }
        if Task.isCancelled { throw .stopped }
        enter(.applying)
        attempt.prepared(
            body, snapshot: file.end.digest, index: LogIndex(file.header.index), digest: file.header.digest)
    }

    // MARK: Bodies

    /// Visits the bodies that the saved state names, in order, and says whether a quorum has each.
    private func forEachBody(
        of saved: ExportedState, _ attempt: inout RestoreAttempt, on threads: NIOThreadPool,
        _ visit: (StoredBody, _ isMissing: Bool) async throws(RestoreError) -> Void
    ) async throws(RestoreError) {
        let count = state.withLock { $0.pageBodyCount }
        var last: BodyID?
        while true {
            let page = try await blocking(threads) { [last] () throws(BackupError) in
                try saved.bodies(after: last, countMax: count)
            }
            if page.isEmpty { return }
            let missing = Set(try await missingBodies(of: page.map(\.id), &attempt))
            if Task.isCancelled { throw .stopped }
            for body in page { try await visit(body, missing.contains(body.id)) }
            last = page.last?.id
        }
    }

    private func countMissing(
        of state: ExportedState, _ attempt: inout RestoreAttempt, exceptMovedOut: Bool = false, on threads: NIOThreadPool,
        progress: (Int) -> Void = { _ in }
    ) async throws(RestoreError) -> (bodies: UInt64, bytes: UInt64) {
        var (bodies, bytes): (UInt64, UInt64) = (0, 0)
        try await forEachBody(of: state, &attempt, on: threads) { body, isMissing async throws(RestoreError) in
            if isMissing, exceptMovedOut, try await outsideCopy(of: body) != nil { return }
            if isMissing { (bodies, bytes) = (bodies + 1, bytes + body.length) }
            progress(Int(clamping: body.length))
        }
        return (bodies, bytes)
    }

    /// Where a body is that was local in the saved state, if it has moved out since.
    private func outsideCopy(of body: StoredBody) async throws(RestoreError) -> OutsideCopy? {
        let outside = try attachedEngine().outside
        do throws(EngineError) { return try await outside.location(of: body.id, .eventual)?.copy } catch {
            throw .refused(error)
        }
    }

    /// - Returns: those that no quorum has.
    private func missingBodies(of ids: [BodyID], _ attempt: inout RestoreAttempt) async throws(RestoreError) -> [BodyID] {
        let answers = await node.bodies.holdings(ids, of: attempt.members, for: attempt.id, within: Self.memberMilliseconds)
        let missing = attempt.heard(answers, about: ids)
        guard !attempt.hasTooManyHolders else {
            throw .refused(
                EngineError(.unavailable, "the bodies are on too many different sets of members; wait for repairs"))
        }
        return missing
    }

    /// Reads a file's sections on a thread.
    private final class Sections: Sendable {
        private let sections: Mutex<BackupSections>

        init(of file: OpenedBackup) { sections = Mutex(BackupSections(of: file)) }

        func next() throws(BackupError) -> BackupSections.Section? {
            try sections.withLock { sections throws(BackupError) in try sections.next() }
        }

        func read() throws(BackupError) -> [UInt8]? {
            try sections.withLock { sections throws(BackupError) in try sections.read() }
        }
    }

    /// The file has its bodies in the same order as the state, so it is read once.
    private func sendBodies(
        of file: OpenedBackup, _ state: ExportedState, _ attempt: inout RestoreAttempt, on threads: NIOThreadPool
    ) async throws(RestoreError) {
        let sections = Sections(of: file)
        let read = { [self] () async throws(RestoreError) -> [UInt8]? in
            if Task.isCancelled { throw .stopped }
            return try await blocking(threads) { () throws(BackupError) in try sections.read() }
        }
        var sent: [BodyID] = []
        defer { attempt.sent = sent }
        try await forEachBody(of: state, &attempt, on: threads) { body, isMissing async throws(RestoreError) in
            guard isMissing else { return }
            if sent.count < Self.discardCountMax { sent.append(body.id) }
            guard file.header.hasBodies else { return try await sendMovedOut(body, for: file) }
            while let section = try await blocking(threads, { () throws(BackupError) in try sections.next() }) {
                if section == .body(body) {
                    _ = try await send(copyOf: body.id, read)
                    return
                }
                while try await read() != nil {}
            }
            throw .file(.damaged(path: file.path, reason: "it lacks bodies that its state refers to"))
        }
    }

    private func sendMovedOut(_ body: StoredBody, for file: OpenedBackup) async throws(RestoreError) {
        guard let source = try await outsideCopy(of: body) else {
            throw .absent(path: file.path, bodies: 1, bytes: body.length)
        }
        let reader = try attachedEngine().outside.makeReader(of: source)
        var offset: UInt64 = 0
        _ = try await send(copyOf: body.id) { () async throws(RestoreError) -> [UInt8]? in
            guard offset < body.length else { return nil }
            let count = Int(min(UInt64(Self.chunkByteCount), body.length - offset))
            do throws(BodyStoreError) {
                let piece = try await reader.read(body, at: offset, maxByteCount: count)
                offset += UInt64(piece.readableBytes)
                return Array(piece.readableBytesView)
            } catch {
                throw .file(.outsideStore(reason: "a body that has moved out cannot be read: \(error.reported.detail)"))
            }
        }
    }

    private func sendState(
        of file: OpenedBackup, _ attempt: inout RestoreAttempt, on threads: NIOThreadPool
    ) async throws(RestoreError) -> StoredBody {
        var offset: UInt64 = 0
        let body = try await send(copyOf: nil) { [self] () async throws(RestoreError) in
            let (place, count) = (offset, Int(min(UInt64(Self.chunkByteCount), file.stateByteCount - offset)))
            guard count > 0 else { return nil }
            let bytes = try await blocking(threads) { () throws(BackupError) in try file.bytes(at: place, byteCount: count) }
            guard bytes.count == count else {
                throw .file(.cutShort(path: file.path, byteCount: place, expected: file.header.fileByteCount))
            }
            offset += UInt64(count)
            return bytes
        }
        // First, because it is the largest and a member takes only so many ids to discard.
        attempt.sent.insert(body.id, at: 0)
        return body
    }

    /// - Parameter id: nil: a new body.
    private func send(
        copyOf id: BodyID?, _ read: () async throws(RestoreError) -> [UInt8]?
    ) async throws(RestoreError) -> StoredBody {
        let writer: any ObjectBodyWriter
        do throws(EngineError) { writer = try await bodies.makeWriter(restoring: id) } catch { throw .refused(error) }
        do throws(RestoreError) {
            while let bytes = try await read() {
                if Task.isCancelled { throw .stopped }
                do throws(EngineError) { try await writer.write(ByteBuffer(bytes: bytes)) } catch { throw .refused(error) }
                did(bytes.count)
            }
            do throws(EngineError) { return try await writer.finish() } catch { throw .refused(error) }
        } catch {
            await writer.abort()
            throw error
        }
    }

    private func blocking<Value: Sendable>(
        _ threads: NIOThreadPool, _ work: @escaping @Sendable () throws(BackupError) -> Value
    ) async throws(RestoreError) -> Value {
        do throws(BackupError) { return try await BackupError.blocking(on: threads, work) } catch {
            if case .stopped = error { throw .stopped }
            throw .file(error)
        }
    }
}
