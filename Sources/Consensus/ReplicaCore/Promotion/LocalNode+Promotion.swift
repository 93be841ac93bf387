import MetadataState
package import Raft

/// What the nodes of a promoted cluster still have to do.
extension LocalNode {
    package static let tentativeReason =
        "the promotion is waiting for a second survivor to catch up (docs/troubleshooting/promotion.md)"

    /// None of the other survivors votes yet, so they may still go on without the founder. Such a cluster only hands out its state:
    /// it takes no writes or commands, confirms no reads, and supersedes nobody.
    package var isTentative: Bool { !topology.pendingVoters.isEmpty && topology.isTentative(genesis) }

    /// The node was reinstated, and the log does not say so yet. A write would get a revision below the abandoned cluster's.
    package var awaitsEpoch: Bool { decidedEpoch > topology.epoch }

    /// All old members but those that are heard in this cluster.
    package var formerMembers: [Member] {
        guard isMember, !topology.isReader(id) else { return [] }
        var former: [Member] = []
        for member in topology.predecessors.flatMap(\.members) where !former.contains(member) {
            if members.member(member.node)?.identity != member.identity || !hears(member.node, at: now) {
                former.append(member)
            }
        }
        return former
    }

    package func hears(_ node: NodeID, at now: ClockReading) -> Bool {
        node == id || peers[node]?.isHeard(within: settings.unreachableMilliseconds, at: now) == true
    }

    /// The leader gives each survivor its vote when that has caught up, plan or no plan. This is no `MembershipOperation`, so a
    /// survivor that has died holds up nothing.
    mutating func promoteSurvivor(isConfirmed: Bool = false) {
        guard !topology.pendingVoters.isEmpty, !core.hasUnappliedChange, !core.configuration.isJoint else { return }
        guard let genesis, isLeader, isConfirmed || !isTentative else { return }
        let current = topology.pendingVoters.filter { hears($0, at: now) && hasLog($0) }
        let whole = current.first { bodyReport(of: $0)?.missingCount(upTo: genesis.index) == 0 }
        // The cluster is down until the first vote, so that one does not wait for bodies.
        guard let ready = whole ?? (isTentative ? current.first : nil) else { return }
        // A joint change ends only when a quorum of the new voters holds all bodies.
        let change = ConfigurationChange(
            [MembershipStep(.addVoter, ready)], transition: .jointImplicit, context: MemberContext([]).encoded())
        // A refusal passes, and the next call tries again.
        _ = try? core.proposeChange(change, isForced: false)
    }
}

extension Topology {
    /// See `LocalNode.isTentative`.
    package func isTentative(_ genesis: Genesis?) -> Bool {
        !pendingVoters.isEmpty
            && pendingVoters.count + 1 == min(genesis?.members.count ?? 0, Plan.voterCountMax)
    }
}
