import Synchronization

/// Bounds the memory of transfers. Nobody waits here while holding memory that only they can give back, so there is no deadlock.
///
/// Large requests are served in order, and leave an eighth for small ones. Those get through while slow clients hold the rest.
final class MemoryAllowance: Sendable {
    /// The right to some bytes, until it is released.
    final class Permit: Sendable {
        private let byteCount: Int
        private let allowance: MemoryAllowance

        fileprivate init(_ byteCount: Int, of allowance: MemoryAllowance) {
            (self.byteCount, self.allowance) = (byteCount, allowance)
        }

        deinit { allowance.giveBack(byteCount) }
    }

    private struct Waiter {
        let number: Int
        let byteCount: Int
        let bell: AsyncStream<Void>.Continuation
    }

    private struct State {
        let byteCountMax: Int
        var byteCount = 0
        var waiters: [Waiter] = []
        var lastNumber = 0

        mutating func take(_ count: Int, isFirstInLine: Bool) -> Bool {
            let isSmall = count <= MemoryAllowance.smallByteCountMax
            let fits = byteCount == 0 || byteCount + count <= (isSmall ? byteCountMax : byteCountMax / 8 * 7)
            guard fits, isSmall || isFirstInLine else { return false }
            byteCount += count
            return true
        }
    }

    private static let smallByteCountMax = 2 << 20
    /// Each waiter holds a piece of its client's body.
    private static let waiterCountMax = 256

    private let state: Mutex<State>

    init(byteCountMax: Int) { state = Mutex(State(byteCountMax: byteCountMax)) }

    var byteCount: Int { state.withLock { $0.byteCount } }

    func takeAtOnce(_ byteCount: Int) -> Permit? {
        state.withLock { $0.take(byteCount, isFirstInLine: $0.waiters.isEmpty) } ? Permit(byteCount, of: self) : nil
    }

    /// Returns nil if the time runs out, too many are waiting, or the task is cancelled.
    func take(_ byteCount: Int, within patience: Duration) async -> Permit? {
        if let permit = takeAtOnce(byteCount) { return permit }
        let (ringing, bell) = AsyncStream.makeStream(of: Void.self)
        let number = state.withLock { state -> Int? in
            guard state.waiters.count < Self.waiterCountMax else { return nil }
            state.lastNumber += 1
            state.waiters.append(Waiter(number: state.lastNumber, byteCount: byteCount, bell: bell))
            return state.lastNumber
        }
        guard let number else { return nil }
        // Memory may have become free since the first attempt.
        giveBack(0)
        let timer = Task {
            try? await Task.sleep(for: patience)
            bell.finish()
        }
        for await _ in ringing {}
        timer.cancel()
        let isServed = state.withLock { state in
            guard let place = state.waiters.firstIndex(where: { $0.number == number }) else { return true }
            state.waiters.remove(at: place)
            return false
        }
        if isServed { return Permit(byteCount, of: self) }
        giveBack(0)
        return nil
    }

    private func giveBack(_ byteCount: Int) {
        let served = state.withLock { state in
            state.byteCount -= byteCount
            var served: [Waiter] = []
            for waiter in exchange(&state.waiters, with: []) {
                if state.take(waiter.byteCount, isFirstInLine: state.waiters.isEmpty) {
                    served.append(waiter)
                } else {
                    state.waiters.append(waiter)
                }
            }
            return served
        }
        for waiter in served { waiter.bell.finish() }
    }
}
