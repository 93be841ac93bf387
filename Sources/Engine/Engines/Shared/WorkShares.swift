import NIOCore

/// Decides when costly work may start, so that what is queued ahead of anybody else stays short. Work is in estimated microseconds.
///
/// The busy accounts share the capacity equally, and each can always have one piece in flight. An account's callers take turns.
package struct WorkShares<Waiter: Sendable>: Sendable {
    package struct Claim: Sendable {
        let account: String
        let caller: String
        let microseconds: Int
        /// What it holds while it waits.
        let byteCount: Int

        package init(account: String, caller: String, microseconds: Int, byteCount: Int) {
            (self.account, self.caller, self.microseconds, self.byteCount) = (account, caller, microseconds, byteCount)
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

    private let capacity: Int
    /// Those with work in flight. Nothing waits in any other, so no timer is needed.
    private var accounts: [String: Account] = [:]
    package private(set) var waitingCount = 0
    package private(set) var refusedCount: UInt64 = 0

    package init(capacityMicroseconds: Int) { capacity = capacityMicroseconds }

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
