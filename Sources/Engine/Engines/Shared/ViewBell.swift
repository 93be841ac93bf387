import Synchronization

/// Wakes those who wait for a newer view, all together and not for each view: some thousands are published in a second.
package final class ViewBell: Sendable {
    private struct State {
        var waiters: [UInt64: CheckedContinuation<Void, Never>] = [:]
        var lastID: UInt64 = 0
        var isRinging = false
    }

    private static let pause = Duration.milliseconds(5)
    private let state = Mutex(State())

    init() {}

    /// A view was published.
    func ring() {
        let begins = state.withLock { state in
            guard !state.waiters.isEmpty, !state.isRinging else { return false }
            state.isRinging = true
            return true
        }
        guard begins else { return }
        Task {
            try? await Task.sleep(for: Self.pause)
            let waiters = state.withLock { state in
                defer { (state.waiters, state.isRinging) = ([:], false) }
                return state.waiters.values
            }
            for waiter in waiters { waiter.resume() }
        }
    }

    /// Returns when a view was published, or the task is cancelled.
    /// - Parameter isNewer: there is one already. It is asked once nothing can be missed any more.
    func wait(unless isNewer: () -> Bool) async {
        let id = state.withLock { state in
            state.lastID += 1
            return state.lastID
        }
        await withTaskCancellationHandler {
            await withCheckedContinuation { waiter in
                state.withLock { $0.waiters[id] = waiter }
                if isNewer() || Task.isCancelled { wake(id) }
            }
        } onCancel: {
            wake(id)
        }
    }

    private func wake(_ id: UInt64) { state.withLock { $0.waiters.removeValue(forKey: id) }?.resume() }
}
