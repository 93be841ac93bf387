package import MetadataState
package import S3Requests

/// Asks twice. If one of the two answers is wrong, a third one is right.
package func confirmed<Value: Equatable>(_ ask: () async throws -> Value) async throws -> Value {
    let first = try await ask()
    return try await ask() == first ? first : try await ask()
}

/// Whatever a migration leaves behind is lost with the source, so one answer that something is absent is never enough. An overloaded
/// MinIO, for example, answers a listing with 200 and no keys.
extension S3Client {
    /// Whether a listing has an object of exactly this key.
    package func lists(_ key: ObjectKey, in bucket: String) async throws -> Bool {
        // Asked for one key, MinIO looks the prefix up as an object, and repeats it.
        var listing = SourceListing(
            self, bucket: bucket, withVersions: false, query: ["prefix": key.description, "max-keys": "2"])
        return try await listing.nextKey() == key
    }

    /// Whether a listing has a version or a delete marker of exactly this key.
    func listsVersions(of key: ObjectKey, in bucket: String) async throws -> Bool {
        var listing = SourceListing(self, bucket: bucket, versionsOf: key)
        return try await listing.nextKey() == key
    }

    /// Whether there is a reason for listings to lack the key: MinIO hides `a/b` while it has any version of `a`.
    package func mayHide(_ key: ObjectKey, in bucket: String) async throws -> Bool {
        for end in key.bytes.indices.dropFirst() where key.bytes[end] == UInt8(ascii: "/") {
            let above = ObjectKey(validated: Array(key.bytes[..<end]))
            do {
                if try await listsVersions(of: above, in: bucket) { return true }
            } catch let error as MigrationError where error.isUnsupported { return false }
        }
        return false
    }
}
