import MetadataState
import Migration
import NIOHTTP1
import S3Requests

/// Finds out what our own server would refuse. A real upload would not do: the refusal of a large one may get lost when the
/// server closes the connection.
extension BucketCopy {
    /// How it refuses an empty upload with these headers. The upload's condition never holds, so nothing is stored.
    /// Nil for another maker's store, which may ignore the condition and is therefore not asked.
    func refusal(of headers: [String: String], in bucket: String) async -> MigrationError? {
        guard maker == .ours, !options.isDryRun else { return nil }
        var request = S3Client.Request(method: .PUT, bucket: bucket, key: options.probeKey, headers: headers)
        request.headers["if-match"] = "\"\(String(repeating: "0", count: 32))\""
        do {
            let version = try await target.send(request).headers.first(name: "x-amz-version-id")
            // A proxy has dropped the condition.
            await log.attempt("\(bucket)/\(options.probeKey)") {
                try await change(.init(method: .DELETE, bucket: bucket, key: options.probeKey, query: ["versionId": version]))
            }
            return nil
        } catch { return error as? MigrationError }
    }

    /// - Parameter keyID: empty: the default key.
    func requireKey(_ keyID: String, in bucket: String) async throws {
        let headers = BucketEncryption.Default(kind: keyID.isEmpty ? .managed : .named, keyID: keyID).headers
        guard let refusal = await refusal(of: headers, in: bucket) else { return }
        if refusal.code == "NotImplemented" { throw refusal }
        if refusal.code == "KMS.NotFoundException" { throw MigrationError.missingKey(keyID) }
    }
}
