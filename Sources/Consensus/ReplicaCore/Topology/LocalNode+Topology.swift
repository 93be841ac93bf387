import MetadataState
package import Raft

/// What follows from the topology, and how a leader changes it.
extension LocalNode {
    /// Milliseconds UTC, as operations are dated. Nil: too few clocks are known. A driver without a wall clock gets its monotonic one.
    package var clusterTime: UInt64? {
        guard hasWallClock else { return now.milliseconds(since: .zero) }
        guard !awaitsClocks, let majority = majorityClock, let own = clocks.span(of: id, at: now) else { return nil }
        return majority.time(clock: own.range(at: now).lowerBound, at: now).now
    }

    /// The configured site and zone, or else the recorded ones, with the recorded role.
    package var ownProfile: MemberProfile {
        let recorded = topology.profile(of: id)
        guard let configured = settings.profile, configured.isValid else { return recorded }
        return MemberProfile(site: configured.site, zone: configured.zone, role: recorded.role)
    }

    /// The members that are not readers, sorted.
    package var fullMembers: [NodeID] { core.configuration.members.filter { !topology.isReader($0) } }

    /// The members that upgrades and restores wait for: all but the silent readers, which may never return.
    var awaitedMembers: [NodeID] { core.configuration.members.filter { !topology.isReader($0) || isHeard($0) } }

    func isHeard(_ node: NodeID) -> Bool { contact(with: node, at: now).isAlive }

    package func wasRemoved(_ node: NodeID) -> Bool {
        (members.member(node) != nil || topology.wasAssigned(node)) && !core.configuration.members.hasSorted(node)
    }

    package func isDraining(_ node: NodeID) -> Bool {
        guard let drained = topology.drains[node] else { return false }
        return drained == (node == id ? start : vitals(of: node)?.start)
    }

    package func isMarkedSlow(_ node: NodeID) -> Bool {
        guard topology.slowMark?.node == node, let time = clusterTime else { return false }
        return topology.slowNode(at: time) == node
    }

    /// The plan, unless the autopilot is paused.
    var activePlan: Plan? { topology.isPaused(at: clusterTime ?? 0) ? nil : topology.plan }

    /// Sites and zones that members report, and that differ from the recorded ones. A token's site overrides the reported one.
    var unrecordedProfiles: [TopologyChange] {
        core.configuration.members.compactMap { node -> TopologyChange? in
            let recorded = topology.profile(of: node)
            guard var own = vitals(of: node)?.profile else { return nil }
            own.site = topology.tokens.first { $0.nodes.contains(node) }?.site ?? own.site
            return own.site == recorded.site && own.zone == recorded.zone ? nil : .setProfile(node, own)
        }
    }

    /// A member may be promoted without our hearing of it, even one that still answers but misses its removal. It may not reach
    /// the outside stores either, and then only its membership keeps the collector from the copies that it needs.
    package func needsClaim(toRemove node: NodeID) -> Bool { topology.claims(whenRemoving: node) }

    // MARK: Proposing

    /// On the leader: no entry that would change the topology or the members is waiting to be applied. So what is checked now
    /// still holds when the next such entry is applied.
    var isTopologySettled: Bool {
        guard !core.hasUnappliedChange, core.term(at: applied) == core.term else { return false }
        return topologyProposal.term != core.term || applied >= topologyProposal.index
    }

    /// Appends one entry with the changes and the steps, so that neither takes effect without the other.
    ///
    /// - Parameter members: new ones, and new addresses.
    mutating func propose(
        _ changes: [TopologyChange], steps: [MembershipStep] = [], members: [Member] = [],
        transition: ConfigurationChange.Transition = .automatic
    ) throws(ChangeRefusal) -> LogIndex {
        guard isLeader else { throw .proposal(.notLeader(core.leader)) }
        guard isTopologySettled, let time = clusterTime, steps.isEmpty || !core.configuration.isJoint else {
            throw .underWay(core.lastIndex)
        }
        let update = TopologyUpdate(changes, at: time)
        if steps.isEmpty {
            do throws(ProposalRefusal) { _ = try core.propose(Command.topology(update).encoded()) } catch {
                throw .proposal(error)
            }
        } else {
            let context = MemberContext(members, update: update).encoded()
            _ = try core.proposeChange(ConfigurationChange(steps, transition: transition, context: context))
        }
        topologyProposal = (core.lastIndex, core.term)
        for case .record(var decision) in changes {
            decision.time = time
            effects.append(.note(.decision(decision)))
        }
        return core.lastIndex
    }
}
