import Addresses
import AdminDocuments
import NIOHTTP1
import Raft
import ReplicaCore

extension AdminRoute {
    static let addNode = AdminRoute(
        .POST, "/metadata/nodes", action: OperatorCommand.Action.addNode.rawValue, audit: .always, hasBody: true
    ) {
        call throws(AdminError) in
        let node = try NewNodeRequest(call)
        return try await call.done(.add(NodeID(node.id), address: Array(node.address.utf8)))
    }
}

extension NewNodeRequest {
    init(_ call: AdminCall) throws(AdminError) {
        let fields = try RequestFields(call.body, known: ["id", "address"])
        self.init(id: try fields.nodeID("id"), address: try fields.address())
    }
}

extension RequestFields {
    func address() throws(AdminError) -> String {
        let address = try text("address")
        do throws(AddressProblem) { _ = try NetworkAddress(ofPeer: address) } catch {
            throw .malformed("The address '\(address.prefix(NetworkAddress.peerByteCountMax))' \(error).")
        }
        return address
    }
}
