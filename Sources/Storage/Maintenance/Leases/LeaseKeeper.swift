package import KeyValueStore
package import MetadataState

/// Decides when leases expire, for one epoch of the `LeaseClock`. The leader makes one after its `ClaimLeases` is applied.
///
/// Safety does not depend on Raft's leadership: the state machine refuses the decisions of any keeper but the newest. All times are
/// milliseconds of one monotonic clock, read after the state that is passed along with them.
package struct LeaseKeeper: Sendable {
    package enum Step: Equatable, Sendable {
        case rest
        /// There is more to read at once.
        case again
        case write(KeepLeases)
        case deposed
    }

    /// Added to every deadline, for the time that a reply takes to its client.
    package static let marginMilliseconds: UInt64 = 50
    package static let slotMilliseconds: UInt64 = 50
    /// Keep-alives wait while a step reads a few times as many leases.
    private static let stepCount = 250
    /// The leases of deleted users share one turn, because nobody expects them to end on time.
    private static let orphans: ExpiredLeases.Account = 0

    private let epoch: UInt64
    private let began: UInt64
    /// Of the leases that can still be renewed.
    private var deadlines: [UInt64: UInt64] = [:]
    /// When to look at each lease. A renewal leaves it in its slot, from which it moves on when that comes up.
    private var slots: [UInt64: [(id: UInt64, account: ExpiredLeases.Account)]] = [:]
    private var nextSlot: UInt64
    private var expired = ExpiredLeases()
    /// Leases of earlier epochs. While there are any, the time that passes is recorded for the next keeper.
    private var unconfirmed: Set<UInt64> = []
    private var recordedMilliseconds: UInt64 = 0
    /// Ids ascend, so all leases up to this one are known.
    private var lastID: UInt64 = 0
    /// Leases that may have been revoked.
    private var unchecked: [UInt64] = []
    private var orphaned = OrphanedLeases()

    package init(epoch: UInt64, now: UInt64) { (self.epoch, began, nextSlot) = (epoch, now, now / Self.slotMilliseconds) }

    /// The entries that it holds in memory: two or three for each lease.
    package var entryCount: Int { slots.values.reduce(deadlines.count + unconfirmed.count + expired.count) { $0 + $1.count } }

    // MARK: Keep-alives

    /// - Parameter reader: a linearizable state, requested after the question arrived.
    /// - Returns: nil if another keeper has taken over. The answer holds only once `confirmation`, if any, has succeeded.
    @specialized(where Reader == RocksDBSnapshot)
    package mutating func answer<Reader: KeyValueReader>(
        _ question: LeaseQuestion, _ reader: MetadataReader<Reader>, now: UInt64
    ) throws(MetadataReadError) -> (answer: LeaseAnswer, confirmation: KeepLeases?)? {
        let clock = try reader.leaseClock()
        guard clock.epoch == epoch else { return nil }
        var (times, confirmed, overdue): ([LeaseTime], [UInt64], [UInt64]) = ([], [], [])
        for reference in question.leases {
            let id = reference.id
            guard let lease = try reader.lease(id), reference.mayUse(lease) else {
                times.append(LeaseTime())
                continue
            }
            var deadline = deadlines[id] ?? (id > lastID ? firstDeadline(lease, clock, now: now) : 0)
            guard deadline > now else {
                // It ends before anybody hears that it has, because the next keeper would give it more time.
                overdue.append(id)
                times.append(LeaseTime())
                continue
            }
            if question.renews {
                deadline = max(deadline, now + lease.ttlMilliseconds + Self.marginMilliseconds)
                deadlines[id] = deadline
                if !clock.isConfirmed(lease) { confirmed.append(id) }
                unconfirmed.remove(id)
            }
            let remaining = deadline - min(deadline, now + Self.marginMilliseconds)
            times.append(LeaseTime(ttlMilliseconds: lease.ttlMilliseconds, remainingMilliseconds: remaining))
        }
        let needsLog = !confirmed.isEmpty || !overdue.isEmpty
        return (LeaseAnswer(times: times), needsLog ? request(confirmed: confirmed, expired: overdue, now: now) : nil)
    }

    // MARK: Expiry

    /// - Parameter reader: a state of this node that is no older than that of the previous step, or than the claim.
    @specialized(where Reader == RocksDBSnapshot)
    package mutating func step<Reader: KeyValueReader>(_ reader: MetadataReader<Reader>, now: UInt64) throws(MetadataReadError)
        -> Step
    {
        let clock = try reader.leaseClock()
        guard clock.epoch == epoch, let state = try reader.coordination() else { return .deposed }
        let new = try reader.leases(after: lastID, countMax: 4 * Self.stepCount)
        for (id, lease) in new {
            let deadline = deadlines[id] ?? firstDeadline(lease, clock, now: now)
            if !clock.isConfirmed(lease), deadlines[id] == nil { unconfirmed.insert(id) }
            (deadlines[id], lastID) = (deadline, id)
            schedule(id, of: ExpiredLeases.account(of: lease), at: deadline)
            orphaned.add(lease)
        }
        let hasAll = new.count < 4 * Self.stepCount
        if hasAll { lastID = max(lastID, state.lastRevision) }
        try forgetRevoked(reader, leaseCount: state.leaseCount)
        var due: [UInt64] = []
        // Reading comes first, because an account gets no turn until its leases are known.
        if hasAll {
            passSlots(until: now)
            if !expired.hasWaiting(of: Self.orphans) {
                for id in try orphaned.step(reader) { expired.add(id, of: Self.orphans) }
            }
            due = try expired.next(reader)
        }
        // Ever less often, so that four fifths of an epoch are recorded with few entries.
        let isRecordDue = !unconfirmed.isEmpty && now >= began + recordedMilliseconds + max(100, recordedMilliseconds / 4)
        if isRecordDue || !due.isEmpty { return .write(request(confirmed: [], expired: due, now: now)) }
        return hasAll && expired.isEmpty ? .rest : .again
    }

    private func firstDeadline(_ lease: LeaseRecord, _ clock: LeaseClock, now: UInt64) -> UInt64 {
        let left = lease.ttlMilliseconds - min(lease.ttlMilliseconds, clock.age(of: lease))
        return (clock.isConfirmed(lease) ? now : began) + left + Self.marginMilliseconds
    }

    private mutating func schedule(_ id: UInt64, of account: ExpiredLeases.Account, at deadline: UInt64) {
        slots[max(deadline / Self.slotMilliseconds + 1, nextSlot), default: []].append((id, account))
    }

    private mutating func passSlots(until now: UInt64) {
        while nextSlot <= now / Self.slotMilliseconds {
            let ids = slots.removeValue(forKey: nextSlot) ?? []
            nextSlot += 1
            for (id, account) in ids {
                guard let deadline = deadlines[id] else { continue }
                if deadline > now {
                    schedule(id, of: account, at: deadline)
                } else {
                    forget(id)
                    expired.add(id, of: account)
                }
            }
        }
    }

    /// Otherwise a revoked lease would take memory for its whole time to live.
    private mutating func forgetRevoked(_ reader: MetadataReader<some KeyValueReader>, leaseCount: UInt64)
        throws(MetadataReadError)
    {
        if unchecked.isEmpty {
            guard deadlines.count / 2 > leaseCount + UInt64(Self.stepCount) else { return }
            unchecked = deadlines.keys.filter { $0 <= lastID }.sorted()
        }
        for _ in 0..<8 * Self.stepCount {
            if let id = unchecked.popLast(), try reader.lease(id) == nil { forget(id) }
        }
        guard unchecked.isEmpty else { return }
        slots = slots.mapValues { $0.filter { deadlines[$0.id] != nil } }.filter { !$0.value.isEmpty }
    }

    private mutating func forget(_ id: UInt64) {
        deadlines[id] = nil
        unconfirmed.remove(id)
    }

    private mutating func request(confirmed: [UInt64], expired: [UInt64], now: UInt64) -> KeepLeases {
        recordedMilliseconds = now - began
        return KeepLeases(epoch: epoch, elapsedMilliseconds: recordedMilliseconds, confirmed: confirmed, expired: expired)
    }
}
