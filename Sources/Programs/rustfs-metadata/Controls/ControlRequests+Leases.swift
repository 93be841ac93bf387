import AdminAPI
import AdminDocuments
import Engines
import KeyValueStore
import MetadataState
import NIOHTTP1

extension ControlRequests {
    func leases(after id: UInt64) async throws(AdminError) -> LeaseListDocument {
        let found: [LeaseDocument] = try await read { reader throws(MetadataReadError) in
            var found: [LeaseDocument] = []
            for (id, record) in try reader.leases(after: id, countMax: LeaseQuestion.countMax) {
                found.append(try describe(id, record, objectCountMax: 1, reader))
            }
            return found
        }
        return LeaseListDocument(
            leases: try await timed(found), next: found.count == LeaseQuestion.countMax ? found.last?.id : nil)
    }

    func lease(_ id: UInt64) async throws(AdminError) -> LeaseDocument {
        let found: [LeaseDocument] = try await read { reader throws(MetadataReadError) in
            guard let record = try reader.lease(id) else { return [] }
            return [try describe(id, record, objectCountMax: .max, reader)]
        }
        guard let lease = try await timed(found).first else {
            throw AdminError(.notFound, "NoSuchLease", "The lease \(id) has expired, was revoked or never existed.")
        }
        return lease
    }

    func revokeLease(_ id: UInt64) async throws(AdminError) -> RemovedDocument {
        // If the lease exists, every member can read the write.
        _ = try await lease(id)
        var request = RevokeLease(lease: LeaseReference(id, account: "", holder: ""))
        request.cause = ChangeCause(actor: "(administrator)")
        return try await answering { () async throws(EngineError) in RemovedDocument(removed: try await engine.write(request)) }
    }

    private func describe(_ id: UInt64, _ record: LeaseRecord, objectCountMax: UInt64, _ reader: Reader)
        throws(MetadataReadError) -> LeaseDocument
    {
        var lease = LeaseDocument(
            id: id, account: accountName(record.account), holder: record.holder, ttlMs: record.ttlMilliseconds,
            objectCount: record.objectCount)
        lease.user = record.user.isEmpty ? nil : record.user
        var cursor = try reader.cursor(in: KeySchema.system, from: KeySchema.leased(id), to: KeySchema.leased(id + 1))
        while cursor.isValid, lease.objects.count < objectCountMax {
            let object = try cursor.decodeValue(LeasedObject.decode)
            let key = ObjectKey(validated: object.key)
            let version = try reader.version(of: key, id: nil, in: try reader.existingBucket(object.bucket))
            lease.objects.append(LeaseDocument.Object(bucket: object.bucket, key: "\(key)", revision: version.revision))
            try cursor.step()
        }
        return lease
    }

    /// Adds the remaining times, which only the leader knows, and drops the leases that have ended meanwhile.
    private func timed(_ leases: [LeaseDocument]) async throws(AdminError) -> [LeaseDocument] {
        if leases.isEmpty { return [] }
        let references = leases.map { LeaseReference($0.id, account: "", holder: "") }
        let times = try await answering { () async throws(EngineError) in try await leaseService.timeToLive(references) }
        return zip(leases, times).compactMap { lease, time in
            var lease = lease
            lease.remainingMs = time.remainingMilliseconds
            return time.ttlMilliseconds > 0 ? lease : nil
        }
    }
}
