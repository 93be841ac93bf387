import Authorization
package import MetadataState
package import NIOHTTP1
package import S3Requests
import SharedOperations
import TextFormats

/// A bucket at an S3 endpoint that gets copies, and what they keep of their originals there.
package protocol CopyDestination: Sendable {
    var client: S3Client { get }
    var bucket: String { get }
    /// Only our own server is known to obey conditions, and to take every additional checksum.
    var isOurs: Bool { get }
    /// Nobody else uploads here, so an open upload of a key is left from a copy that was interrupted.
    var ownsUploads: Bool { get }

    /// For the PutObject or CreateMultipartUpload that makes the copy.
    func headers(for object: SourceObject) async throws -> [String: String]
    /// As in `CopyTarget`.
    func locks(_ object: SourceObject) -> Bool
    /// As in `CopyTarget`. Another maker's server does not tell the MD5 of what it encrypts, and wants one for what it locks.
    func needsMD5(_ object: SourceObject) -> Bool
    /// Runs when the copy is there.
    func finish(_ object: SourceObject, key: ObjectKey, answer: HTTPHeaders) async
}

/// Adds versions to one key through S3. At our own server, each is added only if nobody else has written the key meanwhile.
package actor EndpointTarget: CopyTarget {
    private let destination: any CopyDestination
    private let client: S3Client
    private let bucket: String
    private let key: ObjectKey
    /// The ETag of the object; nil: there is none.
    private var newest: String?
    /// The answer to the last write that has added a version.
    package private(set) var lastAnswer = HTTPHeaders()

    /// - Parameter newest: the ETag of the object that is there; nil: there is none.
    package init(_ destination: any CopyDestination, key: ObjectKey, newest: EntityTag?) {
        self.destination = destination
        client = destination.client
        bucket = destination.bucket
        self.key = key
        self.newest = newest?.quoted
    }

    private var condition: [String: String?] {
        !destination.isOurs ? [:] : newest == nil ? ["if-none-match": "*"] : ["if-match": newest]
    }

    package func putDeleteMarker() async throws {
        let headers = ["if-match": destination.isOurs ? newest : nil]
        lastAnswer = try await client.send(.init(method: .DELETE, bucket: bucket, key: key, headers: headers)).headers
        newest = nil
    }

    package nonisolated func locks(_ object: SourceObject) -> Bool { destination.locks(object) }

    package nonisolated func needsMD5(_ object: SourceObject) -> Bool { destination.needsMD5(object) }

    package func put(_ object: SourceObject, _ bytes: SourceBytes) async throws {
        var headers = try await condition.merging(destination.headers(for: object) as [String: String?]) { $1 }
        headers["content-md5"] = bytes.checks.md5.map { Base64.encode($0.digest) }
        let checksum = destination.isOurs ? bytes.checks.checksum : nil
        if let checksum { headers[checksum.algorithm.headerName] = Base64.encode(checksum.digest) }
        let answer = try await client.send(.init(method: .PUT, bucket: bucket, key: key, headers: headers), content: bytes)
            .headers
        // Otherwise the server has compared.
        if bytes.checks.md5 == nil, checksum == nil { try await check(answer, against: bytes) }
        (newest, lastAnswer) = (answer.first(name: "etag"), answer)
        await destination.finish(object, key: key, answer: answer)
    }

    package func beginUpload(_ object: SourceObject) async throws -> String {
        if destination.ownsUploads { try await abortOpenUploads() }
        var headers = try await destination.headers(for: object)
        // The object would get this checksum anyway, but the answers for its parts would not have it.
        if destination.isOurs { headers["x-amz-checksum-algorithm"] = "CRC64NVME" }
        return try await client.beginUpload(of: key, in: bucket, headers: headers).id
    }

    private func abortOpenUploads() async throws {
        let listing = S3Client.Request(
            bucket: bucket, query: ["uploads": "", "prefix": key.description, "encoding-type": "url"])
        let open: XMLElement
        do { open = try await client.document("ListMultipartUploadsResult", listing) } catch let error as MigrationError
            where !error.isTransient
        {
            // They only take room, and the copy can be made without the right to list them.
            return
        }
        let isEncoded = open.value("EncodingType") == "url"
        for upload in open.all("Upload") where (try? upload.child("Key")?.keyBytes(isEncoded: isEncoded)) == key.bytes {
            if let id = upload.value("UploadId") { await abort(id) }
        }
    }

    /// - Returns: its ETag there.
    package func putPart(_ number: UInt16, _ bytes: SourceBytes, of upload: String) async throws -> String {
        let request = S3Client.Request(
            method: .PUT, bucket: bucket, key: key, query: ["uploadId": upload, "partNumber": "\(number)"],
            headers: ["content-md5": bytes.checks.md5.map { Base64.encode($0.digest) }])
        let answer = try await client.send(request, content: bytes).headers
        if bytes.checks.md5 == nil { try await check(answer, against: bytes) }
        return answer.first(name: "etag") ?? ""
    }

    package func complete(_ upload: String, _ parts: [String], of object: SourceObject) async throws {
        let completed = try await client.completeUpload(upload, bucket: bucket, key: key, tags: parts, condition: condition)
        let answer = completed.headers
        (newest, lastAnswer) = (completed.etag, answer)
        await destination.finish(object, key: key, answer: answer)
        // Ceph 16 damages the tags that come with the start of an upload.
        guard !destination.isOurs, try await destination.headers(for: object)["x-amz-tagging"] != nil else { return }
        try await client.setTags(object.attributes().tags, of: key, version: answer.first(name: "x-amz-version-id"), in: bucket)
    }

    package func abort(_ upload: String) async { await client.abortUpload(upload, of: key, in: bucket) }

    /// With SSE-KMS, the ETag is not an MD5.
    private func check(_ answer: HTTPHeaders, against bytes: SourceBytes) async throws {
        if await bytes.md5.quoted == answer.first(name: "etag") { return }
        guard let crc = await bytes.crc64, answer.first(name: crc.algorithm.headerName) == Base64.encode(crc.digest) else {
            throw MigrationError.mismatch
        }
    }
}

extension BucketEncryption.Default {
    package var headers: [String: String] {
        var headers: [String: String] = [:]
        headers["x-amz-server-side-encryption"] = kind.algorithmName
        if !keyID.isEmpty { headers["x-amz-server-side-encryption-aws-kms-key-id"] = keyID }
        return headers
    }
}
