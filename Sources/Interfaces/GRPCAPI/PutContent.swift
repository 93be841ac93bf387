import AccessPolicy
import Authorization
import MetadataState
import NIOCore
import SharedOperations

/// The body of a PutObject, with its ETag.
struct PutContent: Sendable {
    var body: VersionBody
    var etag: EntityTag
    /// Nil for a body in another store.
    var checksum: ObjectChecksum?

    /// - Throws: `EntityTooLarge`, `InvalidArgument`.
    init(_ message: RPCPutObjectRequest) throws(S3Error) {
        if case .external(let external)? = message.body {
            self = try PutContent(external: external)
        } else {
            self = try PutContent(inline: message)
        }
    }

    private init(inline message: RPCPutObjectRequest) throws(S3Error) {
        guard message.data.count <= VersionBody.inlineByteCountMax else {
            throw S3Error(
                "EntityTooLarge", .badRequest,
                "A body in PutObject or Commit may have at most 128 KiB. Use UploadObject for a larger one.")
        }
        let bytes = ByteBuffer(bytes: message.data)
        var hasher = ContentHasher(md5: true, checksum: .crc64nvme)
        hasher.update(bytes)
        guard let etag = hasher.etag else { preconditionFailure("the hasher was made for the tag") }
        (body, self.etag) = (.inline(bytes), etag)
        checksum = hasher.objectChecksum
    }

    init(external: RPCExternalBody) throws(S3Error) {
        guard (1...VersionBody.externalByteCountMax).contains(external.description_p.count) else {
            throw .invalid("the description of an external body must have 1 to \(VersionBody.externalByteCountMax) bytes")
        }
        guard let etag = EntityTag(unquoted: external.etag) else {
            throw .invalid(
                "the etag of an external body must be 32 or 64 lower-case hexadecimal digits, optionally followed by -N")
        }
        body = .external(description: ByteBuffer(bytes: external.description_p), length: external.size)
        self.etag = etag
    }

    /// The bytes of an external body are not ours to encrypt.
    func encryption(under description: PutDescription) -> EncryptionRequest? {
        if case .external = body { return nil }
        return description.protection?.encryption
    }
}

extension MetadataService {
    /// So many bytes take an event loop not long to hash.
    var byteCountMaxAtOnce: Int { limits.offloadedHashByteCountMin }

    func contents(
        of messages: [RPCPutObjectRequest], on eventLoop: any EventLoop
    ) async throws(S3Error) -> [PutContent] {
        let make = { @Sendable () throws(S3Error) -> [PutContent] in
            var contents: [PutContent] = []
            contents.reserveCapacity(messages.count)
            for message in messages { contents.append(try PutContent(message)) }
            return contents
        }
        guard messages.reduce(0, { $0 + $1.data.count }) >= byteCountMaxAtOnce else { return try make() }
        return try await objects.offloaded(on: eventLoop, make)
    }

    func description(of object: RPCObjectToPut, _ request: ClientRequest) throws(S3Error) -> PutDescription {
        let protection = ProtectionRequest(
            encryption: try objects.encryption(nil, for: request),
            originalMilliseconds: try originalTime(object.modifiedMs, request))
        return try PutDescription(request, protection: protection) {
            () throws(S3Error) in object.hasAttributes ? try StoredAttributes(object.attributes) : StoredAttributes()
        }
    }

    /// A caller's clock may be this far ahead of ours. The state machine records such a time as the present.
    private static var clockLeadMillisecondsMax: UInt64 { 5000 }

    /// Checks `modified_ms`. An old date makes the object expire sooner, so it needs a permission of its own.
    func originalTime(_ milliseconds: UInt64, _ request: ClientRequest) throws(S3Error) -> UInt64? {
        if milliseconds == 0 { return nil }
        guard try access.allows(.replicateObject, by: request) else {
            throw .accessDenied("modified_ms requires the permission s3:ReplicateObject.")
        }
        guard milliseconds <= request.nowMilliseconds + Self.clockLeadMillisecondsMax else {
            throw .invalid("modified_ms must not be in the future")
        }
        return milliseconds
    }

    /// What the call asks of the engine.
    func put(_ content: PutContent, as object: RPCObjectToPut, _ request: ClientRequest) async throws(S3Error) -> PutObject {
        let description = try description(of: object, request)
        let wanted = content.encryption(under: description)
        return description.request(
            content.body, etag: content.etag, checksum: content.checksum, cipher: try await objects.newCipher(wanted))
    }
}

extension ClientRequest {
    init(putting object: RPCObjectToPut, by caller: Caller, for operation: S3Operation = .putObject) throws(S3Error) {
        self = caller.request(operation, bucket: object.bucket, key: object.key)
        try setOptions(of: object)
    }

    mutating func setOptions(of object: RPCObjectToPut) throws(S3Error) {
        // Policies see no tags if the attributes are not valid. The operation then refuses them.
        if object.hasAttributes, !object.attributes.tags.isEmpty,
            try !StoredAttributes(unchecked: object.attributes).tags.isEmpty
        {
            objectTags = (try? StoredAttributes(object.attributes))?.tags ?? []
        }
        lease = object.lease
        if object.hasConditions { try setConditions(object.conditions) }
    }

    init(deleting message: RPCDeleteObjectRequest, by caller: Caller) throws(S3Error) {
        self.init(.deleteObject, by: caller, bucket: message.bucket, key: message.key, versionID: message.versionID)
        try setConditions(message.conditions)
    }

    init(tagging message: RPCSetObjectTagsRequest, by caller: Caller) throws(S3Error) {
        self.init(
            .putObjectTagging, by: caller, bucket: message.bucket, key: message.key, versionID: message.versionID)
        try setConditions(message.conditions)
    }
}
