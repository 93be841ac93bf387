import Raft

/// The leader's side of writes: what other nodes forward to it, and how far the entries have come that the nodes wait for. All
/// of it belongs to one term.
struct ForwardedWrites: Sendable {
    /// The newest forward of a node's newest start.
    private struct Source: Sendable {
        let node: NodeID
        let start: UInt64
        let sequence: UInt64
    }

    /// A node waits until entries have come so far.
    private struct Interest: Sendable {
        let node: NodeID
        /// Entries up to here are waited for on every voter.
        var everywhere = LogIndex.zero
        /// And up to here in the leader's own log.
        var durable = LogIndex.zero
        var toldEverywhere = LogIndex.zero
        var toldDurable = LogIndex.zero
    }

    private var sources: [Source] = []
    private var interests: [Interest] = []

    // MARK: Forwards

    mutating func receive(_ forward: Forward, from sender: NodeID, _ local: inout LocalNode) {
        guard let result = append(forward, from: sender, &local) else { return }
        let answer = ForwardAnswer(term: forward.term, start: forward.start, sequence: forward.sequence, result: result)
        local.send(.forwardAnswer(answer), to: sender)
    }

    /// - Returns: nil if the forward has had its answer.
    private mutating func append(_ forward: Forward, from sender: NodeID, _ local: inout LocalNode) -> ForwardAnswer.Result? {
        // A node that does not lead this term any more when a forward comes will never lead it again: the answer is final.
        guard local.isLeader, forward.term == local.core.term else { return .refused(.notLeader) }
        // What it forwarded before may be forgotten, so a refusal could contradict an earlier answer.
        guard local.core.configuration.members.hasSorted(sender) || !local.hasDeparted(sender) else { return nil }
        guard isNew(forward, from: sender, local) else { return nil }
        guard local.core.configuration.members.hasSorted(sender) else { return .refused(.notMember) }
        guard !forward.commands.isEmpty, forward.commands.allSatisfy({ isOwn($0, of: sender) }) else {
            local.effects.append(.note(.malformedForward(from: sender)))
            return .refused(.malformed)
        }
        // The sender tries again with its next tick.
        guard !local.awaitsClocks, !local.awaitsEpoch else { return .refused(.overloaded) }
        let commands = local.dated(forward.commands)
        do throws(ProposalRefusal) {
            let place = try local.core.propose(commands.map(\.payload))
            note(forward.commands, at: place.first, of: sender)
            return .appended(first: place.first)
        } catch { return .refused(ForwardAnswer.Refusal(error)) }
    }

    /// Whether the forward is later than all that have come from its node.
    private mutating func isNew(_ forward: Forward, from sender: NodeID, _ local: LocalNode) -> Bool {
        let source = Source(node: sender, start: forward.start, sequence: forward.sequence)
        guard let place = sources.firstIndex(where: { $0.node == sender }) else {
            sources.removeAll { local.hasDeparted($0.node) }
            sources.append(source)
            return true
        }
        guard (source.start, source.sequence) > (sources[place].start, sources[place].sequence) else { return false }
        sources[place] = source
        return true
    }

    /// What is in the log must be a command on every replica; a node speaks only for its own session.
    private func isOwn(_ command: ForwardedCommand, of sender: NodeID) -> Bool {
        do throws(DecodingFault) {
            switch try Command(decoding: command.payload) {
            case .openSession(let session): return session.node == sender
            case .operation(let operation): return operation.session.node == sender
            case .expireSession, .raiseVersion, .settleRestores, .topology: return false
            }
        } catch { return false }
    }

    // MARK: Progress

    /// The proposer of some of these may wait for more than a majority, or for less.
    mutating func note(_ commands: [ForwardedCommand], at first: LogIndex, of proposer: NodeID) {
        for (offset, command) in commands.enumerated() {
            switch command.level {
            case .majority: break
            case .all: interest(proposer, everywhere: first + offset)
            case .eventual: interest(proposer, durable: first + offset)
            }
        }
    }

    mutating func interest(_ node: NodeID, everywhere: LogIndex = .zero, durable: LogIndex = .zero) {
        let place = interests.firstIndex { $0.node == node } ?? interests.count
        if place == interests.count { interests.append(Interest(node: node)) }
        interests[place].everywhere = max(interests[place].everywhere, everywhere)
        interests[place].durable = max(interests[place].durable, durable)
    }

    mutating func receive(_ request: AwaitProgress, from sender: NodeID, _ local: LocalNode) {
        guard local.isLeader, request.term == local.core.term, request.everywhere <= local.core.lastIndex else { return }
        // It may have been told, and the message lost.
        if let place = interests.firstIndex(where: { $0.node == sender }) { interests[place].toldEverywhere = .zero }
        interest(sender, everywhere: request.everywhere)
    }

    /// Tells the nodes that wait how far their entries have come. - Returns: what there is to tell this node itself.
    mutating func tellProgress(_ local: inout LocalNode) -> LeaderProgress? {
        guard !interests.isEmpty, local.isLeader else { return nil }
        let progress = LeaderProgress(term: local.core.term, durable: local.core.durable, everywhere: local.core.everywhere)
        var own: LeaderProgress?
        for place in interests.indices {
            let interest = interests[place]
            let isNews =
                min(progress.durable, interest.durable) > interest.toldDurable
                || min(progress.everywhere, interest.everywhere) > interest.toldEverywhere
            guard isNews else { continue }
            interests[place].toldDurable = progress.durable
            interests[place].toldEverywhere = progress.everywhere
            if interest.node == local.id { own = progress } else { local.send(.progress(progress), to: interest.node) }
        }
        interests.removeAll { $0.everywhere <= $0.toldEverywhere && $0.durable <= $0.toldDurable }
        return own
    }
}

extension RaftCore {
    /// Committed, and durable on every voter of both halves.
    fileprivate var everywhere: LogIndex {
        (configuration.voters + configuration.outgoingVoters).reduce(commit) { min($0, progress(of: $1)?.match ?? .zero) }
    }
}

extension ForwardAnswer.Refusal {
    init(_ refusal: ProposalRefusal) {
        switch refusal {
        case .notLeader, .removed: self = .notLeader
        case .transferring: self = .transferring
        case .tooMuchUncommitted: self = .overloaded
        case .tooLarge: self = .tooLarge
        }
    }
}
