import NIOCore
import StoredBodies

/// Writing an operation (docs/formats/operation.md). Integers are little-endian; a text is its length in 32 bits and its bytes.
extension MetadataOperation {
    package static let layoutVersion: UInt8 = 2
    /// Of an operation whose body's holders are named.
    package static let heldLayoutVersion: UInt8 = 3
    /// Of an operation that says who asked for it. It may have holders, too.
    package static let causedLayoutVersion: UInt8 = 4
    /// No body has more holders.
    package static let bodyHolderCountMax = 255
    /// Layout version, type, opID, timestamp.
    package static let headerByteCount = 18

    /// All of it, header and payload.
    package var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Self.headerByteCount + payload.approximateByteCount)
        bytes.append(layout)
        bytes.append(opType.rawValue)
        bytes.appendLittleEndian(opID)
        bytes.appendLittleEndian(timestamp)
        if let cause {
            bytes.append(cause.means.rawValue)
            bytes.write(cause.actor)
        }
        if !bodyHolders.isEmpty || cause != nil {
            precondition(bodyHolders.count <= Self.bodyHolderCountMax, "a body with more holders than nodes")
            bytes.append(UInt8(bodyHolders.count))
            for node in bodyHolders { bytes.appendLittleEndian(node) }
        }
        bytes.write(payload)
        return bytes
    }

    private var layout: UInt8 {
        if cause != nil { return Self.causedLayoutVersion }
        return bodyHolders.isEmpty ? Self.layoutVersion : Self.heldLayoutVersion
    }
}

extension [UInt8] {
    fileprivate mutating func write(_ payload: MetadataOperation.Payload) {
        switch payload {
        case .change(let change): write(change)
        case .batchOps(let changes), .transaction(let changes):
            appendLittleEndian(UInt32(changes.count))
            for change in changes {
                append(change.opType.rawValue)
                write(change)
            }
        }
    }

    private mutating func write(_ change: MetadataChange) {
        switch change {
        case .putObject(let request): write(request)
        case .deleteObject(let request): write(request)
        case .renameObject(let request): write(request)
        case .updateMetadata(let request): write(request)
        case .createBucket(let request):
            write(request.name)
            write(request.owner)
            write(request.location)
            if !request.documents.isEmpty {
                let documents = request.documents.encode()
                write(documents.span)
            }
        case .deleteBucket(let request): write(request.bucket)
        case .setBucketVersioning(let request):
            write(request.bucket)
            append(request.versioning.rawValue)
        case .createMultipartUpload(let request): write(request)
        case .putPart(let request): write(request)
        case .completeMultipartUpload(let request): write(request)
        case .abortMultipartUpload(let request): write(request)
        case .setObjectTagging(let request):
            write(request.bucket)
            write(request.key)
            write(request.versionID)
            write(request.tags)
        case .setObjectACL(let request):
            write(request.bucket)
            write(request.key)
            write(request.versionID)
            write(request.expectedOwner)
            write(request.expected)
            write(request.accessControlList)
        case .setBucketTagging(let request):
            write(request.bucket)
            write(request.tags)
            if let expected = request.expected { write(expected) }
        case .setBucketDocument(let request):
            write(request.bucket)
            append(request.kind.rawValue)
            write(request.bytes.span)
        case .changeAccess(let request):
            write(request.expected)
            appendLittleEndian(UInt32(request.changes.count))
            for change in request.changes {
                write(change.key)
                append(UInt8(change.value == nil ? 0 : 1))
                guard let value = change.value else { continue }
                write(value.span)
            }
        case .checkObject(let request):
            write(request.bucket)
            write(request.key)
            write(request.versionID)
            write(request.tags)
            append(request.mayHaveMoreTags ? 1 : 0)
            write(request.conditions)
        case .trimChanges(let position): write(position)
        case .setCursor(let request):
            write(request.name)
            write(request.position)
        case .abandonBodies(let ids):
            appendLittleEndian(UInt32(ids.count))
            for id in ids { write(id) }
        }
    }

    // MARK: Requests

    private mutating func write(_ request: PutObject) {
        write(request.bucket)
        write(request.key)
        write(request.etag)
        write(request.checksum)
        write(request.attributes)
        write(request.owner)
        write(request.conditions)
        write(request.body)
    }

    private mutating func write(_ request: DeleteObject) {
        write(request.bucket)
        write(request.key)
        write(request.versionID)
        write(request.owner)
        write(request.conditions)
    }

    private mutating func write(_ request: RenameObject) {
        write(request.bucket)
        write(request.source)
        write(request.destination)
        write(request.owner)
        write(request.sourceConditions)
        write(request.conditions)
        write(request.emptiedPrefix.span)
        append(UInt8(request.token == nil ? 0 : 1))
        guard let token = request.token else { return }
        appendLittleEndian(token.high)
        appendLittleEndian(token.low)
        appendLittleEndian(token.parameters)
    }

    private mutating func write(_ request: UpdateObjectMetadata) {
        write(request.bucket)
        write(request.key)
        write(request.expectedETag)
        write(request.attributes)
        append(request.keepsTags ? 1 : 0)
        write(request.conditions)
    }

    private mutating func write(_ request: CreateMultipartUpload) {
        write(request.bucket)
        write(request.key)
        write(request.attributes)
        write(request.owner)
        append(request.checksumAlgorithm?.rawValue ?? UploadRecord.noneCode)
        append(request.checksumKind?.rawValue ?? UploadRecord.noneCode)
    }

    private mutating func write(_ request: MultipartUploadReference) {
        write(request.bucket)
        write(request.key)
        write(request.uploadID.position)
    }

    private mutating func write(_ request: PutPart) {
        write(request.upload)
        appendLittleEndian(request.number)
        write(request.etag)
        write(request.checksum)
        if let crc64 = request.crc64 { appendLittleEndian(crc64) }
        write(request.body)
    }

    private mutating func write(_ request: CompleteMultipartUpload) {
        write(request.upload)
        appendLittleEndian(UInt32(request.parts.count))
        for part in request.parts {
            appendLittleEndian(part.number)
            write(part.etag)
            write(part.checksum)
        }
        write(request.checksum)
        write(request.expectedSize)
        write(request.conditions)
    }

    // MARK: What requests are made of

    fileprivate mutating func write(_ text: String) {
        write(text.utf8.span)
    }

    private mutating func write(_ bytes: Span<UInt8>) {
        append(addingCapacity: 4 + bytes.count) { room in
            room.appendLittleEndian(UInt32(bytes.count))
            room.append(copying: bytes)
        }
    }

    private mutating func write(_ text: String?) {
        guard let text else { return append(0) }
        append(1)
        write(text)
    }

    private mutating func write(_ number: UInt64?) {
        append(UInt8(number == nil ? 0 : 1))
        if let number { appendLittleEndian(number) }
    }

    private mutating func write(_ key: ObjectKey) {
        write(key.bytes.span)
    }

    private mutating func write(_ position: CommitPosition) {
        appendLittleEndian(position.index)
        appendLittleEndian(position.offset)
    }

    private mutating func write(_ position: CommitPosition?) {
        append(UInt8(position == nil ? 0 : 1))
        if let position { write(position) }
    }

    private mutating func write(_ versionID: VersionID?) {
        switch versionID {
        case nil: append(UInt8(0))
        case .null?: append(UInt8(1))
        case .version(let position)?:
            append(UInt8(2))
            write(position)
        }
    }

    private mutating func write(_ bucket: BucketReference) {
        write(bucket.name)
        if let access = bucket.access {
            append(UInt8(3))
            write(access)
        }
        guard let documents = bucket.documents else { return write(bucket.requiredOwner) }
        append(UInt8(2))
        write(documents)
    }

    private mutating func write(_ owner: Owner) {
        write(owner.canonicalID)
        write(owner.displayName)
    }

    private mutating func write(_ etag: ETag) {
        appendLittleEndian(etag.high)
        appendLittleEndian(etag.low)
        appendLittleEndian(etag.partCount)
    }

    private mutating func write(_ match: ETagMatch) {
        switch match {
        case .any: append(UInt8(0))
        case .tag(let etag):
            append(UInt8(1))
            write(etag)
        case .foreign: append(UInt8(2))
        }
    }

    private mutating func write(_ checksum: ObjectChecksum?) {
        guard let checksum else {
            append(UInt8(0))
            return
        }
        append(checksum.algorithm.rawValue)
        append(checksum.kind.rawValue)
        write(checksum.digest.span)
    }

    private mutating func write(_ attributes: ObjectAttributes) {
        write(attributes.contentType)
        write(attributes.cacheControl)
        write(attributes.contentDisposition)
        write(attributes.contentEncoding)
        write(attributes.contentLanguage)
        write(attributes.expires)
        write(attributes.websiteRedirectLocation)
        write(attributes.storageClass)
        let fields = attributes.storedFields
        appendLittleEndian(UInt32(fields.count))
        for field in fields {
            write(field.name)
            write(field.value)
        }
        write(attributes.tags)
    }

    private mutating func write(_ tags: [ResourceTag]) {
        appendLittleEndian(UInt32(tags.count))
        for tag in tags {
            write(tag.key)
            write(tag.value)
        }
    }

    private mutating func write(_ matches: [ETagMatch]) {
        appendLittleEndian(UInt32(matches.count))
        for match in matches { write(match) }
    }

    private mutating func write(_ conditions: WriteConditions) {
        write(conditions.ifMatch)
        write(conditions.ifNoneMatch)
        write(conditions.ifMatchLastModifiedMilliseconds)
        write(conditions.ifMatchSize)
    }

    private mutating func write(_ body: ObjectBody) {
        switch body {
        case .inline(let bytes):
            append(UInt8(0))
            write(bytes.readableBytesUInt8Span)
        case .external(let description, let length):
            append(UInt8(2))
            appendLittleEndian(length)
            write(description.readableBytesUInt8Span)
        case .stored(let stored):
            append(UInt8(1))
            write(stored.id)
            appendLittleEndian(stored.length)
        }
    }

    private mutating func write(_ id: BodyID) {
        appendLittleEndian(id.origin)
        appendLittleEndian(id.sequence)
    }
}
