import Raft

/// Gives `ApplyWatch` its evidence and tells the core its verdict. It also limits the part of the log that waits for the applier.
struct ApplySupervisor: Sendable {
    private var watch: ApplyWatch

    init(patience: UInt64) { watch = ApplyWatch(patience: patience) }

    func isDue(at now: ClockReading) -> Bool { watch.isDue(at: now) }

    @inline(never)
    mutating func look(_ sizes: LogSizes, _ local: inout LocalNode) {
        watch.look(
            applied: local.applied, handed: local.core.isApplying ? local.core.handedToApply : nil,
            isRestoring: local.restore.preparation != nil,
            // A snapshot that waits for a stalled applier makes it look idle.
            isBehind: local.entriesBeforeReady != nil || local.applied < local.core.baseIndex,
            othersApplied: local.appliedBySuccessors, at: local.now)
        local.core.isApplyStalled = watch.isStalled

        // Only committed entries count, so that the applier alone can make room.
        let allowed = sizes.byteCount(behind: local.core.commit) + local.settings.backlogByteCountMax
        local.core.isBacklogFull = local.core.isApplying && sizes.byteCount(behind: local.applied) > allowed
    }
}

extension LocalNode {
    /// The highest index among the voters that could serve this node's clients.
    @inline(never)
    fileprivate var appliedBySuccessors: LogIndex {
        guard core.leader != nil else { return .zero }
        return successors.compactMap { appliedIndex(of: $0) }.filter { $0 > applied }.max() ?? .zero
    }
}
