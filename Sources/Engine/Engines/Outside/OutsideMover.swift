import BodyIdentity
import KeyValueStore
package import Logging
import Maintenance
import MetadataState
import Synchronization

/// Drains the move queue, and advances the bucket jobs that fill it. It runs on every node, and acts on the one in charge.
///
/// The queue and the jobs are in the replicated state, so a successor carries on. Two movers at once only waste work.
package final class OutsideMover: Sendable {
    /// What this process has done. The pending moves are counted in the replicated state.
    package struct Figures: Sendable {
        package var movedCount: UInt64 = 0
        package var movedByteCount: UInt64 = 0
        package var failureCount: UInt64 = 0
        /// Bodies that wait for another attempt.
        package var failingCount = 0
        /// Why one of those failed.
        package var problem: String?
    }

    private static let pause = Duration.milliseconds(250)
    /// Searching the queue takes at most a twentieth of the time.
    private static let searchRest = 20

    let engine: any CoordinatedEngine
    let counted = Mutex(Figures())
    /// For each store, the last copy that it took but then failed to serve.
    let unread = Mutex<[String: (body: StoredBody, copy: OutsideCopy, time: ContinuousClock.Instant)]>([:])
    private let logger: Logger
    private let clock: any WorkerClock
    private let start: ContinuousClock.Instant
    /// The lanes that are running.
    private let lanes = Mutex<[MoveLane.Route: (failingCount: Int, problem: String?)]>([:])

    package init(_ engine: any CoordinatedEngine, logger: Logger) {
        (self.engine, self.logger) = (engine, logger)
        (clock, start) = (engine.workers.clock, engine.workers.clock.now)
    }

    package var figures: Figures {
        var figures = counted.withLock { $0 }
        let failing = lanes.withLock { $0.values.filter { $0.failingCount > 0 } }
        figures.failingCount = failing.reduce(0) { $0 + $1.failingCount }
        figures.problem = failing.compactMap { $0.problem }.min()
        return figures
    }

    /// A step lasts until the queue is empty, because the lanes run concurrently and each has its own pace.
    package var worker: Worker {
        let schedule = WorkerSchedule(every: Self.pause * (engine.outside.settings.stores.isEmpty ? 8 : 1), on: .leader)
        return Worker("outside-moves", schedule, unit: "bytes") { [self] context in
            if hasWork { await runLanes(context) }
            return .idle
        }
    }

    private var state: OutsideState? { (try? engine.publication.view())?.outside }
    private var now: UInt64 { UInt64(start.duration(to: clock.now) / .milliseconds(1)) }

    private var hasWork: Bool {
        guard let state, !Task.isCancelled else { return false }
        return (state.moves.count > 0 || state.jobCount > 0) && engine.isInCharge
    }

    /// Starts a lane for each route that occurs in the queue.
    private func runLanes(_ context: WorkerContext) async {
        await withDiscardingTaskGroup { group in
            group.addTask { await self.advanceJobs(context) }
            var cursor: BodyMove?
            // The queue empties before its last move is counted, so lanes end by themselves.
            while hasWork || lanes.withLock({ !$0.isEmpty }) && context.isActive {
                let begin = clock.now
                let page = await read { [cursor] reader throws(MetadataReadError) in
                    try reader.metadata.routedMoves(after: cursor)
                }
                for route in Set((page ?? []).map { $0.route }) where lanes.withLock({ $0[route] == nil }) {
                    lanes.withLock { $0[route] = (0, nil) }
                    group.addTask { await self.drain(route, context) }
                }
                cursor = page?.last?.move
                try? await clock.sleep(for: cursor == nil ? Self.pause : restTime(since: begin, times: Self.searchRest))
            }
            group.cancelAll()
        }
    }

    private func drain(_ route: MoveLane.Route, _ context: WorkerContext) async {
        defer { lanes.withLock { $0[route] = nil } }
        var lane = MoveLane(route)
        var problem: String?
        var nextWarning = clock.now
        while !lane.isFinished, !Task.isCancelled {
            let begin = clock.now
            let step = await read { [lane, now] reader throws(MetadataReadError) -> (MoveLane, [BodyMove]) in
                var lane = lane
                let batch = try lane.nextBatch(reader.metadata, now: now)
                return (lane, batch)
            }
            guard let (next, batch) = step else { continue }
            lane = next
            let failures = await perform(batch)
            if Task.isCancelled { return }
            lane.finished(batch, failures: failures, now: now)
            if let (id, error) = failures.first {
                counted.withLock { $0.failureCount += UInt64(failures.count) }
                let text =
                    "the body \(id) did not move from \(route.source ?? "local") to \(route.target ?? "local"): \(error.detail)"
                problem = text
                context.fail(text)
                if nextWarning <= clock.now {
                    nextWarning = clock.now + .seconds(60)
                    logger.warning(
                        "A move failed; will retry", metadata: ["error": "\(text)", "failing": "\(lane.failingCount)"])
                }
            }
            lanes.withLock { $0[route] = (lane.failingCount, problem) }
            if !batch.isEmpty, figures.failingCount == 0 { context.succeed() }
            let rest = batch.isEmpty ? restTime(since: begin, times: Self.searchRest) : .zero
            try? await clock.sleep(for: max(rest, .milliseconds(lane.restMilliseconds)))
        }
    }

    /// The buckets take turns, a page each. Clients' writes wait while a page is applied, hence the rests.
    private func advanceJobs(_ context: WorkerContext) async {
        while !Task.isCancelled {
            var hasMore = false
            if state?.jobCount ?? 0 > 0 {
                let placements = await read { reader throws(MetadataReadError) in try reader.metadata.placements() }
                for placement in placements ?? [] where placement.job != nil && !Task.isCancelled {
                    let begin = clock.now
                    // An engine that cannot write says so itself.
                    let reply = try? await engine.writeUntilCancelled(OutsideChange.advanceJob(bucket: placement.bucket))
                    if reply == 1 { hasMore = true }
                    if reply != nil { context.advance() }
                    try? await clock.sleep(for: restTime(since: begin, times: 4))
                }
            }
            if !hasMore { try? await clock.sleep(for: Self.pause) }
        }
    }

    private func restTime(since begin: ContinuousClock.Instant, times factor: Int) -> Duration {
        min(begin.duration(to: clock.now) * factor, .seconds(1))
    }

    /// Returns nil, after a pause, if the state cannot be read.
    func read<Value: Sendable>(_ body: @escaping @Sendable (EngineReader) throws(MetadataReadError) -> Value) async -> Value? {
        do throws(EngineError) { return try await engine.scan(.eventual, body) } catch {
            WorkerContext.current?.fail("\(error)")
            if error.code != .unavailable { logger.warning("The move queue cannot be read", metadata: ["error": "\(error)"]) }
            try? await clock.sleep(for: .seconds(5))
            return nil
        }
    }
}
