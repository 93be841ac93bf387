import MetadataState
import NIOHTTP1
import SharedOperations
import TextFormats

/// Adds versions to one key through our S3 endpoint, each on the condition that nobody else has written it meanwhile.
actor EndpointTarget: CopyTarget {
    private let client: S3Client
    private let bucket: String
    private let key: ObjectKey
    /// The ETag of the object; nil: there is none.
    private var newest: String?

    init(client: S3Client, bucket: String, key: ObjectKey, newest: SourceVersion?) {
        self.client = client
        self.bucket = bucket
        self.key = key
        self.newest = newest.flatMap { $0.isDeleteMarker ? nil : $0.etag.quoted }
    }

    private var condition: [String: String?] { newest == nil ? ["if-none-match": "*"] : ["if-match": newest] }

    func putDeleteMarker() async throws {
        try await client.send(.init(method: .DELETE, bucket: bucket, key: key, headers: ["if-match": newest]))
        newest = nil
    }

    func put(_ object: SourceObject, _ bytes: SourceBytes) async throws {
        var headers = condition.merging(object.headers as [String: String?]) { $1 }
        headers["content-md5"] = bytes.checks.md5.map { Base64.encode($0.digest) }
        if let checksum = bytes.checks.checksum { headers[checksum.algorithm.headerName] = Base64.encode(checksum.digest) }
        try await send(bytes, .init(method: .PUT, bucket: bucket, key: key, headers: headers))
        newest = await bytes.md5.quoted
    }

    func beginUpload(_ object: SourceObject) async throws -> String {
        // Of a run that was killed.
        let open = try await client.document(
            "ListMultipartUploadsResult",
            .init(bucket: bucket, query: ["uploads": "", "prefix": key.description, "encoding-type": "url"]))
        for upload in open.all("Upload") where upload.value("Key") == URLEscape.encode(key.bytes) {
            if let id = upload.value("UploadId") { await abort(id) }
        }
        let request = S3Client.Request(method: .POST, bucket: bucket, key: key, query: ["uploads": ""], headers: object.headers)
        guard let id = try await client.document("InitiateMultipartUploadResult", request).value("UploadId") else {
            throw MigrationError("the upload has no id")
        }
        return id
    }

    func putPart(_ number: UInt16, _ bytes: SourceBytes, of upload: String) async throws {
        try await send(
            bytes, .init(method: .PUT, bucket: bucket, key: key, query: ["uploadId": upload, "partNumber": "\(number)"]))
    }

    func complete(_ upload: String, _ parts: [EntityTag]) async throws {
        let list = parts.enumerated().map { "<Part><PartNumber>\($0 + 1)</PartNumber><ETag>\($1.unquoted)</ETag></Part>" }
        let request = S3Client.Request(
            method: .POST, bucket: bucket, key: key, query: ["uploadId": upload], headers: condition,
            body: Array("<CompleteMultipartUpload>\(list.joined())</CompleteMultipartUpload>".utf8))
        newest = try await client.document("CompleteMultipartUploadResult", request).value("ETag")
    }

    func abort(_ upload: String) async {
        _ = try? await client.send(.init(method: .DELETE, bucket: bucket, key: key, query: ["uploadId": upload]))
    }

    private func send(_ bytes: SourceBytes, _ request: S3Client.Request) async throws {
        let stored = try await client.send(request, content: bytes).headers.first(name: "etag")
        guard await bytes.md5.quoted == stored else { throw MigrationError.mismatch }
    }
}
