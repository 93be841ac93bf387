import Engines
import Logging
import MetadataState
import Migration
import NIOHTTP1
import S3Requests
import Synchronization

/// The comparison of listings that copies what the change feed has not brought.
extension Mirror {
    private static let retryPause = Duration.seconds(2)
    /// A late write can still spoil the copy of a version that is so close to the mark. Revisions count microseconds.
    private static let recentMicroseconds: UInt64 = 600_000_000
    private static let markPause = Duration.seconds(60)

    var passWorker: Worker {
        let schedule = WorkerSchedule(every: .milliseconds(500), on: .leader, retry: .seconds(1)...Self.retryPause)
        return Worker("mirror-comparisons/\(settings.name)", schedule, unit: "keys", state: MirrorMark?.none) {
            [self] mark, context in
            guard let pass = state.withLock({ $0.beginPass(now: now) }) else {
                if let revision = state.withLock({ $0.markToSave }),
                    mark?.savedAt.duration(to: .now) ?? .zero > Self.markPause
                {
                    try await mark?.save(revision, engine)
                }
                return .idle
            }
            let stateID = engine.stateID
            do {
                try await run(pass, &mark, in: stateID, context)
                return .idle
            } catch {
                state.withLock { $0.abandonPass() }
                if engine.stateID == stateID { report(error, to: context) }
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

    /// A restore ends it, because the mark and the floor say nothing about another state.
    private func run(_ pass: MirrorState.Pass, _ kept: inout MirrorMark?, in stateID: UInt64, _ context: WorkerContext)
        async throws
    {
        let mark = try await MirrorMark(of: settings, engine)
        let settled = [mark.saved, mark.name == kept?.name ? pass.mark : nil].compactMap { $0 }.max()
            .map { $0 - min($0, Self.recentMicroseconds) }
        kept = mark
        if settled == nil { state.withLock { $0.passIsBehind(now: now) } }
        var pairs = try await KeyPairs(self)
        let found = Mutex((extraCount: UInt64(0), hasFailed: false))
        try await inParallel(max(1, settings.concurrency / 2)) {
            let pair = try await outlastingOutages(context) { try await pairs.next() }
            guard engine.stateID == stateID else { throw EngineError.superseded }
            return pair
        } work: { [self] pair in
            do {
                if try await outlastingOutages(
                    context, { try await compare(pair, settled: settled, floor: mark.floor, in: stateID, context) })
                {
                    found.withLock { $0.extraCount += 1 }
                }
                state.withLock { $0.passAdvances() }
                context.succeed()
            } catch  where context.isActive && engine.stateID == stateID {
                // One key must not hold up the others.
                let revision = pair.ours.lazy.map(\.revision).filter { $0 > settled ?? 0 }.min()
                state.withLock { $0.settle(pair.sides.key, obstacle: Self.text(of: error), hiddenFrom: revision, now: now) }
                found.withLock { $0.hasFailed = true }
            }
            context.advance(by: 1)
        }
        let (extraCount, hasFailed) = found.withLock { $0 }
        let revision = state.withLock { state in
            state.end(pass, upTo: mark.lastRevision, extraCount: extraCount, hasFailed: hasFailed, now: now)
            return state.limiting(mark.lastRevision)
        }
        // If that fails, the next leader only asks the target about more objects.
        try? await kept?.save(revision, engine)
    }

    /// - Returns: whether only the target has an object of this key.
    private func compare(_ pair: KeyPairs.Pair, settled: UInt64?, floor: UInt64, in stateID: UInt64, _ context: WorkerContext)
        async throws -> Bool
    {
        let key = pair.sides.key
        if !pair.ours.isEmpty {
            let isSettled = pair.ours.allSatisfy { $0.revision <= settled ?? 0 } && !state.withLock { $0.isInDoubt(key) }
            let (copyable, obstacle) = try await pair.sides.copyable(pair.ours)
            let cause = KeyCause.comparison(.init(isSettled: isSettled, isListed: !pair.theirs.isEmpty, floor: floor))
            if isSettled, pair.looksCopied(copyable) {
                state.withLock { $0.settle(key, obstacle: obstacle, now: now) }
            } else if try await update(key, for: cause, in: stateID, index: nil, progress: context.advance),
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
                if error as? EngineError == .superseded { throw error }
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
}
