import MetadataState
package import Raft

/// Whether this node's store holds what its running digest says, and what to do if it does not
/// (docs/decisions/0024-damaged-replicas.md).
///
/// ```
///   sound ── a check finds damage ──► withheld: serves nothing, stops applying, asks the leader for a snapshot
///     ▲                                  │ the leader checks its own store, and sends one
///     └────── a check passes ◄──── the snapshot replaces the store; the log stays
/// ```
///
/// A check begins at the start, after a snapshot was installed, and once in each scrub period. Those are paced. It runs at full speed when
/// an operator, a damaged follower or a difference between digests calls for it.
package struct Integrity: Sendable {
    /// The last check that passed began when this entry was applied; 0: none has.
    package private(set) var soundAt = LogIndex.zero
    /// The same for the last check that found damage.
    private var damagedAt = LogIndex.zero
    /// When the last check came to a verdict; nil: none has, on this store.
    package private(set) var checkedAt: ClockReading?
    /// Snapshots that have replaced a damaged store since the start.
    package private(set) var rebuildCount: UInt64 = 0

    private var running: (check: StoreCheck, index: LogIndex)?
    private var lastNumber: UInt64 = 0
    private var failedAt: ClockReading?
    /// The store that was found damaged has been replaced, and the new one is not checked yet.
    private var isReplaced = false
    /// An operator wants all stores checked at this entry, and said so last at that time.
    private var asked: (index: LogIndex, at: ClockReading)?
    private var peers = PeerStores()
    /// While the store is withheld: when this node last followed a leader that may have a sound one, or began to wait for one.
    private var hadSourceAt = ClockReading.zero
    private var handedOverAt: ClockReading?
    private var reported: (report: StoreReport, applied: LogIndex, at: ClockReading)?

    package var isChecking: Bool { running != nil }

    // MARK: Events

    /// An earlier start has found the damage.
    mutating func recall(_ damage: String, _ local: inout LocalNode) {
        hadSourceAt = local.now
        set(damage, &local)
        // Before the first tick: the damage may have shown in applying an entry that is about to be applied again.
        local.core.holdsApplying = awaitsSnapshot(local)
    }

    mutating func checked(_ number: UInt64, _ outcome: StoreCheck.Outcome, _ local: inout LocalNode) {
        guard let (check, index) = running, check.number == number else { return }
        running = nil
        switch outcome {
        case .failed(let detail):
            failedAt = local.now
            local.effects.append(.note(.storeCheckFailed(detail: detail)))
            return
        case .sound:
            soundAt = index
            set(nil, &local)
        case .damaged(let damage):
            (soundAt, damagedAt, hadSourceAt) = (.zero, index, local.now)
            set(damage, &local)
        }
        (checkedAt, isReplaced) = (local.now, false)
    }

    /// A checksum of the store has failed, which is as good as a check's verdict.
    mutating func met(_ damage: String, _ local: inout LocalNode) {
        guard local.store.damage == nil else { return }
        (running, checkedAt) = (nil, local.now)
        (soundAt, damagedAt, hadSourceAt) = (.zero, local.applied, local.now)
        set(damage, &local)
    }

    /// A snapshot, or the restore of a backup, has replaced the store.
    mutating func storeReplaced(_ local: inout LocalNode) {
        (running, checkedAt, failedAt, soundAt) = (nil, nil, nil, .zero)
        peers.forgetDifferences()
        guard local.store.damage != nil else { return }
        isReplaced = true
        rebuildCount += 1
    }

    /// To be repeated for as long as the operator waits.
    mutating func askAll(toCheckAt index: LogIndex, _ local: LocalNode) {
        asked = (max(index, asked?.index ?? .zero), local.now)
    }

    mutating func receive(_ report: StoreReport, from sender: NodeID, _ local: LocalNode) {
        if local.core.configuration.members.hasSorted(sender) { peers.take(report, from: sender, at: local.now) }
    }

    /// - Returns: why the node must stop, if it must.
    mutating func tick(_ digests: DigestMarks, _ snapshots: inout Snapshots, _ local: inout LocalNode) -> StopReason? {
        guard case .some = local.genesis else { return nil }
        peers.update(comparingWith: digests, local)
        if let asked, local.now.milliseconds(since: asked.at) > local.settings.unreachableMilliseconds { self.asked = nil }
        set(local.store.damage, &local)
        local.core.holdsApplying = snapshots.isRebuilding || awaitsSnapshot(local)
        checkIfDue(&local)
        if local.store.isWithheld { handOver(&local) } else { offerRebuilds(&snapshots, &local) }
        report(digests, &local)
        guard local.store.damage == nil, let index = peers.outvoting(digests, soundAt: soundAt, local) else { return nil }
        return .diverged("its state at entry \(index) differs from that of most voters")
    }

    // MARK: Checking

    private mutating func checkIfDue(_ local: inout LocalNode) {
        let settings = local.settings
        if let failedAt, local.now.milliseconds(since: failedAt) < settings.membership.stepMilliseconds { return }
        let isPaced = !isAwaited(local)
        if isPaced {
            guard running == nil, let period = settings.scrubPeriodMilliseconds,
                checkedAt.map({ local.now.milliseconds(since: $0) >= period }) ?? true
            else { return }
        } else if running?.check.isPaced == false {
            return
        }
        lastNumber += 1
        let check = StoreCheck(
            number: lastNumber, isPaced: isPaced, isOfFreshStore: checkedAt == nil && (isPaced || local.store.damage != nil))
        running = (check, local.applied)
        local.effects.append(.checkStore(check))
    }

    /// Somebody waits for a check that could begin now.
    private func isAwaited(_ local: LocalNode) -> Bool {
        // Damage that this process has seen in this store does not go away.
        guard local.store.damage == nil else { return checkedAt == nil }
        func isOpen(_ index: LogIndex) -> Bool { index > soundAt && index <= local.applied }
        return isOpen(checkAt(local))
            || peers.all.contains { isOpen($0.report.checkAt) || local.isLeader && isOpen($0.report.rebuildAt) }
    }

    /// The entry at which this node wants all stores checked. Where two digests differ, that tells which of them is not backed by records.
    private func checkAt(_ local: LocalNode) -> LogIndex {
        let index = asked?.index ?? .zero
        guard local.settings.scrubPeriodMilliseconds != nil else { return index }
        return peers.all.reduce(index) { max($0, $1.report.isDamaged ? .zero : $1.differsSince ?? .zero) }
    }

    // MARK: Damage

    private func set(_ damage: String?, _ local: inout LocalNode) {
        var health = StoreHealth()
        health.damage = damage
        health.isWithheld = damage != nil && local.core.configuration.voters.contains { isSource($0, local) }
        guard health != local.store else { return }
        local.store = health
        local.effects.append(.storeHealth(health))
    }

    /// Another node that has not said that its store is damaged.
    private func isSource(_ node: NodeID, _ local: LocalNode) -> Bool { node != local.id && !peers.damaged.contains(node) }

    /// Applying stops, so that a snapshot of the leader is not outdated when it arrives. It goes on for a change of members, without
    /// which this node might neither know the next leader nor be able to campaign, and when there has been no such leader for a while.
    private mutating func awaitsSnapshot(_ local: LocalNode) -> Bool {
        guard local.store.isWithheld, !isReplaced, !local.isLeader else { return false }
        guard !local.core.hasUnappliedChange else { return false }
        if let leader = local.core.leader, isSource(leader, local) { hadSourceAt = local.now }
        return local.now.milliseconds(since: hadSourceAt) < local.settings.membership.stepMilliseconds
    }

    /// Only the leader sends snapshots, so a damaged one makes room for another.
    private mutating func handOver(_ local: inout LocalNode) {
        guard local.isLeader, !isReplaced,
            handedOverAt.map({ local.now.milliseconds(since: $0) >= local.settings.membership.stepMilliseconds }) ?? true
        else { return }
        let successor = local.core.peers.first { peer in
            !peer.isLearner && peer.isActive && peer.match >= local.core.commit && isSource(peer.node, local)
                && !local.isApplyStalled(on: peer.node)
        }
        guard let successor else { return }
        handedOverAt = local.now
        try? local.core.transferLeadership(to: successor.node)
    }

    /// The leader's store must have passed a check first: the same fault may have damaged it.
    private func offerRebuilds(_ snapshots: inout Snapshots, _ local: inout LocalNode) {
        guard local.isLeader else { return }
        for peer in peers.all where peer.report.rebuildAt > .zero && peer.report.rebuildAt <= soundAt {
            snapshots.offerRebuild(to: peer.node, containing: peer.report.rebuildAt, &local)
        }
    }

    // MARK: Telling

    private func report(_ local: LocalNode) -> StoreReport {
        var report = StoreReport()
        report.isDamaged = local.store.damage != nil
        (report.soundAt, report.damagedAt, report.checkAt) = (soundAt, damagedAt, checkAt(local))
        if local.core.holdsApplying { report.rebuildAt = local.core.handedToApply }
        return report
    }

    /// At once when there is news, but for a newer digest.
    private mutating func report(_ digests: DigestMarks, _ local: inout LocalNode) {
        var report = report(local)
        if let reported, reported.report == report,
            local.now.milliseconds(since: reported.at) < local.settings.statusMilliseconds
        {
            return
        }
        let isQuiet = reported?.applied == local.applied
        reported = (report, local.applied, local.now)
        report.mark = isQuiet ? digests.latest ?? digests.newest : digests.newest
        for member in local.core.configuration.members where member != local.id { local.send(.store(report), to: member) }
    }

    /// What a check at or after the entry has found in the member's store.
    package func verdict(of member: NodeID, since index: LogIndex, _ local: LocalNode) -> StoreVerdict {
        guard let report = member == local.id ? report(local) : peers[member] else { return .silent }
        if report.isDamaged || report.damagedAt >= index { return .damaged }
        return report.soundAt >= index ? .sound : .checking
    }
}
