import AdminDocuments
import NIOHTTP1

extension AdminRoute {
    static let listLeases = AdminRoute(.GET, "/leases", action: "list-leases", parameters: ["after"]) {
        call throws(AdminError) in
        AdminJSON.encode(try await call.controls.leases(after: try leaseID(call.query["after"] ?? "0")))
    }

    static let leaseInfo = AdminRoute(.GET, "/leases/{id}", action: "lease-info") { call throws(AdminError) in
        AdminJSON.encode(try await call.controls.lease(try leaseID(String(call.pathID))))
    }

    static let revokeLease = AdminRoute(.DELETE, "/leases/{id}", action: "revoke-lease") { call throws(AdminError) in
        AdminJSON.encode(try await call.controls.revokeLease(try leaseID(String(call.pathID))))
    }

    static let listReleased = AdminRoute(.GET, "/released", action: "list-released") { call throws(AdminError) in
        AdminJSON.encode(try await call.controls.released())
    }

    static let discardReleased = AdminRoute(
        .POST, "/released/discard", action: "discard-released", hasBody: true,
        event: { call, _ in
            guard let request = try? DiscardRequest(call.body) else { return nil }
            let target = "bucket=\(request.bucket.prefix(128)) account=\(request.accountId.prefix(128))"
            return AuditEvent(action: "discard-released", target: target, isCommand: true)
        }
    ) { call throws(AdminError) in
        AdminJSON.encode(try await call.controls.discard(try DiscardRequest(call.body)))
    }

    private static func leaseID(_ text: String) throws(AdminError) -> UInt64 {
        guard let id = UInt64(text) else {
            throw .malformed("'\(text.prefix(64))' is not a lease id: it must be a positive integer.")
        }
        return id
    }
}

extension DiscardRequest {
    fileprivate init(_ body: [UInt8]) throws(AdminError) {
        let fields = try RequestFields(body, known: ["bucket", "account_id", "revision"])
        guard let revision = try fields.number("revision", in: 0...UInt64(Int64.max)) else {
            throw .malformed("The field 'revision' is missing; take it from GET /released.")
        }
        self.init(bucket: try fields.text("bucket"), accountId: try fields.text("account_id"), revision: revision)
    }
}
