import MetadataState
import Raft

/// Writes of this node's clients: from the call to exactly one outcome.
///
/// Nothing waits for company: a batch is what has come while the last one was handed over, up to
/// `ReplicaSettings.batchCountMax` and `batchByteCountMax`. It is one append or one forward.
///
/// A write is given to the leader of a term, this node itself or by a forward, and again with the same sequence number
/// if that was lost, until it is found applied here or its caller's time is over. What it may still come to is known at each moment: an attempt
/// counts for one term only, so that it is over once an entry of a later term is applied and the write was not among those
/// before it.
struct Proposals: Sendable {
    private typealias Attempt = PendingProposals.Attempt

    private enum SessionState: Sendable {
        case closed
        case opening(Attempt)
        case open
    }

    /// Sent to the leader of this term, and not answered.
    private struct Forwarded: Sendable {
        let sequence: UInt64
        /// Empty: the forward opens the session.
        let sequenceNumbers: [SequenceNumber]
    }

    private var writes = PendingProposals()
    private var session: SessionID
    private var sessionState = SessionState.closed
    /// A leader has refused: nothing is given to it before the next tick, or another leader.
    private var isBlocked = false
    /// When the present leader last refused because too much was uncommitted.
    private var overloadedAt: ClockReading?
    /// That of `forwards` and `ofOthers`.
    private var term = Term.zero
    private var forwards: [Forwarded] = []
    /// Of the newest forward.
    private var forwardSequence: UInt64 = 0
    /// Since when the forwards wait without any answer or probe.
    private var quietSince = ClockReading.zero
    /// The log is on every voter up to here.
    private var everywhere = LogIndex.zero
    /// When the leader was last asked how far that is.
    private var askedAt = ClockReading.zero
    /// Attempts of earlier terms have been settled.
    private var settledTerm = Term.zero
    /// What other nodes have given to this one, as the leader.
    private var ofOthers = ForwardedWrites()
    private var settings = SettingsWatch()
    /// It came before the entries that it speaks of.
    private var earlyProgress: LeaderProgress?

    init(session: SessionID) {
        self.session = session
    }

    var count: Int { writes.count }

    mutating func propose(_ proposal: Proposal, _ local: inout LocalNode) {
        if let rejection = rejection(proposal, local) {
            local.effects.append(.complete(proposal.token, .refused(rejection)))
        } else {
            writes.add(PendingProposals.Write(proposal))
            if proposal.mayHaveLargeOutcome { writes.endPage() }
        }
    }

    private func rejection(_ proposal: Proposal, _ local: LocalNode) -> ProposalRejection? {
        let byteCount = proposal.operation.count + Command.operationHeaderByteCount
        guard local.isMember else { return .notMember }
        guard byteCount <= local.settings.raft.proposalByteCountMax else { return .tooLarge(byteCount: byteCount) }
        let hasRoom =
            writes.count < local.settings.proposalCountMax && writes.spanCount < Int(SessionLimits.windowCount)
            && (writes.count == 0 || writes.byteCount + byteCount <= local.settings.proposalByteCountMax)
        if hasRoom { return nil }
        // Without a leader the queue fills at any load, and slowing down would not help.
        return local.core.leader == nil ? .timedOut : .overloaded
    }

    // MARK: To the leader

    /// Gives the leader what waits.
    mutating func flush(_ local: inout LocalNode) {
        enterTerm(of: local)
        if case .open = sessionState, writes.waiting.isEmpty { return }
        // What has not left this node can be refused for certain.
        if local.isCutOff { return }
        guard !isBlocked, local.core.leader != nil, local.core.transferTarget == nil else { return }
        guard case .open = sessionState else {
            openSession(&local)
            return
        }
        guard local.isServing, !local.isTentative, !local.awaitsEpoch, !(local.isLeader && local.awaitsClocks) else { return }
        while !writes.waiting.isEmpty, !isBlocked {
            let sequenceNumbers = writes.takeBatch(
                countMax: local.settings.batchCountMax, byteCountMax: local.settings.batchByteCountMax)
            guard !sequenceNumbers.isEmpty else { return }
            give(sequenceNumbers, &local)
        }
    }

    private mutating func openSession(_ local: inout LocalNode) {
        if case .opening(let attempt) = sessionState, !isSilent(attempt, local) { return }
        guard local.core.configuration.members.hasSorted(local.id) else { return }
        let payload = Command.openSession(session).encoded()
        if local.isLeader {
            do throws(ProposalRefusal) {
                let place = try local.core.propose(payload)
                sessionState = .opening(Attempt(term: place.term, sequence: 0, sentAt: local.now, index: place.index))
            } catch { isBlocked = true }
        } else {
            sessionState = .opening(forward([ForwardedCommand(level: .majority, payload: Payload(payload))], [], &local))
        }
    }

    /// Nothing was heard of the opening, which is small enough to be repeated on suspicion.
    private func isSilent(_ attempt: Attempt, _ local: LocalNode) -> Bool {
        guard attempt.term == local.core.term else { return true }
        return attempt.index == nil && local.now.milliseconds(since: attempt.sentAt) >= local.settings.retryMilliseconds
    }

    private mutating func give(_ sequenceNumbers: [SequenceNumber], _ local: inout LocalNode) {
        let mark = writes.mark
        var commands: [ForwardedCommand] = []
        commands.reserveCapacity(sequenceNumbers.count)
        for sequenceNumber in sequenceNumbers {
            guard let write = writes[sequenceNumber] else { preconditionFailure("a write without its data") }
            let operation = SessionOperation(
                session: session, sequenceNumber: sequenceNumber, mark: mark, kind: write.kind, operation: write.operation[...])
            commands.append(ForwardedCommand(level: write.level, payload: Payload(Command.operation(operation).encoded())))
        }
        if local.isLeader {
            append(commands, sequenceNumbers, &local)
        } else {
            attempted(sequenceNumbers, forward(commands, sequenceNumbers, &local))
        }
    }

    private mutating func append(
        _ commands: [ForwardedCommand], _ sequenceNumbers: [SequenceNumber], _ local: inout LocalNode
    ) {
        let commands = local.dated(commands)
        do throws(ProposalRefusal) {
            let place = try local.core.propose(commands.map(\.payload))
            attempted(sequenceNumbers, Attempt(term: place.term, sequence: 0, sentAt: local.now, index: place.first))
            ofOthers.note(commands, at: place.first, of: local.id)
        } catch {
            // Nothing was appended. When there is room again, or another leader, they go on.
            isBlocked = true
            if error == .tooMuchUncommitted { overloadedAt = local.now }
            for sequenceNumber in sequenceNumbers { writes.wait(sequenceNumber) }
        }
    }

    /// - Precondition: another node leads.
    private mutating func forward(
        _ commands: [ForwardedCommand], _ sequenceNumbers: [SequenceNumber], _ local: inout LocalNode
    ) -> Attempt {
        guard let leader = local.core.leader else { preconditionFailure("a forward without a leader") }
        forwardSequence += 1
        // The oldest was lost, or it would have been answered.
        if forwards.count >= local.settings.proposalCountMax { repeatForwards(1) }
        if forwards.isEmpty { quietSince = local.now }
        forwards.append(Forwarded(sequence: forwardSequence, sequenceNumbers: sequenceNumbers))
        let term = local.core.term
        local.send(
            .forward(Forward(term: term, start: local.start, sequence: forwardSequence, commands: commands)), to: leader)
        return Attempt(term: term, sequence: forwardSequence, sentAt: local.now)
    }

    /// The oldest forwards, or their answers, are lost.
    private mutating func repeatForwards(_ count: Int) {
        for forward in forwards[..<count] {
            for number in forward.sequenceNumbers where writes[number]?.attempt?.sequence == forward.sequence {
                writes.wait(number)
            }
        }
        forwards.removeFirst(count)
    }

    /// Sends a forward that every leader refuses, because it is for no term. It travels behind the others, so its answer shows
    /// which of them were lost, and which were only slow.
    @inline(never)
    private mutating func probe(_ local: inout LocalNode) {
        guard !forwards.isEmpty, let leader = local.core.leader, leader != local.id else { return }
        (forwardSequence, quietSince) = (forwardSequence + 1, local.now)
        local.send(.forward(Forward(term: .zero, start: local.start, sequence: forwardSequence, commands: [])), to: leader)
    }

    /// - Parameter attempt: its index is the first one's.
    private mutating func attempted(_ sequenceNumbers: [SequenceNumber], _ attempt: Attempt) {
        for (offset, sequenceNumber) in sequenceNumbers.enumerated() {
            var own = attempt
            if let first = attempt.index { own.index = first + offset }
            writes[sequenceNumber]?.attempted(own)
        }
    }

    // MARK: Writes of other nodes

    mutating func receive(_ forward: Forward, from sender: NodeID, _ local: inout LocalNode) {
        enterTerm(of: local)
        ofOthers.receive(forward, from: sender, &local)
    }

    mutating func receive(_ request: AwaitProgress, from sender: NodeID, _ local: LocalNode) {
        enterTerm(of: local)
        ofOthers.receive(request, from: sender, local)
    }

    // MARK: The leader's answers

    mutating func receive(_ answer: ForwardAnswer, _ local: inout LocalNode) {
        guard answer.start == local.start else { return }
        // The leader answers in order.
        let lostCount = forwards.firstIndex { $0.sequence >= answer.sequence } ?? forwards.count
        if lostCount > 0 { repeatForwards(lostCount) }
        guard forwards.first?.sequence == answer.sequence else { return }
        quietSince = local.now
        let sequenceNumbers = forwards.removeFirst().sequenceNumbers
        if case .refused = answer.result {
            // The same leader would refuse again at once.
            isBlocked = true
            if answer.result == .refused(.overloaded), local.core.leader != nil { overloadedAt = local.now }
            if case .opening(let attempt) = sessionState, attempt.sequence == answer.sequence { sessionState = .closed }
        }
        for (offset, sequenceNumber) in sequenceNumbers.enumerated()
        where writes[sequenceNumber]?.attempt?.sequence == answer.sequence {
            switch answer.result {
            case .appended(let first): writes[sequenceNumber]?.attempt?.index = first + offset
            case .refused(let refusal):
                writes[sequenceNumber]?.attempt = nil
                if refusal == .tooLarge, let write = writes[sequenceNumber], !write.isInDoubt {
                    complete(sequenceNumber, .refused(.tooLarge(byteCount: write.operation.count)), &local)
                } else {
                    writes.wait(sequenceNumber)
                }
            }
        }
    }

    /// Entries of that term are durable with the leader up to `durable`, and everything is with every voter up to `everywhere`.
    mutating func receive(_ progress: LeaderProgress, _ local: inout LocalNode) {
        guard progress.term == local.core.term else { return }
        everywhere = max(everywhere, progress.everywhere)
        for sequenceNumber in writes.sequenceNumbers {
            guard let write = writes[sequenceNumber] else { continue }
            if let applied = write.applied {
                if applied.index <= everywhere {
                    complete(sequenceNumber, .committed(applied.index, applied.outcome), &local)
                }
            } else if write.level == .eventual, let attempt = write.attempt, attempt.term == progress.term,
                let index = attempt.index, index <= progress.durable
            {
                if let checkedAt = write.checkedAt {
                    guard settings.hasSeen(index, of: attempt.term) else {
                        earlyProgress = progress
                        continue
                    }
                    let checked = local.restore.shift.entry(reaching: checkedAt.rawValue)
                    if settings.lastChange > min(checked, local.applied) { continue }
                }
                complete(sequenceNumber, .accepted(index), &local)
            }
        }
    }

    /// Entries are on their way into this node's log.
    mutating func appending(_ append: LogAppend, _ local: inout LocalNode) {
        settings.follow(append)
        if let progress = earlyProgress.take() { receive(progress, &local) }
    }

    /// On the leader: tells the nodes that wait, and this one, how far entries have come.
    mutating func tellProgress(_ local: inout LocalNode) {
        if let progress = ofOthers.tellProgress(&local) { receive(progress, &local) }
    }

    // MARK: Applied

    /// Entries were applied here, some of them perhaps of this node's session.
    mutating func applied(_ report: ApplyReport, _ local: inout LocalNode) {
        // By their places: those of other sessions are not copied.
        for place in report.operations.indices where report.operations[place].session == session {
            let operation = report.operations[place]
            switch operation.result {
            case .applied(let outcome): committed(operation.sequenceNumber, operation.index, outcome, &local)
            case .repeated(let index, let outcome): committed(operation.sequenceNumber, index, outcome, &local)
            case .acknowledged, .sessionExpired, .beyondWindow:
                // Of the first the outcome was given; for the others the session's change says what happens.
                break
            }
        }
        for change in report.sessions { changed(change, &local) }
        settleAttempts(before: report.term)
    }

    private mutating func committed(
        _ sequenceNumber: SequenceNumber, _ index: LogIndex, _ outcome: MetadataOutcome, _ local: inout LocalNode
    ) {
        guard let write = writes[sequenceNumber], write.applied == nil else { return }
        guard write.level == .all, index > everywhere else {
            complete(sequenceNumber, .committed(index, outcome), &local)
            return
        }
        writes[sequenceNumber]?.applied = (index, outcome)
        askEverywhere(upTo: index, &local)
    }

    /// Asks the leader to tell when every voter has the entry; a leader that has appended it itself knows.
    private mutating func askEverywhere(upTo index: LogIndex, _ local: inout LocalNode) {
        if local.isLeader {
            ofOthers.interest(local.id, everywhere: index)
        } else if let leader = local.core.leader {
            local.send(.awaitProgress(AwaitProgress(term: local.core.term, everywhere: index)), to: leader)
        }
    }

    private mutating func changed(_ change: SessionChange, _ local: inout LocalNode) {
        switch change {
        case .opened(session): sessionState = .open
        case .ended(session):
            local.effects.append(.note(.sessionExpired(session)))
            beginSession()
        case .notOpened(session): if local.core.configuration.members.hasSorted(local.id) { beginSession() }
        case .opened, .ended, .notOpened: break
        }
    }

    /// The session is over: what was not applied before never will be, and may go on in the next one.
    private mutating func beginSession() {
        session = session.next
        sessionState = .closed
        writes.renumber()
    }

    /// An entry of that term is applied, and what came of the entries before it has been told: attempts of earlier terms have
    /// come to nothing, since the terms of a log never fall.
    private mutating func settleAttempts(before term: Term) {
        guard term > settledTerm else { return }
        settledTerm = term
        if case .opening(let attempt) = sessionState, attempt.term < term { sessionState = .closed }
        for sequenceNumber in writes.sequenceNumbers {
            guard let write = writes[sequenceNumber], write.applied == nil else { continue }
            if let doubt = write.doubt, doubt < term { writes[sequenceNumber]?.doubt = nil }
            guard let attempt = write.attempt, attempt.term < term else { continue }
            writes[sequenceNumber]?.attempt = nil
            writes.wait(sequenceNumber)
        }
    }

    /// The state was replaced: the results that it keeps are the outcomes of writes whose entries will not be seen here.
    mutating func installed(_ installed: InstalledState, _ local: inout LocalNode) {
        if installed.state.sessions.contains(session) {
            for result in installed.results { committed(result.sequenceNumber, result.index, result.outcome, &local) }
            sessionState = .open
        } else if case .open = sessionState {
            // It has ended among entries that were not seen: what may have been applied before is not known.
            local.effects.append(.note(.sessionExpired(session)))
            for sequenceNumber in writes.sequenceNumbers {
                guard let write = writes[sequenceNumber], write.isInDoubt, write.applied == nil else { continue }
                complete(sequenceNumber, .unknown(.sessionExpired), &local)
            }
            beginSession()
        }
        settleAttempts(before: installed.state.term)
    }

    // MARK: Again

    mutating func tick(_ local: inout LocalNode) {
        isBlocked = false
        guard writes.count > 0 else { return }
        var asked: LogIndex?
        for sequenceNumber in writes.sequenceNumbers {
            guard let write = writes[sequenceNumber] else { continue }
            if write.deadline <= local.now {
                let isOverloaded = overloadedAt.map { local.now.milliseconds(since: $0) < local.settings.retryMilliseconds }
                end(sequenceNumber, write, isOverloaded == true ? .overloaded : cause(.timedOut, local), .timedOut, &local)
            } else if local.isCutOff, write.kind == .metadata {
                // The steps of a restore keep waiting, because no other node could take them over.
                end(sequenceNumber, write, cause(.cutOff, local), .timedOut, &local)
            } else if let applied = write.applied {
                asked = max(asked ?? .zero, applied.index)
            } else if let attempt = write.attempt, attempt.term != local.core.term {
                writes.wait(sequenceNumber)
            }
        }
        if local.now.milliseconds(since: quietSince) >= local.settings.retryMilliseconds { probe(&local) }
        guard let asked, local.now.milliseconds(since: askedAt) >= local.settings.retryMilliseconds else { return }
        askedAt = local.now
        askEverywhere(upTo: asked, &local)
    }

    private func cause(_ usual: ProposalRejection, _ local: LocalNode) -> ProposalRejection {
        local.upgradeObstacle == nil ? usual : .notUpgraded
    }

    /// What was forwarded in an earlier term will have no answer. A leader may be given writes before its election is told: what
    /// was forwarded in this term stays.
    private mutating func enterTerm(of local: LocalNode) {
        guard term != local.core.term else { return }
        term = local.core.term
        forwards = []
        ofOthers = ForwardedWrites()
    }

    /// There is another leader, or a known one: what the last one was given goes to this one.
    mutating func softStateChanged(_ local: inout LocalNode) {
        isBlocked = false
        overloadedAt = nil
        enterTerm(of: local)
        guard local.core.leader != nil else { return }
        // The same leader is back after a broken connection.
        probe(&local)
        for sequenceNumber in writes.sequenceNumbers {
            guard let write = writes[sequenceNumber] else { continue }
            if let applied = write.applied {
                askEverywhere(upTo: applied.index, &local)
            } else if let attempt = write.attempt, attempt.term != local.core.term {
                writes.wait(sequenceNumber)
            }
        }
    }

    // MARK: The end

    mutating func end(_ reason: StopReason, _ local: inout LocalNode) {
        for sequenceNumber in writes.sequenceNumbers {
            guard let write = writes[sequenceNumber] else { continue }
            end(sequenceNumber, write, .stopped(reason), .stopped(reason), &local)
        }
    }

    /// Nothing more will be known of the write.
    private mutating func end(
        _ sequenceNumber: SequenceNumber, _ write: PendingProposals.Write, _ rejection: ProposalRejection,
        _ doubt: ProposalDoubt, _ local: inout LocalNode
    ) {
        if let applied = write.applied {
            complete(sequenceNumber, .unknown(.notOnEveryVoter(applied.index)), &local)
        } else {
            complete(sequenceNumber, write.isInDoubt ? .unknown(doubt) : .refused(rejection), &local)
        }
    }

    private mutating func complete(
        _ sequenceNumber: SequenceNumber, _ outcome: ProposalOutcome, _ local: inout LocalNode
    ) {
        if let write = writes.remove(sequenceNumber) { local.effects.append(.complete(write.token, outcome)) }
    }
}
