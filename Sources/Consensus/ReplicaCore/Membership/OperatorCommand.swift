package import MetadataState
package import Raft

/// What an operator asks of a node. Those that change members or leadership are for the leader.
package enum OperatorCommand: Sendable, Hashable {
    /// Adds the node as a learner, brings it up to date, and makes it a voter.
    case add(NodeID, address: [UInt8])
    case remove(NodeID, isForced: Bool)
    /// Brings the new node up to date as a learner, then exchanges the two in one joint change.
    case replace(NodeID, with: NodeID, address: [UInt8])
    /// Where the others reach the member from now on; it stays the same disk.
    case changeAddress(NodeID, address: [UInt8])
    case transferLeadership(to: NodeID)
    /// Compares the digests of all members' states at one index.
    case verify
    case takeSnapshot
    // Large cases are indirect, because every event and effect is as large as the largest.
    indirect case changeTopology(TopologyChange)
    /// Makes exactly these members the voters, in one joint change. The other voters become spares.
    case setVoters([NodeID])
    /// Moves all votes to the site, and changes the plan to match if there is one.
    case switchSite(String)
    indirect case join(JoinRequest)
    /// Removes a node that has no vote, even while another operation on the members is under way.
    case leave(NodeID)

    /// What the audit calls it, on the node that is asked as on the one that carries it out.
    package enum Action: String, Sendable {
        case addNode = "add-node"
        case removeNode = "remove-node"
        case replaceNode = "replace-node"
        case changeAddress = "change-address"
        case transferLeadership = "transfer-leadership"
        case verify
        case takeSnapshot = "snapshot"
        case changeTopology = "change-topology"
        case setVoters = "set-voters"
        case switchSite = "switch-site"
        case join, leave
    }
}

package enum CommandOutcome: Sendable, Hashable {
    case done
    /// The snapshot that was asked for.
    case snapshot(SnapshotID)
    case verified(DigestComparison)
    indirect case joined(JoinGrant)
    /// Nothing has changed, or what had was taken back.
    case refused(CommandRefusal)
    /// It may still come to pass, wholly or in part; asking again goes on from there.
    case unknown(CommandDoubt)
}

package enum CommandRefusal: Error, Hashable, Sendable {
    case notLeader(NodeID?)
    /// Another operation on the members, or a snapshot, is under way.
    case busy
    /// It is a voter already, or is none.
    case alreadyVoter(NodeID)
    case notMember(NodeID)
    /// The id belongs to another disk for ever: a new disk needs a new id.
    case identityTaken(NodeID, Incarnation)
    /// The node belongs to another cluster, or has a state of its own.
    case notEmpty(NodeID)
    /// It was a member before a snapshot was restored whose file is gone: it has the entry, and can never apply it.
    case outdated(NodeID)
    /// It was not heard from in time.
    case unreachable(NodeID)
    /// Its build does not know the rules of the cluster.
    case unsupportedVersion(NodeID, ClusterVersion)
    /// It did not catch up in time, and is no member any more.
    case didNotCatchUp(NodeID, behind: Int)
    /// Without the node too few would hold every body: so many are lacking on one that is needed; nil: it is not known. Force
    /// says that it may be so.
    case bodiesLacking(UInt64?)
    case change(ChangeRefusal)
    case transfer(RaftCore.TransferRefusal)
    /// The node did not take over in time.
    case notTakenOver
    case snapshotFailed(String)
    case tooManyMembers
    case invalidAddress
    case topology(TopologyRefusal)
    case stopped(StopReason)
    /// In the words of the leader, where it is another node.
    case other(String)
}

package enum CommandDoubt: Error, Hashable, Sendable {
    case leadershipLost
    case timedOut
    case stopped(StopReason)
}

extension OperatorCommand {
    /// It is refused after a few seconds without a leader. Scripts rely on the others to wait for their whole timeout.
    var waitsBrieflyForLeader: Bool {
        switch self {
        case .changeTopology, .setVoters, .switchSite, .join, .leave: true
        case .add, .remove, .replace, .changeAddress, .transferLeadership, .verify, .takeSnapshot: false
        }
    }

    /// Why no cluster would take it. Such a command may have no encoding, so it is never forwarded.
    var defect: String? {
        switch self {
        case .changeTopology(let change): return change.defect
        case .setVoters(let voters):
            let isValid = (1...Plan.voterCountMax).contains(voters.count) && Set(voters).count == voters.count
            return isValid && !voters.contains(NodeID(0))
                ? nil : "the voters must be 1 to \(Plan.voterCountMax) different nodes"
        case .switchSite(let site):
            return MemberProfile.isValid(name: site) ? nil : "a site's name must have \(MemberProfile.nameRule)"
        case .join(let request): return request.defect
        case .leave(let node): return node.rawValue > 0 ? nil : "a node's id cannot be 0"
        case .add, .remove, .replace, .changeAddress, .transferLeadership, .verify, .takeSnapshot: return nil
        }
    }
}
