import MetadataState
import Migration
import NIOHTTP1
import S3Requests
import SharedOperations
import TextFormats

/// Adds versions to one key through our S3 endpoint, each on the condition that nobody else has written it meanwhile.
actor EndpointTarget: CopyTarget {
    private let destination: Destination
    private let client: S3Client
    private let bucket: String
    private let key: ObjectKey
    /// The ETag of the object; nil: there is none.
    private var newest: String?
    /// The answer to the last write that has added a version.
    private(set) var lastAnswer = HTTPHeaders()

    init(_ destination: Destination, key: ObjectKey, newest: SourceVersion?) {
        self.destination = destination
        client = destination.client
        bucket = destination.bucket
        self.key = key
        self.newest = newest.flatMap { $0.isDeleteMarker ? nil : $0.etag.quoted }
    }

    private var condition: [String: String?] { newest == nil ? ["if-none-match": "*"] : ["if-match": newest] }

    func putDeleteMarker() async throws {
        lastAnswer = try await client.send(.init(method: .DELETE, bucket: bucket, key: key, headers: ["if-match": newest]))
            .headers
        newest = nil
    }

    nonisolated func locks(_ object: SourceObject) -> Bool {
        destination.controls.hasLock && object.isLocked || destination.wouldLockAnew(object)
    }

    func put(_ object: SourceObject, _ bytes: SourceBytes) async throws {
        var headers = try await condition.merging(destination.headers(for: object) as [String: String?]) { $1 }
        headers["content-md5"] = bytes.checks.md5.map { Base64.encode($0.digest) }
        if let checksum = bytes.checks.checksum { headers[checksum.algorithm.headerName] = Base64.encode(checksum.digest) }
        let answer = try await client.send(.init(method: .PUT, bucket: bucket, key: key, headers: headers), content: bytes)
            .headers
        // Otherwise the server has compared.
        if bytes.checks.md5 == nil, bytes.checks.checksum == nil { try await check(answer, against: bytes) }
        (newest, lastAnswer) = (answer.first(name: "etag"), answer)
        await removePlaceholder(of: object, answer)
    }

    func beginUpload(_ object: SourceObject) async throws -> String {
        // Of a run that was killed.
        let open = try await client.document(
            "ListMultipartUploadsResult",
            .init(bucket: bucket, query: ["uploads": "", "prefix": key.description, "encoding-type": "url"]))
        for upload in open.all("Upload") where upload.value("Key") == URLEscape.encode(key.bytes) {
            if let id = upload.value("UploadId") { await abort(id) }
        }
        var headers = try await destination.headers(for: object)
        // The object would get this checksum anyway, but the answers for its parts would not have it.
        headers["x-amz-checksum-algorithm"] = "CRC64NVME"
        let request = S3Client.Request(method: .POST, bucket: bucket, key: key, query: ["uploads": ""], headers: headers)
        guard let id = try await client.document("InitiateMultipartUploadResult", request).value("UploadId") else {
            throw MigrationError("the upload has no id")
        }
        return id
    }

    /// - Returns: its ETag here.
    func putPart(_ number: UInt16, _ bytes: SourceBytes, of upload: String) async throws -> String {
        let request = S3Client.Request(
            method: .PUT, bucket: bucket, key: key, query: ["uploadId": upload, "partNumber": "\(number)"])
        let answer = try await client.send(request, content: bytes).headers
        try await check(answer, against: bytes)
        return answer.first(name: "etag") ?? ""
    }

    func complete(_ upload: String, _ parts: [String], of object: SourceObject) async throws {
        let list = parts.enumerated().map { "<Part><PartNumber>\($0 + 1)</PartNumber><ETag>\($1)</ETag></Part>" }
        let request = S3Client.Request(
            method: .POST, bucket: bucket, key: key, query: ["uploadId": upload], headers: condition,
            body: Array("<CompleteMultipartUpload>\(list.joined())</CompleteMultipartUpload>".utf8))
        let (answer, body) = try await client.send(request)
        guard let etag = (try? XMLReader.read(body))?.value("ETag") else {
            throw MigrationError("the response is not a valid CompleteMultipartUploadResult", kind: .unreachable)
        }
        (newest, lastAnswer) = (etag, answer)
        await removePlaceholder(of: object, answer)
    }

    func abort(_ upload: String) async {
        _ = try? await client.send(.init(method: .DELETE, bucket: bucket, key: key, query: ["uploadId": upload]))
    }

    /// With SSE-KMS, the ETag is not an MD5.
    private func check(_ answer: HTTPHeaders, against bytes: SourceBytes) async throws {
        if await bytes.md5.quoted == answer.first(name: "etag") { return }
        guard let crc = await bytes.crc64, answer.first(name: crc.algorithm.headerName) == Base64.encode(crc.digest) else {
            throw MigrationError.mismatch
        }
    }

    /// Removes the retention that has kept the bucket's default away.
    private func removePlaceholder(of object: SourceObject, _ answer: HTTPHeaders) async {
        guard destination.wouldLockAnew(object), let version = answer.first(name: "x-amz-version-id") else { return }
        do {
            try await retrying { @Sendable [destination, key] in
                try await destination.setRetention(nil, of: key, version: version)
            }
        } catch {
            destination.remark(
                "some copies stay in governance mode for a day, which only a key with s3:BypassGovernanceRetention avoids")
        }
    }
}
