import Backup
import BodyIdentity
import BodyReplication
package import Engines
package import FileAccess
import Glibc
import KeyValueStore
package import Logging
package import MetadataState
import NIOPosix
import Raft
import ReplicaCore
import Synchronization

/// Replaces the state of the running cluster or single node by that of a snapshot file on this node, one at a time.
///
/// ```
///   verify ─► begin (no file is deleted from here on) ─► proof ─► send bodies ─► keep revocations, send the state ─► replace
///               └── any failure: cancel, and drop the claim; nothing has changed
/// ```
///
/// The members' room is checked before the file is verified, before the bodies are sent, and before `replace`.
///
/// What blocks runs on a thread of its own, with low priority. Bodies are handled a page at a time.
package final class SnapshotRestorer: Sendable {
    private struct State {
        var progress: RestoreProgress?
        var task: Task<Result<RestoredSnapshot, RestoreError>, Never>?
        var isClosed = false
        var pageBodyCount = 0
        var skipsLost = false
        var makeKeyProbe: @Sendable () -> (any KeyProbe)? = { nil }
        var merger: (any AccessMerger)?
        var engine: @Sendable () -> (any CoordinatedEngine)? = { nil }
    }

    private static let cancelRetrySeconds = 1

    private let target: any RestoreTarget
    package let keyValuePath: String
    package let fileSystem: any FileSystem
    private let logger: Logger
    private let state = Mutex(State())

    init(_ target: any RestoreTarget, keyValuePath: String, fileSystem: any FileSystem, logger: Logger) {
        self.target = target
        self.keyValuePath = keyValuePath
        self.fileSystem = fileSystem
        self.logger = logger
    }

    /// Close it before the engine.
    package convenience init(_ engine: LocalEngine, logger: Logger) {
        self.init(
            SingleNodeTarget(engine: engine), keyValuePath: engine.keyValuePath, fileSystem: engine.fileSystem, logger: logger)
        state.withLock { $0.engine = { engine } }
    }

    /// Before the first restore. The engine knows which versions are locked, and until when.
    func attach(to engine: ReplicatedEngine) { state.withLock { $0.engine = { [weak engine] in engine } } }

    /// Each restore makes its own probe. Without one, the keys of encrypted objects stay untried.
    package func tryKeys(with make: @escaping @Sendable () -> (any KeyProbe)?) { state.withLock { $0.makeKeyProbe = make } }

    /// Without one, a restore leaves all users, keys and policies as they are.
    package func mergeAccess(with merger: any AccessMerger) { state.withLock { $0.merger = merger } }

    /// Of the one that began last; nil: none has.
    package var progress: RestoreProgress? { state.withLock { $0.progress } }

    /// Begins.
    ///
    /// - Parameters:
    ///   - base: the path of the full backup, if the file is differential.
    ///   - skipsLost: objects that no place has are given up, and those whose keys are missing are listed.
    ///   - pageBodyCount: bodies that the members are asked about at once; nil: as many as a message takes.
    /// - Throws: `.busy`, `.stopped`.
    @discardableResult
    package func start(
        _ path: String, base: String? = nil, skipsLost: Bool = false, pageBodyCount: Int? = nil
    ) throws(RestoreError) -> Task<Result<RestoredSnapshot, RestoreError>, Never> {
        try state.withLock { state throws(RestoreError) in
            if state.isClosed { throw .stopped }
            if let progress = state.progress, case .running = progress.state { throw .busy(path: progress.path) }
            state.progress = RestoreProgress(path: path, base: base)
            state.pageBodyCount = pageBodyCount ?? BodyMessage.holdsCountMax
            state.skipsLost = skipsLost
            let task = Task { await run(path, base) }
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
    package func close() async {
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

    private func run(_ path: String, _ basePath: String?) async -> Result<RestoredSnapshot, RestoreError> {
        logger.notice("Restoring a snapshot", metadata: ["path": "\(path)"])
        let threads = NIOThreadPool(numberOfThreads: 1)
        threads.start()
        let result: Result<RestoredSnapshot, RestoreError>
        do throws(RestoreError) {
            result = .success(try await verify(path, basePath, on: threads))
        } catch { result = .failure(error) }
        try? await threads.shutdownGracefully()
        switch result {
        case .success(let restored):
            change { progress in
                progress.state = .done(entry: restored.entry)
                progress.hasPausedLifecycle = restored.file.hasPausedLifecycle
                (progress.lost, progress.findings) = (restored.file.lost, restored.file.findings)
                progress.revocations = restored.revocations
            }
            if !restored.revocations.isEmpty {
                logger.warning(
                    "The restore has kept changes of access that were made since the snapshot",
                    metadata: ["count": "\(restored.revocations.count)"])
            }
            let (lost, keyless) = (restored.file.lost.count, restored.file.findings.keyless.count)
            if lost + keyless > 0 {
                logger.warning(
                    "Some objects of the snapshot are unreadable", metadata: ["lost": "\(lost)", "keyless": "\(keyless)"])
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

    private func verify(
        _ path: String, _ basePath: String?, on threads: NIOThreadPool
    ) async throws(RestoreError) -> RestoredSnapshot {
        let (fileSystem, keyValuePath) = (fileSystem, keyValuePath)
        let file = try await blocking(threads) { () throws(BackupError) in
            // Of this thread alone, on Linux, and of those that it starts to check the records.
            _ = setpriority(Int32(PRIO_PROCESS.rawValue), 0, 10)
            return try OpenedBackup(opening: path, fileSystem: fileSystem)
        }
        let base = try await blocking(threads) { () throws(BackupError) -> OpenedBackup? in
            var base: OpenedBackup?
            if let basePath { base = try OpenedBackup(opening: basePath, fileSystem: fileSystem) }
            try file.requirePair(with: base)
            return base
        }
        change { progress in
            progress.id = file.end.id
            progress.byteCount = file.header.fileByteCount + (base?.header.fileByteCount ?? 0)
        }
        try await requireVersion(for: file)
        let (own, keepers, byteCount) = (target.ownID, await target.members().members, file.stateByteCount)
        try await target.requireRoom { member in
            NodeRoom.Need(
                stateByteCount: byteCount, bodyByteCount: member == own || keepers.contains(member) ? byteCount : 0,
                copyByteCount: member == own ? byteCount : 0)
        }
        let skipsLost = self.state.withLock { $0.skipsLost }
        let (state, damaged) = try await blocking(threads) { [self] () throws(BackupError) in
            var damaged = try file.verify(skipsDamage: skipsLost) { did($0) }
            if let base { damaged.formUnion(try base.verify(skipsDamage: skipsLost) { did($0) }) }
            return (try ExportedState(of: file, besideStoreAt: keyValuePath, isWritable: true, fileSystem: fileSystem), damaged)
        }
        let result: Result<RestoredSnapshot, RestoreError>
        do throws(RestoreError) {
            result = .success(try await restore(file, base, state, damaged: damaged, on: threads))
        } catch { result = .failure(error) }
        _ = await threads.runBlocking { state.remove() }
        return try result.get()
    }

    private func requireVersion(for file: OpenedBackup) async throws(RestoreError) {
        guard file.header.index <= IndexShift.restoredIndexMax else {
            throw .refused(EngineError(.invalidArgument, "the snapshot's index, \(file.header.index), is impossibly high"))
        }
        // This also waits until a new cluster has agreed on its version.
        let isAhead = try await file.header.index > runningView().applied.index
        let needed = max(file.header.stateVersion, isAhead ? ClusterVersion.safeDefaults.rawValue : 0)
        let version = await target.standing().version.rawValue
        guard version >= needed else { throw .version(version, needed: needed) }
    }

    private func restore(
        _ file: OpenedBackup, _ base: OpenedBackup?, _ state: ExportedState, damaged: Set<BodyID>, on threads: NIOThreadPool
    ) async throws(RestoreError) -> RestoredSnapshot {
        var summary = file.summary
        summary.hasPausedLifecycle = try await blocking(threads) { () throws(BackupError) in try state.hasLifecycleRules() }
        let id = RestoreID(high: .random(in: .min ... .max), low: .random(in: .min ... .max))
        let skipsLost = self.state.withLock { $0.skipsLost }
        var proof: RestoreProof?
        var (mayBeReplaced, isAmended, revocations) = (false, false, [Revocation]())
        var attempt = RestoreAttempt(id, in: await target.members())
        var result = Result<UInt64, RestoreError>.failure(.stopped)
        steps: while let step = attempt.step {
            switch step {
            case .propose(let change):
                let outcome = await target.perform(change, restoring: state)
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
                do throws(RestoreError) {
                    let sender = RestoreSender(
                        target: target, saved: state, pageBodyCount: self.state.withLock { $0.pageBodyCount },
                        threads: threads, enter: { self.enter($0, byteCount: $1) }, did: { self.did($0) })
                    if proof == nil {
                        proof = try await prove(file, state, damaged: damaged, &attempt, &summary, on: threads)
                        try await sender.prepareBodies(file, base, damaged: damaged, &attempt)
                        let running = try await runningView()
                        isAmended = try await blocking(threads) { () throws(BackupError) in
                            try state.leaveRevisionGap(replacing: running)
                        }
                    }
                    let isAlone = await target.pauseIfAlone()
                    if isAlone {
                        // No log has watched for new locks.
                        let locked = try await checkLocks(file, state, excusing: skipsLost ? proof : nil, on: threads)
                        let listed = Set(summary.lost)
                        summary.lost += locked.filter { !listed.contains($0) }
                    }
                    // As late as possible, because the next change of access makes it necessary again.
                    let (kept, index) = try await keepAccess(in: state, of: file, on: threads)
                    isAmended = isAmended || proof?.isAmended == true || !kept.amendments.isEmpty
                    let listed = Set(revocations)
                    revocations += kept.revocations.filter { !listed.contains($0) }
                    var byteCount = file.stateByteCount
                    if isAlone {
                        attempt.preparedAlone()
                    } else {
                        byteCount = try await sender.prepareState(file, isAmended: isAmended, accessIndex: index, &attempt)
                        _ = await threads.runBlocking { [fileSystem] in state.discardRepacked(fileSystem) }
                    }
                    // The upload and the unpacked copy stay, because the log may ask for another round.
                    try await target.requireRoom { _ in NodeRoom.Need(stateByteCount: byteCount) }
                    if Task.isCancelled { throw RestoreError.stopped }
                    enter(.applying)
                } catch {
                    result = .failure(error)
                    attempt.failed()
                }
            case .discard(let ids):
                target.discard(ids)
                attempt.discarded()
            }
        }
        if !mayBeReplaced { await proof?.abandon() }
        if case .failure(.refused(let refusal)) = result, refusal.code == .objectLocked, summary.lost.isEmpty {
            // The log does not say which version was locked meanwhile.
            _ = try await checkLocks(file, state, excusing: nil, on: threads)
        }
        return RestoredSnapshot(file: summary, entry: try result.get(), revocations: revocations)
    }

    /// - Returns: also the `StateReplacement.accessIndex`.
    private func keepAccess(
        in saved: ExportedState, of file: OpenedBackup, on threads: NIOThreadPool
    ) async throws(RestoreError) -> (KeptAccess, LogIndex) {
        let (version, cluster) = await target.standing()
        let (view, merger) = (try await runningView(), state.withLock { $0.merger })
        let kept = try await blocking(threads) { () throws(BackupError) in
            let isOriginal = try BackupError.records { () throws(MetadataStoreFailure) in
                try RestoreState.isOriginal(view.snapshot)
            }
            return try saved.keepAccess(of: view, restoring: file, cluster: cluster.map { ($0, isOriginal) }, merger: merger)
        }
        return (kept, version >= .safeDefaults ? max(LogIndex(1), target.entry(of: view)) : .zero)
    }

    private func attachedEngine() throws(RestoreError) -> any CoordinatedEngine {
        guard let engine = state.withLock({ $0.engine })() else { throw .stopped }
        return engine
    }

    private func runningView() async throws(RestoreError) -> EngineView {
        let engine = try attachedEngine()
        do throws(EngineError) { return try await engine.view(.linearizable) } catch { throw .refused(error) }
    }

    /// If it fails, it takes back what it has put into outside stores.
    private func prove(
        _ file: OpenedBackup, _ saved: ExportedState, damaged: Set<BodyID>, _ attempt: inout RestoreAttempt,
        _ summary: inout BackupFile, on threads: NIOThreadPool
    ) async throws(RestoreError) -> RestoreProof {
        let stores = file.header.outside?.stores ?? []
        enter(.comparing, byteCount: stores.reduce(file.header.figures.bodyBytes) { $0 &+ $1.bodies.bytes })
        let engine = try attachedEngine()
        let (skipsLost, keys, pageCount) = state.withLock { ($0.skipsLost, $0.makeKeyProbe, $0.pageBodyCount) }
        let cluster = RestoringCluster(engine, target, attempt)
        defer { attempt = cluster.attempt }
        var proof: RestoreProof
        do throws(BackupError) {
            proof = try await RestoreProof(
                of: file, in: saved.store, as: attempt.id.lineage, replacing: cluster, skipsLost: skipsLost,
                engine.outside.settings, threads: threads, logger: logger)
        } catch { throw RestoreError(error) }
        proof.pageCount = pageCount
        do throws(RestoreError) {
            var locked = try await checkLocks(file, saved, excusing: skipsLost ? proof : nil, on: threads)
            do throws(BackupError) { try await proof.claim() } catch { throw RestoreError(error) }
            do throws(BackupError) { try await proof.run(damaged: damaged, keys: keys, progress: did) } catch {
                throw RestoreError(error)
            }
            // The proof may have given up locked versions, and a lost body may have come back meanwhile.
            if skipsLost { locked = try await checkLocks(file, saved, excusing: proof, on: threads) }
            if !proof.lost.isEmpty || !locked.isEmpty {
                do throws(BackupError) { try await proof.claimLosses() } catch { throw RestoreError(error) }
            }
            let listed = Set(proof.lost)
            (summary.lost, summary.findings) = (proof.lost + locked.filter { !listed.contains($0) }, proof.findings)
            return proof
        } catch {
            await proof.abandon()
            throw error
        }
    }

    /// - Parameter proof: with it, a locked version may be removed if one of its bodies is lost.
    /// - Returns: those versions.
    /// - Throws: `.locked`.
    private func checkLocks(
        _ file: OpenedBackup, _ saved: ExportedState, excusing proof: RestoreProof?, on threads: NIOThreadPool
    ) async throws(RestoreError) -> [LostObject] {
        let view = try await runningView()
        let passed = try attachedEngine().passedMilliseconds
        func requireLost(_ conflicts: [LockConflict], isFinal: Bool) async throws(RestoreError) {
            let lost: Set<BodyID>
            do throws(BackupError) {
                lost =
                    try await proof?.lostBodies(among: conflicts.flatMap(\.bodies), in: view.snapshot, isFinal: isFinal) ?? []
            } catch { throw RestoreError(error) }
            if let conflict = conflicts.first(where: { $0.reason != .missing || lost.isDisjoint(with: $0.bodies) }) {
                throw .locked(path: file.path, conflict)
            }
        }
        var (excused, last) = ([LockConflict](), LockConflict?.none)
        while true {
            last = try await blocking(threads) { [last] () throws(BackupError) in
                do throws(MetadataReadError) {
                    return try LockConflict.first(
                        replacing: view.snapshot, with: saved.store.makeSnapshot(), passed: passed, after: last)
                } catch {
                    guard case .failed(let failure) = error else { preconditionFailure("the search may read the disk") }
                    throw .cluster(failure)
                }
            }
            guard let conflict = last else { break }
            try await requireLost([conflict], isFinal: false)
            excused.append(conflict)
        }
        if !excused.isEmpty { try await requireLost(excused, isFinal: true) }
        return excused.map(\.object)
    }

    /// - Returns: false: the server is stopping, and its next start ends the preparation.
    private func waitToRetry(_ outcome: ProposalOutcome) async -> Bool {
        if state.withLock({ $0.isClosed }) { return false }
        logger.warning("The end of the restore is not committed yet; retrying", metadata: ["outcome": "\(outcome)"])
        // The task may be cancelled, which must not hurry this.
        await Task { try? await Task.sleep(for: .seconds(Self.cancelRetrySeconds)) }.value
        return true
    }

    private static func entry(of outcome: ProposalOutcome) -> Result<UInt64, RestoreError> {
        switch (outcome, outcome.result) {
        case (.committed(let index, .change(.success)), _): return .success(index.rawValue)
        case (.committed(_, .change(.failure(let error))), _) where error.code == .unknownOutcome:
            return .failure(.unknown(error))
        case (.committed(_, .change(.failure(let error))), _), (.refused, .failure(let error)): return .failure(.refused(error))
        case (.unknown, .failure(let error)): return .failure(.unknown(error))
        case (.committed, _), (.accepted, _), (.refused, _), (.unknown, _):
            preconditionFailure("a step of a restore is one change, committed or not")
        }
    }

    private func blocking<Value: Sendable>(
        _ threads: NIOThreadPool, _ work: @escaping @Sendable () throws(BackupError) -> Value
    ) async throws(RestoreError) -> Value {
        do throws(BackupError) { return try await BackupError.blocking(on: threads, work) } catch {
            throw RestoreError(error)
        }
    }
}
