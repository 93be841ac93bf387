import MetadataState
import Raft

/// Whom to tell what has become of a command.
enum CommandCaller: Hashable, Sendable {
    /// This node's driver, for which the command is carried out here or nowhere.
    case driver(RequestToken)
    /// This node's driver, for which the leader is sought: `Commands` knows until when.
    case asked(RequestToken)
    /// Another node, which was asked.
    case peer(NodeID, CommandRequest)

    var isOperator: Bool { if case .driver = self { false } else { true } }
}

/// Commands of operators, which any node takes: those that only the leader can carry out are forwarded to it.
///
/// ```
///   ask ─► waiting ── leader is another ─► sent ── its answer ──────────────► outcome
///            │  ▲                           │ └── leader lost, and silence ─► unknown
///            │  └── "not the leader" ◄──────┘
///            └──── leader is this node ──► here ── outcome ─────────────────► outcome
/// ```
///
/// A command is for the leader of one term, and numbered: that leader takes it once, however often it comes, and no other takes
/// it. Whatever happens, the caller is told something when its time is over.
struct Commands: Sendable {
    private struct Asked: Sendable {
        let token: RequestToken
        let command: OperatorCommand
        let since: ClockReading
        let deadline: ClockReading
        var state = State.waiting
    }

    private enum State: Sendable {
        /// For a leader.
        case waiting
        /// It is being carried out by this node.
        case here
        case sent(Sent)
    }

    private struct Sent: Sendable {
        let number: UInt64
        let leader: NodeID
        let term: Term
        /// The last time.
        var at: ClockReading
        /// Since when the leader is known to be none any more; its answer may still be on its way.
        var lostAt: ClockReading?
    }

    /// What came from another node in this term.
    private struct Served: Sendable {
        let node: NodeID
        let start: UInt64
        let number: UInt64
        var outcome: CommandOutcome?
    }

    /// Operators are few; more at a time are refused.
    private static let askedCountMax = 64
    private static let servedCountMax = 256
    /// Longer than an election. By then the operator may have given up, and must not be surprised when a leader returns.
    private static let leaderWaitMillisecondsMax: UInt64 = 10_000

    private var asked: [Asked] = []
    private var served: [Served] = []
    private var lastNumber: UInt64 = 0
    /// For this node to carry out now.
    private var due: [(command: OperatorCommand, caller: CommandCaller)] = []

    private subscript(token: RequestToken) -> Asked? {
        get { asked.first { $0.token == token } }
        set {
            let place = asked.firstIndex { $0.token == token }
            switch (place, newValue) {
            case (let place?, let command?): asked[place] = command
            case (let place?, nil): asked.remove(at: place)
            case (nil, let command?): asked.append(command)
            case (nil, nil): break
            }
        }
    }

    /// The next command that this node has to carry out.
    mutating func takeDue() -> (command: OperatorCommand, caller: CommandCaller)? { due.isEmpty ? nil : due.removeFirst() }

    // MARK: Asked here

    /// It is carried out here or nowhere.
    mutating func take(_ token: RequestToken, _ command: OperatorCommand) { due.append((command, .driver(token))) }

    /// - Parameter deadline: when the caller is told that it is not known what became of it.
    mutating func ask(_ token: RequestToken, _ command: OperatorCommand, deadline: ClockReading, _ local: inout LocalNode) {
        guard local.isMember, local.genesis != nil else {
            local.effects.append(.completeCommand(token, .refused(.notLeader(nil))))
            return
        }
        guard asked.count < Self.askedCountMax else {
            local.effects.append(.completeCommand(token, .refused(.busy)))
            return
        }
        if let defect = command.defect {
            local.effects.append(.completeCommand(token, .refused(.because(.invalid, defect))))
            return
        }
        asked.append(Asked(token: token, command: command, since: local.now, deadline: deadline))
        give(token, &local)
    }

    /// Gives it to the leader, if there is one. Any node can take a snapshot.
    private mutating func give(_ token: RequestToken, _ local: inout LocalNode) {
        guard let entry = self[token], case .waiting = entry.state else { return }
        guard local.isServing || entry.command == .takeSnapshot else { return }
        if local.isLeader || entry.command == .takeSnapshot {
            self[token]?.state = .here
            due.append((entry.command, .asked(token)))
        } else if let leader = local.core.leader {
            lastNumber += 1
            let sent = Sent(number: lastNumber, leader: leader, term: local.core.term, at: local.now)
            self[token]?.state = .sent(sent)
            send(entry.command, sent, &local)
        }
    }

    private func send(_ command: OperatorCommand, _ sent: Sent, _ local: inout LocalNode) {
        let request = CommandRequest(term: sent.term, start: local.start, number: sent.number, command: command)
        local.send(.command(request), to: sent.leader)
    }

    /// - Parameter transfer: a caller whose time is over gives up one that has not begun.
    mutating func tick(_ transfer: inout LeadershipTransfer, _ local: inout LocalNode) {
        for entry in asked {
            guard entry.deadline > local.now else {
                complete(entry.token, lateOutcome(entry, &transfer, local), &local)
                continue
            }
            switch entry.state {
            case .here: break
            case .waiting where local.core.leader == nil && hasWaitedForLeader(entry, at: local.now):
                complete(entry.token, lateOutcome(entry, &transfer, local), &local)
            case .waiting: give(entry.token, &local)
            case .sent(var sent):
                if let lostAt = sent.lostAt {
                    if local.now.milliseconds(since: lostAt) >= local.settings.retryMilliseconds { lose(entry, &local) }
                } else if local.now.milliseconds(since: sent.at) >= local.settings.retryMilliseconds {
                    // It, or its answer, was lost; or it takes its time.
                    sent.at = local.now
                    self[entry.token]?.state = .sent(sent)
                    send(entry.command, sent, &local)
                }
            }
        }
    }

    private func hasWaitedForLeader(_ entry: Asked, at now: ClockReading) -> Bool {
        entry.command.waitsBrieflyForLeader && now.milliseconds(since: entry.since) >= Self.leaderWaitMillisecondsMax
    }

    private func lateOutcome(_ entry: Asked, _ transfer: inout LeadershipTransfer, _ local: LocalNode) -> CommandOutcome {
        switch entry.state {
        case .waiting: .refused(local.upgradeObstacle == nil ? .notLeader(nil) : .notUpgraded)
        case .here: transfer.abandon(of: .asked(entry.token)).map(CommandOutcome.refused) ?? .unknown(.timedOut)
        case .sent: .unknown(.timedOut)
        }
    }

    /// The leader that it was sent to is none any more, and has not answered. What it did may be seen all the same.
    private mutating func lose(_ entry: Asked, _ local: inout LocalNode) {
        if isReached(entry.command, local) {
            complete(entry.token, .done, &local)
            return
        }
        switch entry.command {
        case .verify, .join, .leave:
            // A repetition does no harm.
            self[entry.token]?.state = .waiting
            give(entry.token, &local)
        case .transferLeadership where local.core.leader != nil: complete(entry.token, .refused(.notTakenOver), &local)
        case .transferLeadership, .add, .remove, .replace, .changeAddress, .takeSnapshot, .changeTopology, .setVoters,
            .switchSite:
            complete(entry.token, .unknown(.leadershipLost), &local)
        }
    }

    /// What it asks for is so, as of the entries that are applied here.
    private func isReached(_ command: OperatorCommand, _ local: LocalNode) -> Bool {
        let configuration = local.core.configuration
        switch command {
        case .add(let node, _): return !configuration.isJoint && configuration.voters.hasSorted(node)
        case .remove(let node, _): return !configuration.isJoint && !configuration.members.hasSorted(node)
        case .replace(let old, let new, _):
            return !configuration.isJoint && configuration.voters.hasSorted(new) && !configuration.members.hasSorted(old)
        case .changeAddress(let node, let address): return local.members.member(node)?.address == address
        case .transferLeadership(let target): return local.core.leader == target
        case .setVoters(let voters): return !configuration.isJoint && configuration.voters == voters.sorted()
        case .switchSite(let site):
            guard !configuration.isJoint, local.topology.plan.map({ $0.sites == [site] }) ?? true else { return false }
            return configuration.voters.allSatisfy { local.topology.profile(of: $0).site == site }
        case .leave(let node): return local.wasRemoved(node)
        case .verify, .takeSnapshot, .changeTopology, .join: return false
        }
    }

    /// Role, term or leader is another one.
    mutating func softStateChanged(_ local: inout LocalNode) {
        // The term is over: what belonged to it is not taken any more.
        if !local.isLeader { served = [] }
        for entry in asked {
            switch entry.state {
            case .here: break
            case .waiting: give(entry.token, &local)
            case .sent(var sent):
                if sent.term == local.core.term, local.core.leader == sent.leader {
                    // It was not heard for a while, and is there again.
                    guard sent.lostAt != nil else { continue }
                    sent.lostAt = nil
                    self[entry.token]?.state = .sent(sent)
                } else if case .transferLeadership(let target) = entry.command, local.core.leader == target {
                    lose(entry, &local)
                } else if sent.lostAt == nil {
                    sent.lostAt = local.now
                    self[entry.token]?.state = .sent(sent)
                }
            }
        }
    }

    // MARK: Outcomes

    /// Tells the callers what has become of their commands.
    mutating func tellOutcomes(_ local: inout LocalNode) {
        guard !local.outcomes.isEmpty else { return }
        let outcomes = local.outcomes
        local.outcomes = []
        for (caller, outcome) in outcomes {
            switch caller {
            case .driver(let token): local.effects.append(.completeCommand(token, outcome))
            case .asked(let token): answered(token, outcome, &local)
            case .peer(let node, let request): settle(request, outcome, of: node, &local)
            }
        }
    }

    private mutating func settle(
        _ request: CommandRequest, _ outcome: CommandOutcome, of sender: NodeID, _ local: inout LocalNode
    ) {
        let identity = NodeIdentity(sender, local.peers[sender]?.incarnation ?? Incarnation(0))
        local.effects.append(.note(.command(request.command, by: .peer(identity), outcome)))
        if let place = place(of: request, from: sender) { served[place].outcome = outcome.forPeers }
        answer(request, outcome.forPeers, to: sender, &local)
    }

    private func answer(_ request: CommandRequest, _ outcome: CommandOutcome, to sender: NodeID, _ local: inout LocalNode) {
        let answer = CommandAnswer(start: request.start, number: request.number, outcome: outcome)
        local.send(.commandAnswer(answer), to: sender)
    }

    private mutating func complete(_ token: RequestToken, _ outcome: CommandOutcome, _ local: inout LocalNode) {
        self[token] = nil
        local.effects.append(.completeCommand(token, outcome))
    }

    private mutating func answered(_ token: RequestToken, _ outcome: CommandOutcome, _ local: inout LocalNode) {
        // Its time may have been over.
        guard self[token] != nil else { return }
        if case .refused(.notLeader) = outcome {
            // Nothing has changed: the next leader may be asked. Not at once, or two nodes could send it to and fro.
            self[token]?.state = .waiting
        } else if self[token]?.command == .leave(local.id), outcome == .refused(.notMember(local.id)) {
            complete(token, .done, &local)
        } else {
            complete(token, outcome, &local)
        }
    }

    mutating func receive(_ answer: CommandAnswer, from sender: NodeID, _ local: inout LocalNode) {
        guard answer.start == local.start else { return }
        for entry in asked {
            guard case .sent(let sent) = entry.state, sent.number == answer.number, sent.leader == sender else { continue }
            answered(entry.token, answer.outcome, &local)
        }
    }

    // MARK: Of others

    mutating func receive(_ request: CommandRequest, from sender: NodeID, _ local: inout LocalNode) {
        guard local.isLeader, request.term == local.core.term else {
            // A node that does not lead that term now never will again: it will not be taken.
            settle(request, .refused(.notLeader(local.core.leader)), of: sender, &local)
            return
        }
        guard local.core.configuration.members.hasSorted(sender) else {
            settle(request, .refused(.notMember(sender)), of: sender, &local)
            return
        }
        if let place = place(of: request, from: sender) {
            // Without an outcome it is being carried out.
            if let outcome = served[place].outcome { answer(request, outcome, to: sender, &local) }
            return
        }
        if served.count >= Self.servedCountMax {
            guard let old = served.firstIndex(where: { $0.outcome != nil }) else {
                settle(request, .refused(.busy), of: sender, &local)
                return
            }
            served.remove(at: old)
        }
        served.append(Served(node: sender, start: request.start, number: request.number))
        due.append((request.command, .peer(sender, request)))
    }

    private func place(of request: CommandRequest, from node: NodeID) -> Int? {
        served.firstIndex { $0.node == node && $0.start == request.start && $0.number == request.number }
    }

    // MARK: The end

    mutating func end(_ reason: StopReason, _ local: inout LocalNode) {
        for entry in asked {
            let outcome: CommandOutcome =
                switch (entry.state, entry.command) {
                // The leader that removed this node does not speak to it any more.
                case (.sent, .remove(local.id, _)) where reason == .removed: .done
                case (_, .leave(local.id)) where reason == .removed: .done
                case (.sent, _), (.here, _): .unknown(.stopped(reason))
                case (.waiting, _): .refused(.stopped(reason))
                }
            complete(entry.token, outcome, &local)
        }
    }
}
