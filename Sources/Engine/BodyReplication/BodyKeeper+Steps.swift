import BodyIdentity
import Engines
import KeyValueStore
import Logging
import MetadataState
import NIOCore
import ObjectDataStore
import Raft
import ReplicaCore
import Synchronization

/// The steps that the ledger asks for, one after the other.
extension BodyKeeper {
    private static let batchCount = 1_000

    /// A body that is being fetched.
    private struct Copy {
        let writer: ObjectDataWriter
        var pacer: Pacer
        var tableChecksum: UInt32 = 0
    }

    /// What one pass over the orphans leaves to the next.
    private struct OrphanPasses {
        /// Nil before the first.
        var history: OrphanHistory?
        /// The ledger's count when the last one began.
        var replacementCount = 0
        /// The explained orphans as the disk has them; nil: it may have others.
        var saved: Set<BodyID>?
    }

    func keep() async {
        var copy: Copy?
        var passes = OrphanPasses()
        for await _ in ledger.wakeUps {
            while !Task.isCancelled, let step = ledger.withState({ $0.nextStep(at: BootClock.now) }) {
                let result = await perform(step, &copy, &passes)
                ledger.withState { $0.finished(result, at: BootClock.now) }
            }
        }
        await copy?.writer.abort()
    }

    private func perform(_ step: BodyStep, _ copy: inout Copy?, _ passes: inout OrphanPasses) async -> BodyStepResult {
        do {
            switch step {
            case .report(let report): onReport(report)
            case .findFiles(let bodies):
                let present = try await store.contains(bodies.map(\.id))
                return .missing(zip(bodies, present).filter { !$0.1 }.map(\.0))
            case .findReferences(let ids, _): return .lengths(try await lengths(of: ids))
            case .delete(let ids): lifetimes.release(ids)
            case .verify(let body):
                var pacer = Pacer(bytesPerSecond: nil)
                await verify(body, &pacer)
            case .listReferences(let last):
                let (bodies, index) = try await references(after: last)
                return .references(bodies, index)
            case .listOrphans: return try await listOrphans(&passes)
            case .abandon(let ids):
                guard await abandon(ids) else { return .failed }
                counts.withLock { $0.abandonedBodies += UInt64(ids.count) }
                logger.info("deleting the bodies of uploads that never completed", metadata: ["count": "\(ids.count)"])
            case .fetch(let body, let offset, let peer): return try await fetch(body, at: offset, from: peer, &copy)
            case .store(let body): try await store(body, &copy)
            }
            return .done
        } catch {
            await copy?.writer.abort()
            copy = nil
            tell(error, at: step)
            return .failed
        }
    }

    private func tell(_ error: any Error, at step: BodyStep) {
        switch (step, error) {
        case (_, is CancellationError), (_, ObjectDataStoreError.closed): break
        case (.fetch(let body, _, _), _), (.store(let body), _):
            // What was released meanwhile no node has.
            guard ledger.withState({ $0.missing[body.id] != nil }) else { return }
            logger.warning("failed to fetch a body", metadata: ["body": "\(body.id)", "error": "\(error)"])
        default: logger.error("failed to compare the bodies with the state", metadata: ["error": "\(error)"])
        }
    }

    // MARK: References and files

    /// The next bodies that the newest view refers to, in the order of their ids, and the last entry that it shows.
    func references(after last: BodyID?) async throws -> (bodies: [StoredBody], index: LogIndex) {
        try await reading { view in
            // The key itself is excluded: no id has a byte more.
            let start = last.map { KeySchema.body($0) + [0] }
            let cursor = try view.snapshot.makeCursor(in: KeySchema.bodies, from: start, to: nil, tier: .all)
            try cursor.seekToFirst()
            var bodies: [StoredBody] = []
            while cursor.isValid, bodies.count < Self.batchCount {
                let id = cursor.withKey { KeySchema.bodyID(in: $0) }
                let reference: Result<BodyReference, RecordDamage> = cursor.withValue { value in
                    do throws(RecordDamage) { return .success(try BodyReference.decode(value)) } catch {
                        return .failure(error)
                    }
                }
                guard let id else { throw RecordDamage("BodyReference", "its key is malformed") }
                bodies.append(StoredBody(id: id, length: try reference.get().length))
                try cursor.next()
            }
            return (bodies, LogIndex(view.applied.index))
        }
    }

    /// How long each body is by the newest view, or by a restore that some replica has not applied yet; nil without a reference.
    private func lengths(of ids: [BodyID]) async throws -> [UInt64?] {
        try await reading { view in
            let files = try RestoreState(of: view.snapshot).unsettled.map(\.file)
            return try ids.map { id in
                let reference = try StoredRecords.read(
                    view.snapshot, KeySchema.body(id), in: KeySchema.bodies, BodyReference.decode)
                return reference?.length ?? files.first { $0.id == id }?.length
            }
        }
    }

    private func listOrphans(_ passes: inout OrphanPasses) async throws -> BodyStepResult {
        let replacementCount = ledger.replacementCount
        let (isRestoring, index) = try await reading {
            (try RestoreState(of: $0.snapshot).preparation != nil, $0.applied.index)
        }
        var orphans: [BodyID] = []
        var bodyCount = 0
        for directory in try await store.directories() {
            try Task.checkCancellation()
            let ids = try await store.bodies(in: directory)
            bodyCount += ids.count
            orphans += zip(ids, try await lengths(of: ids)).filter { $0.1 == nil }.map(\.0)
        }
        let missingCount = ledger.withState { $0.missing.count }
        if missingCount > 0 || !orphans.isEmpty {
            logger.info(
                "bodies were compared with the state",
                metadata: ["missing": "\(missingCount)", "orphaned": "\(orphans.count)"])
        }
        let isHeld = try await store.isHolding()
        let wasReplaced = try await store.wasReplaced(upTo: index)
        let isExpected = isRestoring || wasReplaced || passes.replacementCount != ledger.replacementCount
        var history = passes.history ?? OrphanHistory()
        if passes.history == nil, !isHeld { history = OrphanHistory(explained: try await store.loadExplained()) }
        let unexplainedCount = history.found(orphans, isExpected: isExpected, isHeld: isHeld)
        (passes.history, passes.replacementCount) = (history, replacementCount)
        if wasReplaced { passes.saved = nil }
        let isAllowed = try await store.mayDelete(orphanCount: unexplainedCount, of: bodyCount)
        if isAllowed, !OrphanLimit.isPlausible(orphanCount: unexplainedCount, bodyCount: bodyCount) {
            passes.history?.explainAll()
        }
        if let explained = passes.history?.explained, explained != passes.saved {
            passes.saved = try await store.saveExplained(explained, upTo: index) ? explained : nil
        }
        // Orphans that are held back are kept as they are during a restore: their grace time runs, and none is abandoned.
        return .orphans(orphans, isRestoring: isRestoring || !isAllowed)
    }

    /// Reads the newest view where that may block. - Throws: what the store throws; `CancellationError` when the node is stopping.
    private func reading<Value: Sendable>(
        _ read: @escaping @Sendable (EngineView) throws -> Value
    ) async throws -> Value {
        let publication = publication
        let result: Result<Value, any Error>? = await threads.runBlocking { Result { try read(try publication.view()) } }
        guard let result else { throw CancellationError() }
        return try result.get()
    }

    // MARK: Fetching

    private func fetch(
        _ body: StoredBody, at offset: UInt64, from peer: NodeID?, _ copy: inout Copy?
    ) async throws -> BodyStepResult {
        if offset == 0 {
            guard await hasSpace() else { return .noSpace }
            copy = Copy(
                writer: try await store.makeWriter(for: body.id), pacer: Pacer(bytesPerSecond: settings.repairBytesPerSecond))
        }
        let count = Int(min(UInt64(BodyMessage.readByteCountMax), body.length - offset))
        let (answer, from) = try await exchange.fetch(body.id, at: offset, byteCount: count, preferring: peer)
        guard answer.length == body.length, offset == 0 || answer.tableChecksum == copy?.tableChecksum else {
            throw BodyFailure.damaged
        }
        copy?.tableChecksum = answer.tableChecksum
        try await copy?.writer.write(answer.bytes)
        try await copy?.pacer.spend(answer.bytes.readableBytes)
        return .piece(byteCount: UInt64(answer.bytes.readableBytes), from: from)
    }

    private func store(_ body: StoredBody, _ copy: inout Copy?) async throws {
        guard let fetched = copy else { preconditionFailure("nothing was fetched") }
        _ = try await fetched.writer.finish(expectingTableChecksum: fetched.tableChecksum)
        copy = nil
        counts.withLock { counts in
            counts.repairedBodies += 1
            counts.repairedBytes += body.length
        }
    }

    private func hasSpace() async -> Bool {
        var failure: EngineError?
        do throws(EngineError) { try await exchange.checkSpace() } catch { failure = error }
        let isNew = lacksSpace.withLock { lacksSpace in
            defer { lacksSpace = failure != nil }
            return !lacksSpace
        }
        guard let failure else { return true }
        if isNew {
            logger.warning("this node is missing bodies and has no space for them", metadata: ["error": "\(failure)"])
        }
        return false
    }
}
