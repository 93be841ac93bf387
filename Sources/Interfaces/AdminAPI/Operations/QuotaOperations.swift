import AdminDocuments
import Engines
import KeyValueStore
import MetadataState
import NIOHTTP1

extension AdminRoute {
    static let listQuotas = AdminRoute(.GET, "/quotas", action: "list-quotas", audit: .withCredentials) {
        call throws(AdminError) in
        AdminJSON.encode(try await call.node.quotas())
    }

    static let setQuota = AdminRoute(
        .POST, "/quotas", action: "set-quota", audit: .always, hasBody: true,
        event: { call, _ in (try? QuotaChange(call.body)).map { AuditEvent($0) } }
    ) { call throws(AdminError) in
        AdminJSON.encode(try await call.node.changeQuota(try QuotaChange(call.body)))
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
        self.init(action: "set-quota", target: "\(change.scope.rawValue)=\(change.name.prefix(128))")
        for case (let name, let limit?) in [
            ("max_bytes", change.bytes), ("max_objects", change.objects), ("max_metadata_bytes", change.metadata),
        ] {
            target += " \(name)=\(limit.value?.description ?? "none")"
        }
    }
}

extension AdministeredNode {
    func quotas() async throws(AdminError) -> QuotaListDocument {
        try await read { reader throws(MetadataReadError) in QuotaListDocument(quotas: try quotas(in: reader)) }
    }

    func changeQuota(_ request: QuotaChange) async throws(AdminError) -> QuotaDocument {
        func stored(_ id: String) async throws(AdminError) -> QuotaDocument {
            try await read { reader throws(MetadataReadError) in try quota(request.scope, id, in: reader) }
        }
        var id = request.name
        let old = try await stored(id)
        // The canonical id finds a quota even after its account has left the configuration.
        if request.scope == .account, old.usedBytes == nil {
            id = try owners.account(named: request.name).canonicalID
        }
        let limits = Quota(
            byteCountMax: request.bytes?.value, objectCountMax: request.objects?.value,
            metadataByteCountMax: request.metadata?.value)
        var change = SetQuota(request.scope == .bucket ? .bucket : .account, id, quota: limits)
        if request.bytes == nil { change.kept.insert(.bytes) }
        if request.objects == nil { change.kept.insert(.objects) }
        if request.metadata == nil { change.kept.insert(.metadata) }
        try await administering { () async throws(AdministrationError) in try await administrator.changeQuota(change) }
        do { return try await stored(id) } catch {
            throw AdminError(error.status, error.code, "The quota was changed, but cannot be read back: \(error.message)")
        }
    }

    func quotas(in reader: Reader) throws(MetadataReadError) -> [QuotaDocument] {
        var all: [QuotaDocument] = []
        for (owner, _) in try reader.accountQuotas() { all.append(try quota(.account, owner, in: reader)) }
        for (name, record) in try reader.buckets(where: { $0.controls.hasQuota }) {
            all.append(QuotaDocument(.bucket, name, try reader.quota(of: record)))
        }
        return all
    }

    /// - Parameter id: the bucket's name, or the account's canonical id.
    func quota(_ scope: QuotaDocument.Scope, _ id: String, in reader: Reader) throws(MetadataReadError) -> QuotaDocument {
        if scope == .bucket { return QuotaDocument(scope, id, try reader.quota(.bucket, id)) }
        var document = QuotaDocument(scope, accountName(id), try reader.quota(.account, id))
        if document.allowanceBytes != nil { document.usedRequestBytes = try reader.requestUse(of: id).lasting }
        return document
    }
}

extension QuotaDocument {
    fileprivate init(_ scope: Scope, _ name: String, _ record: QuotaRecord?) {
        self.init(scope, name)
        (maxBytes, maxObjects) = (record?.quota.byteCountMax, record?.quota.objectCountMax)
        (usedBytes, usedObjects) = (record?.byteCount, record?.objectCount)
        guard let record, record.metadata.epoch != 0 else { return }
        (maxMetadataBytes, allowanceBytes) = (record.quota.metadataByteCountMax, record.allowance)
        (usedMetadataBytes, counting) = (record.metadata.byteCount, record.metadata.inherited == nil)
    }
}
