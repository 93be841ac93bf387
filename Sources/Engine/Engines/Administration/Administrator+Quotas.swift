import KeyValueStore
package import MetadataState

extension Administrator {
    /// Changes some or all limits of a quota. The state machine merges them, so concurrent changes of other limits survive.
    package func changeQuota(_ request: SetQuota) async throws(AdministrationError) {
        try await write(request)
    }
}

extension MetadataReader<RocksDBSnapshot> {
    /// - Parameter name: the bucket's name, or the account's canonical id.
    package func quota(_ scope: SetQuota.Scope, _ name: String) throws(MetadataReadError) -> QuotaRecord? {
        if scope == .bucket { return try quota(of: try existingBucket(name)) }
        return try record(KeySchema.quota(ofAccount: name), in: KeySchema.system, QuotaRecord.decode)
    }
}
