import NIOCore

/// Decides when costly work may start, so that what is queued ahead of anybody else stays short. Work is in estimated microseconds.
///
/// The busy accounts share the capacity equally, and each can always have one piece in flight. An account's callers take turns.
package struct WorkShares<Waiter: Sendable>: Sendable {
    package struct Claim: Sendable {
        let account: String
        let caller: String
        private(set) var microseconds: Int
        /// What it holds while it waits.
        let byteCount: Int
        private(set) var rests = false

        package init(account: String, caller: String, microseconds: Int, byteCount: Int) {
            (self.account, self.caller, self.microseconds, self.byteCount) = (account, caller, microseconds, byteCount)
        }

        /// About fifty changes, a megabyte of results, or much for the log to carry.
        var isLarge: Bool { microseconds >= 3500 || byteCount >= 64 << 10 }

        /// For large work while other accounts use the node: less of it is in flight, and a backlog leaves gaps.
        package var besideNeighbours: Claim {
            var claim = self
            (claim.microseconds, claim.rests) = (4 * microseconds, true)
            return claim
        }
    }

    package enum Admission: Sendable {
        case started, waiting, refused
    }

    private struct Queue: Sendable {
        var items = CircularBuffer<(waiter: Waiter, claim: Claim, deadline: UInt64)>()
        var byteCount = 0
    }

    private struct Account: Sendable {
        var microseconds = 0
        /// By caller. None is empty.
        var queues: [String: Queue] = [:]
        var turns = CircularBuffer<String>()

        func hasRoom(for claim: Claim, share: Int) -> Bool { microseconds == 0 || microseconds + claim.microseconds <= share }
    }

    private static var quickMilliseconds: UInt64 { 25 }

    private let capacity: Int
    /// Those with work in flight. Nothing waits in any other.
    private var accounts: [String: Account] = [:]
    package private(set) var waitingCount = 0
    package private(set) var refusedCount: UInt64 = 0

    package init(capacityMicroseconds: Int) { capacity = capacityMicroseconds }

    var isIdle: Bool { accounts.isEmpty }

    /// A caller may have as much waiting as a single node's queue holds. Work that starts must `leave`.
    package mutating func enter(_ waiter: Waiter, _ claim: Claim, deadline: UInt64) -> Admission {
        precondition(claim.microseconds > 0, "work in flight must count")
        var account = accounts.removeValue(forKey: claim.account) ?? Account()
        defer { accounts[claim.account] = account }
        if account.turns.isEmpty, account.hasRoom(for: claim, share: capacity / (accounts.count + 1)) {
            account.microseconds += claim.microseconds
            return .started
        }
        var queue = account.queues.removeValue(forKey: claim.caller) ?? Queue()
        defer { account.queues[claim.caller] = queue }
        if queue.items.isEmpty {
            account.turns.append(claim.caller)
        } else if queue.items.count >= WriteQueue<Waiter>.countMax
            || queue.byteCount + claim.byteCount > WriteQueue<Waiter>.byteCountMax
        {
            refusedCount += 1
            return .refused
        }
        queue.items.append((waiter, claim, deadline))
        queue.byteCount += claim.byteCount
        waitingCount += 1
        return .waiting
    }

    /// How long finished work keeps its room before it must `leave`. Each node sends the log one piece at a time, however large,
    /// so only a pause lets others find the log empty. Work that was quick delayed nobody, and needs none. The pause is bounded
    /// because the time may have been spent in an election, or on the way to a distant site.
    package func restMilliseconds(after claim: Claim, took milliseconds: UInt64) -> UInt64 {
        guard claim.rests, milliseconds > Self.quickMilliseconds, accounts[claim.account]?.turns.isEmpty == false else {
            return 0
        }
        return min(3 * (milliseconds - Self.quickMilliseconds), UInt64(claim.microseconds / 64), 1000)
    }

    /// Removes and returns the waiters whose deadline has passed.
    package mutating func expire(at now: UInt64) -> [Waiter] {
        var expired: [Waiter] = []
        for name in Array(accounts.keys) {
            guard var account = accounts.removeValue(forKey: name) else { continue }
            for caller in exchange(&account.turns, with: CircularBuffer()) {
                guard var queue = account.queues.removeValue(forKey: caller) else { continue }
                while let next = queue.items.first, next.deadline <= now {
                    expired.append(queue.items.removeFirst().waiter)
                    queue.byteCount -= next.claim.byteCount
                }
                if queue.items.isEmpty { continue }
                account.queues[caller] = queue
                account.turns.append(caller)
            }
            accounts[name] = account
        }
        waitingCount -= expired.count
        refusedCount += UInt64(expired.count)
        return expired
    }

    /// - Returns: the waiters that start now, and those whose turn has come too late.
    package mutating func leave(_ claim: Claim, at now: UInt64) -> (started: [Waiter], expired: [Waiter]) {
        guard var account = accounts.removeValue(forKey: claim.account) else { preconditionFailure("work left twice") }
        account.microseconds -= claim.microseconds
        var (started, expired) = ([Waiter](), [Waiter]())
        while let caller = account.turns.first, let next = account.queues[caller]?.items.first {
            if next.deadline <= now {
                expired.append(next.waiter)
            } else {
                guard account.hasRoom(for: next.claim, share: capacity / (accounts.count + 1)) else { break }
                account.microseconds += next.claim.microseconds
                started.append(next.waiter)
            }
            account.turns.removeFirst()
            account.queues[caller]?.items.removeFirst()
            account.queues[caller]?.byteCount -= next.claim.byteCount
            if account.queues[caller]?.items.isEmpty == true {
                account.queues[caller] = nil
            } else {
                account.turns.append(caller)
            }
        }
        if account.microseconds > 0 { accounts[claim.account] = account }
        waitingCount -= started.count + expired.count
        refusedCount += UInt64(expired.count)
        return (started, expired)
    }
}
