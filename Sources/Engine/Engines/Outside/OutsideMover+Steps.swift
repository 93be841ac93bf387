import BodyIdentity
import KeyValueStore
import Maintenance
import MetadataState
import NIOCore
import Synchronization

/// Performs the steps of `MoveAttempt`.
extension OutsideMover {
    /// Bodies that one lane copies at a time. They share the memory for segments with clients' uploads.
    private static let copyCountMax = 4
    private static let pieceByteCount = 1 << 20

    /// - Returns: the failures of the moves that are still wanted.
    func perform(_ batch: [BodyMove]) async -> [BodyID: EngineError] {
        var failures: [BodyID: EngineError] = [:]
        var attempts: [MoveAttempt] = []
        await withTaskGroup(of: (MoveAttempt, EngineError?).self) { group in
            var waiting = batch[...]
            var freeCount = Self.copyCountMax
            while true {
                while freeCount > 0, !Task.isCancelled, let move = waiting.popFirst() {
                    freeCount -= 1
                    group.addTask {
                        var attempt = MoveAttempt(move)
                        do throws(EngineError) { try await self.copy(&attempt) } catch { return (attempt, error) }
                        return (attempt, nil)
                    }
                }
                guard let (attempt, failure) = await group.next() else { break }
                freeCount += 1
                if let failure { failures[attempt.move.body.id] = failure } else { attempts.append(attempt) }
            }
        }
        // What is left are moves back, which take their steps together.
        while !attempts.isEmpty, !Task.isCancelled {
            attempts = await propose(attempts, &failures)
            attempts = await confirm(attempts, &failures)
        }
        let failed = batch.filter { failures[$0.body.id] != nil }
        if failed.isEmpty { return [:] }
        let overtaken = await read { reader throws(MetadataReadError) -> [BodyMove] in
            var found: [BodyMove] = []
            for move in failed where try reader.metadata.move(of: move.body.id, for: move.user)?.target != move.target {
                found.append(move)
            }
            return found
        }
        for move in overtaken ?? [] {
            failures[move.body.id] = nil
            if move.target == .local, move.user == nil { engine.outside.ownFiles.abandonReturn(of: [move.body.id]) }
        }
        return failures
    }

    /// Writes the body to its target. Unless the body itself moves back, it also completes the move.
    private func copy(_ attempt: inout MoveAttempt) async throws(EngineError) {
        let (body, outside) = (attempt.move.body, engine.outside)
        let source = engine.makeBodyReader(for: .backup)
        // Nothing is reserved for a body that cannot be read at all.
        var bytes = try await piece(of: body, at: 0, from: source)
        let writer: any ObjectBodyWriter
        var reserved: OutsideCopy?
        var written = body
        if let store = attempt.move.target.store {
            try await requireReads(from: store)
            let made: OutsideWriter
            if attempt.move.user == nil {
                made = try await engine.makeBodyWriter(copying: body.id, to: store)
            } else {
                made = try await engine.makeBodyWriter(replacing: body, in: store)
            }
            writer = made
            reserved = made.copy
        } else if attempt.move.user != nil {
            writer = try await engine.bodies.makeWriter(expecting: body.length)
        } else {
            writer = try await outside.ownFiles.makeWriter(returning: body.id)
        }
        do throws(EngineError) {
            var offset: UInt64 = 0
            while offset < body.length {
                offset += UInt64(bytes.readableBytes)
                try await writer.write(bytes)
                bytes = try await piece(of: body, at: offset, from: source)
            }
            let receipt = try await writer.finish()
            written = receipt.body
            attempt.copied(to: reserved, as: receipt)
            if case .readBack(let copy) = attempt.step {
                let reader = outside.makeReader(of: copy)
                offset = 0
                while offset < body.length {
                    offset += UInt64(try await piece(of: written, at: offset, from: reader).readableBytes)
                }
                attempt.verified()
                // The entry gives up the source. Small bodies that move within a second share one look at the rules.
                try await outside.store(named: copy.store).requireSuitableBucket(ageMax: .seconds(1))
                var failures: [BodyID: EngineError] = [:]
                attempt = await propose([attempt], &failures).first ?? attempt
                if let failure = failures[body.id] { throw failure }
            }
        } catch {
            if case .readBack(let copy) = attempt.step {
                unread.withLock { [written] in $0[copy.store] = (written, copy, .now) }
            }
            // This is safe after an unknown outcome too, because it leaves a copy alone that the state has named.
            await writer.abort()
            throw error
        }
        guard case .replace(let request) = attempt.step else { return }
        // As for a client's put, the engine discards the new body if the write fails for certain.
        try await engine.writeUntilCancelled(request)
        attempt.applied(reply: 0)
        count(body)
    }

    private func count(_ moved: StoredBody) {
        WorkerContext.current?.advance(by: moved.length)
        counted.withLock {
            $0.movedCount += 1
            $0.movedByteCount += moved.length
        }
    }

    /// Nothing more is uploaded to a store while it fails reads. The hour keeps one bad key from stopping all moves for good.
    private func requireReads(from store: String) async throws(EngineError) {
        guard let last = unread.withLock({ $0[store] }), last.time.duration(to: .now) < .seconds(3600) else { return }
        do throws(BodyStoreError) {
            _ = try await engine.outside.makeReader(of: last.copy).read(last.body, at: 0, maxByteCount: 1)
        } catch {
            // The copy has probably been deleted. A store that says so is serving reads again.
            guard error.isLoss else { throw error.reported }
        }
        unread.withLock { $0[store] = nil }
    }

    /// Empty at the body's end.
    private func piece(of body: StoredBody, at offset: UInt64, from reader: any StoredBodyReader) async throws(EngineError)
        -> ByteBuffer
    {
        if Task.isCancelled { throw EngineError(.unavailable, "the mover is stopping") }
        WorkerContext.current?.advance()
        guard offset < body.length else { return ByteBuffer() }
        do throws(BodyStoreError) {
            return try await reader.read(body, at: offset, maxByteCount: Self.pieceByteCount)
        } catch { throw error.reported }
    }

    /// Puts the attempts' changes into one entry. - Returns: those whose change was applied.
    private func propose(_ attempts: [MoveAttempt], _ failures: inout [BodyID: EngineError]) async -> [MoveAttempt] {
        var (due, changes) = ([MoveAttempt](), [MetadataChange]())
        for attempt in attempts {
            guard case .propose(let request) = attempt.step else { continue }
            due.append(attempt)
            changes.append(request.change)
        }
        if due.isEmpty { return [] }
        var advanced: [MoveAttempt] = []
        for (var attempt, result) in zip(due, await write(changes)) {
            switch result {
            case .failure(let error): failures[attempt.move.body.id] = error
            case .success(let reply):
                attempt.applied(reply: OutsideChange.unwrap(reply))
                advanced.append(attempt)
                if attempt.step == .done { count(attempt.move.body) }
            }
        }
        return advanced
    }

    /// Stops waiting when the task is cancelled, so that a node without a quorum closes at once.
    private func write(_ changes: [MetadataChange]) async -> [Result<MetadataReply, EngineError>] {
        let (outcomes, caller) = AsyncStream.makeStream(of: Result<MetadataOutcome?, EngineError>.self)
        engine.write(.batchOps(changes), consistency: .strong) { outcome in
            caller.yield(outcome)
            caller.finish()
        }
        var failure = EngineError(.unknownOutcome, "the mover is stopping")
        for await outcome in outcomes {
            if case .success(.batch(let results)?) = outcome { return results }
            if case .failure(let error) = outcome { failure = error }
        }
        return Array(repeating: .failure(failure), count: changes.count)
    }

    /// - Returns: the attempts whose files a quorum has confirmed.
    private func confirm(_ attempts: [MoveAttempt], _ failures: inout [BodyID: EngineError]) async -> [MoveAttempt] {
        var (due, newest) = ([MoveAttempt](), UInt64(0))
        for attempt in attempts {
            guard case .confirm(let index) = attempt.step else { continue }
            due.append(attempt)
            newest = max(newest, index)
        }
        if due.isEmpty { return [] }
        let answers = await engine.outside.ownFiles.findKeepers(of: due.map(\.move.body.id), asOf: newest)
        var advanced: [MoveAttempt] = []
        for (var attempt, holders) in zip(due, answers) {
            guard let holders else {
                failures[attempt.move.body.id] = EngineError(.unavailable, "too few nodes have confirmed its file")
                continue
            }
            attempt.confirmed(by: holders)
            advanced.append(attempt)
        }
        return advanced
    }
}
