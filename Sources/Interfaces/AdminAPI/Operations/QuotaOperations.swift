import AdminDocuments
import NIOHTTP1

extension AdminRoute {
    static let listQuotas = AdminRoute(.GET, "/quotas", action: "list-quotas") { call throws(AdminError) in
        AdminJSON.encode(try await call.controls.quotas())
    }

    static let setQuota = AdminRoute(
        .POST, "/quotas", action: "set-quota", hasBody: true,
        event: { call, _ in (try? QuotaChange(call.body)).map { AuditEvent($0) } }
    ) { call throws(AdminError) in
        AdminJSON.encode(try await call.controls.changeQuota(try QuotaChange(call.body)))
    }
}

extension QuotaChange {
    fileprivate init(_ body: [UInt8]) throws(AdminError) {
        let fields = try RequestFields(body, known: ["bucket", "account", "max_bytes", "max_objects", "max_metadata_bytes"])
        func limit(_ name: String) throws(AdminError) -> Limit? {
            fields.isNull(name) ? Limit(nil) : try fields.number(name, in: 0...Limit.valueMax).map { Limit($0) }
        }
        let (bucket, account) = (try fields.textIfAny("bucket"), try fields.textIfAny("account"))
        guard let name = bucket ?? account, bucket == nil || account == nil else {
            throw .malformed("Specify either 'bucket' or 'account'.")
        }
        self.init(bucket == nil ? .account : .bucket, name, bytes: try limit("max_bytes"), objects: try limit("max_objects"))
        metadata = try limit("max_metadata_bytes")
        if bytes == nil, objects == nil, metadata == nil {
            throw .malformed("Specify 'max_bytes', 'max_objects' or 'max_metadata_bytes'; null removes a limit.")
        }
    }
}

extension AuditEvent {
    fileprivate init(_ change: QuotaChange) {
        self.init(action: "set-quota", target: "\(change.scope.rawValue)=\(change.name.prefix(128))", isCommand: true)
        for case (let name, let limit?) in [
            ("max_bytes", change.bytes), ("max_objects", change.objects), ("max_metadata_bytes", change.metadata),
        ] {
            target += " \(name)=\(limit.value?.description ?? "none")"
        }
    }
}
