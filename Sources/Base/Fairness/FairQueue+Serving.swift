/// A resource with a fixed capacity, such as the log.
extension FairQueue {
    package typealias Started = (waiter: Waiter, ticket: QueueTicket)

    package enum Arrival: Sendable {
        case started(QueueTicket)
        case waiting
        /// The tenant's line has reached `countMax` or `byteCountMax`.
        case refused
    }

    /// Work that starts, now or later, must `leave`.
    package mutating func enter(
        _ waiter: Waiter, _ claim: Claim, of account: Account, capacity: Int, deadline: UInt64 = .max, countMax: Int = .max,
        byteCountMax: Int = .max
    ) -> Arrival {
        let place = place(of: account, weight: claim.weight)
        if waiting(at: place).count == 0, isWithinShare(claim.cost, at: place, of: capacity) {
            return .started(start(claim.cost, at: place))
        }
        return add((waiter, claim, deadline), at: place, countMax: countMax, byteCountMax: byteCountMax) ? .waiting : .refused
    }

    /// - Returns: the account's waiters that start now, and those whose turn has come too late.
    package mutating func leave(_ ticket: QueueTicket, capacity: Int, at time: UInt64) -> (
        started: [Started], expired: [Waiter]
    ) {
        advance(to: time)
        guard finish(ticket) else { return ([], []) }
        var (started, expired) = ([Started](), [Waiter]())
        while let next = first(at: ticket.place) {
            if next.deadline <= now {
                expired.append(removeFirst(at: ticket.place).waiter)
            } else {
                guard isWithinShare(next.claim.cost, at: ticket.place, of: capacity) else { break }
                started.append(startFirst(at: ticket.place))
            }
        }
        settle(ticket.place)
        return (started, expired)
    }

    /// Removes and returns the waiters whose deadline has passed.
    package mutating func expire(at time: UInt64) -> [Waiter] {
        advance(to: time)
        return removeExpired().map { $0.entry.waiter }
    }

    mutating func startFirst(at place: Int) -> Started {
        let entry = removeFirst(at: place)
        defer { settle(place) }
        return (entry.waiter, start(entry.claim.cost, at: place))
    }
}

/// A resource that takes one batch at a time, such as questions to the leader.
extension FairQueue {
    /// - Returns: false if the cost of the account's backlog would exceed `costMax`.
    @discardableResult
    package mutating func add(_ waiter: Waiter, _ claim: Claim, of account: Account, costMax: Int = .max) -> Bool {
        waiting(of: account).cost + claim.cost <= costMax
            && add((waiter, claim, .max), at: place(of: account, weight: claim.weight))
    }

    /// - Parameter capacity: no less than the greatest cost.
    package mutating func takeBatch(capacity: Int) -> [Waiter] {
        var (batch, room) = ([Waiter](), capacity)
        while let place = next(where: { _ in true }), let cost = first(at: place)?.claim.cost {
            guard cost <= room else {
                // It begins the next batch. Otherwise a trickle of small pieces could keep it out of every one.
                reserve(place)
                break
            }
            room -= cost
            batch.append(removeFirst(at: place).waiter)
            settle(place)
        }
        return batch
    }
}
