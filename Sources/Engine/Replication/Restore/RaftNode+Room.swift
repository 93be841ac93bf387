import BodyReplication
import MetadataState
import Raft
import ReplicaCore

extension RaftNode {
    /// Refuses a restore that a running member, voter or not, has no room for. Once the entry is committed, such a member could
    /// apply nothing, not even a deletion. One that is down does not count, so that it cannot prevent a restore.
    ///
    /// - Throws: `.noRoom`.
    func requireRoom(for need: (NodeID) -> NodeRoom.Need) async throws(RestoreError) {
        let (status, own) = (await status(), identity.node)
        let canAsk = status.version >= ClusterVersion.safeDefaults.rawValue
        let rooms = await bodies.rooms(of: canAsk ? status.peers.map { NodeID($0.id) } : [own])
        guard let ownRoom = rooms[own] else { throw .refused(EngineError(.ioError, "this node cannot measure its free space")) }
        var shortages: [(node: UInt64, shortage: NodeRoom.Shortage)] = []
        for peer in status.peers {
            var room = rooms[NodeID(peer.id)]
            if room == nil, peer.status != .unreachable, peer.status != .failed, let free = peer.freeByteCount {
                room = ownRoom.assumed(forKeyValueByteCount: free)
            }
            for shortage in room?.shortages(for: need(NodeID(peer.id))) ?? [] { shortages.append((peer.id, shortage)) }
        }
        guard shortages.isEmpty else { throw .noRoom(shortages) }
    }
}
