package import MetadataState
import NIOCore
import NIOHTTP1
import S3API
package import S3Requests
import TextFormats

/// Requests of copies, and questions that only a write can answer.
extension S3Client {
    package func setTags(_ tags: [ResourceTag], of key: ObjectKey, version: String?, in bucket: String) async throws {
        var request = Request(method: .DELETE, bucket: bucket, key: key, query: ["tagging": "", "versionId": version])
        if !tags.isEmpty {
            var document = XMLWriter(root: "Tagging")
            document.open("TagSet")
            for tag in tags {
                document.open("Tag")
                document.element("Key", tag.key)
                document.element("Value", tag.value)
                document.close("Tag")
            }
            document.close("TagSet")
            (request.method, request.body) = (.PUT, Array(document.finish(root: "Tagging").readableBytesView))
        }
        try await retrying(with: backoff) { [request] in _ = try await send(request) }
    }

    /// - Returns: also the key that the server says it will have.
    func beginUpload(of key: ObjectKey, in bucket: String, headers: [String: String]) async throws -> (id: String, key: String?)
    {
        let request = Request(method: .POST, bucket: bucket, key: key, query: ["uploads": ""], headers: headers)
        let answer = try await document("InitiateMultipartUploadResult", request)
        guard let id = answer.value("UploadId") else { throw MigrationError("the upload has no id") }
        return (id, answer.child("Key")?.text)
    }

    /// It cannot be cancelled, so it does not wait long.
    func abortUpload(_ id: String, of key: ObjectKey, in bucket: String) async {
        _ = try? await send(.init(method: .DELETE, bucket: bucket, key: key, query: ["uploadId": id], seconds: 5))
    }

    /// Begins an upload and aborts it after `body`, which leaves nothing behind at any server.
    package func probe<Value>(
        _ key: ObjectKey, in bucket: String, headers: [String: String] = [:],
        _ body: ((id: String, key: String?)) async throws -> Value
    ) async throws -> Value {
        let upload = try await beginUpload(of: key, in: bucket, headers: headers)
        let result: Result<Value, any Error>
        do { result = .success(try await body(upload)) } catch { result = .failure(error) }
        // In a task of its own, because this one may be cancelled.
        await Task { await abortUpload(upload.id, of: key, in: bucket) }.value
        return try result.get()
    }

    /// Whether these headers make the server encrypt. Some servers ignore them, so only an answer that confirms it counts.
    package func encrypts(_ key: ObjectKey, in bucket: String, headers: [String: String]) async throws -> Bool {
        try await probe(key, in: bucket, headers: headers) { upload in
            let query = ["uploadId": upload.id, "partNumber": "1"]
            return try await send(.init(method: .PUT, bucket: bucket, key: key, query: query, body: [0])).headers
                .contains(name: "x-amz-server-side-encryption")
        }
    }

    /// MinIO and Garage take `/a` for `a`. Garage does not name itself, but both say which key an upload has got.
    /// - Parameter key: begins with a slash.
    package func dropsLeadingSlash(of key: ObjectKey, in bucket: String) async throws -> Bool {
        try await probe(key, in: bucket) { $0.key.map { $0.utf8.first != UInt8(ascii: "/") && !$0.hasPrefix("%2F") } ?? false }
    }
}

extension S3Failure {
    package static let wrongRegionCodes = ["AuthorizationHeaderMalformed", "InvalidRegion"]
}
