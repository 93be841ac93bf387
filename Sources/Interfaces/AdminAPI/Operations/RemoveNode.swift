import NIOHTTP1
import Raft
import ReplicaCore

extension AdminRoute {
    static let removeNode = AdminRoute(
        .DELETE, "/metadata/nodes/{id}", action: OperatorCommand.Action.removeNode.rawValue, audit: .always,
        parameters: ["force"]
    ) {
        call throws(AdminError) in
        try await call.done(.remove(NodeID(try call.nodeID()), isForced: try call.flag("force")))
    }
}
