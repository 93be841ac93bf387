import AdminDocuments
import Engines
import KeyValueStore
import MetadataState
import NIOHTTP1

extension AdminRoute {
    static let listLeases = AdminRoute(.GET, "/leases", action: "list-leases", audit: .withCredentials, parameters: ["after"]) {
        call throws(AdminError) in
        AdminJSON.encode(try await call.node.leases(after: try leaseID(call.query["after"] ?? "0")))
    }

    static let leaseInfo = AdminRoute(.GET, "/leases/{id}", action: "lease-info", audit: .withCredentials) {
        call throws(AdminError) in
        AdminJSON.encode(try await call.node.lease(try leaseID(String(call.pathID))))
    }

    static let revokeLease = AdminRoute(.DELETE, "/leases/{id}", action: "revoke-lease", audit: .always) {
        call throws(AdminError) in
        AdminJSON.encode(try await call.node.revokeLease(try leaseID(String(call.pathID)), by: call.caller?.operatorName))
    }

    static let listReleased = AdminRoute(.GET, "/released", action: "list-released", audit: .withCredentials) {
        call throws(AdminError) in
        AdminJSON.encode(try await call.node.released())
    }

    static let discardReleased = AdminRoute(
        .POST, "/released/discard", action: "discard-released", audit: .always, hasBody: true,
        event: { call, _ in
            guard let request = try? DiscardRequest(call.body) else { return nil }
            let target = "bucket=\(request.bucket.prefix(128)) account=\(request.accountId.prefix(128))"
            return AuditEvent(action: "discard-released", target: target)
        }
    ) { call throws(AdminError) in
        AdminJSON.encode(try await call.node.discard(try DiscardRequest(call.body)))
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

extension AdministeredNode {
    func leases(after id: UInt64) async throws(AdminError) -> LeaseListDocument {
        let page = try await administering { () async throws(AdministrationError) in try await administrator.leases(after: id) }
        return LeaseListDocument(leases: page.leases.map { describe($0) }, next: page.next)
    }

    func lease(_ id: UInt64) async throws(AdminError) -> LeaseDocument {
        describe(try await administering { () async throws(AdministrationError) in try await administrator.lease(id) })
    }

    func revokeLease(_ id: UInt64, by operatorName: String?) async throws(AdminError) -> RemovedDocument {
        try await administering { () async throws(AdministrationError) in
            RemovedDocument(removed: try await administrator.revokeLease(id, by: operatorName))
        }
    }

    private func describe(_ lease: LiveLease) -> LeaseDocument {
        let record = lease.record
        var document = LeaseDocument(
            id: lease.id, account: accountName(record.account), holder: record.holder, ttlMs: record.ttlMilliseconds,
            objectCount: record.objectCount)
        document.user = record.user.isEmpty ? nil : record.user
        document.objects = lease.objects.map {
            LeaseDocument.Object(bucket: $0.bucket, key: "\($0.key)", revision: $0.revision)
        }
        document.remainingMs = lease.remainingMilliseconds
        return document
    }

    func released() async throws(AdminError) -> ReleasedDocument {
        try await read { reader throws(MetadataReadError) in try released(in: reader, countMax: .max) }
    }

    /// The queues with the oldest entries come first.
    func released(in reader: Reader, countMax: Int) throws(MetadataReadError) -> ReleasedDocument {
        let (state, now) = (try reader.coordination(), engine.time.now)
        var all = ReleasedDocument(revision: state?.lastRevision ?? 0, censusRunning: state?.censusKey.isEmpty == false)
        for record in try reader.releaseQueues().sorted(by: { $0.firstID < $1.firstID }).prefix(countMax) {
            var queue = ReleasedDocument.Queue(
                bucket: record.bucket, account: accountName(record.account), accountId: record.account, length: record.count)
            queue.bucketDeleted = try reader.bucket(named: record.bucket)?.owner.canonicalID != record.account
            let oldest = try reader.releasedBodies(of: record.bucket, account: record.account, after: 0, countMax: 1).bodies
                .first
            if let oldest { queue.oldestAgeSeconds = (now - min(now, oldest.milliseconds)) / 1000 }
            all.queues.append(queue)
        }
        return all
    }

    func discard(_ request: DiscardRequest) async throws(AdminError) -> RemovedDocument {
        let count = try await administering { () async throws(AdministrationError) in
            try await administrator.discardReleased(of: request.bucket, account: request.accountId, upTo: request.revision)
        }
        return RemovedDocument(removed: count)
    }
}
