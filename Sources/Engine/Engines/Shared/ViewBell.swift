import Synchronization

/// Wakes those who wait for a newer view. They should be few: watchers wait in `FeedWatchers`, which reads each view for all.
final class ViewBell: Sendable {
    private struct Waiter {
        let id: UInt64
        let index: UInt64
        let continuation: CheckedContinuation<Void, Never>
    }

    private struct State {
        /// Of the newest view.
        var index: UInt64
        var waiters: [Waiter] = []

        mutating func take(where isDue: (Waiter) -> Bool) -> [Waiter] {
            let due = waiters.filter(isDue)
            if !due.isEmpty { waiters.removeAll(where: isDue) }
            return due
        }
    }

    private let state: Mutex<State>
    private let lastID = Atomic<UInt64>(0)

    init(index: UInt64) { state = Mutex(State(index: index)) }

    /// A view with this last entry was published.
    func ring(_ index: UInt64) {
        wake { state in
            state.index = index
            return state.take { $0.index < index }
        }
    }

    /// Returns when there is a view beyond that entry, or when the task is cancelled.
    func wait(beyond index: UInt64) async {
        let id = lastID.add(1, ordering: .relaxed).newValue
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let waiter = Waiter(id: id, index: index, continuation: continuation)
                wake { state in
                    if Task.isCancelled || index < state.index { return [waiter] }
                    state.waiters.append(waiter)
                    return []
                }
            }
        } onCancel: {
            wake { $0.take { $0.id == id } }
        }
    }

    private func wake(_ choose: (inout State) -> [Waiter]) {
        for waiter in state.withLock({ choose(&$0) }) { waiter.continuation.resume() }
    }
}
