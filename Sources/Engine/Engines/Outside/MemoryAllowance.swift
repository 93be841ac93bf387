import Synchronization

/// Bounds the memory of transfers.
///
/// An account's large requests are served in order. It gets at most seven eighths of what the others leave, and a little more for
/// small requests. So those, and other accounts, get through while its slow clients hold the rest.
final class MemoryAllowance: Sendable {
    /// The right to some bytes, until it is released.
    final class Permit: Sendable {
        private let byteCount: Int
        private let account: String?
        private let allowance: MemoryAllowance

        fileprivate init(_ byteCount: Int, for account: String?, of allowance: MemoryAllowance) {
            (self.byteCount, self.account, self.allowance) = (byteCount, account, allowance)
        }

        deinit { allowance.giveBack(byteCount, of: account) }
    }

    private struct Waiter {
        let number: Int
        let byteCount: Int
        let account: String?
        let bell: AsyncStream<Void>.Continuation
    }

    private struct State {
        let byteCountMax: Int
        var byteCount = 0
        /// Nil stands for the node itself.
        var byteCounts: [String?: Int] = [:]
        var waiters: [Waiter] = []
        var lastNumber = 0

        mutating func add(_ count: Int, to account: String?) {
            let own = byteCounts[account, default: 0] + count
            byteCounts[account] = own == 0 ? nil : own
            byteCount += count
        }

        mutating func take(_ count: Int, for account: String?) -> Bool {
            let isSmall = count <= MemoryAllowance.smallByteCountMax
            let (own, free) = (byteCounts[account, default: 0], byteCountMax - byteCount - count)
            let fits = own == 0 ? free >= 0 || byteCount == 0 : own + count <= free * (isSmall ? 11 : 7)
            guard fits, isSmall || !waiters.contains(where: { $0.account == account }) else { return false }
            add(count, to: account)
            return true
        }
    }

    private static let smallByteCountMax = 2 << 20
    /// For each account. A waiter holds a piece of its client's body.
    private static let waiterCountMax = 256

    private let state: Mutex<State>

    init(byteCountMax: Int) { state = Mutex(State(byteCountMax: byteCountMax)) }

    var byteCount: Int { state.withLock { $0.byteCount } }

    var isPlentiful: Bool { state.withLock { $0.byteCount < $0.byteCountMax / 4 } }

    func takeAtOnce(_ byteCount: Int, for account: String? = nil) -> Permit? {
        state.withLock { $0.take(byteCount, for: account) } ? Permit(byteCount, for: account, of: self) : nil
    }

    /// For a caller that will need more before it can give any back. All such parts together leave room for one caller to `take`
    /// its whole rest, so they cannot deadlock.
    func takePart(_ byteCount: Int, ofAtMost wholeByteCount: Int, for account: String?) -> Permit? {
        let isTaken = state.withLock { state in
            let eighth = state.byteCountMax / 8
            guard state.byteCount + byteCount <= min(6 * eighth, 7 * eighth - wholeByteCount) else { return false }
            state.add(byteCount, to: account)
            return true
        }
        return isTaken ? Permit(byteCount, for: account, of: self) : nil
    }

    /// Returns nil if the time runs out, too many are waiting, or the task is cancelled.
    func take(_ byteCount: Int, for account: String? = nil, within patience: Duration) async -> Permit? {
        if let permit = takeAtOnce(byteCount, for: account) { return permit }
        let (ringing, bell) = AsyncStream.makeStream(of: Void.self)
        let number = state.withLock { state -> Int? in
            guard state.waiters.count(where: { $0.account == account }) < Self.waiterCountMax else { return nil }
            state.lastNumber += 1
            state.waiters.append(Waiter(number: state.lastNumber, byteCount: byteCount, account: account, bell: bell))
            return state.lastNumber
        }
        guard let number else { return nil }
        // Memory may have become free since the first attempt.
        giveBack(0, of: account)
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
        if isServed { return Permit(byteCount, for: account, of: self) }
        giveBack(0, of: account)
        return nil
    }

    private func giveBack(_ byteCount: Int, of account: String?) {
        let served = state.withLock { state in
            state.add(-byteCount, to: account)
            var served: [Waiter] = []
            for waiter in exchange(&state.waiters, with: []) {
                if state.take(waiter.byteCount, for: waiter.account) {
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
