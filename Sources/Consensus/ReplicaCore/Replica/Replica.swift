import MetadataState
package import Raft

/// One node's part in the cluster as a value: joins the Raft core with the sessions, reads, membership and snapshots around it.
///
/// Events go in with a reading of the clock, effects come out of `takeEffects` in the order in which they must be performed. It
/// does no I/O, knows no clock of its own and no global chance: the same events give the same effects. One thread owns it.
///
/// ```
///             events                                    effects
///   peers ──► received ──┐                          ┌─► send
///   clients ► propose ───┤   ┌──────────────────┐   ├─► append ──► log writer ──► logWritten
///             read ──────┼──►│ Replica          │───┼─► apply ───► applier ─────► applied
///   log ────► logWritten ┤   │   └─ RaftCore    │   ├─► complete, completeRead ─► clients
///   applier ► applied ───┤   └──────────────────┘   ├─► takeSnapshot, sendChunk, install …
///   clock ──► tick ──────┘                          └─► softState, note
/// ```
///
/// Several events may go in before the effects are taken: what came together is appended, forwarded and confirmed together.
///
/// Each part has its state and the rules for it. `Replica` hands an event to the parts that it concerns, with the `LocalNode`
/// that all of them know.
package struct Replica: Sendable {
    package private(set) var local: LocalNode
    /// There has been no event since the effects were taken, so there are no new ones.
    private var isSettled = false
    private var proposals: Proposals
    private var reads = Reads()
    private var logWrites = LogWriteWatch()
    private var applier: ApplySupervisor?
    private var fitness = FitnessWatch()
    private var snapshots: Snapshots
    private var membership = Membership()
    private var newcomer = NewcomerProgress()
    private var leadershipTransfer = LeadershipTransfer()
    private var verification = Verification()
    private var housekeeping = Housekeeping()
    private var commands = Commands()
    private var topologyCommands = TopologyCommands()
    private var autopilot = Autopilot()
    package private(set) var integrity = Integrity()

    /// - Throws: if what the disk holds does not belong together; `ReplicaStart.repair` comes first.
    package init(_ begin: ReplicaStart, settings: ReplicaSettings) throws(ReplicaStartError) {
        guard try ReplicaStart.repair(stored: begin.stored, state: begin.state, installed: nil) == .none else {
            throw .stateBeyondLog(applied: begin.state.applied, last: begin.stored.lastIndex)
        }
        guard begin.state.version <= settings.version else { throw .unknownVersion(begin.state.version) }
        local = try LocalNode(begin, settings)
        proposals = Proposals(session: SessionID(node: begin.identity.node, start: begin.start))
        snapshots = Snapshots(begin, committed: local.core.commit)
        applier = settings.applyStallMilliseconds.map { ApplySupervisor(patience: $0) }
    }

    // MARK: What may be asked

    /// Of the log. Mutating, because Swift copies all of a replica that a class stores before it calls any other getter.
    package var lastIndex: LogIndex { mutating get { local.core.lastIndex } }
    package var isCutOff: Bool { mutating get { local.isCutOff } }
    /// Writes of this node's clients that have no outcome yet.
    package var proposalCount: Int { proposals.count }
    /// Reads of this node's clients that wait for their index.
    package var readCount: Int { reads.count }
    /// About so many bytes of entries that are not forgotten.
    package var logByteCount: UInt64 { snapshots.logSizes.byteCount(behind: local.core.baseIndex) }
    /// The newest whole one of this node.
    package var newestSnapshot: SnapshotDescription? { snapshots.newest }
    /// Snapshots that are on their way to followers.
    package var snapshotTransferCount: Int { snapshots.transfers.count }
    /// How much has come of a snapshot that is being received, from 0 to 1; nil: none is.
    package var receivedShare: Double? { snapshots.reception?.receivedShare }
    /// Nil: no operation on the members is under way, or this node is not the leader.
    package var membershipProgress: MembershipProgress? { membership.operation?.progress(at: local.now, snapshots.transfers) }

    // MARK: Events

    /// - Parameter now: not before that of an earlier event; an earlier one counts as the same.
    package mutating func handle(_ event: ReplicaEvent, at now: ClockReading) {
        isSettled = false
        local.now = max(local.now, now)
        if case .stopped(let reason) = local.phase {
            if case .diverged = reason { local.finishApplying(after: event) }
            if reason.awaitsDecision, case .halt(let next) = event, next != reason {
                local.phase = .stopped(next)
                local.effects.append(.stopped(next))
            }
            refuse(event, reason)
            return
        }
        switch event {
        case .tick: tick()
        case .received(let envelope): receive(envelope)
        case .wallClock(let milliseconds): local.take(wallClock: milliseconds)
        case .connected(let node):
            local.peers.reached(node)
            local.connected(node)
            local.askForClock(of: node)
        case .connectionLost(let node):
            local.peers.lost(node)
            local.core.connectionLost(to: node)
        case .refused(let identity): local.peers.refuse(identity, at: local.now)
        case .refusedBy(let node, let refusal): local.refused(refusal, by: node)
        case .mistaken: local.wasMistaken()
        case .turnedAway: local.doubtMembership()
        case .unreachable(let node): local.core.reportUnreachable(node)
        case .propose(let proposal) where local.store.isWithheld:
            local.effects.append(.complete(proposal.token, .refused(.storeDamaged)))
        case .propose(let proposal): proposals.propose(proposal, &local)
        case .read(let request) where local.store.isWithheld:
            local.effects.append(.completeRead(request.token, .failed(.storeDamaged)))
        case .read(let request): reads.read(request, &local)
        case .command(let token, let command): commands.take(token, command)
        case .ask(let token, let command, let deadline): commands.ask(token, command, deadline: deadline, &local)
        case .logWritten(let token): logWrites.written(upTo: token, &local)
        case .logFetched(let fetch, let entries): local.core.fetched(fetch, entries)
        case .logFailed(let detail): stop(.logFailed(detail))
        case .applied(let report): applied(report)
        case .applyFailed(let failure): stop(StopReason(failure))
        case .bodies(let report):
            local.take(report)
            membership.advance(&local)
        case .freeSpace(let byteCount): local.freeByteCount = byteCount
        case .storeChecked(let number, let outcome): integrity.checked(number, outcome, &local)
        case .storeCorrupt(let detail): integrity.met(detail, &local)
        case .checkStores(let index): integrity.askAll(toCheckAt: index, local)
        case .recalled(.damaged(let damage)): integrity.recall(damage, &local)
        case .recalled(.diverged(let detail)): stop(.diverged(detail))
        case .observed(let observation): local.take(observation)
        case .snapshotTaken(let description): snapshots.taken(description, &local)
        case .snapshotFailed(let detail): snapshots.failed(detail, &local)
        case .snapshotOutdated(let isUrgent): snapshots.renew(isUrgent: isUrgent, &local)
        case .logFillsDisk: snapshots.cutLog(&local)
        case .logSpace(let byteCount): snapshots.limitLog(spareByteCount: byteCount, &local)
        case .receptionOpened(let id, let chunkCount): snapshots.receptionOpened(id, chunkCount, &local)
        case .chunkArriving(let node): snapshots.chunkArriving(from: node, at: local.now)
        case .chunkStored(let id, let number): snapshots.chunkStored(id, number, &local)
        case .receptionFinished(let id): snapshots.receptionFinished(id, &local)
        case .receptionFailed(let id, let failure): snapshots.receptionFailed(id, failure, &local)
        case .chunkUnreadable(let id, let node): snapshots.chunkUnreadable(id, node, &local)
        case .installed(let token, let state): installed(token, state)
        case .installFailed(let detail): stop(.installFailed(detail))
        case .founded(let genesis):
            local.founded(genesis)
            snapshots.logSizes.restart(at: genesis.index)
        case .stop: stop(.shutdown)
        case .halt(let reason): stop(reason)
        case .decided(let epoch): local.decidedEpoch = max(local.decidedEpoch, epoch)
        case .confirmPromotion: local.promoteSurvivor(isConfirmed: true)
        }
        if let detail = local.divergence { stop(.diverged(detail)) }
        settleCommands()
    }

    private mutating func receive(_ envelope: PeerEnvelope) {
        guard envelope.to == local.id, envelope.from.node != local.id else { return }
        if let refusal = local.refusal(of: envelope) {
            local.refuse(envelope, refusal)
            return
        }
        local.peers.heard(envelope.from, at: local.now)
        if !local.isServing, local.ignoresOutdated(envelope) { return }
        switch local.phase {
        case .member: take(envelope)
        case .waiting where local.joinIfMeant(envelope): take(envelope)
        case .waiting, .bootstrapping: local.takeWhileEmpty(envelope)
        // The genesis decides what to make of what comes; until it is written nothing is promised.
        case .founding, .stopped: break
        }
    }

    private mutating func take(_ envelope: PeerEnvelope) {
        let sender = envelope.from.node
        switch envelope.message {
        // A snapshot is stepped when its bytes are here, and not before.
        case .raft(_, .snapshot): break
        case .raft(let term, let body): local.step(Message(from: sender, to: local.id, term: term, body))
        case .forward(let forward): proposals.receive(forward, from: sender, &local)
        case .forwardAnswer(let answer): proposals.receive(answer, &local)
        case .leaseQuestion, .leaseAnswer: break
        case .clockRequest(let request): local.answer(request, from: sender)
        case .clockAnswer(let answer): local.take(answer, from: sender)
        case .progress(let progress): proposals.receive(progress, &local)
        case .awaitProgress(let request): proposals.receive(request, from: sender, local)
        case .snapshotOffer(let offer): snapshots.receive(offer, from: sender, &local)
        case .snapshotRequest(let request): snapshots.receive(request, from: sender, local)
        case .snapshotChunk(let chunk): snapshots.receive(chunk, from: sender, &local)
        case .snapshotAnswer(let answer): snapshots.receive(answer, from: sender, &local)
        case .bootstrap(let report): local.answer(report, from: sender)
        case .status(let status):
            local.take(status, from: sender)
            membership.advance(&local)
        case .freeSpace(let byteCount): local.peers.took(freeByteCount: byteCount, from: sender)
        case .health(let report): local.take(report, from: sender)
        case .vitals(let vitals): local.take(vitals, from: sender)
        case .endpoint(let endpoint): local.peers.took(endpoint, from: sender)
        case .introduction(let leader): local.take(introduction: leader, from: sender)
        case .autopilot(let status): if sender == local.core.leader { local.autopilotReport = (status, local.now) }
        case .refusal(let refusal): local.refused(refusal, by: sender)
        case .command(let request): commands.receive(request, from: sender, &local)
        case .commandAnswer(let answer): commands.receive(answer, from: sender, &local)
        case .digestRequest(let request): verification.receive(request, from: sender, &local)
        case .digestAnswer(let answer): verification.receive(answer, from: sender, &local)
        case .store(let report): integrity.receive(report, from: sender, local)
        }
    }

    private mutating func applied(_ report: ApplyReport) {
        guard local.take(report) else { return }
        if report.hasReplacedState { integrity.storeReplaced(&local) }
        if let mark = report.mark { verification.digests.add(mark) }
        verification.digests.latest = report.digest.map { DigestMark(index: report.index, digest: $0) }
        proposals.applied(report, &local)
        reads.applied(&local)
        membership.advance(&local)
        // Before the commands, so that a stream of joins cannot keep it from its turn.
        if case .some = report.topology { autopilot.advance(isUrgent: true, &membership, &leadershipTransfer, &local) }
        topologyCommands.advance(&local)
        verification.advance(&local)
        snapshots.takeIfDue(&local)
    }

    private mutating func installed(_ token: UInt64?, _ installed: InstalledState) {
        snapshots.installed(installed.state, &local)
        local.take(installed.state)
        if let token {
            logWrites.written(upTo: token, &local)
        } else {
            local.core.stateReplaced(upTo: installed.state.applied)
        }
        // They are of a store that may have been damaged, and must not be held against the new one.
        verification.digests = DigestMarks()
        integrity.storeReplaced(&local)
        proposals.installed(installed, &local)
        reads.applied(&local)
        local.emitContacts()
        membership.advance(&local)
    }

    private mutating func tick() {
        if local.isMember {
            local.core.tick()
            logWrites.watch(&local)
            local.askForClocks()
            local.watchPeers()
            if applier?.isDue(at: local.now) == true { applier?.look(snapshots.logSizes, &local) }
            fitness.tick(&leadershipTransfer, &local)
        } else {
            local.foundAloneIfDue()
        }
        local.watchQuorum()
        local.isCutOff = local.peers.quorum.isLost || local.core.isApplyStalled
        proposals.tick(&local)
        reads.tick(&local)
        if local.isMember {
            snapshots.tick(&local)
            if newcomer.advance(membership.operation, snapshots.transfers, local) { membership.extendCatchUp(at: local.now) }
            membership.tick(&local)
            leadershipTransfer.tick(&local)
            housekeeping.tick(areMembersChanging: membership.operation != nil, &local)
            autopilot.advance(&membership, &leadershipTransfer, &local)
            topologyCommands.advance(&local)
            settleCommands()
            commands.tick(&leadershipTransfer, &local)
            settleCommands()
            verification.advance(&local)
            if let reason = integrity.tick(verification.digests, &snapshots, &local) { return stop(reason) }
        }
        local.reportNow()
        if local.hasBeenRemoved() { stop(.removed) }
    }

    // MARK: Commands

    /// Carries out the commands that are for this node, and tells the callers what has become of theirs.
    private mutating func settleCommands() {
        commands.tellOutcomes(&local)
        while let (command, caller) = commands.takeDue() {
            carryOut(command, caller)
            commands.tellOutcomes(&local)
        }
    }

    private mutating func carryOut(_ command: OperatorCommand, _ caller: CommandCaller) {
        guard local.isMember, case .some = local.genesis else {
            local.tell(caller, .refused(.notLeader(nil)))
            return
        }
        if let defect = command.defect { return local.tell(caller, .refused(.because(.invalid, defect))) }
        if local.isTentative { return local.tell(caller, .refused(.because(.conflict, LocalNode.tentativeReason))) }
        guard local.isServing || command == .takeSnapshot else {
            // A peer may have applied the raise before this node. It asks again when it is told that there is no leader.
            return local.tell(caller, .refused(caller.isOperator ? .notLeader(nil) : .notUpgraded))
        }
        switch command {
        case .changeTopology(let change) where local.smallerPlan(in: change) != nil: membership.begin(command, caller, &local)
        case .changeTopology, .join, .leave: topologyCommands.begin(command, caller, &local)
        case .takeSnapshot: snapshots.take(for: caller, &local)
        case .transferLeadership(let target): leadershipTransfer.begin(to: target, caller, &local)
        case .verify: verification.begin(caller, &local)
        case .add, .remove, .replace, .changeAddress, .setVoters, .switchSite: membership.begin(command, caller, &local)
        }
    }

    // MARK: Effects

    /// All that has come up since the last time, in the order in which it must be performed.
    package mutating func takeEffects() -> [ReplicaEffect] {
        if isSettled { return [] }
        if local.isMember {
            isSettled = true
            repeat { proposals.flush(&local) } while performReady()
            proposals.tellProgress(&local)
            snapshots.pumpTransfers(&local)
        } else if case .stopped(.diverged) = local.phase {
            local.handOutCommitted()
        }
        if local.effects.isEmpty { return [] }
        defer {
            // Not the capacity of the largest turn: that would be allocated for each later one.
            local.effects = []
            local.effects.reserveCapacity(4)
        }
        return local.effects
    }

    /// - Returns: false if there was nothing.
    private mutating func performReady() -> Bool {
        guard let ready = local.core.takeReady() else { return false }
        for message in ready.messages {
            if case .snapshot = message.body {
                snapshots.offer(to: message.to, &local)
            } else {
                local.send(.raft(message.term, message.body), to: message.to)
            }
        }
        if let append = ready.append {
            logWrites.add(append.token, at: local.now)
            local.effects.append(.log(snapshots.work(for: append)))
            proposals.appending(append, &local)
        }
        if !ready.apply.isEmpty {
            if topologyCommands.answerLeaver(&local) { commands.tellOutcomes(&local) }
            local.effects.append(.apply(ready.apply))
        }
        for fetch in ready.fetches { local.effects.append(.fetch(fetch)) }
        for read in ready.reads { reads.confirmed(read, &local) }
        if let position = ready.failedReads { reads.fail(upTo: position) }
        if let softState = ready.softState { softStateChanged(softState) }
        return true
    }

    /// Role, term or leader changed.
    private mutating func softStateChanged(_ softState: SoftState) {
        local.effects.append(.softState(softState))
        local.peers.restartSilences(at: local.now)
        if softState.role != .leader {
            snapshots.endTransfers(&local)
            membership.leadershipLost(&local)
            topologyCommands.advance(&local)
            verification.leadershipLost(&local)
        }
        proposals.softStateChanged(&local)
        reads.softStateChanged(&local)
        leadershipTransfer.softStateChanged(&local)
        settleCommands()
        commands.softStateChanged(&local)
        settleCommands()
        snapshots.offerWhole(&local)
    }

    // MARK: The end

    /// Ends everything that waits, and takes no further events.
    private mutating func stop(_ reason: StopReason) {
        proposals.end(reason, &local)
        reads.end(reason, &local)
        snapshots.end(reason, &local)
        leadershipTransfer.end(reason, &local)
        membership.end(reason, &local)
        topologyCommands.end(reason, &local)
        verification.leadershipLost(&local)
        settleCommands()
        commands.end(reason, &local)
        local.phase = .stopped(reason)
        local.effects.append(.stopped(reason))
    }

    private mutating func refuse(_ event: ReplicaEvent, _ reason: StopReason) {
        switch event {
        case .propose(let proposal): local.effects.append(.complete(proposal.token, .refused(.stopped(reason))))
        case .read(let request):
            // The state is still here, and of some age.
            let isServed = request.consistency == .eventual && local.hasReached(request.minimumIndex) && local.genesis != nil
            local.effects.append(.completeRead(request.token, isServed ? .ready(local.applied) : .failed(.stopped(reason))))
        case .command(let token, _), .ask(let token, _, _):
            local.effects.append(.completeCommand(token, .refused(.stopped(reason))))
        case .tick, .received, .connected, .connectionLost, .refused, .refusedBy, .mistaken, .turnedAway, .unreachable,
            .logWritten, .logFetched, .logFailed, .applied, .applyFailed, .bodies, .freeSpace, .snapshotTaken, .snapshotFailed,
            .snapshotOutdated, .logFillsDisk, .receptionOpened, .storeChecked, .storeCorrupt, .checkStores, .recalled,
            .wallClock, .observed, .logSpace, .halt, .confirmPromotion, .decided, .chunkArriving,
            .chunkStored, .receptionFinished, .receptionFailed, .chunkUnreadable, .installed, .installFailed, .founded, .stop:
            break
        }
    }
}
