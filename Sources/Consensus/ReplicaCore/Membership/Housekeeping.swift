import MetadataState
import Raft

/// What a leader proposes by itself, now and then, as the members come along.
struct Housekeeping: Sendable {
    /// The last raise that this node has proposed.
    private var raised: (version: ClusterVersion, term: Term)?
    private var settledRestoresAt: ClockReading?
    private var reviewedMembersAt = ClockReading.zero

    mutating func tick(areMembersChanging: Bool, _ local: inout LocalNode) {
        guard local.isLeader, local.genesis != nil else { return }
        raiseVersion(&local)
        guard local.isServing else { return }
        if !areMembersChanging {
            settleRestores(&local)
            local.promoteSurvivor()
        }
        expireSessions(&local)
        guard local.now.milliseconds(since: reviewedMembersAt) >= local.settings.reportMilliseconds else { return }
        reviewedMembersAt = local.now
        let profiles = local.unrecordedProfiles
        if !profiles.isEmpty { _ = try? local.propose(profiles) }
        removeOutdatedReader(&local)
    }

    /// A reader that was silent during a restore may have the entry, and can never apply it now that the file is gone.
    private func removeOutdatedReader(_ local: inout LocalNode) {
        for node in local.core.configuration.learners where local.topology.isReader(node) && local.isHeard(node) {
            guard let status = local.peers[node]?.status, !status.isEmpty, status.applied < local.restore.settled else {
                continue
            }
            let decision = Decision(
                .reap, action: "remove node \(node)", reason: "this reader missed the restore of a snapshot")
            _ = try? local.propose([.record(decision)], steps: [MembershipStep(.remove, node)])
        }
    }

    private func isDue(_ last: ClockReading?, _ local: LocalNode) -> Bool {
        last.map { local.now.milliseconds(since: $0) >= local.settings.membership.stepMilliseconds } ?? true
    }

    /// The least of what the members say of themselves; nil: one has said nothing.
    private func least<Value: Comparable>(_ own: Value, _ value: KeyPath<NodeStatus, Value>, _ local: LocalNode) -> Value? {
        var least = own
        for member in local.awaitedMembers where member != local.id {
            guard let status = local.peers[member]?.status else { return nil }
            least = min(least, status[keyPath: value])
        }
        return least
    }

    private func propose(_ command: Command, _ local: inout LocalNode) {
        do throws(ProposalRefusal) { _ = try local.core.propose(command.encoded()) } catch {
            // It is tried again.
        }
    }

    /// Raises the version to `ClusterVersion.oldestServed` at once, and further when all members know newer rules. The latter waits
    /// while a change of members is unapplied: it may add a node with an older build, which does not count here yet.
    private mutating func raiseVersion(_ local: inout LocalNode) {
        guard local.version < local.settings.version else { return }
        let version = local.core.hasUnappliedChange ? .oldestServed : local.neededVersion
        // A proposal is lost only with its term.
        if let raised, raised.term == local.core.term, raised.version >= version { return }
        guard version > local.version, let place = try? local.core.propose(Command.raiseVersion(version).encoded()) else {
            return
        }
        raised = (version, place.term)
    }

    /// Lets the files of replacements of the state go that every member has applied: none will ask for them any more. Not while
    /// members change: a new one is looked at before, and might not count here yet.
    private mutating func settleRestores(_ local: inout LocalNode) {
        guard !local.restore.unsettled.isEmpty, !local.core.hasUnappliedChange, isDue(settledRestoresAt, local),
            let everywhere = least(local.applied, \.applied, local),
            let last = local.restore.unsettled.last(where: { $0.index <= everywhere })
        else { return }
        settledRestoresAt = local.now
        propose(.settleRestores(last.index), &local)
    }

    /// Ends the sessions of nodes that were silent for long: their results are of no use any more.
    private func expireSessions(_ local: inout LocalNode) {
        guard let silence = local.settings.sessionSilenceMilliseconds else { return }
        for session in local.sessions where session.node != local.id {
            guard let peer = local.peers[session.node] else {
                let identity = local.members.member(session.node)?.identity ?? NodeIdentity(session.node, Incarnation(0))
                local.peers.restartSilence(of: identity, at: local.now)
                continue
            }
            guard local.now.milliseconds(since: peer.silentSince) >= silence else { continue }
            local.peers.restartSilence(of: NodeIdentity(peer.node, peer.incarnation), at: local.now)
            propose(.expireSession(session), &local)
        }
    }
}
