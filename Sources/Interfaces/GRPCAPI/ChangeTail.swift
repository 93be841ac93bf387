import Engines
import MetadataState
import Synchronization

/// The newest changes of all buckets, read and encoded once for all watchers of this node.
///
///     stretches   … ├────────┼──────┼───────────┤  ← the next one is read by whoever gets here first
///     a watcher               ↑ gets everything from here on, and is then in step with the others
final class ChangeTail: Sendable {
    private typealias Waiter = CheckedContinuation<[EncodedChanges]?, Never>

    private struct State {
        var history: UInt64 = 0
        /// The stretches follow this position, and one another, without a gap.
        var start = CommitPosition(index: 0, offset: 0)
        var stretches: [EncodedChanges] = []
        var lastRead = ContinuousClock.now
        /// Nil: nobody is reading the next stretch.
        var waiters: [Waiter]?

        var end: CommitPosition { stretches.last?.end ?? start }

        func stretches(after position: CommitPosition, history: UInt64) -> [EncodedChanges]? {
            guard history == self.history, start <= position, position < end else { return nil }
            return Array(stretches[(stretches.lastIndex { $0.end <= position }.map { $0 + 1 } ?? 0)...])
        }
    }

    private enum Step {
        case take([EncodedChanges]?)
        case read(after: CommitPosition)
        case wait
    }

    // Watchers that were held up for longer read for themselves.
    private static let stretchCountMax = 64
    private static let byteCountMax = 8 << 20
    /// After such a pause, a watcher that is ahead of the tail starts a new one.
    private static let pauseMax = Duration.milliseconds(100)

    private let state = Mutex(State())

    /// The changes behind a position at which the feed ended lately. Some before it may be among them, and they may even end there.
    ///
    /// - Returns: nil: the watcher has to read for itself, because it is too far back or the shared read has failed.
    func next(after position: CommitPosition, history: UInt64, from engine: some ObjectEngine) async -> [EncodedChanges]? {
        let step = state.withLock { state -> Step in
            if history == state.history, position < state.end {
                return .take(state.stretches(after: position, history: history))
            }
            guard state.waiters == nil else { return .wait }
            if history != state.history || position > state.end && state.lastRead + Self.pauseMax < .now {
                state = State(history: history, start: position)
            }
            state.waiters = []
            return .read(after: state.end)
        }
        switch step {
        case .take(let stretches): return stretches
        case .read(let start): return await read(after: start, history: history, from: engine)
        case .wait:
            return await withCheckedContinuation { waiter in
                state.withLock { state in
                    guard state.waiters != nil, history == state.history, state.end <= position else {
                        return waiter.resume(returning: state.stretches(after: position, history: history))
                    }
                    state.waiters?.append(waiter)
                }
            }
        }
    }

    private func read(after start: CommitPosition, history: UInt64, from engine: some ObjectEngine) async -> [EncodedChanges]? {
        let changes = try? EncodedChanges(await engine.listChanges(ListChanges(after: start, history: history)))
        let waiters = state.withLock { state in
            if let changes, changes.end > start {
                state.stretches.append(changes)
                state.lastRead = .now
            }
            while state.stretches.count > Self.stretchCountMax
                || state.stretches.reduce(0, { $0 + $1.byteCount }) > Self.byteCountMax
            {
                state.start = state.stretches.removeFirst().end
            }
            return state.waiters.take()
        }
        let stretches = changes.map { [$0] }
        for waiter in waiters ?? [] { waiter.resume(returning: stretches) }
        return stretches
    }
}
