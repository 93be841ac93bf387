/// Part of `GET /metadata/status`. docs/admin-api.yaml describes the members of the documents in this file.
package struct CoordinationDocument: Codable, Sendable, Equatable {
    package var leases: UInt64
    package var expiredLeases: UInt64
    package var releasedBodies: UInt64
    package var censusRunning: Bool
    package var partTasks: UInt64

    package init(leases: UInt64, expiredLeases: UInt64, releasedBodies: UInt64, censusRunning: Bool, partTasks: UInt64) {
        (self.leases, self.expiredLeases) = (leases, expiredLeases)
        (self.releasedBodies, self.censusRunning, self.partTasks) = (releasedBodies, censusRunning, partTasks)
    }
}

/// `GET /leases/{id}`.
package struct LeaseDocument: Codable, Sendable {
    package struct Object: Codable, Sendable {
        package var bucket: String
        package var key: String
        package var revision: UInt64

        package init(bucket: String, key: String, revision: UInt64) {
            (self.bucket, self.key, self.revision) = (bucket, key, revision)
        }
    }

    package var id: UInt64
    package var account: String
    package var holder: String
    package var user: String?
    package var ttlMs: UInt64
    package var remainingMs: UInt64 = 0
    package var objectCount: UInt64
    package var objects: [Object] = []

    package init(id: UInt64, account: String, holder: String, ttlMs: UInt64, objectCount: UInt64) {
        (self.id, self.account, self.holder, self.ttlMs, self.objectCount) = (id, account, holder, ttlMs, objectCount)
    }
}

/// `GET /leases`.
package struct LeaseListDocument: Codable, Sendable {
    package var leases: [LeaseDocument]
    package var next: UInt64?

    package init(leases: [LeaseDocument] = [], next: UInt64? = nil) { (self.leases, self.next) = (leases, next) }
}

/// `GET /released`.
package struct ReleasedDocument: Codable, Sendable {
    package struct Queue: Codable, Sendable {
        package var bucket: String
        package var account: String
        package var accountId: String
        package var length: UInt64
        package var bucketDeleted = false
        package var oldestAgeSeconds: UInt64?

        package init(bucket: String, account: String, accountId: String, length: UInt64) {
            (self.bucket, self.account, self.accountId, self.length) = (bucket, account, accountId, length)
        }
    }

    package var queues: [Queue] = []
    package var revision: UInt64
    package var censusRunning: Bool

    package init(revision: UInt64, censusRunning: Bool) { (self.revision, self.censusRunning) = (revision, censusRunning) }
}

/// `POST /released/discard`.
package struct DiscardRequest: Encodable, Sendable {
    package var bucket: String
    package var accountId: String
    package var revision: UInt64

    package init(bucket: String, accountId: String, revision: UInt64) {
        (self.bucket, self.accountId, self.revision) = (bucket, accountId, revision)
    }
}

/// How many objects of a lease, or entries of a queue, a request has removed.
package struct RemovedDocument: Codable, Sendable {
    package var removed: UInt64

    package init(removed: UInt64) { self.removed = removed }
}
