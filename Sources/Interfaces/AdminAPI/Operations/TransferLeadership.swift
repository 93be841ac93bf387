import NIOHTTP1
import Raft
import ReplicaCore

extension AdminRoute {
    static let transferLeadership = AdminRoute(
        .POST, "/metadata/leadership", action: OperatorCommand.Action.transferLeadership.rawValue, audit: .always, hasBody: true
    ) { call throws(AdminError) in
        let target = try RequestFields(call.body, known: ["to"]).nodeID("to")
        return try await call.done(.transferLeadership(to: NodeID(target)))
    }
}
