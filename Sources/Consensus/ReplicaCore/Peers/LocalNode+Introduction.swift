import MetadataState
import Raft

/// A member that was away while the leader joined has neither its address nor a reason to admit it, and only that leader could
/// send it the entry that says so. Any member that it still knows breaks the circle.
extension LocalNode {
    mutating func introduceLeader(to node: NodeID, _ status: NodeStatus) {
        guard status.applied < applied, vitals(of: node)?.isReady != true,
            core.configuration.members.hasSorted(node), let leader = core.leader, leader != id, leader != node,
            let member = members.member(leader)
        else { return }
        send(.introduction(member), to: node)
    }

    mutating func take(introduction leader: Member, from sender: NodeID) {
        let isKnown = core.configuration.members.hasSorted(sender) || configured.contains { $0.node == sender }
        guard isKnown, leader.node != id, members.member(leader.node) == nil, leader != peers.introduced else { return }
        peers.introduced = leader
        emitContacts()
    }
}
