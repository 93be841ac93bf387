import Raft

/// Gives `ApplyWatch` its evidence and acts on the verdict. It also limits the part of the log that waits for the applier.
struct ApplySupervisor: Sendable {
    private var watch: ApplyWatch
    private var transferCount = 0
    private var nextTransferAt = ClockReading.zero

    init(patience: UInt64) { watch = ApplyWatch(patience: patience) }

    func isDue(at now: ClockReading) -> Bool { watch.isDue(at: now) }

    @inline(never)
    mutating func look(_ sizes: LogSizes, _ transfer: inout LeadershipTransfer, _ local: inout LocalNode) {
        watch.look(
            applied: local.applied, handed: local.core.isApplying ? local.core.handedToApply : nil,
            isRestoring: local.restore.preparation != nil,
            // A snapshot that waits for a stalled applier makes it look idle.
            isBehind: local.entriesBeforeReady != nil || local.applied < local.core.baseIndex,
            othersApplied: local.successorsAhead().map(\.applied).max() ?? .zero, at: local.now)
        local.core.isApplyStalled = watch.isStalled
        if watch.isStalled, local.isLeader { handOver(&transfer, &local) }

        // Only committed entries count, so that the applier alone can make room.
        let allowed = sizes.byteCount(behind: local.core.commit) + local.settings.backlogByteCountMax
        local.core.isBacklogFull = local.core.isApplying && sizes.byteCount(behind: local.applied) > allowed
    }

    /// A transfer that fails holds writes up, so the next one waits, and tries another voter.
    private mutating func handOver(_ transfer: inout LeadershipTransfer, _ local: inout LocalNode) {
        let candidates = local.successorsAhead()
        guard local.now >= nextTransferAt, !candidates.isEmpty else { return }
        let pause = local.settings.membership.stepMilliseconds
        transferCount = local.now < nextTransferAt.adding(milliseconds: pause) ? transferCount + 1 : 0
        nextTransferAt = local.now.adding(milliseconds: pause)
        transfer.begin(to: candidates[transferCount % candidates.count].node, nil, &local)
    }
}

extension LocalNode {
    /// The voters that could serve this node's clients and have applied more, the best leader first.
    @inline(never)
    fileprivate func successorsAhead() -> [(node: NodeID, applied: LogIndex)] {
        guard core.leader != nil else { return [] }
        return successors.map { (node: $0, applied: appliedIndex(of: $0) ?? .zero) }.filter { $0.applied > applied }
    }
}
