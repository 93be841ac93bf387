/// `GET /buckets/{id}/info`. docs/admin-api.yaml describes the members.
package struct BucketDocument: Codable, Sendable {
    package struct Retention: Codable, Sendable {
        package var mode: String
        package var days: UInt64?
        package var years: UInt64?

        package init(mode: String, count: UInt64, isInYears: Bool) {
            self.mode = mode
            if isInYears { years = count } else { days = count }
        }
    }

    /// A lifecycle rule in words.
    package struct Rule: Codable, Sendable {
        package var id: String
        package var enabled: Bool
        package var filter: String
        package var actions: String

        package init(id: String, enabled: Bool, filter: String, actions: String) {
            (self.id, self.enabled, self.filter, self.actions) = (id, enabled, filter, actions)
        }
    }

    package var name: String
    package var owner: String
    package var ownerId: String
    package var created: String
    package var versioning: String
    package var bytes: UInt64 = 0
    package var objects: UInt64 = 0
    package var versions: UInt64 = 0
    package var `public` = false
    package var objectLock = false
    package var defaultRetention: Retention?
    package var encryption: String?
    package var encryptionKey: String?
    package var place: String?
    package var quota: QuotaDocument?
    package var accountQuota: QuotaDocument?
    package var lifecycle: LifecycleDocument.Bucket?
    package var lifecycleRules: [Rule]?

    package init(name: String, owner: String, ownerId: String, created: String, versioning: String) {
        (self.name, self.owner, self.ownerId, self.created, self.versioning) = (name, owner, ownerId, created, versioning)
    }
}

/// `GET /buckets`.
package struct BucketListDocument: Codable, Sendable {
    package var buckets: [BucketDocument] = []
    /// There are more after this name.
    package var next: String?

    package init() {}
}
