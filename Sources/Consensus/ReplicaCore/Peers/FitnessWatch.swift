import Raft

/// Keeps an unfit node from leading while a fitter one can.
struct FitnessWatch: Sendable {
    private var unfitSince: ClockReading?
    private var transferCount = 0
    private var nextTransferAt = ClockReading.zero

    mutating func tick(_ transfer: inout LeadershipTransfer, _ local: inout LocalNode) {
        guard Fitness(local.peers.own.reported) == .fit else { return look(&transfer, &local) }
        (unfitSince, nextTransferAt, local.core.hasFitterRival) = (nil, .zero, false)
    }

    @inline(never)
    private mutating func look(_ transfer: inout LeadershipTransfer, _ local: inout LocalNode) {
        let since = unfitSince ?? local.now
        unfitSince = since
        local.core.hasFitterRival = local.hasFitterRival
        guard local.isLeader else {
            nextTransferAt = .zero
            return
        }
        // The same load may have struck the others, whose reports are on their way. A stalled applier has been compared already.
        let hasSettled = local.now.milliseconds(since: since) >= local.settings.storageStallMilliseconds / 4
        guard hasSettled || local.core.isApplyStalled, local.now >= nextTransferAt, local.canBeSucceeded else { return }
        // A machine that has just died may still look healthy.
        let candidates = local.successors.filter {
            local.core.progress(of: $0)?.isActive == true && local.isFitter($0, than: local.id)
        }
        guard !candidates.isEmpty else { return }
        // A transfer that fails holds writes up, so the next one waits ever longer, and tries another voter.
        transferCount = nextTransferAt == .zero ? 0 : transferCount + 1
        nextTransferAt = local.now.adding(milliseconds: local.settings.membership.stepMilliseconds << min(transferCount, 5))
        let successor = candidates[transferCount % candidates.count]
        local.effects.append(.note(.handsOver(to: successor, local.fitness(of: local.id))))
        transfer.begin(to: successor, nil, &local)
    }
}
