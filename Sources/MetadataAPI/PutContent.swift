import Metadata
import NIOCore
import NIOHTTP1
import S3API

/// The body of a PutObject, with its ETag.
struct PutContent: Sendable {
    var body: ObjectBody
    var etag: ETag
    /// Nil for a body in another store.
    var checksum: ObjectChecksum?

    /// - Throws: `EntityTooLarge`, `InvalidArgument`.
    init(_ message: RPCPutObjectRequest) throws(S3Error) {
        guard case .external(let external)? = message.body else {
            guard message.data.count <= ObjectBody.inlineByteCountMax else {
                throw .entityTooLarge(
                    proposed: UInt64(message.data.count), byteCountMax: UInt64(ObjectBody.inlineByteCountMax))
            }
            let bytes = ByteBuffer(bytes: message.data)
            var hasher = ContentHasher(md5: true, checksum: .crc64nvme)
            hasher.update(bytes)
            guard let etag = hasher.etag else { preconditionFailure("the hasher was made for the tag") }
            (body, self.etag) = (.inline(bytes), etag)
            checksum = hasher.objectChecksum
            return
        }
        guard (1...ObjectBody.externalByteCountMax).contains(external.description_p.count) else {
            throw .invalid("the description of an external body must have 1 to \(ObjectBody.externalByteCountMax) bytes")
        }
        guard let etag = ETag(unquoted: external.etag) else {
            throw .invalid("the etag of an external body must be 32 hexadecimal digits in lower case, perhaps with -N")
        }
        body = .external(description: ByteBuffer(bytes: external.description_p), length: external.size)
        self.etag = etag
    }
}

extension MetadataService {
    /// So many bytes take an event loop not long to hash.
    var byteCountMaxAtOnce: Int { s3.configuration.limits.offloadedHashByteCountMin }

    func contents(
        of messages: [RPCPutObjectRequest], on eventLoop: any EventLoop
    ) async throws(S3Error) -> [PutContent] {
        let make = { @Sendable () throws(S3Error) -> [PutContent] in
            var contents: [PutContent] = []
            for message in messages { contents.append(try PutContent(message)) }
            return contents
        }
        guard messages.reduce(0, { $0 + $1.data.count }) >= byteCountMaxAtOnce else { return try make() }
        return try await s3.operations.offloaded(on: eventLoop, make)
    }

    /// What the PutObject of S3 with that head asks of the engine.
    func put(_ content: PutContent, _ request: S3Request) throws(S3Error) -> PutObject {
        var request = request
        request.body = .collected(ByteBuffer(), S3BodyDigests(md5: [], checksum: content.checksum))
        guard case .put(let put) = try s3.operations.answer(request) else {
            preconditionFailure("a small body is put at once")
        }
        return put.replacing(body: content.body, etag: content.etag)
    }
}

extension S3Request {
    init(putting object: RPCObjectToPut, by caller: Caller) throws(S3Error) {
        self.init(.putObject, by: caller, bucket: object.bucket, key: object.key, headers: try HTTPHeaders(object))
    }

    init(deleting message: RPCDeleteObjectRequest, by caller: Caller) throws(S3Error) {
        var headers = HTTPHeaders()
        try headers.add(message.conditions)
        self.init(
            .deleteObject, by: caller, bucket: message.bucket, key: message.key, versionID: message.versionID, headers: headers)
        write = try WriteConsistency(message.consistency)
    }

    init(tagging message: RPCSetObjectTagsRequest, by caller: Caller) {
        self.init(
            .putObjectTagging, by: caller, bucket: message.bucket, key: message.key, versionID: message.versionID)
    }
}
