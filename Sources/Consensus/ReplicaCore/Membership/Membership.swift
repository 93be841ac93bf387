import MetadataState
import Raft

/// Changes of members, each as one operation (thesis, chapter 4).
struct Membership: Sendable {
    /// What an operation does next.
    private enum Move {
        case wait
        /// Too few voters seem to be alive. That is the outcome if it lasts.
        case awaitQuorum(or: CommandOutcome)
        /// Another change is in the way. That is the outcome if it lasts.
        case awaitTurn(or: CommandOutcome)
        case enter(MembershipOperation.Step)
        case finish(CommandOutcome)
    }

    /// Beyond this many, the oldest is told that its time has run out, which it most likely has.
    private static let repeaterCountMax = 16

    private(set) var operation: MembershipOperation?
    /// The join that the current removal cancels. It continues if the removal is refused.
    private var interruptedJoin: MembershipOperation?
    /// What was applied when this leader first saw that the members are in transition.
    private var transition: LogIndex?
    /// When this leader last looked for members that have moved.
    private var lookedForMovesAt = ClockReading.zero

    /// - Parameter caller: nil: the leader itself.
    mutating func begin(
        _ command: OperatorCommand, _ caller: CommandCaller?, decision: Decision? = nil, _ local: inout LocalNode
    ) {
        if let caller, let running = operation, running.command == command {
            operation?.repeaters.append(caller)
            if running.repeaters.count == Self.repeaterCountMax {
                local.tell(operation?.repeaters.removeFirst(), .unknown(.timedOut))
            }
            return
        }
        do throws(CommandRefusal) {
            var next = try MembershipOperation(command, caller, local)
            if let decision { next.decision = decision }
            guard local.isLeader else { throw .notLeader(local.core.leader) }
            if let running = operation, !running.isTentative {
                guard running.isCancelled(by: next) else { throw .busy }
                interruptedJoin = running
            }
            operation = next
        } catch {
            local.tell(caller, .refused(error))
            return
        }
        local.expect(operation?.newcomer)
        advance(&local)
    }

    mutating func tick(_ local: inout LocalNode) {
        advance(&local)
        guard local.isLeader, local.isServing else { return }
        addConfigured(&local)
        recordMove(&local)
    }

    /// The new node has made progress, so its time to catch up starts again.
    mutating func extendCatchUp(at now: ClockReading) { operation?.since = now }

    /// Records the address at which a member was found, so that it holds for nodes with other configurations too.
    private mutating func recordMove(_ local: inout LocalNode) {
        guard operation == nil, local.now.milliseconds(since: lookedForMovesAt) >= local.settings.retryMilliseconds else {
            return
        }
        lookedForMovesAt = local.now
        if let moved = local.movedMember { begin(.changeAddress(moved.node, address: moved.address), nil, &local) }
    }

    /// A node that was alone adds the others of its configuration, one after the other, each once in the cluster's life.
    private mutating func addConfigured(_ local: inout LocalNode) {
        guard local.genesis?.members.count == 1, local.configured.count > 1, !local.core.configuration.isJoint else { return }
        guard local.topology.predecessors.isEmpty, !local.topology.wasAssigned(local.id) else { return }
        let hasSpares = local.topology.plan != nil || local.topology.areVotersChosen
        for other in local.configured where operation == nil && other.node != local.id {
            let isHalfAdded = !hasSpares && local.core.configuration.learners.hasSorted(other.node)
            guard local.members.member(other.node) == nil || isHalfAdded, local.peers[other.node]?.status != nil,
                !local.topology.wasAssigned(other.node)
            else { continue }
            begin(.add(other.node, address: other.address), nil, &local)
        }
    }

    // MARK: Steps

    /// Takes the operation as far as it can go now.
    mutating func advance(_ local: inout LocalNode) {
        leaveJointIfDue(&local)
        while let operation {
            self.operation?.quorumMissedAt = nil
            self.operation?.blockedAt = nil
            switch move(operation, &local) {
            case .wait: return
            case .awaitQuorum(let outcome):
                let since = operation.quorumMissedAt ?? local.now
                self.operation?.quorumMissedAt = since
                if local.now.milliseconds(since: since) < local.settings.retryMilliseconds { return }
                finish(outcome, &local)
            case .awaitTurn(let outcome):
                let since = operation.blockedAt ?? local.now
                self.operation?.blockedAt = since
                if local.now.milliseconds(since: since) < local.settings.membership.stepMilliseconds { return }
                finish(outcome, &local)
            case .enter(let step):
                self.operation?.step = step
                self.operation?.stepBeganAt = local.now
                self.operation?.since = local.now
            case .finish(let outcome): finish(outcome, &local)
            }
        }
    }

    private mutating func finish(_ outcome: CommandOutcome, _ local: inout LocalNode) {
        guard let operation else { return }
        self.operation = nil
        operation.tell(outcome, &local)
        if operation.caller == nil, let newcomer = operation.newcomer {
            local.effects.append(.note(.command(.add(newcomer.node, address: newcomer.address), by: .configuration, outcome)))
        } else if operation.caller == nil, case .changeAddress(let member) = operation.goal {
            let command = OperatorCommand.changeAddress(member.node, address: member.address)
            local.effects.append(.note(.command(command, by: .configuration, outcome)))
        }
        if let join = interruptedJoin.take(), case .remove(let node) = operation.goal {
            if case .refused = outcome {
                self.operation = join
            } else {
                join.tell(outcome == .done ? .refused(.notMember(node)) : outcome, &local)
            }
        }
        local.expect(self.operation?.newcomer)
    }

    private mutating func move(_ operation: MembershipOperation, _ local: inout LocalNode) -> Move {
        if case .changing(let index) = operation.step, local.applied >= index, !local.core.configuration.isJoint {
            // Done, though it may have been this leader's own removal.
            return .finish(.done)
        }
        guard local.isLeader else { return .wait }
        switch operation.step {
        case .contacting: return look(operation, &local)
        case .adding(let index) where local.applied >= index: return .enter(.catchingUp)
        case .catchingUp: return catchUp(operation, &local)
        case .takingBack(let index, let refusal) where local.applied >= index: return .finish(.refused(refusal))
        case .adding, .changing, .takingBack: return wait(operation, or: .unknown(.timedOut), local)
        }
    }

    private func wait(_ operation: MembershipOperation, or outcome: CommandOutcome, _ local: LocalNode) -> Move {
        local.now.milliseconds(since: operation.since) >= local.settings.membership.stepMilliseconds ? .finish(outcome) : .wait
    }

    /// Who is the new node, and can it be one?
    private func look(_ operation: MembershipOperation, _ local: inout LocalNode) -> Move {
        guard let newcomer = operation.newcomer else { preconditionFailure("no node is to be added") }
        let id = newcomer.node
        let known = local.members.member(id)
        // What was heard of it before may be long past.
        guard let peer = local.peers[id], let status = peer.status, let heardAt = peer.heardAt, heardAt >= operation.since
        else {
            if let known, local.peers.hasRefusedOther(than: known.identity) {
                return wait(operation, or: .refused(.identityTaken(id, known.identity.incarnation)), local)
            }
            return wait(operation, or: .refused(.unreachable(id)), local)
        }
        // What is in the log may settle a restore. (None is settled while this goes on.)
        guard local.applied >= operation.lastIndex else { return wait(operation, or: .unknown(.timedOut), local) }
        if let refusal = local.objection(toVoter: id) { return .finish(.refused(refusal)) }
        if known == nil, !status.isEmpty { return .finish(.refused(.notEmpty(id))) }
        if !status.isEmpty, status.applied < local.restore.settled { return .finish(.refused(.outdated(id))) }
        if status.version < local.neededVersion { return .finish(.refused(.unsupportedVersion(id, status.version))) }
        if local.core.configuration.learners.hasSorted(id) { return .enter(.catchingUp) }
        let member = Member(NodeIdentity(id, peer.incarnation), address: newcomer.address)
        return propose([MembershipStep(.addLearner, id)], members: [member], operation, &local) { .adding($0) }
    }

    /// - Parameter members: new ones, and new addresses.
    private func propose(
        _ steps: [MembershipStep], members: [Member] = [], _ operation: MembershipOperation,
        _ local: inout LocalNode, _ next: (LogIndex) -> MembershipOperation.Step
    ) -> Move {
        let claims = steps.contains { $0.kind == .remove && local.needsClaim(toRemove: $0.node) }
        // A claim has no date, so a removal need not wait for the members' clocks.
        let update = claims ? TopologyUpdate([.claimForRemoved], at: 0) : nil
        let change = ConfigurationChange(steps, context: MemberContext(members, update: update).encoded())
        do throws(ChangeRefusal) {
            return .enter(next(try local.core.proposeChange(change, isForced: operation.isForced).index))
        } catch { return move(after: error, operation) }
    }

    private func move(after refusal: ChangeRefusal, _ operation: MembershipOperation) -> Move {
        let refused = CommandOutcome.refused(.change(refusal))
        switch refusal {
        case .underWay, .proposal(.transferring), .proposal(.tooMuchUncommitted): return .awaitTurn(or: refused)
        // A leader forgets whom it has heard once in each election timeout, and a new one has heard nobody.
        case .losesQuorum where operation.isPatient: return .awaitQuorum(or: refused)
        case .proposal, .impossible, .losesQuorum: return .finish(refused)
        }
    }

    private mutating func catchUp(_ operation: MembershipOperation, _ local: inout LocalNode) -> Move {
        switch operation.goal {
        case .remove(let node):
            if !operation.isForced, let refusal = local.objection(toRemoving: node) { return .finish(.refused(refusal)) }
            return awaitVoters(without: node, operation, local) ?? awaitBodies(without: node, operation, local)
                ?? propose([MembershipStep(.remove, node)], operation, &local) { .changing($0) }
        case .changeAddress(let member):
            return propose([MembershipStep(.update, member.node)], members: [member], operation, &local) { .changing($0) }
        case .voters(let voters): return awaitSpares(among: voters, operation, &local) ?? setVoters(voters, operation, &local)
        case .add(let node):
            return awaitLearner(node, operation, &local)
                ?? propose([MembershipStep(.addVoter, node)], operation, &local) { .changing($0) }
        case .replace(let old, let new):
            let steps = [MembershipStep(.addVoter, new), MembershipStep(.remove, old)]
            return awaitLearner(new, operation, &local) ?? propose(steps, operation, &local) { .changing($0) }
        }
    }

    /// A learner that is too slow is taken back.
    ///
    /// - Returns: nil if it has caught up.
    private mutating func awaitLearner(_ node: NodeID, _ operation: MembershipOperation, _ local: inout LocalNode) -> Move? {
        guard let progress = local.core.progress(of: node) else { return .finish(.refused(.notMember(node))) }
        let policy = local.settings.membership
        let gap = local.core.lastIndex - progress.match
        // A rejection moves `next` back. A learner that an earlier leader added also passes this test, and gets the full time.
        if progress.match > .zero || progress.next < operation.lastIndex || progress.state == .snapshot {
            self.operation?.hasAnswered = true
        }
        if local.hasLog(node) {
            self.operation?.logCaughtUp(on: node, local)
            if let updated = self.operation, hasBodies(node, updated, local) {
                let lacks = local.keysLacked(by: node, in: operation)
                if lacks.isEmpty { return nil }
                if !lacks.isSubset(of: [.check, .contact]) { return awaitKeys(lacks, of: node, operation, &local) }
                self.operation?.keysMissedAt = nil
            }
        }
        let elapsed = local.now.milliseconds(since: operation.since)
        let refusal: CommandRefusal
        if elapsed >= policy.catchUpMilliseconds {
            refusal = .didNotCatchUp(node, behind: gap)
        } else if operation.isPatient, !progress.isActive, self.operation?.hasAnswered == false,
            elapsed >= policy.stepMilliseconds
        {
            // It spoke, and does not hear: the address is not its own.
            refusal = .unreachable(node)
        } else {
            return .wait
        }
        if operation.takesSpare {
            return .finish(.refused(.because(.conflict, "node \(node) did not catch up in time, and remains a spare")))
        }
        return propose([MembershipStep(.remove, node)], operation, &local) { .takingBack($0, refusal) }
    }

    /// The voters begin to check their own keys only now, and a lack that they share does not count. So they get a step's time.
    private mutating func awaitKeys(
        _ lacks: Lacks, of node: NodeID, _ operation: MembershipOperation, _ local: inout LocalNode
    ) -> Move {
        let since = operation.keysMissedAt ?? local.now
        self.operation?.keysMissedAt = since
        guard local.now.milliseconds(since: since) >= local.settings.membership.stepMilliseconds,
            let reason = lacks.subtracting(.check).reason(about: node)
        else { return .wait }
        let text = "the voters were not changed: \(reason). Give it the master keys, keyring and Vault settings of the members"
        if operation.takesSpare { return .finish(.refused(.because(.conflict, text))) }
        let refusal = CommandRefusal.because(.conflict, "\(text), and start it again with a new id and empty directories")
        return propose([MembershipStep(.remove, node)], operation, &local) { .takingBack($0, refusal) }
    }

    // MARK: These voters

    /// The learners have been members for a while, so they get only one step's time, and stay members if they fail.
    ///
    /// - Returns: nil if all that are to get a vote could take over, and have just answered.
    private mutating func awaitSpares(among voters: [NodeID], _ operation: MembershipOperation, _ local: inout LocalNode)
        -> Move?
    {
        if operation.isTentative {
            // What the autopilot decided by may have changed since.
            let silentCount = local.core.configuration.voters.count { !local.isHeard($0) }
            guard operation.plan == local.activePlan, silentCount < 2 else { return .finish(.refused(.busy)) }
        }
        var obstacle: String?
        for node in voters where !local.core.configuration.hasVoter(node) {
            guard local.core.configuration.learners.hasSorted(node) else { return .finish(.refused(.notMember(node))) }
            if let refusal = local.objection(toVoter: node) { return .finish(.refused(refusal)) }
            let lacks = local.obstacles(for: node, upTo: operation.bodiesIndex, at: local.now)
            if lacks.contains(.bodies), let count = local.bodyReport(of: node)?.missingCount(upTo: operation.bodiesIndex) {
                obstacle = "node \(node) lacks \(count) of the bodies"
            } else if lacks != .log || obstacle == nil {
                obstacle = lacks.reason(about: node) ?? obstacle
            }
        }
        if obstacle == nil {
            obstacle = callRoll(of: voters, &local).flatMap { Lacks.contact.reason(about: $0) }
        } else if let at = operation.rollCalledAt, local.now.milliseconds(since: at) > local.settings.retryMilliseconds {
            self.operation?.rollCalledAt = nil
        }
        return obstacle.map { wait(operation, or: .refused(.because(.conflict, "the voters were not changed: \($0)")), local) }
    }

    /// The joint configuration commits nothing without the new voters, so the last step before it is to ask them.
    ///
    /// - Returns: one that has not answered yet. The regular requests for clocks make up for a lost one.
    private mutating func callRoll(of voters: [NodeID], _ local: inout LocalNode) -> NodeID? {
        var asked = voters.filter { !local.core.configuration.hasVoter($0) }
        // A plan with fewer voters depends more on each one that stays.
        if case .changeTopology? = operation?.command { asked = voters.filter { $0 != local.id } }
        if let since = operation?.rollCalledAt { return asked.first { !local.hasAnswered($0, since: since) } }
        operation?.rollCalledAt = local.now
        for node in asked { local.askForClock(of: node) }
        return asked.first
    }

    /// A leader that loses its vote leads until the joint configuration ends, and then hands over.
    private func setVoters(_ voters: [NodeID], _ operation: MembershipOperation, _ local: inout LocalNode) -> Move {
        guard local.isTopologySettled, !local.core.configuration.isJoint else { return .awaitTurn(or: .refused(.busy)) }
        let current = local.core.configuration.voters
        guard max(current.count, voters.count) <= Plan.voterCountMax else { return .finish(.refused(.tooManyMembers)) }
        let (living, needed) = (voters.count { local.isHeard($0) }, voters.count / 2 + 1)
        guard living >= needed else { return .awaitQuorum(or: .refused(.change(.losesQuorum(active: living, needed: needed)))) }
        var steps = voters.filter { !current.hasSorted($0) }.map { MembershipStep(.addVoter, $0) }
        steps += current.filter { !voters.hasSorted($0) }.map { MembershipStep(.addLearner, $0) }
        var changes: [TopologyChange] = []
        if case .changeTopology(let change) = operation.command {
            // The plan or the members' health may have changed while this waited.
            guard let plan = local.smallerPlan(in: change), voters.allSatisfy(local.isFitToVote) else {
                return .finish(.refused(.busy))
            }
            changes.append(.setPlan(plan))
        }
        if case .switchSite(let site) = operation.command, var plan = local.topology.plan, plan.sites != [site] {
            plan.voters = [site: voters.count]
            plan.leaderSites = []
            changes.append(.setPlan(plan))
        }
        if steps.isEmpty, changes.isEmpty { return .finish(.done) }
        changes.append(.chooseVoters)
        if let decision = operation.decision { changes.append(.record(decision)) }
        do throws(ChangeRefusal) {
            return .enter(.changing(try local.propose(changes, steps: steps, transition: .jointImplicit)))
        } catch { return move(after: error, operation) }
    }

    // MARK: Quorums

    /// A removal cannot be undone without a majority of the voters that are left. The core notices a silent one only after an
    /// election timeout; connections tell earlier.
    ///
    /// - Returns: nil if they are alive.
    private func awaitVoters(without node: NodeID, _ operation: MembershipOperation, _ local: LocalNode) -> Move? {
        guard operation.isPatient, !operation.isForced, local.core.configuration.hasVoter(node) else { return nil }
        let rest = local.core.configuration.voters.filter { $0 != node }
        let living = rest.count { $0 == local.id || local.status(of: $0, at: local.now).isAlive }
        let needed = rest.count / 2 + 1
        guard living < needed else { return nil }
        return .awaitQuorum(or: .refused(.change(.losesQuorum(active: living, needed: needed))))
    }

    /// - Returns: nil if a quorum of the others holds every body.
    private func awaitBodies(without node: NodeID, _ operation: MembershipOperation, _ local: LocalNode) -> Move? {
        guard !operation.isForced, local.core.configuration.hasVoter(node) else { return nil }
        let rest = local.core.configuration.voters.filter { $0 != node }
        let lacking = bodiesLacking(among: rest, upTo: operation.bodiesIndex, local)
        return lacking == 0 ? nil : wait(operation, or: .refused(.bodiesLacking(lacking)), local)
    }

    /// A voter that lacks bodies would count for their quorum without holding them. As long as it gets more of them it is not
    /// too slow.
    private mutating func hasBodies(_ node: NodeID, _ operation: MembershipOperation, _ local: LocalNode) -> Bool {
        guard !operation.isForced, let report = local.bodyReport(of: node) else { return operation.isForced }
        // A node that has no state yet lacks nothing, and could never improve on that.
        if report.missingCount(upTo: operation.bodiesIndex) != nil, report.missingByteCount < operation.missingByteCount {
            self.operation?.missingByteCount = report.missingByteCount
            self.operation?.since = local.now
        }
        return report.missingCount(upTo: operation.bodiesIndex) == 0
    }

    /// How many of the bodies that entries up to that one name may be held by less than a quorum of these; nil: it is not
    /// known.
    private func bodiesLacking(among voters: [NodeID], upTo index: LogIndex, _ local: LocalNode) -> UInt64? {
        // As many as the quorum's worst node lacks: the more a node has, the higher it counts.
        let held = MajorityQuorum(voters).reached { voter in
            local.bodyReport(of: voter)?.missingCount(upTo: index).map { .max - $0 } ?? 0
        }
        return held == 0 ? nil : .max - held
    }

    /// Until the transition is in force a body counts as held if a quorum of the outgoing voters has it. So the new voters, who
    /// decide alone from then on, must have got all of those first.
    private mutating func leaveJointIfDue(_ local: inout LocalNode) {
        guard local.isLeader, local.core.configuration.isJoint else {
            transition = nil
            return
        }
        let since = transition ?? local.applied
        transition = since
        let voters = local.core.configuration.voters
        let holderCount = voters.count { local.bodyReport(of: $0)?.holdsAll(upTo: since) == true }
        if holderCount > voters.count / 2 { local.core.leaveJoint() }
    }

    // MARK: The end

    mutating func leadershipLost(_ local: inout LocalNode) {
        guard let operation else { return }
        switch operation.step {
        case .contacting: finish(.refused(.notLeader(local.core.leader)), &local)
        case .adding, .catchingUp, .changing, .takingBack: finish(.unknown(.leadershipLost), &local)
        }
    }

    mutating func end(_ reason: StopReason, _ local: inout LocalNode) {
        for ended in [operation.take(), interruptedJoin.take()] { ended?.tell(.unknown(.stopped(reason)), &local) }
    }
}
