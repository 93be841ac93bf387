/// Elections while a membership change is committed but not applied everywhere (docs/decisions/0003-membership-when-applied.md).
extension RaftCore {
    /// The candidate's log may end with entries that were never committed, so the newest term alone may tell it nothing.
    private static var reportedTermCountMax: Int { 4 }

    /// Tells a candidate how far the newest terms that it may have are committed.
    mutating func reportCommits(to candidate: NodeID, _ request: VoteRequest) {
        var newestTerm = request.lastTerm
        for _ in 0..<Self.reportedTermCountMax {
            let entry = log.newestEntry(upTo: log.commit, term: newestTerm)
            guard entry.term > .zero, entry.term <= newestTerm else { return }
            send(.committed(index: entry.index, term: entry.term), to: candidate)
            newestTerm = Term(entry.term.rawValue - 1)
        }
    }

    /// One leader wrote all entries of a term, so those that this log has up to the index precede a committed entry, and are
    /// committed too (Raft paper, section 5.3).
    mutating func learnCommit(upTo index: LogIndex, of entryTerm: Term) {
        // A leader commits only by counting. The term must be durable, or a restart could return to one before the commit.
        guard leader == nil, writes.isEmpty, handedHardState.term == term else { return }
        let entry = log.newestEntry(upTo: index, term: entryTerm)
        guard entry.term == entryTerm, let change = log.firstChange(after: log.commit), change <= entry.index else { return }
        // The change may take this node's vote away, so the next campaign must begin after it is applied.
        becomeFollower(term: term, leader: nil)
        log.advanceCommit(to: entry.index)
        fastCampaignCountdown = random.next(in: settings.fastRetryTicks)
    }

    /// A leader that gives up its vote names its successor only once, often just before the successor has applied that change.
    mutating func resumeTransfer() {
        if let change = log.firstChange(after: log.applied), change <= log.commit { return }
        guard deferredTransferTerm.take() == term, let leader, !configuration.hasVoter(leader) else { return }
        campaign(.transfer)
    }
}
