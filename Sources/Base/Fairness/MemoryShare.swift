public import Synchronization

/// The bytes that one client holds in a `BytePool`. Any thread may use it.
@usableFromInline
package final class MemoryShare: Sendable {
    @usableFromInline
    package enum Use {
        /// A head, and what is made of it at once.
        case request
        /// More of a long body, in either direction.
        case piece
    }

    private struct Waiter {
        let id: ObjectIdentifier
        let byteCount: Int
        let resume: @Sendable (Bool) -> Void
    }

    /// Names a task's place in the line.
    private final class Place: Sendable {}

    /// In a strict pool, each waiter holds a piece of its client's body that nothing counts.
    private static let strictWaiterCountMax = 256

    @usableFromInline let heldByteCount = Atomic<Int>(0)
    @usableFromInline let pool: BytePool
    /// Of all clients of the same account. Nil: the client is only an address, or has its account to itself.
    @usableFromInline let account: BytePool.Count?
    /// For the server's statistics.
    @usableFromInline let server: BytePool.Count?
    /// Nil: no task is serving them. A server's waiters each have a connection or count in the pool of calls, which bounds them.
    private let waiters = Mutex<[Waiter]?>(nil)

    package init(of pool: BytePool, account: String? = nil, server: BytePool.Count? = nil) {
        self.pool = pool
        self.account = account.map { pool.count(of: $0) }
        self.server = server
    }

    /// - Parameter byteCount: below 0: so many are held no longer.
    @inlinable
    package func hold(_ byteCount: Int) {
        if byteCount == 0 { return }
        heldByteCount.wrappingAdd(byteCount, ordering: .relaxed)
        pool.held.wrappingAdd(byteCount, ordering: .relaxed)
        if let account { account.bytes.wrappingAdd(byteCount, ordering: .relaxed) }
        if let server { server.bytes.wrappingAdd(byteCount, ordering: .relaxed) }
    }

    @inlinable var littleByteCount: Int { pool.byteCountMax / 16 }

    @inlinable package var holdsLittle: Bool { heldByteCount.load(ordering: .relaxed) < littleByteCount }

    /// For what should go on when the share is full: a sixteenth of the pool more.
    package var hasSpareRoom: Bool { hasRoom(for: .request, besides: littleByteCount) }

    /// A client may hold as much as is free. So one alone gets half of the pool, n get equal parts, and the next one always finds
    /// some. What the other clients of its account hold counts one and a half times, which keeps an account below two thirds.
    /// Streams stop at half as much, so that slow ones do not keep the client's small requests waiting.
    ///
    /// - Parameter ownByteCount: what the connection that asks holds already: it is no obstacle to its request, or those that wait
    ///   could all wait for one another.
    @inlinable
    package func hasRoom(for use: Use, besides ownByteCount: Int = 0) -> Bool {
        let held = heldByteCount.load(ordering: .relaxed)
        var free = pool.byteCountMax - pool.heldByteCount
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

    /// In a strict pool, small requests get through while slow clients hold the rest and large requests wait.
    private func overtakes(_ byteCount: Int) -> Bool { pool.isStrict && byteCount <= 2 << 20 }

    /// A share of a strict pool may hold seven times what remains free, and a little more for small requests.
    private func holdIfRoom(_ byteCount: Int) -> Bool {
        guard pool.isStrict else {
            guard hasRoom(for: .request) else { return false }
            hold(byteCount)
            return true
        }
        return pool.taking.withLock { _ in
            let (own, free) = (heldByteCount.load(ordering: .relaxed), pool.byteCountMax - pool.heldByteCount - byteCount)
            let fits =
                own == 0 ? free >= 0 || pool.heldByteCount == 0 : own + byteCount <= free * (overtakes(byteCount) ? 11 : 7)
            if fits { hold(byteCount) }
            return fits
        }
    }

    // MARK: Waiting in line

    /// Holds the bytes if there is room and nobody is waiting for it.
    package func takeAtOnce(_ byteCount: Int) -> Bool {
        (pool.waitingCount == 0 || overtakes(byteCount) || waiters.withLock { $0?.isEmpty ?? true }) && holdIfRoom(byteCount)
    }

    /// Waits until the bytes are held.
    /// - Returns: false if the task was cancelled first, or too many are waiting.
    package func take(_ byteCount: Int) async -> Bool {
        let place = Place()
        return await withTaskCancellationHandler {
            await withCheckedContinuation { (caller: CheckedContinuation<Bool, Never>) in
                take(byteCount, for: ObjectIdentifier(place)) { caller.resume(returning: $0) }
                if Task.isCancelled { withdraw(ObjectIdentifier(place)) }
            }
        } onCancel: {
            withdraw(ObjectIdentifier(place))
        }
    }

    /// - Parameter resume: is called once, on any thread: with true when the bytes are held, or with false after `withdraw` or if
    ///   too many are waiting.
    package func take(_ byteCount: Int, for id: ObjectIdentifier, then resume: @escaping @Sendable (Bool) -> Void) {
        let isFirst = waiters.withLock { waiters -> Bool? in
            if pool.isStrict, waiters?.count == Self.strictWaiterCountMax { return nil }
            pool.waiting.wrappingAdd(1, ordering: .relaxed)
            let isFirst = waiters == nil
            if isFirst { waiters = [] }
            waiters?.append(Waiter(id: id, byteCount: byteCount, resume: resume))
            return isFirst
        }
        guard let isFirst else { return resume(false) }
        guard isFirst else { return }
        // Any client may free the room. Polling costs the requests that find room nothing.
        Task.detached { [self] in
            while serveWaiters(isPoll: true) { try? await Task.sleep(for: .milliseconds(5)) }
        }
    }

    package func withdraw(_ id: ObjectIdentifier) {
        let waiter = waiters.withLock { waiters -> Waiter? in
            guard let place = waiters?.firstIndex(where: { $0.id == id }) else { return nil }
            return waiters?.remove(at: place)
        }
        if waiter != nil { pool.waiting.wrappingSubtract(1, ordering: .relaxed) }
        waiter?.resume(false)
    }

    /// - Returns: whether some are still waiting.
    @discardableResult
    func serveWaiters(isPoll: Bool = false) -> Bool {
        let (served, hasMore) = waiters.withLock { waiters -> ([Waiter], Bool) in
            var (served, isBlocked) = ([Waiter](), false)
            waiters?.removeAll { waiter in
                let isServed = (!isBlocked || overtakes(waiter.byteCount)) && holdIfRoom(waiter.byteCount)
                if isServed { served.append(waiter) } else { isBlocked = true }
                return isServed
            }
            if isPoll, waiters?.isEmpty == true { waiters = nil }
            return (served, waiters != nil)
        }
        pool.waiting.wrappingSubtract(served.count, ordering: .relaxed)
        for waiter in served { waiter.resume(true) }
        return hasMore
    }
}
