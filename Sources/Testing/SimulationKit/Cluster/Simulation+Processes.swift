import FileAccessTestKit
import InMemoryStorage
import KeyValueStore
import PromotionCore
import Raft
import RaftStorage
import ReplicaCore

/// Starting and stopping a node's process.
extension Simulation {
    enum Loss {
        /// The process dies: what it wrote is in the system's cache.
        case kill
        /// The machine dies: what was not synchronized is lost, kept, or some of it.
        case power
    }

    // MARK: Stopping

    func stop(_ node: SimulatedNode, losing loss: Loss, reason: String) throws(InvariantViolation) {
        guard let process = node.process else { return }
        trace.note(.stopped(reason), node: node.number, at: now)
        node.process = nil
        node.life += 1
        node.pausedUntil = 0
        checker?.stopped(node.id)
        switch loss {
        case .kill:
            node.fileSystem.kill()
            // Its peers see their connections close.
            for peer in process.peers { tellLost(node, peer) }
        case .power:
            node.fileSystem.crash(keeping: drawSurvival())
        }
        loseMemory(node)
        try clients.loseCalls(on: node)
        for feature in features { feature.stopped(node) }
    }

    /// Stops a node, which starts again by itself after a while.
    func crash(_ node: SimulatedNode, losing loss: Loss, reason: String) throws(InvariantViolation) {
        try stop(node, losing: loss, reason: reason)
        scheduleRestart(node)
    }

    /// Stops a node, which does not start again.
    func retire(_ node: SimulatedNode, as condition: NodeCondition, reason: String) throws(InvariantViolation) {
        node.condition = condition
        try stop(node, losing: .power, reason: reason)
    }

    func drawSurvival() -> FaultyFileSystem.Survival {
        switch diskRandom.next(below: 4) {
        case 0: .nothing
        case 1: .everything
        default: .some(seed: diskRandom.next())
        }
    }

    /// The store writes no log of its own: what it had not flushed is gone with the process.
    private func loseMemory(_ node: SimulatedNode) {
        node.store = InMemoryStore(checkpoint: node.store.durableState())
        if let count = node.reception?.chunks.count, count > 0 {
            node.reception?.chunks.removeLast(diskRandom.next(in: 0...count))
        }
    }

    func scheduleRestart(_ node: SimulatedNode) {
        let delay = random.chance(1, in: 8) ? random.next(in: 500_000...3_000_000) : random.next(in: 5_000...400_000)
        schedule(.restart(node.number), after: isHealing ? 5_000 : UInt64(delay))
    }

    /// The replica goes no further by itself.
    func stopped(_ reason: StopReason, _ node: SimulatedNode) throws(InvariantViolation) {
        switch reason {
        case .removed:
            node.condition = .removed
            try stop(node, losing: .kill, reason: "\(reason)")
        // The process stays, and answers the calls of a promotion.
        case .frozen, .superseded: break
        case .logFailed, .reopening:
            try crash(node, losing: .kill, reason: "\(reason)")
        case .shutdown, .applyFailed, .outdated, .installFailed, .diverged:
            throw InvariantViolation(.noInternalError, "node \(node.id) stops: \(reason)")
        }
    }

    // MARK: Starting

    func start(_ node: SimulatedNode) throws(InvariantViolation) {
        // `PromotionDrill` moves it to another cluster first.
        guard node.standing.stopReason(in: node.cluster) != .reopening else { return }
        let settings = drawReplicaSettings(for: node)
        statistics.restartCount += node.startCount > 0 ? 1 : 0
        node.startCount += 1
        // What the store says first, so that a log is never begun for a state that needs the old one.
        let machine = try loadMachine(node, settings)
        var opened: (log: SegmentedLog, recovered: RecoveredLog)
        do throws(LogError) { opened = try openLog(node) } catch { return try failedToStart(error, node) }
        try observeRecovery(node, opened.recovered, opened.log)
        if let mark = try repair(node, opened.recovered, machine) {
            do throws(LogError) {
                try opened.log.append(LogBatch(beginningBehind: mark, after: opened.recovered.hardState))
                try opened.log.write()
                try opened.log.synchronize()
                opened = try openLog(node)
            } catch { return try failedToStart(error, node) }
            if let checker { checker.repaired(node.id, opened.recovered.hardState, try checker.image(restartedAt: mark)) }
        }
        try launch(node, settings, opened.log, opened.recovered, machine)
    }

    func openLog(_ node: SimulatedNode) throws(LogError) -> (log: SegmentedLog, recovered: RecoveredLog) {
        let identity = LogIdentity(
            clusterID: LogIdentity.ClusterID(high: 1, low: node.incarnation.rawValue), groupID: 0, nodeID: node.id.rawValue)
        return try SegmentedLog.open(
            directory: SimulatedNode.logDirectory, fileSystem: node.fileSystem, identity: identity,
            settings: drawLogSettings(), expecting: node.hadLog ? .existing : .any)
    }

    private func observeRecovery(
        _ node: SimulatedNode, _ recovered: RecoveredLog, _ log: SegmentedLog
    ) throws(InvariantViolation) {
        node.hadLog = true
        guard let checker else { return }
        guard let digest = recovered.baseIndex == .zero ? 0 : checker.committed.digest(at: recovered.baseIndex) else {
            throw InvariantViolation(
                .damageIsNotTruncation,
                "the log of node \(node.id) begins behind \(recovered.baseIndex), which is not committed")
        }
        var image = LogImage(base: recovered.baseIndex, baseDigest: digest)
        do throws(LogError) {
            while image.last < recovered.lastIndex {
                let entries = try log.entries(from: image.last.next, through: recovered.lastIndex, byteCountMax: 1 << 20)
                for entry in entries { image.append(entry) }
            }
        } catch {
            throw InvariantViolation(
                .damageIsNotTruncation, "the log of node \(node.id) was opened and cannot be read: \(error)")
        }
        try checker.recovered(node.id, recovered.hardState, image)
    }

    private func repair(
        _ node: SimulatedNode, _ recovered: RecoveredLog, _ machine: ReplicatedStateMachine
    ) throws(InvariantViolation) -> SnapshotMark? {
        do throws(ReplicaStartError) {
            let stored = recovered.stored(applied: machine.appliedIndex)
            switch try ReplicaStart.repair(stored: stored, state: machine.state, installed: node.installedIndex) {
            case .none: return nil
            case .restart(let mark): return mark
            }
        } catch { throw InvariantViolation(.damageIsNotTruncation, "node \(node.id) cannot start: \(error)") }
    }

    private func launch(
        _ node: SimulatedNode, _ settings: ReplicaSettings, _ log: SegmentedLog, _ recovered: RecoveredLog,
        _ machine: ReplicatedStateMachine
    ) throws(InvariantViolation) {
        if node.joined == nil, let cluster = machine.state.foundedCluster(by: node.identity) {
            (node.joined, node.cluster) = (cluster, cluster)
        }
        let start = ReplicaStart(
            identity: node.identity, start: node.startCount,
            stored: recovered.stored(applied: machine.appliedIndex), state: machine.state,
            snapshot: node.snapshots.last?.description, configured: configuredNodes(for: node), joined: node.joined,
            logByteCount: log.byteCount, seed: random.next(), bodies: self.settings.hasBodies ? .unknown : .whole)
        var replica: Replica
        do throws(ReplicaStartError) {
            replica = try Replica(start, settings: settings)
        } catch { throw InvariantViolation(.damageIsNotTruncation, "node \(node.id) cannot start: \(error)") }
        try checker?.started(node.id, replica.local.core)
        if let decided = node.stance.fence.decided, decided.cluster == node.cluster {
            replica.handle(.decided(decided.epoch), at: node.clockReading(at: now))
        }
        if let reason = node.standing.stopReason(in: node.cluster) {
            replica.handle(.halt(reason), at: node.clockReading(at: now))
        }
        if let finding = node.finding { replica.handle(.recalled(finding), at: node.clockReading(at: now)) }
        replica.handle(.wallClock(milliseconds: node.clock.wallMilliseconds(at: now)), at: node.clockReading(at: now))
        let effects = replica.takeEffects()
        let process = NodeProcess(
            replica: replica, settings: settings, applyLimits: drawApplyLimits(), log: log, machine: machine)
        node.process = process
        for feature in features { feature.started(node, process) }
        try checkFeed(node, process)
        trace.note(.started("log to \(recovered.lastIndex), applied \(machine.appliedIndex)"), node: node.number, at: now)
        schedule(.tick(node.reference), after: UInt64(random.next(in: 1...Int(Self.tickMicroseconds))))
        schedule(.replica(.freeSpace(1 << 40)), on: node, after: Self.tickMicroseconds)
        try perform(effects, of: node, process)
    }

    /// The founders of a fresh cluster know each other; whoever comes later waits to be added.
    private func configuredNodes(for node: SimulatedNode) -> [ConfiguredNode] {
        let founders = nodes.prefix(settings.nodeCount)
        // Where all disks are empty a cluster is founded, as it should be: no operator would start the last one so.
        guard node.number <= settings.nodeCount, founders.contains(where: { !$0.isWiped }) else { return [] }
        return founders.map { ConfiguredNode($0.id) }
    }

    private func failedToStart(_ error: LogError, _ node: SimulatedNode) throws(InvariantViolation) {
        trace.note(.stopped("does not start: \(error)"), node: node.number, at: now)
        if node.fileSystem.isHalted {
            node.fileSystem.crash(keeping: drawSurvival())
            scheduleRestart(node)
            return
        }
        switch error {
        case .refused(let refusal):
            try ensure(
                .damageIsNotTruncation, node.isDamaged, "node \(node.id) refuses a log that nothing has damaged: \(refusal)")
            node.condition = .lost
            try bodies.checkBodiesExist("the log of node \(node.number) is lost")
        case .file, .failed, .noSpace:
            node.fileSystem.kill()
            scheduleRestart(node)
        case .entryTooLarge, .compacted, .beyondEnd, .closed:
            throw InvariantViolation(.noInternalError, "node \(node.id) cannot open its log: \(error)")
        }
    }

    // MARK: Founding

    /// Gives every node the same genesis before the run.
    func found() throws(InvariantViolation) {
        let members = nodes.map { Member(NodeIdentity($0.id, $0.incarnation)) }
        let genesis = Genesis(
            cluster: ClusterID(settings.seed | 1), index: LogIndex(1), configuration: Configuration(voters: nodes.map(\.id)),
            members: members)
        try beginHistory(genesis)
        for node in nodes {
            var machine = try loadMachine(node, drawReplicaSettings(for: node))
            try write(genesis, node, &machine)
            node.cluster = genesis.cluster
            node.installedIndex = genesis.index
        }
    }

    /// - Parameter promoted: the first state of a cluster that does not begin empty.
    func beginHistory(_ genesis: Genesis, from promoted: InMemoryStore.Checkpoint? = nil) throws(InvariantViolation) {
        self.genesis = genesis
        checker = InvariantChecker(
            nodes: nodes.map(\.id),
            genesis: try ReferenceReplica(genesis: genesis, from: promoted, tally: tally),
            promotionGapCountMax: Self.promotionGapCountMax, tally: tally)
        for feature in features { feature.historyBegan() }
    }

    /// A node has made the genesis its state, durably: the first to do so says what it is.
    func founding(_ genesis: Genesis, _ node: SimulatedNode) throws(InvariantViolation) {
        if checker == nil {
            try beginHistory(genesis)
            // A disk that was agreed on may have been wiped since then.
            for member in genesis.members {
                guard let founder = self.node(member.node), founder.incarnation != member.identity.incarnation else { continue }
                founder.isWiped = true
                checker?.wiped(founder.id, wasMember: true)
            }
        }
        try checker?.founding(genesis, on: node.id)
        node.cluster = genesis.cluster
    }
}
