import MetadataState
import Raft

/// The follower's side.
extension Snapshots {
    mutating func receive(_ offer: SnapshotOffer, from sender: NodeID, _ local: inout LocalNode) {
        guard local.core.leader == sender, local.core.term == offer.term else {
            // A new leader's offer may be faster than its first message: it comes again.
            if offer.term < local.core.term { answer(offer, .notFollowed, to: sender, &local) }
            return
        }
        guard offer.byteCount > 0, offer.chunkByteCount > 0, Int(offer.chunkByteCount) <= SnapshotChunk.byteCountMax else {
            answer(offer, .damaged, to: sender, &local)
            return
        }
        guard offer.version <= local.settings.version else {
            answer(offer, .unknownVersion, to: sender, &local)
            return
        }
        guard local.core.needs(offer.mark) else {
            // The log goes on from here; so the core says.
            tellCore(offer.mark, from: sender, &local)
            answer(offer, .received, to: sender, &local)
            return
        }
        if let current = reception {
            if current.id == offer.id {
                if current.source != sender { reception?.heardAt = nil }
                reception?.source = sender
                resume(&local)
                return
            }
            // What is about to take the place of the state cannot be stopped.
            if case .installing = current.stage { return }
            local.effects.append(.abandonReception(current.id))
        }
        reception = SnapshotReception(offer: offer, source: sender)
        local.effects.append(.openReception(offer))
    }

    private func answer(_ offer: SnapshotOffer, _ result: SnapshotAnswer.Result, to sender: NodeID, _ local: inout LocalNode) {
        local.send(.snapshotAnswer(SnapshotAnswer(id: offer.id, result: result)), to: sender)
    }

    private func tellCore(_ mark: SnapshotMark, from leader: NodeID, _ local: inout LocalNode) {
        local.step(Message(from: leader, to: local.id, term: local.core.term, .snapshot(mark)))
    }

    /// Goes on where it stopped.
    private mutating func resume(_ local: inout LocalNode) {
        switch reception?.stage {
        case .receiving(let chunk, _, isStoring: false): if reception?.isArriving(local) == false { ask(for: chunk, &local) }
        case .whole: offerWhole(&local)
        case .opening, .receiving, .finishing, .installing, nil: break
        }
    }

    // MARK: Chunks

    mutating func receptionOpened(_ id: SnapshotID, _ chunkCount: UInt64, _ local: inout LocalNode) {
        guard let reception, reception.id == id, reception.stage == .opening else { return }
        next(chunkCount, of: reception, &local)
    }

    /// The next chunk, or the end.
    private mutating func next(_ chunk: UInt64, of current: SnapshotReception, _ local: inout LocalNode) {
        if chunk < current.offer.chunkCount {
            reception?.stage = .receiving(chunk: chunk, askedAt: local.now, isStoring: false)
            fillWindow(from: chunk, &local)
            if let early = reception?.window.early.removeValue(forKey: chunk) { receive(early, from: current.source, &local) }
        } else {
            reception?.stage = .finishing
            local.effects.append(.finishReception(current.id))
        }
    }

    /// Asks for a chunk again. Those after it may have been lost too, and are asked for once it has come.
    private mutating func ask(for chunk: UInt64, _ local: inout LocalNode) {
        guard let current = reception else { return }
        reception?.stage = .receiving(chunk: chunk, askedAt: local.now, isStoring: false)
        reception?.window.askedEnd = chunk + 1
        local.send(.snapshotRequest(SnapshotRequest(id: current.id, chunk: chunk)), to: current.source)
    }

    private mutating func fillWindow(from first: UInt64, _ local: inout LocalNode) {
        guard let current = reception else { return }
        let end = min(first + current.window.count, current.offer.chunkCount)
        for chunk in first..<end where chunk >= current.window.askedEnd && current.window.early[chunk] == nil {
            reception?.window.asked(for: chunk, at: local.now)
            local.send(.snapshotRequest(SnapshotRequest(id: current.id, chunk: chunk)), to: current.source)
        }
        reception?.window.askedEnd = max(end, current.window.askedEnd)
    }

    mutating func receive(_ chunk: SnapshotChunk, from sender: NodeID, _ local: inout LocalNode) {
        guard let current = reception, case .receiving(let expected, let askedAt, let isStoring) = current.stage else { return }
        // Of another snapshot, of another leader, or late.
        guard current.id == chunk.id, current.source == sender, chunk.number >= expected else { return }
        reception?.window.received(chunk.number, at: local.now)
        guard chunk.number == expected else {
            if chunk.number - expected < UInt64(ChunkWindow.countMax) { reception?.window.early[chunk.number] = chunk }
            return
        }
        guard !isStoring else { return }
        guard chunk.isWhole, chunk.bytes.count == current.offer.byteCount(ofChunk: expected) else {
            reception?.damagedCount += 1
            if current.damagedCount + 1 >= SnapshotReception.damagedCountMax {
                failReception(.damaged(detail: "chunk \(expected) fails its checksum"), &local)
            } else {
                ask(for: expected, &local)
            }
            return
        }
        reception?.damagedCount = 0
        reception?.stage = .receiving(chunk: expected, askedAt: askedAt, isStoring: true)
        local.effects.append(.storeChunk(current.id, number: expected, bytes: chunk.bytes))
    }

    mutating func chunkArriving(from sender: NodeID, at now: ClockReading) {
        if reception?.source == sender { reception?.heardAt = now }
    }

    mutating func chunkStored(_ id: SnapshotID, _ number: UInt64, _ local: inout LocalNode) {
        guard let reception, reception.id == id, case .receiving(number, _, isStoring: true) = reception.stage else { return }
        next(number + 1, of: reception, &local)
    }

    mutating func receptionFailed(_ id: SnapshotID, _ failure: ReceptionFailure, _ local: inout LocalNode) {
        if reception?.id == id { failReception(failure, &local) }
    }

    private mutating func failReception(_ failure: ReceptionFailure, _ local: inout LocalNode) {
        guard let current = reception else { return }
        local.effects.append(.note(.snapshotReceptionFailed(failure)))
        dropReception(&local)
        let result: SnapshotAnswer.Result =
            switch failure {
            case .damaged: .damaged
            case .storage: .failed
            }
        answer(current.offer, result, to: current.source, &local)
    }

    private mutating func dropReception(_ local: inout LocalNode) {
        guard let current = reception else { return }
        reception = nil
        local.effects.append(.abandonReception(current.id))
    }

    // MARK: Whole

    mutating func receptionFinished(_ id: SnapshotID, _ local: inout LocalNode) {
        guard reception?.id == id, reception?.stage == .finishing else { return }
        reception?.stage = .whole
        offerWhole(&local)
    }

    /// Gives the core a whole one. What a snapshot contains is committed: it is as good from one leader as from the next.
    mutating func offerWhole(_ local: inout LocalNode) {
        guard let current = reception, current.stage == .whole, let leader = local.core.leader, leader != local.id else {
            return
        }
        let mark = current.offer.mark
        if !local.core.needs(mark) {
            dropReception(&local)
        } else if local.core.hasEntries(of: mark) {
            // The log stays, and a crash must not leave a state beyond it. The next tick looks again.
            guard local.core.durable >= mark.index else { return }
            reception?.stage = .installing
            reception?.keepsLog = true
            local.effects.append(.log(.rebuild(current.id)))
        } else {
            reception?.stage = .installing
        }
        tellCore(mark, from: leader, &local)
        answer(current.offer, .received, to: current.source, &local)
    }

    /// A snapshot is about to replace the state alone: nothing may be applied until it has.
    var isRebuilding: Bool { reception?.keepsLog == true }

    /// A snapshot has taken the place of the state.
    mutating func installed(_ state: ReplicatedState, _ local: inout LocalNode) {
        guard let current = reception, current.stage == .installing, state.applied == current.offer.mark.index else {
            preconditionFailure("a snapshot was installed that was not asked for")
        }
        reception = nil
        // The log begins behind it now.
        if let newest, newest.id.index < state.applied { retireNewest() }
        release(&local)
    }

    mutating func tickReception(_ local: inout LocalNode) {
        offerWhole(&local)
        guard let current = reception, case .receiving(let chunk, let askedAt, isStoring: false) = current.stage else { return }
        if !local.core.needs(current.offer.mark) {
            dropReception(&local)
        } else if local.core.leader == current.source, !current.isArriving(local),
            local.now.milliseconds(since: askedAt) >= local.settings.snapshots.chunkRetryMilliseconds
        {
            ask(for: chunk, &local)
        }
    }
}

extension RaftCore {
    /// Whether the log goes on from the snapshot, or is beyond it: the snapshot would not be installed.
    fileprivate func hasEntries(of mark: SnapshotMark) -> Bool { mark.index <= commit || term(at: mark.index) == mark.term }

    /// The log does not lead to the snapshot; or it does, and the state is damaged and waits for one that is not older than itself.
    fileprivate func needs(_ mark: SnapshotMark) -> Bool {
        !hasEntries(of: mark) || holdsApplying && mark.index >= handedToApply && term(at: mark.index) == mark.term
    }
}
