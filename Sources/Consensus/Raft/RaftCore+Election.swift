extension RaftCore {
    enum CampaignKind {
        case preVote, vote, transfer
    }

    // MARK: Time

    /// One tick of the driver's clock has passed.
    package mutating func tick() {
        retryFruitlessFetches()
        // Votes wait for the disk, here and probably elsewhere. A campaign that began anew meanwhile would discard them.
        if !writes.isEmpty, leader == nil { return }
        electionElapsed += 1
        if role == .leader {
            tickLeader()
        } else if let countdown = fastCampaignCountdown {
            fastCampaignCountdown = countdown - 1
            if countdown <= 1 { fastCampaign() }
        } else if isPromotable, electionElapsed >= randomizedElectionTicks, !isYielding {
            electionElapsed = 0
            if role == .candidate { undecidedCampaignCount += 1 }
            campaign()
        }
    }

    /// By then every other voter has campaigned.
    private var yieldTicks: Int { 3 * settings.electionTicks }
    private var isYielding: Bool { hasFitterRival && electionElapsed < yieldTicks }

    mutating func resetElectionTimer() {
        electionElapsed = 0
        randomizedElectionTicks = settings.electionTicks + random.next(in: 0...max(0, settings.electionTicks - 1))
    }

    // MARK: Lost connections

    /// The control connection to a peer was closed by its end: if that was the leader, its process is gone, and there is no
    /// reason to wait for an election timeout. (A follower that still hears it refuses its vote, so that a broken link causes no
    /// election.)
    package mutating func connectionLost(to node: NodeID) {
        guard role == .follower, leader == node else { return }
        forgetLeader()
        fastCampaignCountdown = random.next(in: settings.fastCampaignTicks) + campaignSpreadTicks()
        undecidedCampaignCount = 0
        if fastCampaignCountdown == 0 { fastCampaign() }
    }

    /// A campaign soon, and another one soon after it as long as nothing is decided.
    private mutating func fastCampaign() {
        guard isPromotable, leader == nil else {
            fastCampaignCountdown = nil
            return
        }
        if isYielding { return }
        if role == .candidate { undecidedCampaignCount += 1 }
        campaign()
        if role == .follower || role == .preCandidate { fastCampaignCountdown = campaignRetryTicks() }
    }

    /// Forgets the leader until it is heard from again; the node may vote then.
    package mutating func forgetLeader() {
        guard case .follower(_?) = roleState else { return }
        roleState = .follower(leader: nil)
        failReads()
    }

    /// A voter gives up on a silent leader by campaigning. A node that cannot would otherwise believe in it for ever.
    package mutating func forgetSilentLeader() {
        if electionElapsed >= 2 * settings.electionTicks, isApplyStalled || !configuration.hasVoter(id) { forgetLeader() }
    }

    // MARK: Roles

    mutating func becomeFollower(term newTerm: Term, leader: NodeID?) {
        fastCampaignCountdown = nil
        if leader != nil { undecidedCampaignCount = 0 }
        enter(.follower(leader: leader), term: newTerm)
    }

    private mutating func enter(_ state: RoleState, term newTerm: Term) {
        if newTerm != term {
            term = newTerm
            vote = nil
        }
        failReads()
        resetElectionTimer()
        roleState = state
    }

    private mutating func becomeLeader() {
        precondition(role == .candidate, "only a candidate can be elected")
        enter(.leader(Leadership(of: id, configuration, log)), term: term)
        undecidedCampaignCount = 0
        noteLeaving()
        // What the term begins with: earlier entries are committed with it (Raft paper, section 8).
        appendOwnEntry(.normal, [])
    }

    // MARK: Campaigns

    /// Campaigns now, with a pre-vote if that is the setting. Nothing happens on a leader or on a node that cannot be elected.
    package mutating func campaign() {
        campaign(settings.usesPreVote ? .preVote : .vote)
    }

    mutating func campaign(_ kind: CampaignKind) {
        guard role != .leader, isPromotable else { return }
        // A committed change that is not applied might make this node count with the wrong voters.
        if let change = log.firstChange(after: log.applied), change <= log.commit {
            if kind == .transfer { deferredTransferTerm = term }
            return
        }
        let campaignTerm = term.next
        let isPreVote = kind == .preVote
        if isPreVote {
            failReads()
            roleState = .candidate(isPreVote: true)
        } else {
            enter(.candidate(isPreVote: false), term: campaignTerm)
            vote = id
            // The voters' disks may be slower than this one, so only a refusal or a whole timeout ends the wait for them.
            isCampaignUrgent = fastCampaignCountdown.take() != nil
            randomizedElectionTicks <<= min(undecidedCampaignCount, 2)
        }
        send(.voteResponse(VoteResponse(isPreVote: isPreVote, isGranted: true)), to: id, term: campaignTerm)
        let request = VoteRequest(
            lastIndex: log.lastIndex, lastTerm: log.lastTerm, priority: settings.priority, isPreVote: isPreVote,
            isTransfer: kind == .transfer)
        var voters: [NodeID] = []
        for electorate in electorates {
            for voter in electorate.incoming.voters + electorate.outgoing.voters { voters.insertSorted(voter) }
        }
        for voter in voters where voter != id { send(.vote(request), to: voter, term: campaignTerm) }
    }

    // MARK: Votes

    mutating func receiveVoteRequest(_ request: VoteRequest, _ message: Message) {
        // A learner by its own log votes too: it may be a voter by now, and the candidate knows (thesis, 4.2.2).
        let isFree =
            vote == message.from || (vote == nil && leader == nil) || (request.isPreVote && message.term > term)
        let isUpToDate = log.isUpToDate(lastIndex: request.lastIndex, lastTerm: request.lastTerm)
        // A report ends the campaign, which is a waste if this vote could decide it.
        if settings.reportsCommits, request.isPreVote || !isUpToDate { reportCommits(to: message.from, request) }
        // The rival cannot win this node's vote, and perhaps only this node can win at all.
        if !isUpToDate, isYielding, leader == nil || electionElapsed >= settings.electionTicks { electionElapsed = yieldTicks }
        guard isFree, isUpToDate, !isPreferred(to: request) else {
            send(.voteResponse(VoteResponse(isPreVote: request.isPreVote, isGranted: false)), to: message.from)
            return
        }
        if !request.isPreVote {
            electionElapsed = 0
            vote = message.from
        }
        send(.voteResponse(VoteResponse(isPreVote: request.isPreVote, isGranted: true)), to: message.from, term: message.term)
    }

    /// Of two nodes with equal logs the one with the higher priority should lead.
    private func isPreferred(to request: VoteRequest) -> Bool {
        settings.priority > request.priority && isPromotable && !hasFitterRival && !request.isTransfer
            && request.lastIndex == log.lastIndex
            && request.lastTerm == log.lastTerm
    }

    mutating func receiveVote(from node: NodeID, _ response: VoteResponse) {
        guard case .candidate(response.isPreVote, var votes) = roleState else { return }
        if votes[node] == nil { votes[node] = response.isGranted }
        roleState = .candidate(isPreVote: response.isPreVote, votes: votes)
        if !response.isGranted, !response.isPreVote, isCampaignUrgent, fastCampaignCountdown == nil {
            fastCampaignCountdown = campaignRetryTicks()
        }
        let results = electorates.map { $0.vote { votes[$0] } }
        if results.contains(.lost) {
            enter(.follower(leader: nil), term: term)
        } else if results.allSatisfy({ $0 == .won }), votes[id] != nil {
            // Its own vote says that the term is durable. Without that, a leader that crashes could be elected in the same term
            // again, and lead it with another log.
            if response.isPreVote { campaign(.vote) } else { becomeLeader() }
        }
    }

    /// All of these must elect this node: the configuration in force, and those that the changes in its log would make. One of
    /// them may be in force elsewhere already.
    var electorates: [JointQuorum] {
        [electorate] + configurationsToCome.map(\.quorum)
    }

    /// The quorum whose votes and acknowledgements count.
    var electorate: JointQuorum { configuration.quorum }
}
