import Raft

/// The leader's side.
extension Snapshots {
    /// The core wants the follower to have one.
    mutating func offer(to follower: NodeID, _ local: inout LocalNode) {
        guard let newest, newest.id.index >= local.core.sendingBase else {
            local.core.reportSnapshot(follower, isReceived: false)
            takeMissing(&local)
            return
        }
        let current = transfers.transfer(to: follower)
        if let current, current.offer.id == newest.id, !current.isRebuild { return }
        let policy = local.settings.snapshots
        let hasRoom = transfers.count < policy.transferCountMax
        guard hasRoom || current != nil else {
            transfers.wait(follower)
            return
        }
        // The follower may have most of an older one, behind which the log still goes on.
        let broken = transfers.broken.first { $0.node == follower && $0.offer.mark.index >= local.core.sendingBase }
        begin(broken?.offer ?? SnapshotOffer(newest, local), to: follower, isRebuild: false, &local)
    }

    /// The follower's store is damaged, and it has stopped applying at that entry. It asks until it has a new one.
    mutating func offerRebuild(to follower: NodeID, containing index: LogIndex, _ local: inout LocalNode) {
        let policy = local.settings.snapshots
        guard transfers.transfer(to: follower) == nil, transfers.count < policy.transferCountMax,
            rebuildOfferedAt.map({ local.now.milliseconds(since: $0) >= policy.chunkRetryMilliseconds }) ?? true
        else { return }
        guard let newest, newest.id.index >= max(index, local.core.sendingBase) else { return takeMissing(&local) }
        rebuildOfferedAt = local.now
        begin(SnapshotOffer(newest, local), to: follower, isRebuild: true, &local)
    }

    private mutating func begin(_ offer: SnapshotOffer, to follower: NodeID, isRebuild: Bool, _ local: inout LocalNode) {
        transfers.begin(offer, to: follower, isRebuild: isRebuild, at: local.now)
        logHolds.begin(for: follower, after: offer.mark.index, at: local.now)
        local.send(.snapshotOffer(offer), to: follower)
    }

    mutating func receive(_ request: SnapshotRequest, from follower: NodeID, _ local: LocalNode) {
        if local.isLeader { transfers.request(request.chunk, of: request.id, from: follower, at: local.now) }
    }

    mutating func receive(_ answer: SnapshotAnswer, from follower: NodeID, _ local: inout LocalNode) {
        guard local.isLeader, let transfer = transfers.transfer(to: follower), transfer.offer.id == answer.id else { return }
        let isReceived = answer.result == .received
        if isReceived {
            transfers.arrive(transfer, at: local.now)
        } else {
            local.effects.append(.note(.snapshotSendFailed(to: follower, answer.result)))
        }
        if answer.result == .damaged {
            local.effects.append(.checkSnapshot(answer.id))
            discard(answer.id)
        }
        endTransfer(to: follower, isReceived: isReceived, &local)
    }

    mutating func chunkUnreadable(_ id: SnapshotID, _ follower: NodeID, _ local: inout LocalNode) {
        guard let transfer = transfers.transfer(to: follower), transfer.offer.id == id else { return }
        local.effects.append(.note(.snapshotSendFailed(to: follower, nil)))
        discard(id)
        endTransfer(to: follower, isReceived: false, &local)
    }

    /// Its bytes are not what they should be.
    private mutating func discard(_ id: SnapshotID) {
        if newest?.id == id { retireNewest() }
        transfers.forgetBroken(id)
    }

    private mutating func endTransfer(to follower: NodeID, isReceived: Bool, _ local: inout LocalNode) {
        guard transfers.end(follower) else { return }
        local.core.reportSnapshot(follower, isReceived: isReceived)
        while transfers.count < local.settings.snapshots.transferCountMax, let next = transfers.takeWaiting() {
            if local.core.progress(of: next)?.state == .snapshot { offer(to: next, &local) }
        }
        release(&local)
    }

    /// Sends the chunks that were asked for, as far as the throttle lets them.
    mutating func pumpTransfers(_ local: inout LocalNode) {
        guard transfers.count > 0, local.isLeader else { return }
        transfers.refill(at: local.now, bytesPerSecond: local.settings.snapshots.bytesPerSecondMax)
        while let (follower, id, chunk) = transfers.takeRequested() {
            local.effects.append(.sendChunk(id, number: chunk, to: follower))
        }
    }

    mutating func tickTransfers(_ local: inout LocalNode) {
        guard local.isLeader else { return }
        let policy = local.settings.snapshots
        if transfers.forgetBroken(at: local.now, after: policy.resumeMilliseconds) { release(&local) }
        transfers.forgetArriving { node, index, since in
            guard let progress = local.core.progress(of: node) else { return true }
            return progress.match >= index || local.now.milliseconds(since: since) >= policy.silenceMilliseconds
        }
        for transfer in transfers.transfers {
            let progress = local.core.progress(of: transfer.node)
            let isSilent = local.now.milliseconds(since: transfer.heardAt) >= policy.silenceMilliseconds
            if transfer.isRebuild ? progress == nil : progress?.state != .snapshot {
                // Its log has caught up with the snapshot, or it is no member any more.
                endTransfer(to: transfer.node, isReceived: true, &local)
            } else if isSilent, transfer.unpackingShare(local) == nil {
                local.effects.append(.note(.snapshotSendFailed(to: transfer.node, nil)))
                transfers.breakOff(transfer, at: local.now, countMax: policy.transferCountMax)
                endTransfer(to: transfer.node, isReceived: false, &local)
            } else if isSilent || transfer.requestedCount == 0,
                local.now.milliseconds(since: transfer.offeredAt) >= policy.chunkRetryMilliseconds
            {
                // The offer or the answer may have been lost, or the follower may have restarted.
                transfers.offered(transfer.node, at: local.now)
                local.send(.snapshotOffer(transfer.offer), to: transfer.node)
            }
        }
    }

    /// Ends a transfer so that it cannot be resumed.
    mutating func cancelTransfer(to follower: NodeID, _ local: inout LocalNode) {
        transfers.forgetEnded(to: follower)
        logHolds.end(for: follower)
        // It may still be waiting for its turn.
        local.core.reportSnapshot(follower, isReceived: false)
        endTransfer(to: follower, isReceived: false, &local)
        release(&local)
    }

    /// Ends all transfers. The core asks again for those that are still needed.
    mutating func cancelTransfers(_ local: inout LocalNode) {
        for follower in transfers.transfers.map(\.node) + transfers.waiting {
            local.core.reportSnapshot(follower, isReceived: false)
        }
        endTransfers(&local)
    }

    /// Another node leads, whose core knows nothing of them.
    mutating func endTransfers(_ local: inout LocalNode) {
        transfers.endAll()
        logHolds = LogHolds()
        release(&local)
    }
}

extension SnapshotOffer {
    fileprivate init(_ snapshot: SnapshotDescription, _ local: LocalNode) {
        self.init(
            term: local.core.term, mark: snapshot.mark, fingerprint: snapshot.id.fingerprint, byteCount: snapshot.byteCount,
            chunkByteCount: local.settings.snapshots.chunkByteCount, version: snapshot.version)
    }
}
