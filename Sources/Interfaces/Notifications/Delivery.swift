import Checksum
import Engines
import Logging
import MetadataState

/// The way of one target through the change feed.
struct Delivery<Engine: CoordinatedEngine> {
    private static var eventCountMax: Int { 100 }
    /// Between two writes of the position while events flow.
    private static var savePause: Duration { .seconds(3) }
    /// The same while the target hears of nothing. A busy feed is trimmed after minutes, and the next node must find the position in it.
    private static var idleSavePause: Duration { .seconds(60) }
    /// For as long it waits for a change at once.
    private static var waitMilliseconds: UInt64 { 1000 }
    private static var retryPauseMin: Duration { .milliseconds(250) }
    private static var retryPauseMax: Duration { .seconds(60) }

    private let target: any EventTarget
    private let notifier: Notifier<Engine>
    private let context: WorkerContext
    private var rules: Subscriptions
    /// 0: there has been no change yet.
    private var history: UInt64
    /// All up to here is done. Nil: all of the history is still to do.
    private var position: CommitPosition?
    private var saved: CommitPosition?
    private var savedAt: ContinuousClock.Instant?
    private var hasDelivered = false
    private var retryPause = retryPauseMin

    private var engine: Engine { notifier.engine }

    init(_ target: any EventTarget, _ notifier: Notifier<Engine>, _ context: WorkerContext) async throws(EngineError) {
        (self.target, self.notifier, self.context) = (target, notifier, context)
        rules = Subscriptions(of: target.arn, copies: notifier.copies)
        // With it, all that the node before has written is here.
        history = try await notifier.engine.listChanges(ListChanges(after: nil, maxChanges: 0, read: .linearizable)).history
        let cursors = try await notifier.engine.cursors(read: .eventual)
        saved = cursors[cursorName]
        position = saved
        for name in cursors.keys where name.hasPrefix(cursorPrefix) && name != cursorName {
            try await notifier.engine.write(SetCursor(name: name, position: nil))
        }
    }

    private var cursorPrefix: String { "notifications/\(target.name)/" }

    private var cursorName: String { cursorPrefix + ChangeHistory.root(of: history).hexadecimal }

    /// Looks at the next changes, tells the target of those that it is to hear of, or waits for some.
    ///
    /// - Throws: what the engine throws. Begin anew then.
    mutating func step() async throws(EngineError) -> Worker.Next {
        try await rules.renew(engine)
        guard !rules.names.isEmpty, history != 0 else { return try await rest() }
        if position == nil, let start = rules.start(in: history), start > 0 {
            position = CommitPosition(index: start, offset: .max)
        }
        let page = try await nextPage()
        // Rules that are not known yet may want to hear of what follows.
        let areNewest = try rules.areNewest(engine)
        let end = areNewest ? page.end : min(page.end, CommitPosition(index: rules.index, offset: .max))
        guard try await deliver(page.changes.filter { $0.position <= end }) else { return try await noteDelay() }
        position = max(end, position ?? end)
        context.succeed()
        await saveIfDue()
        if page.isLast, areNewest {
            notifier.figures.change(target.name) { $0.waitingSince = nil }
            context.markIdle()
            await engine.awaitChange(after: page.end.index, milliseconds: Self.waitMilliseconds)
        }
        return .again
    }

    /// No bucket names the target.
    private mutating func rest() async throws(EngineError) -> Worker.Next {
        notifier.figures.change(target.name) { $0.waitingSince = nil }
        if saved != nil { try await engine.write(SetCursor(name: cursorName, position: nil)) }
        (saved, position, savedAt) = (nil, nil, nil)
        let feed = try await engine.listChanges(ListChanges(after: nil, maxChanges: 0, read: .eventual))
        if history == 0 { history = feed.history }
        context.succeed()
        context.markIdle()
        await engine.awaitChange(after: feed.end.index, milliseconds: Self.waitMilliseconds)
        return .again
    }

    /// What is gone by now is passed over.
    private mutating func nextPage() async throws(EngineError) -> ListChangesPage {
        do throws(EngineError) {
            return try await engine.listChanges(
                ListChanges(after: position, history: history, buckets: rules.names, read: .eventual))
        } catch {
            guard error.code == .changesExpired else { throw error }
            notifier.logger.error(
                "Changes expired before they were delivered to a notification target",
                metadata: ["target": "\(target.name)", "behind": "\(position?.index ?? 0)"])
            notifier.figures.change(target.name) { $0.gapCount += 1 }
            rules.forgetDeleted()
            let page = try await engine.listChanges(
                ListChanges(after: nil, history: history, buckets: rules.names, read: .eventual))
            position = page.changes.first?.position.previous
            return page
        }
    }

    // MARK: Messages

    /// - Returns: false: the target did not take all. The others are to come again.
    private mutating func deliver(_ changes: [ListedChange]) async throws(EngineError) -> Bool {
        var doneCount = 0
        defer { rules.pass(changes.prefix(doneCount)) }
        var records: [EventMessage.Record] = []
        var first: UInt64?
        for (place, change) in changes.enumerated() {
            if let record = try await rules.message(of: change, history: history, region: notifier.region, engine) {
                records.append(record)
                first = first ?? change.record.timestamp
            }
            let isFull = records.count == Self.eventCountMax
            guard isFull || place == changes.count - 1, !records.isEmpty else { continue }
            notifier.figures.change(target.name) { $0.waitingSince = first }
            // Another node may have taken over meanwhile.
            guard engine.isInCharge, await send(records) else { return false }
            (position, doneCount) = (change.position, place + 1)
            (records, first) = ([], nil)
        }
        doneCount = changes.count
        return true
    }

    private mutating func send(_ records: [EventMessage.Record]) async -> Bool {
        do throws(DeliveryProblem) { try await target.take(EventMessage(records).bytes) } catch {
            notifier.figures.change(target.name) { $0.failureCount += 1 }
            context.fail("\(error)")
            if retryPause == Self.retryPauseMin {
                notifier.logger.warning(
                    "A notification target is not accepting events; delivery will be retried",
                    metadata: ["target": "\(target.name)", "reason": "\(error)"])
            }
            return false
        }
        if retryPause > Self.retryPauseMin {
            notifier.logger.notice("A notification target is accepting events again", metadata: ["target": "\(target.name)"])
        }
        retryPause = Self.retryPauseMin
        hasDelivered = true
        context.advance(by: records.count)
        notifier.figures.change(target.name) { $0.deliveredCount += UInt64(records.count) }
        return true
    }

    /// The wait grows with each of the target's failures, but not with the engine's.
    private mutating func noteDelay() async throws(EngineError) -> Worker.Next {
        let oldest = try await engine.listChanges(ListChanges(after: nil, maxChanges: 1, read: .eventual)).changes.first
        notifier.figures.change(target.name) { $0.keptSince = oldest?.record.timestamp }
        await saveIfDue()
        defer { retryPause = min(retryPause * 2, Self.retryPauseMax) }
        return .wait(retryPause)
    }

    // MARK: The position

    private mutating func saveIfDue() async {
        guard let position, position != saved else { return }
        let pause = hasDelivered ? Self.savePause : Self.idleSavePause
        if let savedAt, savedAt.duration(to: context.clock.now) < pause { return }
        savedAt = context.clock.now
        // If it fails, it is tried again. Until then a change of the leader repeats more.
        do throws(EngineError) { try await engine.write(SetCursor(name: cursorName, position: position)) } catch {
            return
        }
        (saved, hasDelivered) = (position, false)
    }

    /// Saves the position when the node stops, so that the next leader repeats no events.
    func leave() async {
        guard let position, hasDelivered else { return }
        try? await engine.write(SetCursor(name: cursorName, position: position))
    }
}

extension CommitPosition {
    /// Nothing is between the two.
    fileprivate var previous: CommitPosition {
        offset == 0 ? CommitPosition(index: index - 1, offset: .max) : CommitPosition(index: index, offset: offset - 1)
    }
}
