import BodyIdentity
import NIOCore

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
        self.init(opID: opID, timestamp: timestamp, payload: payload, bodyHolders: holders, cause: cause)
    }
}

typealias DecodingError = MetadataOperation.DecodingError

/// Reads front to back; each length is checked against what is left before memory is reserved for it.
struct OperationDecoder: ~Escapable {
    private let bytes: Span<UInt8>
    private var offset = 0
    /// The type of the change that is being read. Some requests have more than one layout.
    private(set) var changeType = OperationType.putObject

    @_lifetime(copy bytes)
    init(_ bytes: Span<UInt8>) { self.bytes = bytes }

    func expectEnd() throws(DecodingError) {
        guard offset == bytes.count else { throw DecodingError("it has trailing bytes") }
    }

    /// - Returns: where the next bytes begin, behind which the decoder stands now.
    @inline(__always)
    private mutating func skip(_ byteCount: Int) throws(DecodingError) -> Int {
        guard byteCount <= bytes.count - offset else { throw DecodingError("it is truncated") }
        defer { offset += byteCount }
        return offset
    }

    // MARK: Payloads

    mutating func readOperationType() throws(DecodingError) -> OperationType {
        guard let opType = OperationType(rawValue: try readUInt8()) else { throw DecodingError("its type is unknown") }
        return opType
    }

    mutating func readCause() throws(DecodingError) -> ChangeCause {
        let code = try readUInt8()
        let hasRequest = code & MetadataOperation.requestFlag != 0
        let hasAccount = hasRequest && code & MetadataOperation.accountFlag != 0
        var flags: UInt8 = hasRequest ? MetadataOperation.requestFlag : 0
        if hasAccount { flags |= MetadataOperation.accountFlag | MetadataOperation.ticketFlag }
        guard let means = ChangeCause.Means(rawValue: code & ~(flags | MetadataOperation.groundsFlag)) else {
            throw DecodingError("a change has an unknown cause")
        }
        var cause = ChangeCause(actor: try readText(), means: means)
        if hasRequest {
            cause.request = try readAttempt(hasAccount: hasAccount, hasTicket: code & MetadataOperation.ticketFlag != 0)
        }
        if code & MetadataOperation.groundsFlag != 0 { cause.grounds = try AccessGrounds(from: &self) }
        return cause
    }

    mutating func readAttempt(hasAccount: Bool, hasTicket: Bool) throws(DecodingError) -> RequestAttempt {
        let attempt: RequestAttempt = try readRecord()
        guard hasAccount else { return attempt }
        let (account, user, ticket) = try (readText(), readText(), hasTicket ? readUInt64() : 0)
        guard ticket != 0 || !hasTicket else { throw DecodingError("a ticket is 0") }
        return RequestAttempt(attempt.token, number: attempt.number, account: account, user: user, ticket: ticket)
    }

    /// Ascending.
    mutating func readHolders(countMin: Int) throws(DecodingError) -> [UInt64] {
        let count = Int(try readUInt8())
        guard count >= countMin else { throw DecodingError("a body has no holders") }
        var nodes: [UInt64] = []
        for _ in 0..<count {
            let node = try readUInt64()
            if let last = nodes.last, last >= node { throw DecodingError("a body's holders are not sorted") }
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
        for _ in 0..<count { try changes.append(readChange(readOperationType())) }
        return opType == .batchOps ? .batchOps(changes) : .transaction(changes)
    }

    private mutating func readChange(_ opType: OperationType) throws(DecodingError) -> MetadataChange {
        changeType = opType
        return try MetadataChange.decode(from: &self)
    }

    // MARK: What requests are made of

    mutating func readBucket() throws(DecodingError) -> BucketReference {
        let name = try readText()
        var kind = try readUInt8()
        let keepsBody = kind == 5
        if keepsBody { kind = try readUInt8() }
        var access: CommitPosition?
        var scope = AccessScope.all
        if kind == 3 || kind == 4 {
            access = try readPosition()
            if kind == 4 {
                scope = AccessScope(rawValue: try readUInt64())
                guard scope != .all else { throw DecodingError("a scope names no account") }
            }
            kind = try readUInt8()
        }
        var owner: String?
        var documents: CommitPosition?
        switch kind {
        case 0: break
        case 1, 6: owner = try readText()
        case 2: documents = try readPosition()
        default: throw DecodingError("a caller's right is of an unknown kind")
        }
        return BucketReference(
            name: name, requiredOwner: owner, documents: documents, access: access, keepsBody: keepsBody,
            ignoresDocuments: kind == 6, scope: scope)
    }

    mutating func readRecord<Record: FieldRecord>() throws(DecodingError) -> Record {
        var reader = RecordReader("FieldRecord")
        let record: Record
        do { record = try unsafe Record(&reader, bytes.extracting(offset..<bytes.count).bytes) } catch {
            throw DecodingError(error.reason)
        }
        offset += reader.offset
        return record
    }

    mutating func readOptionalRecord<Record: FieldRecord>() throws(DecodingError) -> Record? {
        try readPresence() ? try readRecord() as Record : nil
    }

    mutating func readList<Record: FieldRecord>() throws(DecodingError) -> [Record] {
        var records: [Record] = []
        for _ in 0..<(try readCount(elementByteCountMin: 1)) { records.append(try readRecord()) }
        return records
    }

    mutating func readOwner() throws(DecodingError) -> Owner {
        try Owner(canonicalID: readText(), displayName: readText())
    }

    mutating func readUpload() throws(DecodingError) -> MultipartUploadReference {
        try MultipartUploadReference(bucket: readBucket(), key: readKey(), uploadID: UploadID(position: readPosition()))
    }

    /// Reads the byte that stands for a case of an enumeration.
    mutating func readCode<Code: RawRepresentable<UInt8>>(unknown reason: String) throws(DecodingError) -> Code {
        guard let code = Code(rawValue: try readUInt8()) else { throw DecodingError(reason) }
        return code
    }

    mutating func readOptionalPosition() throws(DecodingError) -> CommitPosition? {
        try readPresence() ? try readPosition() : nil
    }

    mutating func readPosition() throws(DecodingError) -> CommitPosition {
        try CommitPosition(index: readUInt64(), offset: readUInt32())
    }

    mutating func readVersionID() throws(DecodingError) -> ObjectVersionID? {
        switch try readUInt8() {
        case 0: return nil
        case 1: return .null
        case 2: return .version(try readPosition())
        default: throw DecodingError("a version id is of an unknown kind")
        }
    }

    mutating func readETag() throws(DecodingError) -> EntityTag {
        try EntityTag(high: readUInt64(), low: readUInt64(), partCount: readUInt16())
    }

    /// Reads the tail of a long tag, if one follows.
    @inline(__always)
    mutating func readTail(of etag: inout EntityTag) throws(DecodingError) {
        guard offset < bytes.count, bytes[offset] == EntityTag.tailMark else { return }
        offset += 1
        try etag.lengthen(readUInt64(), readUInt64())
    }

    mutating func readMatch() throws(DecodingError) -> ETagMatch {
        switch try readUInt8() {
        case 0: return .any
        case 1: return .tag(try readETag())
        case 2: return .foreign
        case EntityTag.tailMark:
            let (high, low) = (try readUInt64(), try readUInt64())
            var etag = try readETag()
            etag.lengthen(high, low)
            return .tag(etag)
        default: throw DecodingError("a condition is of an unknown kind")
        }
    }

    mutating func readConditions() throws(DecodingError) -> WriteConditions {
        var conditions = WriteConditions()
        let matchCount = try readCount(elementByteCountMin: 1)
        for _ in 0..<matchCount { conditions.ifMatch.append(try readMatch()) }
        let noneMatchCount = try readCount(elementByteCountMin: 1)
        for _ in 0..<noneMatchCount { conditions.ifNoneMatch.append(try readMatch()) }
        conditions.ifMatchLastModifiedMilliseconds = try readOptionalUInt64()
        let present = try readUInt8()
        guard present < 8 else { throw DecodingError("a condition is of an unknown kind") }
        if present & 1 != 0 { conditions.ifMatchSize = try readUInt64() }
        if present & 2 != 0 { conditions.ifRevision = try readUInt64() }
        if present & 4 != 0 { conditions.lease = try readRecord() as LeaseReference }
        return conditions
    }

    mutating func readChecksum() throws(DecodingError) -> ObjectChecksum? {
        let code = try readUInt8()
        if code == 0 { return nil }
        guard let algorithm = ChecksumAlgorithm(rawValue: code), let kind = ObjectChecksum.Kind(rawValue: try readUInt8())
        else {
            throw DecodingError("a checksum is of an unknown kind")
        }
        return ObjectChecksum(algorithm: algorithm, kind: kind, digest: try readBytes())
    }

    mutating func readAttributes() throws(DecodingError) -> StoredAttributes {
        var attributes = StoredAttributes(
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

    mutating func readTags() throws(DecodingError) -> [ResourceTag] {
        let count = try readCount(elementByteCountMin: 8)
        var tags: [ResourceTag] = []
        for _ in 0..<count { try tags.append(ResourceTag(key: readText(), value: readText())) }
        return tags
    }

    mutating func readBody() throws(DecodingError) -> VersionBody {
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

    mutating func readBodyID() throws(DecodingError) -> BodyID {
        BodyID(origin: try readUInt64(), sequence: try readUInt64())
    }

    // MARK: Integers and texts

    @inline(__always)
    mutating func readUInt8() throws(DecodingError) -> UInt8 { bytes[try skip(1)] }

    @inline(__always)
    mutating func readUInt16() throws(DecodingError) -> UInt16 {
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
    mutating func readCount(elementByteCountMin: Int) throws(DecodingError) -> Int {
        let count = Int(try readUInt32())
        guard count <= (bytes.count - offset) / elementByteCountMin else { throw DecodingError("a count exceeds the data") }
        return count
    }

    /// Whether an optional value follows.
    @inline(__always)
    mutating func readPresence() throws(DecodingError) -> Bool {
        switch try readUInt8() {
        case 0: return false
        case 1: return true
        default: throw DecodingError("a presence byte is neither 0 nor 1")
        }
    }

    @inline(__always)
    mutating func readOptionalUInt64() throws(DecodingError) -> UInt64? {
        try readPresence() ? try readUInt64() : nil
    }

    mutating func readBytes() throws(DecodingError) -> [UInt8] {
        let count = try readCount(elementByteCountMin: 1)
        let start = try skip(count)
        return unsafe bytes.bytes.copy(start..<start + count)
    }

    mutating func readKey() throws(DecodingError) -> ObjectKey {
        let bytes = try readBytes()
        do { return try ObjectKey(bytes) } catch { throw DecodingError("an object key is not valid") }
    }

    /// - Parameter known: what it mostly is. That takes no memory of its own then.
    mutating func readText(sharing known: String? = nil) throws(DecodingError) -> String {
        let count = try readCount(elementByteCountMin: 1)
        let start = try skip(count)
        if let known, known.utf8.count == count,
            unsafe bytes.extracting(start..<start + count).bytes.starts(with: known.utf8.span)
        {
            return known
        }
        guard let text = String(utf8: bytes.extracting(start..<start + count)) else {
            throw DecodingError("a string is not UTF-8")
        }
        return text
    }

    @inline(__always)
    mutating func readOptionalText() throws(DecodingError) -> String? {
        try readPresence() ? try readText() : nil
    }
}
