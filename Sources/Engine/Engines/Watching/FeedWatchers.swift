package import MetadataState
import Synchronization

/// Reads the change feed once for all watchers of a node, and wakes them as its `FeedRouter` decides. Without watchers it does
/// nothing.
package final class FeedWatchers: Sendable {
    fileprivate typealias Router = FeedRouter<CheckedContinuation<FeedWake, Never>>

    private struct State {
        var router = Router(now: .now)
        var reader: Task<Void, Never>?
        var isBeatSet = false
        var isTicking = false
    }

    /// Deadlines share one coarse timer, because a timer for each wait would cost more than the wake-up.
    private static let tick = Duration.milliseconds(50)
    private static let retryPause = Duration.milliseconds(100)

    private let engine: any CoordinatedEngine
    private let state = Mutex(State())
    /// A copy of the router's count, which every watcher reads for every page.
    private let doubts = Atomic<Int>(0)

    package init(_ engine: any CoordinatedEngine) { self.engine = engine }

    package var count: Int { state.withLock { $0.router.watcherCount } }
    package var wakeCount: UInt64 { state.withLock { $0.router.wakeCount } }
    /// Rises when the node may have missed a revocation. Until then, a right holds as long as the node's own state allows it.
    package var doubtCount: Int { doubts.load(ordering: .acquiring) }

    /// Subscribe before the first read of the feed.
    package func subscribe(to interest: FeedInterest) -> FeedSubscription {
        FeedSubscription(id: update { $0.add(interest, now: .now) }, watchers: self)
    }

    fileprivate func inspect<Value: Sendable>(_ body: (borrowing Router) -> Value) -> Value {
        state.withLock { body($0.router) }
    }

    /// Changes the router, and does what it then asks for.
    @discardableResult
    fileprivate func update<Value: Sendable>(_ change: (inout Router) -> Value) -> Value {
        let (value, woken) = state.withLock { state in
            let value = change(&state.router)
            doubts.store(state.router.doubtCount, ordering: .releasing)
            startTasks(&state)
            // Under the lock, so that it cannot disturb the next reader.
            if state.router.watcherCount == 0 { state.reader.take()?.cancel() }
            return (value, state.router.takeWoken())
        }
        for (waiter, wake) in woken { waiter.resume(returning: wake) }
        return value
    }

    /// They are detached, so that they do not count as the work of the request that happens to start them.
    private func startTasks(_ state: inout State) {
        if state.reader == nil, state.router.watcherCount > 0 {
            state.reader = Task.detached { await self.read() }
        }
        if let due = state.router.nextBeat, !exchange(&state.isBeatSet, with: true) {
            Task.detached {
                try? await Task.sleep(until: due)
                self.state.withLock { $0.isBeatSet = false }
                self.update { $0.beat(now: .now) }
            }
        }
        if state.router.needsTicks, !exchange(&state.isTicking, with: true) {
            Task.detached {
                try? await Task.sleep(for: Self.tick)
                self.state.withLock { $0.isTicking = false }
                let isCutOff = self.engine.publication.isCutOff
                guard self.update({ $0.tick(now: .now, isCutOff: isCutOff) }) else { return }
                let isConfirmed = (try? await self.engine.view(.linearizable)) != nil
                self.update { $0.confirmationEnded(isConfirmed: isConfirmed) }
            }
        }
    }

    private func read() async {
        let publication = engine.publication
        while !Task.isCancelled {
            let request = inspect { $0.request }
            let found = try? await engine.read(.eventual) { reader throws(MetadataReadError) in
                (try reader.metadata.changes(request, upTo: reader.view.applied.index), reader.view.access.versions)
            }
            let nextRead = update { router in
                guard !Task.isCancelled else { return router.nextRead }
                if let (page, access) = found { router.route(page, access: access, now: .now) } else { router.readFailed() }
                return router.nextRead
            }
            guard let (page, _) = found else {
                if publication.appliedIndex == nil { return }
                try? await Task.sleep(for: Self.retryPause)
                continue
            }
            guard page.isLast else {
                await Task.yield()
                continue
            }
            await publication.wait(beyond: page.end.index)
            if nextRead > .now { try? await Task.sleep(until: nextRead) }
        }
    }
}

/// One watcher's place among the `FeedWatchers`, for as long as it is held. Used by one task at a time.
package final class FeedSubscription: Sendable {
    private let id: WatcherIndex.ID
    private let watchers: FeedWatchers

    fileprivate init(id: WatcherIndex.ID, watchers: FeedWatchers) { (self.id, self.watchers) = (id, watchers) }

    deinit { watchers.update { [id] in $0.remove(id) } }

    /// The watcher's next changes, from those that the node has read for all. Very new ones may be missing, but they end the next wait.
    ///
    /// - Returns: nil if the watcher has to call `listChanges`, because it has not waited yet or has fallen too far behind.
    package func page(after position: CommitPosition?, history: UInt64) -> FeedPage? {
        guard let position else { return nil }
        return watchers.inspect { $0.changes(for: id, after: position, history: history) }?.page
    }

    /// Returns when there may be something for the watcher, soon after the deadline, or when the task is cancelled.
    package func wait(_ wait: FeedWait) async -> FeedWake {
        await withTaskCancellationHandler {
            await withCheckedContinuation { waiter in
                watchers.update { router in
                    router.wait(id, wait, as: waiter, now: .now)
                    if Task.isCancelled { router.wake(id) }
                }
            }
        } onCancel: {
            watchers.update { $0.wake(id) }
        }
    }
}
