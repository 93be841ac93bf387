import Raft

/// Snapshots on their way to followers. The receiver asks for each chunk, so that it sets the pace and a broken
/// transfer goes on where it stopped; the sender bounds how many are under way, and their bytes.
struct SnapshotTransfers: Sendable {
    struct Transfer: Sendable {
        let node: NodeID
        let offer: SnapshotOffer
        /// It replaces a damaged store. The core knows nothing of it, since the follower's log goes on as usual.
        let isRebuild: Bool
        /// The last sign of the receiver.
        var heardAt: ClockReading
        var offeredAt: ClockReading
        /// The number of chunks up to and including the last one that it asked for.
        var requestedCount: UInt64 = 0
        /// The chunks that it asked for and that were not sent yet, ascending.
        var requested: [UInt64] = []

        var requestedShare: Double { Double(requestedCount) / Double(max(offer.chunkCount, 1)) }

        /// After the last chunk, the receiver says nothing about the snapshot until it has unpacked it.
        ///
        /// - Returns: the share of the time allowed for that which has passed; nil if it is not unpacking, is overdue or is gone.
        func unpackingShare(_ local: LocalNode) -> Double? {
            let policy = local.settings.snapshots
            guard requestedCount == offer.chunkCount, let aliveAt = local.peers[node]?.heardAt,
                local.now.milliseconds(since: aliveAt) < policy.silenceMilliseconds
            else { return nil }
            let seconds = Double(local.now.milliseconds(since: heardAt)) / 1000
            let share = seconds * Double(policy.unpackingBytesPerSecondMin) / Double(offer.byteCount)
            return share < 1 ? share : nil
        }
    }

    private(set) var transfers: [Transfer] = []
    /// Broken off; their receivers may have most of it.
    private(set) var broken: [(node: NodeID, offer: SnapshotOffer, since: ClockReading)] = []
    /// Received, and about to be installed: their receivers go on behind them.
    private(set) var arriving: [(node: NodeID, index: LogIndex, since: ClockReading)] = []
    /// Followers that wait until there is room.
    private(set) var waiting: [NodeID] = []
    /// Bytes that may be sent now.
    private var allowance: UInt64 = 0
    private var refilledAt: ClockReading?

    var areOver: Bool { transfers.isEmpty && arriving.isEmpty }
    /// A follower is about to need the log behind a snapshot.
    var needLog: Bool { !arriving.isEmpty || transfers.contains { !$0.isRebuild } }
    var count: Int { transfers.count }

    func isSending(_ id: SnapshotID) -> Bool {
        transfers.contains { $0.offer.id == id } || broken.contains { $0.offer.id == id }
    }

    func transfer(to node: NodeID) -> Transfer? { transfers.first { $0.node == node } }

    mutating func begin(_ offer: SnapshotOffer, to node: NodeID, isRebuild: Bool, at now: ClockReading) {
        transfers.removeAll { $0.node == node }
        forgetEnded(to: node)
        waiting.removeAll { $0 == node }
        transfers.append(Transfer(node: node, offer: offer, isRebuild: isRebuild, heardAt: now, offeredAt: now))
    }

    mutating func forgetEnded(to node: NodeID) {
        broken.removeAll { $0.node == node }
        arriving.removeAll { $0.node == node }
    }

    mutating func wait(_ node: NodeID) {
        if !waiting.contains(node) { waiting.append(node) }
    }

    mutating func takeWaiting() -> NodeID? { waiting.isEmpty ? nil : waiting.removeFirst() }

    /// - Returns: whether there was one.
    mutating func end(_ node: NodeID) -> Bool {
        waiting.removeAll { $0 == node }
        guard let place = transfers.firstIndex(where: { $0.node == node }) else { return false }
        transfers.remove(at: place)
        return true
    }

    mutating func endAll() {
        (transfers, waiting, broken, arriving) = ([], [], [], [])
    }

    /// The receiver has all of it.
    mutating func arrive(_ transfer: Transfer, at now: ClockReading) {
        arriving.removeAll { $0.node == transfer.node }
        arriving.append((transfer.node, transfer.offer.mark.index, now))
    }

    mutating func forgetArriving(where isOver: (NodeID, LogIndex, ClockReading) -> Bool) {
        arriving.removeAll { isOver($0.node, $0.index, $0.since) }
    }

    /// The transfer is over for now, and may go on.
    mutating func breakOff(_ transfer: Transfer, at now: ClockReading, countMax: Int) {
        broken.removeAll { $0.node == transfer.node }
        if broken.count >= countMax { broken.removeFirst() }
        broken.append((transfer.node, transfer.offer, now))
    }

    /// Gives up those whose followers did not come back. - Returns: whether there were any.
    mutating func forgetBroken(at now: ClockReading, after milliseconds: UInt64) -> Bool {
        let count = broken.count
        broken.removeAll { now.milliseconds(since: $0.since) >= milliseconds }
        return broken.count < count
    }

    mutating func forgetBroken(_ id: SnapshotID) {
        broken.removeAll { $0.offer.id == id }
    }

    mutating func request(_ chunk: UInt64, of id: SnapshotID, from node: NodeID, at now: ClockReading) {
        guard let place = transfers.firstIndex(where: { $0.node == node && $0.offer.id == id }),
            chunk < transfers[place].offer.chunkCount
        else { return }
        transfers[place].heardAt = now
        // A chunk of the window that is asked for again is no step back, but a receiver that starts over is one.
        let (count, window) = (transfers[place].requestedCount, UInt64(ChunkWindow.countMax))
        transfers[place].requestedCount = chunk + window < count ? chunk + 1 : max(count, chunk + 1)
        let others = transfers[place].requested.filter { $0 != chunk && max($0, chunk) - min($0, chunk) < window }
        transfers[place].requested = (others + [chunk]).sorted()
    }

    mutating func offered(_ node: NodeID, at now: ClockReading) {
        guard let place = transfers.firstIndex(where: { $0.node == node }) else { return }
        transfers[place].offeredAt = now
    }

    mutating func refill(at now: ClockReading, bytesPerSecond: UInt64?) {
        guard let bytesPerSecond else {
            allowance = .max
            return
        }
        let second: UInt64 = 1_000_000_000
        // No more than one second gives, or the largest chunk, so that a pause is not made up for by a flood.
        let start = max(refilledAt?.nanoseconds ?? 0, now.nanoseconds - min(now.nanoseconds, second))
        let (high, low) = bytesPerSecond.multipliedFullWidth(by: now.nanoseconds - start)
        let earned = second.dividingFullWidth((high, low)).quotient
        // The time that has not earned a whole byte counts the next time.
        guard earned > 0 else {
            refilledAt = ClockReading(nanoseconds: start)
            return
        }
        refilledAt = now
        let limit = max(bytesPerSecond, UInt64(SnapshotChunk.byteCountMax))
        allowance = min(limit, min(allowance, limit) + min(earned, limit))
    }

    /// A chunk that may be sent now; the transfers take turns.
    mutating func takeRequested() -> (node: NodeID, id: SnapshotID, chunk: UInt64)? {
        guard let place = transfers.firstIndex(where: { !$0.requested.isEmpty }), let chunk = transfers[place].requested.first
        else {
            return nil
        }
        let byteCount = UInt64(transfers[place].offer.byteCount(ofChunk: chunk))
        guard allowance >= byteCount else { return nil }
        if allowance != .max { allowance -= byteCount }
        transfers[place].requested.removeFirst()
        let transfer = transfers.remove(at: place)
        transfers.append(transfer)
        return (transfer.node, transfer.offer.id, chunk)
    }
}
