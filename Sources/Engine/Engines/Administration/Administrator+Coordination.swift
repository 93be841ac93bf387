import KeyValueStore
package import MetadataState

/// A lease that has not ended, as an operator sees it.
package struct LiveLease: Sendable {
    package let id: UInt64
    package let record: LeaseRecord
    package private(set) var objects: [(bucket: String, key: ObjectKey, revision: UInt64)] = []
    package fileprivate(set) var remainingMilliseconds: UInt64 = 0

    fileprivate init(_ id: UInt64, _ record: LeaseRecord, objectCountMax: Int, _ reader: Administrator.Reader)
        throws(MetadataReadError)
    {
        (self.id, self.record) = (id, record)
        var cursor = try reader.cursor(in: KeySchema.system, from: KeySchema.leased(id), to: KeySchema.leased(id + 1))
        while cursor.isValid, objects.count < objectCountMax {
            let object = try cursor.decodeValue(LeasedObject.decode)
            let key = ObjectKey(validated: object.key)
            let version = try reader.version(of: key, id: nil, in: try reader.existingBucket(object.bucket))
            objects.append((object.bucket, key, version.revision))
            try cursor.step()
        }
    }
}

extension Administrator {
    /// Returns a page of all accounts' leases, each with its first object, and the id after which the next page begins.
    package func leases(after id: UInt64) async throws(AdministrationError) -> (leases: [LiveLease], next: UInt64?) {
        let found: [LiveLease] = try await read { reader throws(MetadataReadError) in
            var found: [LiveLease] = []
            for (id, record) in try reader.leases(after: id, countMax: LeaseQuestion.countMax) {
                found.append(try LiveLease(id, record, objectCountMax: 1, reader))
            }
            return found
        }
        return (try await timed(found), found.count == LeaseQuestion.countMax ? found.last?.id : nil)
    }

    package func lease(_ id: UInt64) async throws(AdministrationError) -> LiveLease {
        let found: [LiveLease] = try await read { reader throws(MetadataReadError) in
            guard let record = try reader.lease(id) else { return [] }
            return [try LiveLease(id, record, objectCountMax: .max, reader)]
        }
        guard let lease = try await timed(found).first else { throw .noSuchLease(id) }
        return lease
    }

    /// Ends a lease of any account, and returns the number of objects that were deleted with it.
    package func revokeLease(_ id: UInt64, by operatorName: String?) async throws(AdministrationError) -> UInt64 {
        // If the lease exists, every member can read the write.
        _ = try await lease(id)
        var request = RevokeLease(lease: LeaseReference(id, account: "", holder: ""))
        request.cause = ChangeCause.administrator(operatorName)
        return try await write(request)
    }

    /// Removes a page of a queue of released bodies, and returns their number. Bodies that were released after the revision
    /// stay, because the operator has not seen them.
    package func discardReleased(of bucket: String, account: String, upTo revision: UInt64) async throws(AdministrationError)
        -> UInt64
    {
        let page = try await read { reader throws(MetadataReadError) in
            try reader.releasedBodies(of: bucket, account: account, after: 0, countMax: MetadataOperation.batchCountMax)
        }
        if page.bodies.isEmpty, page.queueLength > 0 { throw .censusRunning }
        let ids = page.bodies.map(\.id).filter { $0 <= revision }
        if ids.isEmpty { return 0 }
        return try await write(
            AcknowledgeReleased(bucket: BucketReference(name: bucket, requiredOwner: nil), ids: ids, account: account))
    }

    /// Adds the remaining times, which only the leader knows, and drops the leases that have ended meanwhile.
    private func timed(_ leases: [LiveLease]) async throws(AdministrationError) -> [LiveLease] {
        if leases.isEmpty { return [] }
        let references = leases.map { LeaseReference($0.id, account: "", holder: "") }
        let times = try await forwarding { () async throws(EngineError) in try await coordinator.leases.timeToLive(references) }
        return zip(leases, times).compactMap { lease, time in
            var lease = lease
            lease.remainingMilliseconds = time.remainingMilliseconds
            return time.ttlMilliseconds > 0 ? lease : nil
        }
    }
}
