import Raft

/// One operation of an operator on the members, from the first look at the new node to the last change. It lives on the leader
/// only: a leader that steps down gives it up half done, and the same operation asked for again goes on from what is there.
///
/// ```
///   add:     contacting ─► adding ─► catching up ─► promoting ─► done
///   replace: contacting ─► adding ─► catching up ─► exchanging (joint) ─► done
///   voters:                          catching up ─► exchanging (joint) ─► done
///   remove:                                         removing ─► done
///   address:                                        updating ─► done
///                                        └─► too slow: taking back ─► refused
/// ```
struct MembershipOperation: Sendable {
    enum Goal: Sendable, Hashable {
        case add(NodeID)
        case replace(NodeID, with: NodeID)
        case remove(NodeID)
        case changeAddress(Member)
        /// Sorted, and not empty.
        case voters([NodeID])
    }

    enum Step: Sendable {
        /// Waits for the new node's status.
        case contacting
        /// Waits until the change at that index is applied.
        case adding(LogIndex)
        case catchingUp
        case changing(LogIndex)
        case takingBack(LogIndex, CommandRefusal)
    }

    /// Nil: the leader began it by itself.
    let caller: CommandCaller?
    let command: OperatorCommand
    /// Callers that repeated the command, usually after their time ran out. They get the same outcome.
    var repeaters: [CommandCaller] = []
    let goal: Goal
    /// To keep a connection with, besides the members.
    let newcomer: ConfiguredNode?
    let isForced: Bool
    var step: Step
    var stepBeganAt: ClockReading
    /// When the step began, or the new node last made progress.
    var since: ClockReading
    /// Since when too few voters have seemed alive, at every look.
    var quorumMissedAt: ClockReading?
    /// A node that is counted on must say of all bodies that entries up to this one name that it has them.
    private(set) var bodiesIndex: LogIndex
    /// The new node has accepted or rejected entries, so its address is right.
    var hasAnswered = false
    private var hasLogCaughtUp = false
    /// How far towards `bodiesIndex` the new node's reports have come.
    private var reportedIndex = LogIndex.zero
    /// The end of the log when it began.
    let lastIndex: LogIndex
    /// The least that the new node has lacked of the bodies.
    var missingByteCount = UInt64.max
    /// Since when another change has kept this step from being proposed.
    var blockedAt: ClockReading?
    /// Since when the new node has lacked a key, at every look.
    var keysMissedAt: ClockReading?
    /// When the new voters were asked for a sign of life.
    var rollCalledAt: ClockReading?
    /// The new node was a learner on purpose before this began, and stays one if this fails.
    let takesSpare: Bool
    /// What the history is to say of a change of voters.
    var decision: Decision?
    /// The plan that was in force when it began.
    let plan: Plan?

    /// - Throws: if it cannot be carried out as the members are.
    init(_ command: OperatorCommand, _ caller: CommandCaller?, _ local: LocalNode) throws(CommandRefusal) {
        let configuration = local.core.configuration
        var newcomer: ConfiguredNode?
        var isForced = false
        switch command {
        case .add(let node, let address):
            goal = .add(node)
            newcomer = ConfiguredNode(node, address: address)
        case .replace(let old, let new, let address):
            guard configuration.hasVoter(old) else { throw .notMember(old) }
            goal = .replace(old, with: new)
            newcomer = ConfiguredNode(new, address: address)
        case .remove(let node, let forced):
            guard configuration.members.hasSorted(node) else { throw .notMember(node) }
            goal = .remove(node)
            isForced = forced
        case .changeAddress(let node, let address):
            guard configuration.members.hasSorted(node), let member = local.members.member(node) else {
                throw .notMember(node)
            }
            guard !address.isEmpty, address.count <= Member.addressByteCountMax else { throw .invalidAddress }
            goal = .changeAddress(Member(member.identity, address: address))
        case .setVoters(let voters):
            if caller != nil, let refusal = local.objection(toVoters: voters) { throw refusal }
            goal = .voters(voters.sorted())
        case .switchSite(let site):
            let voters = try local.chooseVoters(in: site)
            goal = .voters(voters)
            decision = Decision(
                .switchSite, action: "move the votes to \(Phrase.nodes(voters))", reason: "an operator switched to site \(site)"
            )
        case .changeTopology(let change):
            guard local.isLeader else { throw .notLeader(local.core.leader) }
            guard let plan = local.smallerPlan(in: change) else { preconditionFailure("a change that takes only one entry") }
            let voters = try local.chooseVoters(for: plan)
            goal = .voters(voters)
            decision = Decision(
                .promote, action: "move the votes to \(Phrase.nodes(voters))",
                reason: "an operator set a plan with fewer voters")
        case .transferLeadership, .verify, .takeSnapshot, .join, .leave:
            preconditionFailure("not an operation on the members")
        }
        if let newcomer {
            guard newcomer.address.count <= Member.addressByteCountMax else { throw .invalidAddress }
            guard !configuration.voters.hasSorted(newcomer.node) else { throw .alreadyVoter(newcomer.node) }
            if let refusal = local.objection(toVoter: newcomer.node) { throw refusal }
            guard local.hasRoomForMember else { throw .tooManyMembers }
        }
        self.caller = caller
        self.command = command
        self.newcomer = newcomer
        self.isForced = isForced
        step = newcomer == nil ? .catchingUp : .contacting
        (stepBeganAt, since) = (local.now, local.now)
        bodiesIndex = local.core.commit
        lastIndex = local.core.lastIndex
        plan = local.activePlan
        let hasSpares = local.topology.plan != nil || local.topology.areVotersChosen || !local.topology.tokens.isEmpty
        takesSpare = caller != nil && hasSpares && configuration.learners.contains { $0 == newcomer?.node }
    }

    /// The new node has stored nearly all of the log, but it learns of the bodies in it only as it applies the entries.
    mutating func logCaughtUp(on node: NodeID, _ local: LocalNode) {
        if !hasLogCaughtUp { (hasLogCaughtUp, bodiesIndex) = (true, local.core.commit) }
        let index = min(local.bodyReport(of: node)?.index ?? .zero, bodiesIndex)
        if index > reportedIndex { (reportedIndex, since) = (index, local.now) }
    }

    func tell(_ outcome: CommandOutcome, _ local: inout LocalNode) {
        local.tell(caller, outcome)
        for repeater in repeaters { local.tell(repeater, outcome) }
    }

    /// A join can take days, so removing the new node cancels it. That is possible until its promotion is proposed.
    func isCancelled(by other: MembershipOperation) -> Bool {
        if case .catchingUp = step, let newcomer { other.goal == .remove(newcomer.node) } else { false }
    }

    /// The caller does not look at this node's role first: it may have been the leader for an instant only.
    var isPatient: Bool { caller?.isOperator ?? false }

    /// The autopilot began it and has proposed nothing yet, so it gives way to operators.
    var isTentative: Bool {
        if case .catchingUp = step, case .voters = goal { caller == nil && repeaters.isEmpty } else { false }
    }
}
