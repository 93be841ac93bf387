import NIOCore
import StoredBodies

extension MetadataOperation {
    /// Why bytes are not an operation.
    package struct DecodingError: Error, Hashable, Sendable, CustomStringConvertible {
        /// A text of the program's own.
        package let reason: String

        package init(_ reason: String) { self.reason = reason }

        package var description: String { "not a metadata operation: \(reason)" }
    }

    /// Reads an operation that takes up all of the bytes.
    /// Bytes that decode are exactly those that the operation would be encoded to: there is one form of each.
    /// Memory is bounded by the size of the input; nothing is read past its end.
    package init(decoding bytes: Span<UInt8>) throws(DecodingError) {
        var decoder = OperationDecoder(bytes)
        let version = try decoder.readUInt8()
        guard (Self.layoutVersion...Self.causedLayoutVersion).contains(version) else {
            throw DecodingError("its layout version is unknown")
        }
        let opType = try decoder.readOperationType()
        let opID = try decoder.readUInt64()
        let timestamp = try decoder.readUInt64()
        let cause = version == Self.causedLayoutVersion ? try decoder.readCause() : nil
        let holders = version == Self.layoutVersion ? [] : try decoder.readHolders(countMin: cause == nil ? 1 : 0)
        let payload = try decoder.readPayload(opType)
        try decoder.expectEnd()
        self.init(opID: opID, timestamp: timestamp, payload: payload)
        bodyHolders = holders
        self.cause = cause
    }
}

/// Reads front to back; each length is checked against what is left before memory is reserved for it.
private struct OperationDecoder: ~Escapable {
    typealias DecodingError = MetadataOperation.DecodingError

    private let bytes: Span<UInt8>
    private var offset = 0

    @_lifetime(copy bytes)
    init(_ bytes: Span<UInt8>) { self.bytes = bytes }

    func expectEnd() throws(DecodingError) {
        guard offset == bytes.count else { throw DecodingError("bytes follow its end") }
    }

    /// - Returns: where the next bytes begin, behind which the decoder stands now.
    @inline(__always)
    private mutating func skip(_ byteCount: Int) throws(DecodingError) -> Int {
        guard byteCount <= bytes.count - offset else { throw DecodingError("it is cut short") }
        defer { offset += byteCount }
        return offset
    }

    // MARK: Payloads

    mutating func readOperationType() throws(DecodingError) -> OperationType {
        guard let opType = OperationType(rawValue: try readUInt8()) else { throw DecodingError("its type is unknown") }
        return opType
    }

    mutating func readCause() throws(DecodingError) -> ChangeCause {
        guard let means = ChangeCause.Means(rawValue: try readUInt8()) else {
            throw DecodingError("a change came about by unknown means")
        }
        return ChangeCause(actor: try readText(), means: means)
    }

    /// Ascending.
    mutating func readHolders(countMin: Int) throws(DecodingError) -> [UInt64] {
        let count = Int(try readUInt8())
        guard count >= countMin else { throw DecodingError("a body has no holders") }
        var nodes: [UInt64] = []
        for _ in 0..<count {
            let node = try readUInt64()
            if let last = nodes.last, last >= node { throw DecodingError("a body's holders are in no order") }
            nodes.append(node)
        }
        return nodes
    }

    mutating func readPayload(_ opType: OperationType) throws(DecodingError) -> MetadataOperation.Payload {
        guard opType == .batchOps || opType == .transaction else { return .change(try readChange(opType)) }
        let count = try readCount(elementByteCountMin: 5)
        guard count <= MetadataOperation.batchCountMax else { throw DecodingError("a batch has too many members") }
        var changes: [MetadataChange] = []
        changes.reserveCapacity(count)
        for _ in 0..<count {
            let memberType = try readOperationType()
            changes.append(try readChange(memberType))
        }
        return opType == .batchOps ? .batchOps(changes) : .transaction(changes)
    }

    mutating func readChange(_ opType: OperationType) throws(DecodingError) -> MetadataChange {
        switch opType {
        case .putObject: .putObject(try readPutObject())
        case .deleteObject: .deleteObject(try readDeleteObject())
        case .renameObject: .renameObject(try readRenameObject())
        case .updateMetadata: .updateMetadata(try readUpdateMetadata())
        case .batchOps, .transaction: throw DecodingError("a batch stands in a batch")
        case .createBucket:
            .createBucket(CreateBucket(name: try readText(), owner: try readOwner(), location: try readText()))
        case .createBucketWithDocuments:
            .createBucket(
                CreateBucket(
                    name: try readText(), owner: try readOwner(), location: try readText(), documents: try readDocuments()))
        case .deleteBucket: .deleteBucket(DeleteBucket(bucket: try readBucket()))
        case .setBucketVersioning:
            .setBucketVersioning(SetBucketVersioning(bucket: try readBucket(), versioning: try readVersioning()))
        case .createMultipartUpload: .createMultipartUpload(try readCreateMultipartUpload())
        case .putPart, .putPartWithCRC64: .putPart(try readPutPart(hasCRC64: opType == .putPartWithCRC64))
        case .completeMultipartUpload: .completeMultipartUpload(try readCompleteMultipartUpload())
        case .abortMultipartUpload: .abortMultipartUpload(try readUpload())
        case .setObjectTagging: .setObjectTagging(try readSetObjectTagging())
        case .setObjectACL: .setObjectACL(try readSetObjectACL())
        case .setBucketTagging:
            .setBucketTagging(SetBucketTagging(bucket: try readBucket(), tags: try readTags()))
        case .swapBucketTagging:
            .setBucketTagging(SetBucketTagging(bucket: try readBucket(), tags: try readTags(), expected: try readTags()))
        case .setBucketDocument: .setBucketDocument(try readSetBucketDocument())
        case .changeAccess: .changeAccess(try readChangeAccess())
        case .checkObject: .checkObject(try readCheckObject())
        case .trimChanges: .trimChanges(try readPosition())
        case .setCursor:
            .setCursor(SetCursor(name: try readText(), position: try readPresence() ? try readPosition() : nil))
        case .abandonBodies: .abandonBodies(try readBodyIDs())
        }
    }

    // MARK: Requests

    private mutating func readPutObject() throws(DecodingError) -> PutObject {
        let bucket = try readBucket()
        let key = try readKey()
        let etag = try readETag()
        let checksum = try readChecksum()
        let attributes = try readAttributes()
        let owner = Owner(canonicalID: try readText(sharing: bucket.requiredOwner), displayName: try readText())
        let conditions = try readConditions()
        return PutObject(
            bucket: bucket, key: key, body: try readBody(), etag: etag, checksum: checksum, attributes: attributes,
            owner: owner, conditions: conditions)
    }

    private mutating func readDeleteObject() throws(DecodingError) -> DeleteObject {
        let bucket = try readBucket()
        let key = try readKey()
        let versionID = try readVersionID()
        let owner = try readOwner()
        return DeleteObject(
            bucket: bucket, key: key, versionID: versionID, owner: owner, conditions: try readConditions())
    }

    private mutating func readRenameObject() throws(DecodingError) -> RenameObject {
        let bucket = try readBucket()
        let source = try readKey()
        let destination = try readKey()
        let owner = try readOwner()
        let sourceConditions = try readConditions()
        let conditions = try readConditions()
        let prefix = try readByteArray(try readCount(elementByteCountMin: 1))
        let token =
            try readPresence()
            ? IdempotencyToken(high: try readUInt64(), low: try readUInt64(), parameters: try readUInt64()) : nil
        return RenameObject(
            bucket: bucket, source: source, destination: destination, owner: owner, sourceConditions: sourceConditions,
            conditions: conditions, emptiedPrefix: prefix, token: token)
    }

    private mutating func readUpdateMetadata() throws(DecodingError) -> UpdateObjectMetadata {
        let bucket = try readBucket()
        let key = try readKey()
        let etag = try readETag()
        let attributes = try readAttributes()
        let keepsTags = try readPresence()
        return UpdateObjectMetadata(
            bucket: bucket, key: key, expectedETag: etag, attributes: attributes, keepsTags: keepsTags,
            conditions: try readConditions())
    }

    private mutating func readSetObjectTagging() throws(DecodingError) -> SetObjectTagging {
        let bucket = try readBucket()
        let key = try readKey()
        let versionID = try readVersionID()
        return SetObjectTagging(bucket: bucket, key: key, versionID: versionID, tags: try readTags())
    }

    private mutating func readSetObjectACL() throws(DecodingError) -> SetObjectACL {
        let bucket = try readBucket()
        let key = try readKey()
        let versionID = try readVersionID()
        let owner = try readText()
        let expected = try readText()
        return SetObjectACL(
            bucket: bucket, key: key, versionID: versionID, expectedOwner: owner, expected: expected,
            accessControlList: try readText())
    }

    private mutating func readDocuments() throws(DecodingError) -> BucketDocuments {
        let bytes = try readByteArray(try readCount(elementByteCountMin: 1))
        do { return try unsafe BucketDocuments.decode(bytes.span.bytes) } catch {
            throw DecodingError("a bucket's documents cannot be read")
        }
    }

    private mutating func readCheckObject() throws(DecodingError) -> CheckObject {
        let bucket = try readBucket()
        let key = try readKey()
        let versionID = try readVersionID()
        let tags = try readTags()
        let mayHaveMoreTags = try readPresence()
        return CheckObject(
            bucket: bucket, key: key, versionID: versionID, tags: tags, mayHaveMoreTags: mayHaveMoreTags,
            conditions: try readConditions())
    }

    private mutating func readSetBucketDocument() throws(DecodingError) -> SetBucketDocument {
        let bucket = try readBucket()
        guard let kind = BucketDocumentKind(rawValue: try readUInt8()) else {
            throw DecodingError("a bucket's document is of an unknown kind")
        }
        return SetBucketDocument(bucket: bucket, kind: kind, bytes: try readByteArray(try readCount(elementByteCountMin: 1)))
    }

    private mutating func readChangeAccess() throws(DecodingError) -> ChangeAccess {
        let expected = try readPresence() ? try readPosition() : nil
        let count = try readCount(elementByteCountMin: 5)
        var changes: [AccessChange] = []
        changes.reserveCapacity(count)
        for _ in 0..<count {
            let key = try readText()
            let value = try readPresence() ? try readByteArray(try readCount(elementByteCountMin: 1)) : nil
            changes.append(AccessChange(key: key, value: value))
        }
        return ChangeAccess(expected: expected, changes: changes)
    }

    private mutating func readCreateMultipartUpload() throws(DecodingError) -> CreateMultipartUpload {
        let bucket = try readBucket()
        let key = try readKey()
        let attributes = try readAttributes()
        let owner = try readOwner()
        let algorithmCode = try readUInt8()
        let kindCode = try readUInt8()
        let algorithm = ChecksumAlgorithm(rawValue: algorithmCode)
        let kind = ObjectChecksum.Kind(rawValue: kindCode)
        let noneCode = UploadRecord.noneCode
        guard algorithm != nil || algorithmCode == noneCode, kind != nil || kindCode == noneCode else {
            throw DecodingError("a checksum is of an unknown kind")
        }
        return CreateMultipartUpload(
            bucket: bucket, key: key, attributes: attributes, owner: owner, checksumAlgorithm: algorithm, checksumKind: kind)
    }

    private mutating func readUpload() throws(DecodingError) -> MultipartUploadReference {
        let bucket = try readBucket()
        let key = try readKey()
        return MultipartUploadReference(bucket: bucket, key: key, uploadID: UploadID(position: try readPosition()))
    }

    private mutating func readPutPart(hasCRC64: Bool) throws(DecodingError) -> PutPart {
        let upload = try readUpload()
        let number = try readUInt16()
        let etag = try readETag()
        let checksum = try readChecksum()
        let crc64: UInt64? = hasCRC64 ? try readUInt64() : nil
        return PutPart(upload: upload, number: number, body: try readBody(), etag: etag, checksum: checksum, crc64: crc64)
    }

    private mutating func readCompleteMultipartUpload() throws(DecodingError) -> CompleteMultipartUpload {
        let upload = try readUpload()
        let count = try readCount(elementByteCountMin: 4)
        var parts: [CompletedPart] = []
        parts.reserveCapacity(count)
        for _ in 0..<count {
            let number = try readUInt16()
            let etag = try readMatch()
            parts.append(CompletedPart(number: number, etag: etag, checksum: try readChecksum()))
        }
        let checksum = try readChecksum()
        let expectedSize = try readOptionalUInt64()
        return CompleteMultipartUpload(
            upload: upload, parts: parts, checksum: checksum, expectedSize: expectedSize, conditions: try readConditions())
    }

    // MARK: What requests are made of

    private mutating func readBucket() throws(DecodingError) -> BucketReference {
        let name = try readText()
        var kind = try readUInt8()
        var access: CommitPosition?
        if kind == 3 {
            access = try readPosition()
            kind = try readUInt8()
        }
        switch kind {
        case 0: return BucketReference(name: name, requiredOwner: nil, access: access)
        case 1: return BucketReference(name: name, requiredOwner: try readText(), access: access)
        case 2: return BucketReference(name: name, documents: try readPosition(), access: access)
        default: throw DecodingError("a caller's right is of an unknown kind")
        }
    }

    private mutating func readOwner() throws(DecodingError) -> Owner {
        let id = try readText()
        return Owner(canonicalID: id, displayName: try readText())
    }

    private mutating func readVersioning() throws(DecodingError) -> BucketVersioning {
        guard let versioning = BucketVersioning(rawValue: try readUInt8()) else {
            throw DecodingError("a versioning state is unknown")
        }
        return versioning
    }

    private mutating func readPosition() throws(DecodingError) -> CommitPosition {
        let index = try readUInt64()
        return CommitPosition(index: index, offset: try readUInt32())
    }

    private mutating func readVersionID() throws(DecodingError) -> VersionID? {
        switch try readUInt8() {
        case 0: return nil
        case 1: return .null
        case 2: return .version(try readPosition())
        default: throw DecodingError("a version id is of an unknown kind")
        }
    }

    private mutating func readETag() throws(DecodingError) -> ETag {
        let high = try readUInt64()
        let low = try readUInt64()
        return ETag(high: high, low: low, partCount: try readUInt16())
    }

    private mutating func readMatch() throws(DecodingError) -> ETagMatch {
        switch try readUInt8() {
        case 0: return .any
        case 1: return .tag(try readETag())
        case 2: return .foreign
        default: throw DecodingError("a condition is of an unknown kind")
        }
    }

    private mutating func readConditions() throws(DecodingError) -> WriteConditions {
        var conditions = WriteConditions()
        let matchCount = try readCount(elementByteCountMin: 1)
        for _ in 0..<matchCount { conditions.ifMatch.append(try readMatch()) }
        let noneMatchCount = try readCount(elementByteCountMin: 1)
        for _ in 0..<noneMatchCount { conditions.ifNoneMatch.append(try readMatch()) }
        conditions.ifMatchLastModifiedMilliseconds = try readOptionalUInt64()
        conditions.ifMatchSize = try readOptionalUInt64()
        return conditions
    }

    private mutating func readChecksum() throws(DecodingError) -> ObjectChecksum? {
        let code = try readUInt8()
        if code == 0 { return nil }
        guard let algorithm = ChecksumAlgorithm(rawValue: code), let kind = ObjectChecksum.Kind(rawValue: try readUInt8())
        else {
            throw DecodingError("a checksum is of an unknown kind")
        }
        let count = try readCount(elementByteCountMin: 1)
        return ObjectChecksum(algorithm: algorithm, kind: kind, digest: try readByteArray(count))
    }

    private mutating func readAttributes() throws(DecodingError) -> ObjectAttributes {
        var attributes = ObjectAttributes(
            contentType: try readOptionalText(), cacheControl: try readOptionalText(),
            contentDisposition: try readOptionalText(), contentEncoding: try readOptionalText(),
            contentLanguage: try readOptionalText(), expires: try readOptionalText(),
            websiteRedirectLocation: try readOptionalText(), storageClass: try readOptionalText())
        let count = try readCount(elementByteCountMin: 8)
        for _ in 0..<count {
            let name = try readText()
            guard attributes.addStored(MetadataField(name: name, value: try readText())) else {
                throw DecodingError("an access control list is not the last field, or empty")
            }
        }
        attributes.tags = try readTags()
        return attributes
    }

    private mutating func readTags() throws(DecodingError) -> [ResourceTag] {
        let count = try readCount(elementByteCountMin: 8)
        var tags: [ResourceTag] = []
        for _ in 0..<count {
            let key = try readText()
            tags.append(ResourceTag(key: key, value: try readText()))
        }
        return tags
    }

    private mutating func readBody() throws(DecodingError) -> ObjectBody {
        switch try readUInt8() {
        case 0: return .inline(try readBuffer())
        case 2:
            let length = try readUInt64()
            return .external(description: try readBuffer(), length: length)
        case 1:
            let id = try readBodyID()
            return .stored(StoredBody(id: id, length: try readUInt64()))
        default: throw DecodingError("a body is of an unknown kind")
        }
    }

    private mutating func readBuffer() throws(DecodingError) -> ByteBuffer {
        let count = try readCount(elementByteCountMin: 1)
        let start = try skip(count)
        // The buffer copies the bytes, and does not keep the pointer.
        return unsafe bytes.extracting(start..<start + count).withUnsafeBytes { unsafe ByteBuffer(bytes: $0) }
    }

    private mutating func readBodyID() throws(DecodingError) -> BodyID {
        BodyID(origin: try readUInt64(), sequence: try readUInt64())
    }

    private mutating func readBodyIDs() throws(DecodingError) -> [BodyID] {
        let count = try readCount(elementByteCountMin: KeySchema.bodyIDByteCount)
        guard count <= MetadataOperation.batchCountMax else { throw DecodingError("it abandons too many bodies") }
        var ids: [BodyID] = []
        ids.reserveCapacity(count)
        for _ in 0..<count { ids.append(try readBodyID()) }
        return ids
    }

    // MARK: Integers and texts

    @inline(__always)
    mutating func readUInt8() throws(DecodingError) -> UInt8 { bytes[try skip(1)] }

    @inline(__always)
    private mutating func readUInt16() throws(DecodingError) -> UInt16 {
        let start = try skip(2)
        return unsafe bytes.bytes.littleEndianUInt16(at: start)
    }

    @inline(__always)
    private mutating func readUInt32() throws(DecodingError) -> UInt32 {
        let start = try skip(4)
        return unsafe bytes.bytes.littleEndianUInt32(at: start)
    }

    @inline(__always)
    mutating func readUInt64() throws(DecodingError) -> UInt64 {
        let start = try skip(8)
        return unsafe bytes.bytes.littleEndianUInt64(at: start)
    }

    /// A count that what is left can hold.
    @inline(__always)
    private mutating func readCount(elementByteCountMin: Int) throws(DecodingError) -> Int {
        let count = Int(try readUInt32())
        guard count <= (bytes.count - offset) / elementByteCountMin else { throw DecodingError("it counts more than it holds") }
        return count
    }

    /// Whether an optional value follows.
    @inline(__always)
    private mutating func readPresence() throws(DecodingError) -> Bool {
        switch try readUInt8() {
        case 0: return false
        case 1: return true
        default: throw DecodingError("a presence byte is neither 0 nor 1")
        }
    }

    @inline(__always)
    private mutating func readOptionalUInt64() throws(DecodingError) -> UInt64? {
        try readPresence() ? try readUInt64() : nil
    }

    private mutating func readByteArray(_ count: Int) throws(DecodingError) -> [UInt8] {
        let start = try skip(count)
        return unsafe bytes.bytes.copy(start..<start + count)
    }

    private mutating func readKey() throws(DecodingError) -> ObjectKey {
        let bytes = try readByteArray(try readCount(elementByteCountMin: 1))
        do { return try ObjectKey(bytes) } catch { throw DecodingError("an object key is not valid") }
    }

    /// - Parameter known: what it mostly is. That takes no memory of its own then.
    private mutating func readText(sharing known: String? = nil) throws(DecodingError) -> String {
        let count = try readCount(elementByteCountMin: 1)
        let start = try skip(count)
        if let known, known.utf8.count == count,
            unsafe bytes.extracting(start..<start + count).bytes.starts(with: known.utf8.span)
        {
            return known
        }
        guard let text = String(utf8: bytes.extracting(start..<start + count)) else {
            throw DecodingError("a text is not UTF-8")
        }
        return text
    }

    @inline(__always)
    private mutating func readOptionalText() throws(DecodingError) -> String? {
        try readPresence() ? try readText() : nil
    }
}
