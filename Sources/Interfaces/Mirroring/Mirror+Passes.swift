import Crypto
import Engines
import Logging
import MetadataState
import Migration
import NIOHTTP1
import S3Requests
import Synchronization
import TextFormats

/// The comparison of listings that copies what the change feed has not brought.
extension Mirror {
    /// The cursor that holds the mark (see `MirrorState`).
    private struct Mark {
        /// Nil: the state has no history yet, by which a mark could be told from one that a restore has brought.
        let name: String?
        var revision: UInt64?
        var savedAt = ContinuousClock.now
    }

    private static let retryPause = Duration.seconds(2)
    private static let markPause = Duration.seconds(60)

    var passWorker: Worker {
        let schedule = WorkerSchedule(every: .milliseconds(500), on: .leader, retry: .seconds(1)...Self.retryPause)
        return Worker("mirror-comparisons/\(settings.name)", schedule, unit: "keys", state: Mark?.none) {
            [self] mark, context in
            guard let pass = state.withLock({ $0.beginPass(now: now) }) else {
                if let revision = state.withLock({ $0.followedMark }),
                    mark?.savedAt.duration(to: .now) ?? .zero > Self.markPause
                {
                    try await save(revision, in: &mark)
                }
                return .idle
            }
            do {
                try await run(pass, &mark, context)
                return .idle
            } catch {
                state.withLock { $0.abandonPass() }
                report(error, to: context)
                return .retry
            }
        }
    }

    private func report(_ error: any Error, to context: WorkerContext) {
        guard context.isActive else { return }
        let text = Self.text(of: error)
        context.fail(text)
        let wasFailing = state.withLock { state in
            defer { state.passFails(text, now: now) }
            return state.isFailing
        }
        if !wasFailing { logger.warning("A mirror is failing; it will retry", metadata: ["mirror": "\(settings.name)"]) }
    }

    private func run(_ pass: MirrorState.Pass, _ mark: inout Mark?, _ context: WorkerContext) async throws {
        mark = try await loadMark()
        let settled = mark?.revision
        let revision = try await engine.scan(.eventual) { reader throws(MetadataReadError) in
            try reader.metadata.sessionTicket()
        }
        if settled == nil { state.withLock { $0.passIsBehind(now: now) } }
        var pairs = try await KeyPairs(self)
        let found = Mutex((extraCount: UInt64(0), isWhole: true))
        try await inParallel(max(1, settings.concurrency / 2)) {
            try await outlastingOutages(context) { try await pairs.next() }
        } work: { [self] pair in
            do {
                if try await outlastingOutages(context, { try await compare(pair, settled: settled, context) }) {
                    found.withLock { $0.extraCount += 1 }
                }
            } catch  where context.isActive {
                // One key must not hold up the others.
                state.withLock { $0.settle(pair.sides.key, obstacle: Self.text(of: error), now: now) }
                found.withLock { $0.isWhole = false }
            }
            state.withLock { $0.passAdvances() }
            context.advance(by: 1)
            context.succeed()
        }
        let (extraCount, isWhole) = found.withLock { $0 }
        if isWhole { try await save(revision, in: &mark) }
        state.withLock { $0.end(pass, extraCount: extraCount, isWhole: isWhole, now: now) }
    }

    /// - Returns: whether only the target has an object of this key.
    private func compare(_ pair: KeyPairs.Pair, settled: UInt64?, _ context: WorkerContext) async throws -> Bool {
        let key = pair.sides.key
        if !pair.ours.isEmpty {
            let isSettled =
                pair.ours.allSatisfy { $0.revision <= settled ?? 0 } && state.withLock { $0.obstacle(of: key) } == nil
            let (copyable, obstacle) = try await pair.sides.copyable(pair.ours)
            if isSettled, pair.looksCopied(copyable) {
                state.withLock { $0.settle(key, obstacle: obstacle, now: now) }
            } else if try await update(key, for: .comparison(isSettled: isSettled), index: nil, progress: context.advance),
                state.withLock({ $0.obstacle(of: key) }) == nil
            {
                state.withLock { $0.passIsBehind(now: now) }
            }
        }
        return try await pair.isExtra() && !(settings.copiesDeletions && !pair.ours.isEmpty)
    }

    /// Repeats it for as long as the target is down, so that a long pass need not begin anew, and then twice more.
    private func outlastingOutages<Value>(_ context: WorkerContext, _ body: () async throws -> Value) async throws -> Value {
        var attemptCount = 0
        while true {
            guard context.isActive else { throw CancellationError() }
            do { return try await body() } catch {
                report(error, to: context)
                if (error as? MigrationError)?.isTransient != true, (error as? MigrationError)?.status != 412 { throw error }
                let probe = S3Client.Request(method: .HEAD, bucket: settings.toBucket)
                var isUp = false
                if let client = try? await target().client {
                    do { isUp = try await client.send(probe).body.isEmpty } catch {
                        isUp = (error as? MigrationError)?.isTransient == false
                    }
                }
                if isUp { attemptCount += 1 }
                if attemptCount > 2 { throw error }
            }
            try await Task.sleep(for: Self.retryPause)
        }
    }

    // MARK: The mark

    /// Also removes the marks of other histories and settings.
    private func loadMark() async throws(EngineError) -> Mark {
        let history = try await engine.listChanges(ListChanges(after: nil, maxChanges: 0, read: .linearizable)).history
        let basis = "\(history) \(settings.bucket) \(settings.url) \(settings.toBucket) \(settings.prefix)"
        let prefix = "mirror-marks/\(settings.name)/"
        let name = prefix + Hexadecimal.encode(SHA256.hash(data: Array(basis.utf8)).prefix(8)).text
        var mark = Mark(name: history == 0 ? nil : name)
        for (found, position) in try await engine.cursors(read: .eventual) where found.hasPrefix(prefix) {
            if found == mark.name {
                mark.revision = position.index
            } else {
                try await engine.write(SetCursor(name: found, position: nil))
            }
        }
        return mark
    }

    private func save(_ revision: UInt64, in mark: inout Mark?) async throws(EngineError) {
        guard let name = mark?.name, revision > mark?.revision ?? 0 else { return }
        try await engine.write(SetCursor(name: name, position: CommitPosition(index: revision, offset: 0)))
        mark = Mark(name: name, revision: revision)
    }
}
