import BodyCore
import BodyIdentity
import Engines
import KeyValueStore
import Logging
import MetadataState
import ObjectDataStore
import Raft
import ReplicaCore
import Synchronization

/// The steps that the ledger asks for, one after the other.
extension BodyKeeper {
    static let batchCount = 1_000

    /// The ledger decides when a failed step is due again.
    var repairWorker: Worker {
        let schedule = WorkerSchedule(every: .milliseconds(settings.tickMilliseconds), wakeUps: (ledger.wakeUps, ledger.wake))
        return Worker("body-repair", schedule, unit: "bytes", state: OrphanPasses()) { [self] passes, _ in
            guard let step = ledger.withState({ $0.nextStep(at: now) }) else {
                return ledger.withState { $0.missingCount > 0 || $0.report == .unknown } ? .notDue : .idle
            }
            let result = await perform(step, &passes)
            ledger.withState { $0.finished(result, at: now) }
            if case .findReferences(_, .loss) = step, ledger.withState({ $0.report == .unknown }) {
                logger.warning("the file of a body has disappeared; looking for all others")
            }
            return .again
        }
    }

    private func perform(_ step: BodyStep, _ passes: inout OrphanPasses) async -> BodyStepResult {
        do {
            switch step {
            case .report(let report): onReport(.bodies(report))
            case .findFiles(let bodies):
                let present = try await store.contains(bodies.map(\.id))
                return .missing(zip(bodies, present).filter { !$0.1 }.map(\.0))
            case .findReferences(let ids, .fetch):
                // A damaged file of a lost body may have been listed as missing.
                let areLost = try await reading { view in
                    try ids.map { try MetadataReader(view.snapshot, tier: .all).isLost($0) }
                }
                return .lengths(zip(areLost, try await lengths(of: ids)).map { $0 ? nil : $1 })
            case .findReferences(let ids, _): return .lengths(try await lengths(of: ids))
            case .delete(let ids): lifetimes.release(ids)
            case .verify(let body):
                do throws(ObjectDataStoreError) {
                    guard try await verify(body, ByteRateLimiter(bytesPerSecond: nil)) else { return .missing([body]) }
                } catch {
                    guard case .tooManyOpenFiles = error else { throw error }
                    try await clock.sleep(for: .milliseconds(100))
                    ledger.withState { $0.suspect(body.id) }
                }
            case .listReferences(let last):
                let (bodies, index) = try await references(after: last)
                return .references(bodies, index)
            case .listOrphans(let isFirst): return try await listOrphans(isFirst: isFirst, &passes)
            case .abandon(let ids):
                guard await commit(.abandonBodies(ids), []) else {
                    WorkerContext.current?.fail("the deletion of orphaned bodies could not be committed")
                    return .failed
                }
                counts.withLock { $0.abandonedBodies += UInt64(ids.count) }
                logger.info("deleting the bodies of uploads that never completed", metadata: ["count": "\(ids.count)"])
            case .fetch(let bodies): return await fetch(bodies)
            }
            return .done
        } catch {
            if !Self.isStop(error) {
                WorkerContext.current?.fail("\(error)")
                logger.error("failed to compare the bodies with the state", metadata: ["error": "\(error)"])
            }
            return .failed
        }
    }

    static func isStop(_ error: any Error) -> Bool {
        // Installing a snapshot closes the old store under its readers.
        if case MetadataReadError.failed(let failure) = error, failure.code == .unavailable { return true }
        return if case ObjectDataStoreError.closed = error { true } else { error is CancellationError }
    }

    // MARK: References and files

    /// The next local bodies that the newest view refers to, in the order of their ids, and an entry that it shows. Lost ones are
    /// left out.
    func references(after last: BodyID?) async throws -> (bodies: [StoredBody], index: LogIndex) {
        let page = try await scrubber.references.page(after: last)
        let shift = try await reading { try RestoreState(of: $0.snapshot).shift }
        return (page.bodies, shift.entry(reaching: page.index))
    }

    /// How long each body is by the newest view, or by a restore that some replica has not applied yet; nil unless it is local.
    func lengths(of ids: [BodyID]) async throws -> [UInt64?] {
        try await reading { view in
            let files = try RestoreState(of: view.snapshot).unsettled.map(\.file)
            return try ids.map { id in
                let reference = try StoredRecords.read(
                    view.snapshot, KeySchema.body(id), in: KeySchema.bodies, BodyReference.decode)
                if let reference, reference.isLocal { return reference.length }
                return files.first { $0.id == id }?.length
            }
        }
    }

    /// Reads the newest view where that may block. - Throws: what the store throws; `CancellationError` when the node is stopping.
    func reading<Value: Sendable>(
        _ read: @escaping @Sendable (EngineView) throws -> Value
    ) async throws -> Value {
        let publication = publication
        let result: Result<Value, any Error>? = await threads.runBlocking { Result { try read(try publication.view()) } }
        guard let result else { throw CancellationError() }
        return try result.get()
    }
}
