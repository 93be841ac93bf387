import Synchronization

/// Wakes those who wait for a newer view. Thousands are published in a second, so most waiters are woken together, on a beat.
/// A few prompt ones are woken for each view.
final class ViewBell: Sendable {
    private struct Waiter {
        let continuation: CheckedContinuation<Void, Never>
        let index: UInt64
        let deadline: ContinuousClock.Instant?
    }

    private struct State {
        /// Of the newest view.
        var index: UInt64
        var prompt: [UInt64: Waiter] = [:]
        var patient: [UInt64: Waiter] = [:]
        var lastBeat = ContinuousClock.now
        /// Until then the prompt waiters are woken on the beat too.
        var crowdedUntil = ContinuousClock.now
        var isBeatDue = false
        var isWatchingDeadlines = false
        var isHurrying = false

        var isEmpty: Bool { prompt.isEmpty && patient.isEmpty }

        mutating func take(where isDue: (Waiter) -> Bool) -> [Waiter] { prompt.take(where: isDue) + patient.take(where: isDue) }
    }

    /// The least time between two beats. After a quiet spell, the first one comes at once.
    private static let beat = Duration.milliseconds(10)
    private static let promptCountMax = 24
    /// Deadlines share one coarse timer, because a timer for each wait would cost more than the wake-up.
    private static let deadlinePrecision = Duration.milliseconds(50)

    private let state: Mutex<State>
    private let lastID = Atomic<UInt64>(0)

    init(index: UInt64) { state = Mutex(State(index: index)) }

    /// While it hurries, every deadline counts as reached.
    func setHurrying(_ isHurrying: Bool) { state.withLock { $0.isHurrying = isHurrying } }

    /// A view with this last entry was published.
    func ring(_ index: UInt64) {
        wake { state in
            state.index = index
            let woken = state.prompt.isEmpty || .now < state.crowdedUntil ? [] : state.prompt.take { $0.index < index }
            if !state.isEmpty { scheduleBeat(&state) }
            return woken
        }
    }

    /// Returns when there is a view beyond that entry and it is the waiter's turn, soon after the deadline, or when the task is
    /// cancelled.
    func wait(beyond index: UInt64, isPrompt: Bool, until deadline: ContinuousClock.Instant?) async {
        let id = lastID.add(1, ordering: .relaxed).newValue
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let waiter = Waiter(continuation: continuation, index: index, deadline: deadline)
                wake { state in
                    if Task.isCancelled || isPrompt && index < state.index && state.crowdedUntil <= .now { return [waiter] }
                    if isPrompt { state.prompt[id] = waiter } else { state.patient[id] = waiter }
                    if state.prompt.count > Self.promptCountMax { state.crowdedUntil = .now + Self.beat * 10 }
                    if index < state.index { scheduleBeat(&state) }
                    if deadline != nil { watchDeadlines(&state) }
                    return []
                }
            }
        } onCancel: {
            state.withLock { $0.prompt.removeValue(forKey: id) ?? $0.patient.removeValue(forKey: id) }?.continuation.resume()
        }
    }

    private func wake(_ choose: (inout State) -> [Waiter]) {
        for waiter in state.withLock({ choose(&$0) }) { waiter.continuation.resume() }
    }

    private func scheduleBeat(_ state: inout State) {
        guard !exchange(&state.isBeatDue, with: true) else { return }
        let due = state.lastBeat + Self.beat
        Task {
            if due > .now { try? await Task.sleep(until: due) }
            wake { state in
                (state.lastBeat, state.isBeatDue) = (.now, false)
                let index = state.index
                return state.take { $0.index < index }
            }
        }
    }

    private func watchDeadlines(_ state: inout State) {
        guard !exchange(&state.isWatchingDeadlines, with: true) else { return }
        Task {
            try? await Task.sleep(for: Self.deadlinePrecision)
            wake { state in
                let (now, isHurrying) = (ContinuousClock.now, state.isHurrying)
                let late = state.take { $0.deadline.map { isHurrying || $0 <= now } ?? false }
                state.isWatchingDeadlines = false
                if [state.prompt, state.patient].joined().contains(where: { $0.value.deadline != nil }) {
                    watchDeadlines(&state)
                }
                return late
            }
        }
    }
}

extension Dictionary {
    fileprivate mutating func take(where isTaken: (Value) -> Bool) -> [Value] {
        let taken = values.filter(isTaken)
        if taken.count == count {
            removeAll(keepingCapacity: true)
        } else if !taken.isEmpty {
            self = filter { !isTaken($0.value) }
        }
        return taken
    }
}
