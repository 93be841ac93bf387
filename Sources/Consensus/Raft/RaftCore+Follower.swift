/// The follower's side: entries, heartbeats and snapshots of the leader (Raft paper, sections 5.3 and 7).
extension RaftCore {
    /// The sender of these is the leader of the term.
    private mutating func follow(_ node: NodeID) {
        precondition(role != .leader && (leader == nil || leader == node), "a second leader in one term")
        if role != .follower { becomeFollower(term: term, leader: node) }
        if leader == nil { (roleState, undecidedCampaignCount) = (.follower(leader: node), 0) }
        electionElapsed = 0
        fastCampaignCountdown = nil
    }

    mutating func receiveAppend(_ request: AppendRequest, from node: NodeID) {
        follow(node)
        // As if it were lost, because the leader would answer a rejection by sending it again at once.
        if isBacklogFull { return }
        // Late or repeated: all that is committed agrees, whatever comes from a leader.
        guard request.previousIndex >= log.commit else {
            send(.appendResponse(AppendResponse(index: log.commit)), to: node)
            return
        }
        guard log.term(at: request.previousIndex) == request.previousTerm else {
            let hint = log.newestEntry(upTo: request.previousIndex, term: request.previousTerm)
            let rejection = AppendResponse.Rejection(hintIndex: hint.index, hintTerm: hint.term)
            send(.appendResponse(AppendResponse(index: request.previousIndex, rejection: rejection)), to: node)
            return
        }
        let last = request.previousIndex + request.entries.count
        take(request.entries)
        log.advanceCommit(to: min(request.commit, last))
        send(.appendResponse(AppendResponse(index: last)), to: node)
    }

    /// Takes entries that follow one that agrees: those that are there already stay, and only a conflict cuts.
    private mutating func take(_ entries: [Entry]) {
        guard let first = entries.first else { return }
        var new = entries[...]
        if first.index <= log.lastIndex {
            new = new.drop { log.term(at: $0.index) == $0.term }
            if let conflict = new.first, conflict.index <= log.lastIndex { replace(from: conflict.index) }
        }
        for var entry in new {
            // It would keep the bytes of those that were there already, uncounted.
            if new.count < entries.count { entry.payload.unshare() }
            log.append(entry)
        }
    }

    private mutating func replace(from index: LogIndex) {
        log.truncate(from: index)
        forgetWrites(from: index)
    }

    /// One sync can cover both these entries and what replaces them, so an acknowledgement that waits for it would be untrue by then.
    private mutating func forgetWrites(from index: LogIndex) {
        let isOutdated = { [term] (message: Message) -> Bool in
            guard case .appendResponse(let response) = message.body else { return false }
            return message.term < term && response.rejection == nil && response.index >= index
        }
        responses.removeAll(where: isOutdated)
        writes.replaced(from: index, dropping: isOutdated)
    }

    mutating func receiveHeartbeat(_ heartbeat: Heartbeat, from node: NodeID) {
        follow(node)
        log.advanceCommit(to: min(heartbeat.commit, log.lastIndex))
        send(.heartbeatResponse(HeartbeatResponse(readPosition: heartbeat.readPosition)), to: node)
    }

    // MARK: Snapshots

    /// The bytes of a snapshot are here and whole: the log restarts behind it, unless it holds all of it anyway.
    mutating func receiveSnapshot(_ mark: SnapshotMark, from node: NodeID) {
        follow(node)
        let isStale = mark.index <= log.commit
        let isHeld = log.term(at: mark.index) == mark.term
        if isStale || isHeld {
            // What the log holds is no worse, and its tail stays.
            if !isStale { log.advanceCommit(to: mark.index) }
            send(.appendResponse(AppendResponse(index: log.commit)), to: node)
            return
        }
        log.restart(at: mark)
        forgetWrites(from: .zero.next)
        var append = ready.append ?? LogAppend(token: 0, snapshot: nil, hardState: nil, entries: [])
        append.snapshot = mark
        ready.append = append
        // Entries that were read for the old state are of no use.
        applyFetch = .idle
        ready.apply = []
        send(.appendResponse(AppendResponse(index: mark.index)), to: node)
    }

    /// The snapshot is the state machine's state and the log's beginning, durably.
    mutating func installed(_ mark: SnapshotMark) {
        log.advanceApplied(to: mark.index)
        unapplied.remove(upTo: mark.index)
        snapshotTaken(mark)
        adopt(mark.configuration)
    }
}
