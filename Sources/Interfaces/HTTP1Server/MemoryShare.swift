import Synchronization

/// The bytes that one client holds in one pool of the budget. Any thread may use it.
package final class MemoryShare: Sendable {
    private struct Waiter {
        let id: ObjectIdentifier
        let byteCount: Int
        let resume: @Sendable (Bool) -> Void
    }

    private let heldByteCount = Atomic<Int>(0)
    private let pool: HTTPBufferBudget.Pool
    /// Of all clients of the same account. Nil: the client is only an address.
    private let account: HTTPBufferBudget.Count?
    /// For the server's statistics.
    private let server: HTTPBufferBudget.Count?
    /// Nil: no task is serving them. Each has a connection or is counted in the pool of calls, which bounds them.
    private let waiters = Mutex<[Waiter]?>(nil)

    init(of pool: HTTPBufferBudget.Pool, account: String?, server: HTTPBufferBudget.Count?) {
        self.pool = pool
        self.account = account.map { pool.count(of: $0) }
        self.server = server
    }

    /// - Parameter byteCount: below 0: so many are held no longer.
    package func hold(_ byteCount: Int) {
        if byteCount == 0 { return }
        heldByteCount.wrappingAdd(byteCount, ordering: .relaxed)
        pool.heldByteCount.wrappingAdd(byteCount, ordering: .relaxed)
        if let account { account.bytes.wrappingAdd(byteCount, ordering: .relaxed) }
        if let server { server.bytes.wrappingAdd(byteCount, ordering: .relaxed) }
    }

    private var littleByteCount: Int { pool.byteCountMax / 16 }

    var holdsLittle: Bool { heldByteCount.load(ordering: .relaxed) < littleByteCount }

    /// For what should go on when the share is full: a sixteenth of the pool more.
    package var hasSpareRoom: Bool { hasRoom(for: .request, besides: littleByteCount) }

    /// A client may hold as much as is free. So one alone gets half of the pool, n get equal parts, and the next one always finds
    /// some. What the other clients of its account hold counts one and a half times, which keeps an account below two thirds.
    /// Streams stop at half as much, so that slow ones do not keep the client's small requests waiting.
    ///
    /// - Parameter ownByteCount: what the connection that asks holds already: it is no obstacle to its request, or those that wait
    ///   could all wait for one another.
    package func hasRoom(for use: HTTPBufferUse, besides ownByteCount: Int = 0) -> Bool {
        let held = heldByteCount.load(ordering: .relaxed)
        var free = pool.byteCountMax - pool.heldByteCount.load(ordering: .relaxed)
        if let account {
            let accountByteCount = account.bytes.load(ordering: .relaxed)
            // A modest account finds room even while the last reservations of others have overdrawn the pool.
            if accountByteCount - ownByteCount < littleByteCount, -free < pool.byteCountMax / 2 { return true }
            free -= (accountByteCount - held) / 2
        } else if use == .request, held == ownByteCount, -(free + ownByteCount) < pool.byteCountMax {
            // So does the only request of an address.
            return true
        }
        return use == .request ? held - ownByteCount < free + ownByteCount : held < free / 2
    }

    // MARK: Waiting in line

    /// Holds the bytes if there is room and nobody is waiting for it.
    package func takeAtOnce(_ byteCount: Int) -> Bool {
        guard hasRoom(for: .request), waiters.withLock({ $0?.isEmpty ?? true }) else { return false }
        hold(byteCount)
        return true
    }

    /// - Parameter resume: is called once, on any thread: with true when the bytes are held, or with false after `withdraw`.
    package func take(_ byteCount: Int, for id: ObjectIdentifier, then resume: @escaping @Sendable (Bool) -> Void) {
        pool.waitingCount.wrappingAdd(1, ordering: .relaxed)
        let isFirst = waiters.withLock { waiters in
            let isFirst = waiters == nil
            if isFirst { waiters = [] }
            waiters?.append(Waiter(id: id, byteCount: byteCount, resume: resume))
            return isFirst
        }
        guard isFirst else { return }
        // Any client may free the room. Polling costs the requests that find room nothing.
        Task.detached { [self] in
            while serveWaiters() { try? await Task.sleep(for: .milliseconds(5)) }
        }
    }

    package func withdraw(_ id: ObjectIdentifier) {
        let waiter = waiters.withLock { waiters -> Waiter? in
            guard let place = waiters?.firstIndex(where: { $0.id == id }) else { return nil }
            return waiters?.remove(at: place)
        }
        if waiter != nil { pool.waitingCount.wrappingSubtract(1, ordering: .relaxed) }
        waiter?.resume(false)
    }

    /// - Returns: whether some are still waiting.
    private func serveWaiters() -> Bool {
        let (served, hasMore) = waiters.withLock { waiters -> ([Waiter], Bool) in
            var served: [Waiter] = []
            for waiter in waiters ?? [] {
                guard hasRoom(for: .request) else { break }
                hold(waiter.byteCount)
                served.append(waiter)
            }
            waiters?.removeFirst(served.count)
            if waiters?.isEmpty == true { waiters = nil }
            return (served, waiters != nil)
        }
        pool.waitingCount.wrappingSubtract(served.count, ordering: .relaxed)
        for waiter in served { waiter.resume(true) }
        return hasMore
    }
}

package enum HTTPBufferUse {
    /// A head, and what is made of it at once.
    case request
    /// More of a long body, in either direction.
    case piece
}
