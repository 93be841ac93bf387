import Synchronization

/// The right to some bytes of a strict pool, until it is released.
package final class MemoryPermit: Sendable {
    private let byteCount: Int
    private let share: MemoryShare

    fileprivate init(_ byteCount: Int, of share: MemoryShare) { (self.byteCount, self.share) = (byteCount, share) }

    deinit {
        share.hold(-byteCount)
        // A running stream asks again at once, and would take the room back before a waiter's next poll.
        guard share.pool.waitingCount > 0 else { return }
        for other in share.pool.accountShares where other !== share { other.serveWaiters() }
        share.serveWaiters()
    }
}

extension MemoryShare {
    package func permitAtOnce(_ byteCount: Int) -> MemoryPermit? {
        takeAtOnce(byteCount) ? MemoryPermit(byteCount, of: self) : nil
    }

    /// For a caller that will need more before it can give any back. All such parts together leave room for one caller to get its
    /// whole rest, so they cannot deadlock.
    package func permit(part byteCount: Int, ofAtMost wholeByteCount: Int) -> MemoryPermit? {
        let eighth = pool.byteCountMax / 8
        return pool.taking.withLock { _ in
            guard pool.heldByteCount + byteCount <= min(6 * eighth, 7 * eighth - wholeByteCount) else { return nil }
            hold(byteCount)
            return MemoryPermit(byteCount, of: self)
        }
    }

    /// - Returns: nil if the time runs out, too many are waiting, or the task is cancelled.
    package func permit(_ byteCount: Int, within patience: Duration) async -> MemoryPermit? {
        if let permit = permitAtOnce(byteCount) { return permit }
        return await withTaskGroup(of: MemoryPermit?.self) { group in
            group.addTask { await self.take(byteCount) ? MemoryPermit(byteCount, of: self) : nil }
            group.addTask {
                try? await Task.sleep(for: patience)
                return nil
            }
            defer { group.cancelAll() }
            return await group.next() ?? nil
        }
    }
}
