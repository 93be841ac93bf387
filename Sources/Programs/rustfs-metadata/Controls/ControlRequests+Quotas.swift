import AdminAPI
import AdminDocuments
import Engines
import KeyValueStore
import MetadataState
import NIOHTTP1

extension ControlRequests {
    func quotas() async throws(AdminError) -> QuotaListDocument {
        try await read { reader throws(MetadataReadError) in QuotaListDocument(quotas: try quotas(in: reader)) }
    }

    func changeQuota(_ request: QuotaChange) async throws(AdminError) -> QuotaDocument {
        func stored(_ id: String) async throws(AdminError) -> QuotaDocument {
            try await read { reader throws(MetadataReadError) in try quota(request.scope, id, in: reader) }
        }
        var (id, old) = (request.name, try await stored(request.name))
        // The canonical id finds a quota even after its account has left the configuration.
        if request.scope == .account, old.usedBytes == nil {
            id = try owners.account(named: request.name).canonicalID
            old = try await stored(id)
        }
        var limits = Quota(
            byteCountMax: old.maxBytes, objectCountMax: old.maxObjects, metadataByteCountMax: old.maxMetadataBytes)
        if let bytes = request.bytes { limits.byteCountMax = bytes.value }
        if let objects = request.objects { limits.objectCountMax = objects.value }
        if let metadata = request.metadata { limits.metadataByteCountMax = metadata.value }
        let write = SetQuota(request.scope == .bucket ? .bucket : .account, id, quota: limits)
        try await change { () async throws(EngineError) in try await engine.write(write) }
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
        if scope == .bucket { return QuotaDocument(scope, id, try reader.quota(of: try reader.existingBucket(id))) }
        let record = try reader.record(KeySchema.quota(ofAccount: id), in: KeySchema.system, QuotaRecord.decode)
        var document = QuotaDocument(scope, accountName(id), record)
        if document.allowanceBytes != nil { document.usedRequestBytes = try reader.requestUse(of: id).lasting }
        return document
    }

    /// The display name, if it identifies the account.
    func accountName(_ id: String) -> String {
        guard let name = owners.first(where: { $0.canonicalID == id })?.displayName, !name.isEmpty else { return id }
        return owners.contains { $0.displayName == name && $0.canonicalID != id } ? id : name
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
