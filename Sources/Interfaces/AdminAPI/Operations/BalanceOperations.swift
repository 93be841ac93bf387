import AdminDocuments
import NIOHTTP1
import Raft
import ReplicaCore

extension AdminRoute {
    static let drain = topologyCommand("/metadata/nodes/{id}/drain", action: "drain") { call, _ throws(AdminError) in
        .changeTopology(.drain(NodeID(try call.nodeID())))
    }

    static let undrain = AdminRoute(.DELETE, drain.path, action: "undo-drain", audit: .always) { call throws(AdminError) in
        try await call.applied(.changeTopology(.undrain(NodeID(try call.nodeID()))))
    }

    static let listTenants = AdminRoute(.GET, "/tenants", action: "list-tenants", audit: .withCredentials) {
        call throws(AdminError) in
        AdminJSON.encode(await call.tenants())
    }

    static let setTenant = topologyCommand("/tenants", action: "set-tenant", fields: TenantDocument.kinds + ["weight"]) {
        call, fields throws(AdminError) in
        var labels: [String] = []
        for kind in TenantDocument.kinds {
            if let name = try fields.textIfAny(kind) { labels.append("\(kind):\(name)") }
        }
        guard labels.count == 1 else { throw .malformed("Specify exactly one of 'user', 'role' and 'bucket'.") }
        if fields.isNull("weight") { return .changeTopology(.setTenantWeight(labels[0], nil)) }
        guard let weight = try fields.number("weight", in: 1...UInt64(Topology.tenantWeightMax)) else {
            throw .malformed("The field 'weight' is missing; null restores the default.")
        }
        let change = TopologyChange.setTenantWeight(labels[0], UInt32(weight))
        // A defect is reported when the command is applied, and says more than a failed search.
        if change.defect == nil { try await call.require(TenantDocument(label: labels[0])) }
        return .changeTopology(change)
    }
}

extension AdminCall {
    /// A weight for a mistyped name would go unnoticed until the next overload.
    fileprivate func require(_ tenant: TenantDocument) async throws(AdminError) {
        guard tenant.kind != "bucket" else {
            _ = try await node.bucket(tenant.name)
            return
        }
        let (access, entity) = (try self.access, tenant.kind == "user" ? "User" : "Role")
        if tenant.kind == "user", access.accounts.values.contains(tenant.name) { return }
        for account in access.accounts.keys {
            do throws(AdminError) {
                let request = AccessRequest("Get\(entity)", ["\(entity)Name": tenant.name], account: account)
                // IAM finds a name in any case, but the gate does not.
                if try await access.perform(request)[entity]["\(entity)Name"].text == tenant.name { return }
            } catch { if error.status != .notFound { throw error } }
        }
        throw AdminError(TopologyRefusal(.notFound, "no account has a \(tenant.kind) with the exact name '\(tenant.name)'"))
    }
}
