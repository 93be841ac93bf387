import Raft

/// When this node makes a snapshot of its state, and what the log may forget then. Followers that need what is forgotten are
/// given the newest one (`Snapshots+Sending`), and this node may be given one by its leader (`Snapshots+Receiving`).
struct Snapshots: Sendable {
    private(set) var newest: SnapshotDescription?
    /// Others that transfers may still need.
    private var held: [SnapshotDescription] = []
    /// One is being made.
    private var isTaking = false
    /// The one that is being made is of a store that has been found damaged.
    private var isTakingDamaged = false
    /// Operators who asked for the one that is being made.
    private var asking: [CommandCaller] = []
    /// When the last one was begun since the node has started; nil: none was.
    private var begunAt: ClockReading?
    /// When the node has started.
    private var startedAt: ClockReading?
    /// The log waits to be cut behind the newest one until no transfer is under way.
    private var isCompactionDue = false
    /// The next cut leaves no log but what active followers need.
    private var cutsAll = false
    /// What the disk said to be committed when the node started.
    private let committedAtStart: LogIndex
    var logSizes: LogSizes
    /// On the leader.
    var transfers = SnapshotTransfers()
    var logHolds = LogHolds()
    var rebuildOfferedAt: ClockReading?
    /// On a follower.
    var reception: SnapshotReception?

    init(_ begin: ReplicaStart, committed: LogIndex) {
        newest = begin.usableSnapshot
        committedAtStart = committed
        logSizes = LogSizes(base: begin.stored.baseIndex, last: begin.stored.lastIndex, byteCount: begin.logByteCount)
    }

    mutating func tick(_ local: inout LocalNode) {
        if startedAt == nil { startedAt = local.now }
        if local.store.isWithheld { withhold(&local) }
        takeIfDue(&local)
        tickTransfers(&local)
        if logHolds.advance(transfers, logSizes, local) { isCompactionDue = true }
        tickReception(&local)
        compactIfPossible(&local)
    }

    // MARK: Taking

    /// An operator asks for one of the state as it is.
    mutating func take(for caller: CommandCaller, _ local: inout LocalNode) {
        if let newest, newest.id.index == local.applied, !isTaking {
            local.tell(caller, .snapshot(newest.id))
        } else {
            asking.append(caller)
            take(&local)
        }
    }

    mutating func takeIfDue(_ local: inout LocalNode) {
        guard local.isMember, case .some = local.genesis else { return }
        // An operator who asked while a snapshot was being installed waits for one, too.
        if !asking.isEmpty || isDue(local) || isNeeded(local) { take(&local) }
    }

    private func isDue(_ local: LocalNode) -> Bool {
        let behind = newestIndex(local)
        guard local.applied > behind else { return false }
        let policy = local.settings.snapshots
        // A snapshot frees only applied entries, and a node that is catching up may have gigabytes of others.
        let total = logSizes.byteCount(behind: behind)
        let byteCount = total - min(total, logSizes.byteCount(behind: local.applied))
        if byteCount > policy.urgentByteCount { return isRetryDue(local) }
        // One of the middle of a replay would say little about a long log, and hold up the next one.
        guard local.applied >= committedAtStart, isFree(after: policy.spacingMilliseconds, local.now) else { return false }
        if local.applied - behind > policy.entryCountMax || byteCount > policy.byteCountMax { return true }
        guard let interval = policy.intervalMilliseconds, let since = begunAt ?? startedAt else { return false }
        return local.now.milliseconds(since: since) >= interval
    }

    private func newestIndex(_ local: LocalNode) -> LogIndex { max(newest?.id.index ?? .zero, local.core.baseIndex) }

    /// The spacing is between two snapshots, whenever the node has started: one that is restarted again and again must get to
    /// take one.
    private func isFree(after milliseconds: UInt64, _ now: ClockReading) -> Bool {
        begunAt.map { now.milliseconds(since: $0) >= milliseconds } ?? true
    }

    /// One that failed is not tried again at once.
    private func isRetryDue(_ local: LocalNode) -> Bool {
        isFree(after: local.settings.snapshots.chunkRetryMilliseconds, local.now)
    }

    /// A follower lacks what the log has forgotten, and there is nothing to give it.
    private func isNeeded(_ local: LocalNode) -> Bool {
        let base = local.core.sendingBase
        let isThere = newest.map { $0.id.index >= base } ?? false
        guard local.isLeader, !isThere, local.applied >= base, isRetryDue(local) else { return false }
        return local.core.peers.contains { $0.node != local.id && $0.isActive && $0.match < base }
    }

    private mutating func take(_ local: inout LocalNode) {
        guard !isTaking, reception?.stage != .installing, !local.store.isWithheld else { return }
        (isTaking, isTakingDamaged) = (true, false)
        begunAt = local.now
        local.effects.append(.takeSnapshot)
    }

    /// The core wants to give one that is not there (it was installed here, or found damaged).
    mutating func takeMissing(_ local: inout LocalNode) {
        if isRetryDue(local) { take(&local) }
    }

    /// Takes one to free the space of the newest, even of the same entry. Not while a follower is being sent one, which would begin again.
    mutating func renew(isUrgent: Bool, _ local: inout LocalNode) {
        guard local.isMember, local.genesis != nil, transfers.areOver, transfers.broken.isEmpty else { return }
        let spacing = local.settings.snapshots.spacingMilliseconds
        if isFree(after: isUrgent ? spacing / 12 : spacing, local.now) { take(&local) }
    }

    mutating func cutLog(_ local: inout LocalNode) {
        cutsAll = true
        if newest?.id.index == local.applied { isCompactionDue = true } else { renew(isUrgent: true, &local) }
    }

    mutating func taken(_ description: SnapshotDescription, _ local: inout LocalNode) {
        isTaking = false
        answer(.snapshot(description.id), &local)
        guard description.id != newest?.id else { return }
        // A received one may have taken the place of the state that it shows.
        guard !isTakingDamaged, description.id.index >= newestIndex(local),
            local.core.term(at: description.id.index) == description.id.term
        else {
            local.effects.append(.releaseSnapshot(description.id))
            return
        }
        retireNewest()
        // The same one may have been made again.
        held.removeAll { $0.id == description.id }
        newest = description
        local.core.snapshotTaken(description.mark)
        isCompactionDue = true
        compactIfPossible(&local)
        release(&local)
    }

    mutating func failed(_ detail: String, _ local: inout LocalNode) {
        isTaking = false
        local.effects.append(.note(.snapshotFailed(detail: detail)))
        answer(.refused(.snapshotFailed(detail)), &local)
    }

    mutating func end(_ reason: StopReason, _ local: inout LocalNode) { answer(.refused(.stopped(reason)), &local) }

    private mutating func answer(_ outcome: CommandOutcome, _ local: inout LocalNode) {
        for caller in asking { local.tell(caller, outcome) }
        asking = []
    }

    // MARK: Holding

    /// No follower is offered the newest one any more.
    mutating func retireNewest() {
        if let newest { held.append(newest) }
        newest = nil
    }

    /// The snapshots of a damaged store are damaged too.
    private mutating func withhold(_ local: inout LocalNode) {
        isTakingDamaged = isTaking
        answer(.refused(.snapshotFailed("the store is damaged")), &local)
        retireNewest()
        cancelTransfers(&local)
    }

    /// Lets those go that no transfer needs any more.
    mutating func release(_ local: inout LocalNode) {
        let transfers = transfers
        held.removeAll { snapshot in
            if transfers.isSending(snapshot.id) { return false }
            local.effects.append(.releaseSnapshot(snapshot.id))
            return true
        }
    }

    // MARK: The log

    /// The core writes to its log. - Returns: the work that this is.
    mutating func work(for append: LogAppend) -> LogWork {
        defer { logSizes.append(append.entries) }
        guard let mark = append.snapshot else { return .append(append) }
        guard let reception, reception.stage == .installing, reception.offer.mark == mark else {
            preconditionFailure("the core installs a snapshot that was not received")
        }
        logSizes.restart(at: mark.index)
        return .install(reception.id, append)
    }

    /// Makes the slowest followers start over if the log that is kept for them has outgrown the snapshot, or the space that is left.
    mutating func limitLog(spareByteCount: UInt64, _ local: inout LocalNode) {
        guard local.isLeader, let newest else { return }
        let needs = logHolds.needs(of: local.core)
        guard let floor = needs.map(\.index).min(), isCompactionDue || floor < newest.id.index else { return }
        let policy = local.settings.snapshots
        let sizeLimit = newest.byteCount + policy.heldExtraByteCountMax
        let total = logSizes.byteCount(behind: local.core.baseIndex)
        guard total > max(min(spareByteCount, sizeLimit), policy.keptForFollowersByteCountMax) else { return }
        // The entries before the oldest hold can go even during a transfer, so their space is spare too.
        let byteCount = logSizes.byteCount(behind: floor)
        let limit = min(min(spareByteCount, sizeLimit) + total - byteCount, sizeLimit)
        if byteCount > max(limit, policy.keptForFollowersByteCountMax) {
            let nodes = Set(needs.filter { $0.index == floor }.map(\.node)).sorted()
            local.effects.append(.note(.catchUpAbandoned(nodes, logByteCount: byteCount, isShortOfSpace: limit < sizeLimit)))
            for node in nodes { cancelTransfer(to: node, &local) }
        }
        compact(behind: newest, upTo: logHolds.needs(of: local.core).map(\.index).min(), &local)
    }

    /// A snapshot that is on its way is of use only if the log goes on behind it when it has arrived: until then nothing is
    /// cut.
    private mutating func compactIfPossible(_ local: inout LocalNode) {
        guard isCompactionDue, !transfers.needLog, let newest else { return }
        // The core may have asked for a transfer in this very turn.
        guard !local.isLeader || !local.core.peers.contains(where: { $0.state == .snapshot }) else { return }
        isCompactionDue = false
        compact(behind: newest, upTo: logHolds.floor, &local)
    }

    private mutating func compact(behind newest: SnapshotDescription, upTo limit: LogIndex?, _ local: inout LocalNode) {
        let floor = min(compactionFloor(newest.id.index, local), limit ?? newest.id.index)
        guard floor > local.core.baseIndex, local.core.term(at: floor) != nil else { return }
        local.core.compacted(to: floor)
        logSizes.compact(to: floor)
        cutsAll = false
        local.effects.append(.log(.compact(newest.mark, keepingAfter: floor)))
    }

    /// Some log stays for followers that are a little behind, and more for the slowest that is there, up to a bound.
    private func compactionFloor(_ snapshotIndex: LogIndex, _ local: LocalNode) -> LogIndex {
        let policy = local.settings.snapshots
        let floor = cutsAll ? snapshotIndex : min(snapshotIndex, logSizes.index(with: policy.keptByteCount))
        guard local.isLeader else { return floor }
        var slowest = floor
        let bound = min(floor, logSizes.index(with: policy.keptForFollowersByteCountMax))
        // One that is further behind needs a snapshot anyway.
        for peer in local.core.peers
        where peer.node != local.id && peer.isActive && peer.next > max(bound, local.core.baseIndex) {
            slowest = min(slowest, max(peer.match, peer.pendingSnapshot ?? .zero))
        }
        return max(slowest, bound)
    }
}
