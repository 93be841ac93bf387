import Backup
import BodyIdentity
import BodyReplication
import Engines
import FileAccess
import KeyValueStore
import Logging
import MetadataState
import NIOPosix
import PromotionCore
import Raft
import RaftStorage
import ReplicaCore
import Synchronization

/// What a node does when it is called.
extension Promoter {
    /// So many entries at the end of the log are searched for the last write.
    private static let datedCountMax: UInt64 = 1000

    func answer(_ question: PromotionCall) async -> PromotionAnswer {
        switch question {
        case .exchange(let news):
            // A mere question must not lead to further calls.
            if news != News() { await heed([news]) }
            return await report().map { .fullReport($0) } ?? .busy
        case .raise(let epoch, let cluster):
            let timeout = UInt64(settings.raiseMilliseconds)
            guard await report()?.cluster == cluster,
                await node.ask(.changeTopology(.raiseEpoch(epoch)), timeoutMilliseconds: timeout) == .done
            else { return .busy }
            node.logger.notice("A node that rejoins has raised the cluster's epoch", metadata: ["epoch": "\(epoch)"])
        case .step(let step, let cluster, let survivors, let last):
            let answer = await exclusively { own -> PromotionAnswer? in
                guard own.cluster == cluster, survivors.contains(where: { $0.identity == own.identity }) else { return .busy }
                return try await perform(step, of: cluster, survivors, keeping: last, own)
            }
            if let answer { return answer }
        }
        return await report().map { .report($0) } ?? .busy
    }

    /// One step at a time, each on a report that no other step can outdate.
    @discardableResult
    func exclusively(_ body: (MemberReport) async throws -> PromotionAnswer?) async -> PromotionAnswer? {
        guard !node.promotion.values.withLock({ exchange(&$0.isBusy, with: true) }) else { return .busy }
        defer { node.promotion.values.withLock { $0.isBusy = false } }
        guard let own = await report() else { return .busy }
        do { return try await body(own) } catch {
            node.logger.error("A step of a promotion failed", metadata: ["error": "\(error)"])
            return .failed("\(error)")
        }
    }

    /// - Returns: nil: it is done.
    private func perform(
        _ step: PromotionCall.Step, of cluster: ClusterID, _ survivors: [Member], keeping last: LogIndex, _ own: MemberReport
    ) async throws -> PromotionAnswer? {
        let nodes = survivors.map(\.node)
        guard step == .confirm || own.mayTakeStep(with: nodes), await node.reasonOfStop() != .reopening else { return .busy }
        switch (step, own.standing) {
        case (.rehearse, _): return .loss(try await rehearse(nodes, own))
        case (.freeze, .frozen(_, let end)): try await record(.frozen(survivors: survivors, end: end))
        case (.freeze, _): try await freeze(with: survivors)
        case (.found, .frozen(let pledged, _)), (.foundWithoutClaim, .frozen(let pledged, _)):
            guard pledged.map(\.node) == nodes, own.hasState, !own.isDamaged else { return .busy }
            let end = try await stageRestores(own, from: nodes)
            guard end.index >= last else {
                throw RaftNodeError.promotion(
                    "the file that entry \(end.index.next) restores has vanished, so more would be lost than was shown")
            }
            let succession = Succession(
                predecessor: cluster, successor: ClusterID(.random(in: 1 ... .max)), fork: end,
                committed: min(own.applied, end.index), founder: own.node, survivors: survivors)
            let others = await survey(survivors)
            guard others.count + 1 == survivors.count else { return .busy }
            let revision = try await blocking {
                try MetadataReader($0.applier.store.makeSnapshot(), tier: .all).coordination()?.lastRevision ?? 0
            }
            // A tentative cluster has only the bodies that its own promotion has provided for.
            if step == .found, !own.isTentative { try await claimOutsideBodies(for: succession) }
            let next = own.founding(
                succession, among: others, lastRevision: revision, at: LocalEngineConfiguration.systemClock())
            try await record(next.fence)
            try await record(next.standing)
        case (.recall, .following(let departure)) where departure.end != nil && !own.hasState:
            // A node that has got the state meanwhile may be counted on as a voter, and must keep it.
            await halt(.reopening)
            guard await report()?.hasState == false else { return .busy }
            try await record(.returning(departure, survivors: survivors))
        case (.follow, _):
            guard let start = await onLoop({ $0.replica.local.start }),
                let next = own.reaction(among: await survey(own.members + survivors), start: start)
            else { return .busy }
            try await record(next)
        case (.confirm, _):
            _ = await onLoop { node in
                node.handle(.confirmPromotion)
                node.act()
            }
        case (.found, _), (.foundWithoutClaim, _), (.recall, _): return .busy
        }
        return nil
    }

    /// Makes the standing durable, and stops the replica as it requires.
    func record(_ standing: Standing) async throws {
        // The thread that writes the identity in all other cases.
        let cluster = try await node.snapshotThread.runIfActive { [node] in try node.identityFile.record(standing).cluster }
        node.promotion.values.withLock { $0.stance.standing = standing }
        let reason = standing.stopReason(in: cluster) ?? .reopening
        node.logger.notice("The node has taken a step of a promotion", metadata: ["state": "\(reason)"])
        await halt(reason)
    }

    func record(_ fence: Fence) async throws {
        try await node.snapshotThread.runIfActive { [node] in try node.identityFile.record(fence) }
        _ = await onLoop { node in
            node.promotion.values.withLock { $0.stance.fence = fence }
            if let epoch = node.memberReport().pendingEpoch { node.handle(.decided(epoch)) }
            node.publishEpoch()
        }
    }

    func halt(_ reason: StopReason) async {
        _ = await onLoop { node in
            // A stopped replica writes nothing, so entries that it has just received must be handed to the log first.
            node.act()
            node.handle(.halt(reason))
            node.act()
        }
    }

    private func freeze(with survivors: [Member]) async throws {
        await halt(.frozen)
        do {
            // The founder is chosen by the ends of the logs, so a crash must not shorten this one.
            let deadline = ContinuousClock.now + .milliseconds(settings.surveyMilliseconds)
            while await onLoop({ $0.log.waitingCount }) != 0 {
                guard .now < deadline else { throw RaftNodeError.promotion("its log is still being written") }
                try await Task.sleep(for: .milliseconds(node.configuration.tickMilliseconds))
            }
            guard let own = await report() else { throw CancellationError() }
            // A frozen node applies nothing after a restart, and must still know the members.
            if !own.isDamaged { try await blocking { try $0.applier.store.flush() } }
            try await record(.frozen(survivors: survivors, end: own.end))
        } catch {
            await halt(.reopening)
            throw error
        }
    }

    // MARK: The log's tail

    private func blocking<Value: Sendable>(_ body: @escaping @Sendable (RaftNode) throws -> Value) async throws -> Value {
        try await engine.readThreads.runIfActive { [node] in try body(node) }
    }

    /// Fetches the snapshot files that the unapplied entries restore.
    ///
    /// - Returns: the end of the log, or the entry before the first restore whose file no survivor has.
    private func stageRestores(_ own: MemberReport, from survivors: [NodeID]) async throws -> LogEnd {
        var last = max(own.applied, LogIndex(node.applier.published?.index ?? 0))
        while last < own.end.index {
            let entries = try await blocking { [last] in
                try $0.writer.entries(from: last.next, through: own.end.index, byteCountMax: TailReplay.readByteCountMax)
            }
            for entry in entries {
                if let file = entry.restoredFile, try await !stage(file, for: entry.index, from: survivors) {
                    let term = await onLoop { [last] in $0.replica.local.core.term(at: last) ?? .zero }
                    return LogEnd(term: term ?? .zero, index: last)
                }
                last = entry.index
            }
        }
        return own.end
    }

    /// - Returns: false only if every survivor says that it has no such file. A failure to read it may pass, and is thrown.
    private func stage(_ file: StoredBody, for index: LogIndex, from survivors: [NodeID]) async throws -> Bool {
        let (path, fileSystem) = (TailReplay.stagedPath(for: index, node.configuration), engine.fileSystem)
        let files = ReplacementFiles(source: engine.backupSource, threads: engine.readThreads, logger: node.logger)
        do throws(BackupError) { try await files.copy(file, to: path) } catch {
            try await blocking { _ in try fileSystem.removeAll(path) }
            if try await !engine.keeper.absent([file], from: survivors).isEmpty { return false }
            let cause = if case .body(_, let cause) = error { "\(cause)" } else { "\(error)" }
            throw RaftNodeError.promotion(
                "entry \(index) restores a snapshot from the body \(file.id), which a survivor has, but it cannot be copied (\(cause))"
            )
        }
        try await blocking { node in
            try fileSystem.open(path, .read).synchronize()
            try fileSystem.synchronizeDirectory(node.configuration.statePaths.snapshots)
        }
        return true
    }

    private func rehearse(_ survivors: [NodeID], _ own: MemberReport) async throws -> PromotionLoss {
        let result: Result<PromotionLoss, any Error>
        do {
            let last = try await stageRestores(own, from: survivors).index
            var loss = try await findLoss(through: last, survivors)
            if last < own.end.index { loss.skippedRestore = last.next }
            result = .success(loss)
        } catch { result = .failure(error) }
        try await blocking { node in
            let (paths, fileSystem) = (node.configuration.statePaths, node.configuration.fileSystem)
            try fileSystem.removeAll(paths.rehearsal)
            for name in try fileSystem.list(paths.snapshots) where TailReplay.isStaged(name) {
                try fileSystem.removeAll("\(paths.snapshots)/\(name)")
            }
        }
        return try result.get()
    }

    private func findLoss(through last: LogIndex, _ survivors: [NodeID]) async throws -> PromotionLoss {
        var loss = PromotionLoss()
        loss.lastEntryMilliseconds = try await blocking { node -> UInt64? in
            for back in 0..<min(Self.datedCountMax, last.rawValue) {
                let index = LogIndex(last.rawValue - back)
                guard let entry = try? node.writer.entries(from: index, through: index, byteCountMax: .max).first else { break }
                if let time = entry.writtenMilliseconds { return time }
            }
            return nil
        }
        let copy = try await replayOnCopy(through: last).store
        let found = try await engine.keeper.findLoss(survivors: survivors, in: copy)
        try await blocking { _ in copy.close() }
        (loss.bodyCount, loss.objectCount) = (UInt64(found.bodyCount), UInt64(found.objects.count))
        loss.objects = Array(found.objects.prefix(PromotionLoss.listedCountMax))
        return loss
    }

    /// The caller closes the store.
    private func replayOnCopy(through last: LogIndex) async throws -> (store: RocksDBStore, state: ReplicatedState) {
        try await blocking { node in
            var replay = try TailReplay.onCopy(of: node.applier.store, node.configuration)
            try replay.apply(through: last) {
                try node.writer.entries(from: $0, through: last, byteCountMax: TailReplay.readByteCountMax)
            }
            return (replay.store, replay.machine.state)
        }
    }

    /// The old cluster may be running, remove the survivors as failed machines, and then delete what they need.
    private func claimOutsideBodies(for succession: Succession) async throws {
        // A cluster that still runs a release before 1.0.0 claims nothing when it removes a member.
        let isCovered = await onLoop {
            $0.replica.local.version >= .oldestServed && $0.replica.local.needsClaim(toRemove: succession.founder)
        }
        if isCovered == true, succession.committed == succession.fork.index { return }
        // The old cluster may or may not have committed the log's tail.
        let (copy, state) = try await replayOnCopy(through: succession.fork.index)
        let outside = try await blocking { node -> OutsideState? in
            let found = Result { try MetadataReader(copy.makeSnapshot(), tier: .all).outsideState() }
            copy.close()
            try node.configuration.fileSystem.removeAll(node.configuration.statePaths.rehearsal)
            return try found.get()
        }
        if isCovered == true, state.version >= .oldestServed, state.topology.claims(whenRemoving: succession.founder) { return }
        guard let outside else { return }
        let shift = state.restore.shift
        let claim = PromotionClaim(
            of: outside, at: shift.stateIndex(of: succession.fork.index), committed: shift.stateIndex(of: succession.committed),
            for: succession.lineage)
        guard let obstacle = await claim.take(engine.outside.settings, node.logger) else { return }
        throw RaftNodeError.promotion(
            "the bodies in outside stores cannot be claimed (\(obstacle)). Add --without-claim only if the other nodes, which could delete them, are stopped for good (docs/troubleshooting/claims.md)"
        )
    }
}
