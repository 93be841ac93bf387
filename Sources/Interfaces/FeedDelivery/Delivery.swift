import Engines
import MetadataState

/// The way of one target through the change feed: does what its `DeliveryQueue` decides.
struct Delivery<Target: FeedConsumer> {
    private typealias Queue = DeliveryQueue<Target.Event>

    /// Between two writes of the position while events flow.
    private static var savePause: Duration { .seconds(3) }
    /// The same while the target hears of nothing. The next leader must find the position in a feed that keeps only 30 seconds.
    private static var idleSavePause: Duration { .seconds(15) }
    /// For as long it waits for a change at once.
    private static var waitMilliseconds: UInt64 { 1000 }

    private var target: Target
    private let engine: any CoordinatedEngine
    private let context: WorkerContext
    /// Holds at most one for each message in flight, one for the feed and one tick.
    private let signals = AsyncStream<DeliverySignal>.makeStream()
    private var queue: Queue
    private var saved: SavedProgress
    /// 0: there has been no change yet.
    private var history: UInt64
    private var inFlight: [Int: (message: Queue.Message, task: Task<Result<Duration, DeliveryProblem>, Never>)] = [:]
    private var messageCount = 0
    private var isFeedDue = false
    private var isTicking = false
    private var hasWarned = false
    private var savedAt: ContinuousClock.Instant?
    /// How long after `savedAt` the progress is due to be saved. Nil: nothing has happened since.
    private var saveDelay: Duration?

    init(to target: Target, from engine: some CoordinatedEngine, _ context: WorkerContext) async throws(EngineError) {
        // With it, all that the node before has written is here.
        let feed = try await engine.listChanges(
            ListChanges(after: nil, maxChanges: target.canCatchUp ? 0 : 1, read: .linearizable))
        let saved = try await SavedProgress(
            of: target.workerName, history: target.cursorID(of: feed.history), start: feed.beginning, engine)
        (self.target, self.engine, self.context) = (target, engine, context)
        self.saved = saved
        history = feed.history
        queue = Queue(from: saved.progress, limits: target.limits)
        target.note(.began)
        signals.continuation.yield(.feed)
    }

    /// Waits for changes, and returns when none of their events is pending.
    ///
    /// - Throws: what the engine throws. Begin anew then.
    mutating func step() async throws(EngineError) -> Worker.Next {
        if queue.isEmpty { context.markIdle() }
        for await signal in signals.stream {
            switch signal {
            case .feed: isFeedDue = true
            case .answer(let number): await finish(number)
            case .tick: try await tick()
            }
            if isFeedDue, queue.hasRoom { try await read() }
            // Another node may have taken over meanwhile.
            while context.isActive, let message = queue.next() { send(message) }
            if !isTicking, !queue.isEmpty { startTick() }
            await saveIfDue()
            if queue.isEmpty || !context.isActive { break }
        }
        if queue.isEmpty {
            target.note(.idle)
            noteRecovery()
            context.succeed()
        }
        return .again
    }

    // MARK: The feed

    private mutating func read() async throws(EngineError) {
        isFeedDue = false
        let (engine, signal, position) = (self.engine, signals.continuation, queue.readPosition)
        do throws(EngineError) {
            let page = try await engine.listChanges(ListChanges(after: position, history: history, read: .eventual))
            history = page.history
            let events = try await target.events(in: page, after: position)
            queue.add(events, upTo: page.end)
            context.advance()
            if !page.changes.isEmpty { saveDelay = saveDelay ?? Self.idleSavePause }
            if page.isLast {
                let (index, milliseconds, pause) = (page.end.index, Self.waitMilliseconds, target.limits.readPause)
                Task { @concurrent [clock = context.clock] in
                    if pause > .zero { try? await clock.sleep(for: pause) }
                    await engine.awaitChange(after: index, milliseconds: milliseconds)
                    signal.yield(.feed)
                }
                return
            }
        } catch {
            guard error.code == .changesExpired else { throw error }
            let beginning = try await oldestChange().beginning
            queue.add([], upTo: beginning)
            noteGap(after: position)
        }
        signal.yield(.feed)
    }

    private func oldestChange() async throws(EngineError) -> ListChangesPage {
        try await engine.listChanges(ListChanges(after: nil, history: history, maxChanges: 1, read: .eventual))
    }

    private mutating func noteGap(after position: CommitPosition) {
        target.note(.gap(after: position))
        saveDelay = Self.savePause
    }

    // MARK: Time

    private mutating func startTick() {
        isTicking = true
        let (clock, pause, signal) = (context.clock, Queue.tickPause, signals.continuation)
        Task { @concurrent in
            try? await clock.sleep(for: pause)
            signal.yield(.tick)
        }
    }

    private mutating func tick() async throws(EngineError) {
        isTicking = false
        guard !queue.isEmpty else { return }
        let oldest = try await oldestChange()
        if queue.expire(upTo: oldest.beginning) > 0 { noteGap(after: oldest.beginning) }
        queue.tick()
        target.note(.waiting(since: queue.oldestTimestamp, keptSince: oldest.changes.first?.record.timestamp))
        noteRecovery()
    }

    // MARK: Messages

    private mutating func send(_ message: Queue.Message) {
        messageCount += 1
        let (target, clock, number, signal) = (self.target, context.clock, messageCount, signals.continuation)
        let records = message.events
        let task = Task { @concurrent () -> Result<Duration, DeliveryProblem> in
            defer { signal.yield(.answer(number)) }
            let start = clock.now
            do throws(DeliveryProblem) { try await target.take(records) } catch { return .failure(error) }
            return .success(start.duration(to: clock.now))
        }
        inFlight[number] = (message, task)
    }

    private mutating func finish(_ number: Int) async {
        guard let sent = inFlight.removeValue(forKey: number) else { return }
        switch await sent.task.value {
        case .success(let time):
            queue.accept(sent.message, isSlow: time > target.limits.timeout / 3)
            saveDelay = Self.savePause
            let count = sent.message.events.count
            context.advance(by: count)
            context.succeed()
            target.note(.delivered(count: count))
        case .failure(let problem):
            queue.fail(sent.message)
            saveDelay = Self.savePause
            context.fail("\(problem)")
            target.note(.failed(problem, at: sent.message.position, isFirst: !hasWarned))
            hasWarned = true
        }
    }

    private mutating func noteRecovery() {
        guard hasWarned, !queue.hasFailures else { return }
        hasWarned = false
        target.note(.recovered)
    }

    // MARK: The position

    private mutating func saveIfDue() async {
        guard let saveDelay, context.isActive else { return }
        if let savedAt, savedAt.duration(to: context.clock.now) < saveDelay { return }
        await save()
    }

    private mutating func save() async {
        savedAt = context.clock.now
        let (progress, history, engine) = (
            queue.progress(since: saved.progress.position), target.cursorID(of: self.history), self.engine
        )
        // If it fails, it is tried again. Until then a change of the leader repeats more.
        do throws(EngineError) { try await saved.save(progress, history: history, engine) } catch { return }
        saveDelay = nil
    }

    /// Waits for the answers and saves the position when the node stops, so that the next leader repeats little.
    mutating func leave() async {
        if target.canCatchUp { for sent in inFlight.values { sent.task.cancel() } }
        for number in Array(inFlight.keys) { await finish(number) }
        if saveDelay == Self.savePause { await save() }
    }
}

private enum DeliverySignal: Sendable {
    /// It may have more changes.
    case feed
    /// To the message with this number.
    case answer(Int)
    case tick
}

extension FeedConsumer {
    /// After a promotion, the target may know later changes than the feed has. One that can catch up is not told the last ones again.
    fileprivate func cursorID(of history: UInt64) -> UInt64 { canCatchUp ? history : ChangeHistory.root(of: history) }
}

extension ListChangesPage {
    /// Of the feed's first page: the position after which the feed has all changes.
    fileprivate var beginning: CommitPosition { changes.first?.position.previous ?? end }
}
