import BodyCore
import Engines
import NIOCore
import NIOPosix
import ObjectDataStore
package import Raft
import Synchronization

/// Asks the members how much room they have now. What they report by themselves is older, and of one disk only.
extension BodyExchange {
    /// Before the start. - Parameter measure: may block.
    package func measureRoom(with measure: @escaping @Sendable () -> NodeRoom?) { roomGauge.withLock { $0 = measure } }

    /// Only this node may be asked below `ClusterVersion.safeDefaults`. - Returns: without those that have not answered.
    package func rooms(of members: [NodeID]) async -> [NodeID: NodeRoom] {
        await withTaskGroup(of: (NodeID, NodeRoom?).self) { group in
            for member in members {
                group.addTask { [self] in (member, member == node ? await ownRoom() : await room(of: member)) }
            }
            var rooms: [NodeID: NodeRoom] = [:]
            for await (member, room) in group { rooms[member] = room }
            return rooms
        }
    }

    private func room(of peer: NodeID) async -> NodeRoom? {
        await withCheckedContinuation { caller in ask(peer, for: .room(caller)) { .askRoom(request: $0) } }
    }

    private func ownRoom() async -> NodeRoom? {
        guard let measure = roomGauge.withLock({ $0 }) else { return nil }
        return await store.threads.runBlocking { measure() }.flatMap { $0 }
    }

    func answered(_ number: UInt64, by peer: NodeID, _ room: NodeRoom) {
        guard let request = requests[number], request.peer == peer, case .room(let caller) = request.caller else { return }
        requests[number] = nil
        caller.resume(returning: room)
    }

    func serveRoom(_ request: UInt64, to peer: NodeID) {
        Task { [self] in
            let room = await ownRoom()
            loop.execute { [self] in
                send(room.map { .room(request: request, $0) } ?? .readFailed(request: request, .busy), to: peer)
                flush()
            }
        }
    }
}
