import BodyIdentity
import NIOCore

/// Writing an operation (docs/formats/operation.md). Integers are little-endian; a text is its length in 32 bits and its bytes.
extension MetadataOperation {
    package static let layoutVersion: UInt8 = 2
    /// Of an operation whose body's holders are named.
    package static let heldLayoutVersion: UInt8 = 3
    /// Of an operation that says who asked for it. It may have holders, too.
    package static let causedLayoutVersion: UInt8 = 4
    /// In the byte of the means: a `RequestAttempt` follows the actor.
    package static let requestFlag: UInt8 = 128
    /// Beside `requestFlag`: the attempt's account and user follow it.
    package static let accountFlag: UInt8 = 64
    /// Beside `accountFlag`: the attempt's ticket follows its user.
    package static let ticketFlag: UInt8 = 16
    /// In the same byte: the cause ends with `AccessGrounds`.
    package static let groundsFlag: UInt8 = 32
    /// No body has more holders.
    package static let bodyHolderCountMax = 255
    /// Layout version, type, opID, timestamp.
    package static let headerByteCount = 18

    /// All of it, header and payload.
    package var encoded: [UInt8] {
        var encoder = OperationEncoder()
        encoder.bytes.reserveCapacity(Self.headerByteCount + payload.approximateByteCount)
        encoder.bytes.append(layout)
        encoder.bytes.append(opType.rawValue)
        encoder.writeInteger(opID)
        encoder.writeInteger(timestamp)
        if let cause {
            var code = cause.means.rawValue
            if let request = cause.request {
                code |= request.account == nil ? Self.requestFlag : Self.requestFlag | Self.accountFlag
                if request.isInSession { code |= Self.ticketFlag }
            }
            if case .some = cause.grounds { code |= Self.groundsFlag }
            encoder.bytes.append(code)
            encoder.write(cause.actor)
            if let request = cause.request { encoder.write(request) }
            cause.grounds?.encode(to: &encoder)
        }
        if !bodyHolders.isEmpty || cause != nil {
            precondition(bodyHolders.count <= Self.bodyHolderCountMax, "a body with more holders than nodes")
            encoder.bytes.append(UInt8(bodyHolders.count))
            for node in bodyHolders { encoder.writeInteger(node) }
        }
        encoder.write(payload)
        return encoder.bytes
    }

    private var layout: UInt8 {
        if cause != nil { return Self.causedLayoutVersion }
        return bodyHolders.isEmpty ? Self.layoutVersion : Self.heldLayoutVersion
    }
}

struct OperationEncoder: RequestVisitor {
    fileprivate var bytes: [UInt8] = []

    fileprivate mutating func write(_ payload: MetadataOperation.Payload) {
        switch payload {
        case .change(let change): change.accept(&self)
        case .batchOps(let changes), .transaction(let changes):
            writeInteger(UInt32(changes.count))
            for change in changes {
                bytes.append(change.opType.rawValue)
                change.accept(&self)
            }
        }
    }

    mutating func visit(_ request: some LoggedRequest) { request.encode(to: &self) }

    // MARK: What requests are made of

    @inline(__always)
    mutating func writeInteger(_ value: some FixedWidthInteger) { bytes.appendLittleEndian(value) }

    mutating func write(_ flag: Bool) { bytes.append(flag ? 1 : 0) }

    mutating func write(record: some FieldRecord) { record.append(to: &bytes) }

    mutating func write(list: [some FieldRecord]) { bytes.appendList(list) }

    mutating func write(optional record: (some FieldRecord)?) { bytes.appendOptional(record) }

    mutating func write(_ attempt: RequestAttempt) {
        attempt.append(to: &bytes)
        guard let account = attempt.account else { return }
        write(account)
        write(attempt.user)
        if attempt.isInSession { writeInteger(attempt.ticket) }
    }

    mutating func write(_ upload: MultipartUploadReference) {
        write(upload.bucket)
        write(upload.key)
        write(upload.uploadID.position)
    }

    mutating func write(_ text: String) {
        write(text.utf8.span)
    }

    mutating func write(_ field: Span<UInt8>) {
        bytes.append(addingCapacity: 4 + field.count) { room in
            room.appendLittleEndian(UInt32(field.count))
            room.append(copying: field)
        }
    }

    mutating func write(_ text: String?) {
        guard let text else { return bytes.append(0) }
        bytes.append(1)
        write(text)
    }

    mutating func write(_ number: UInt64?) {
        write(number != nil)
        if let number { writeInteger(number) }
    }

    mutating func write(_ key: ObjectKey) {
        write(key.bytes.span)
    }

    mutating func write(_ position: CommitPosition) {
        writeInteger(position.index)
        writeInteger(position.offset)
    }

    mutating func write(_ position: CommitPosition?) {
        write(position != nil)
        if let position { write(position) }
    }

    mutating func write(_ versionID: ObjectVersionID?) {
        switch versionID {
        case nil: bytes.append(0)
        case .null?: bytes.append(1)
        case .version(let position)?:
            bytes.append(2)
            write(position)
        }
    }

    mutating func write(_ bucket: BucketReference) {
        write(bucket.name)
        if bucket.keepsBody { bytes.append(5) }
        if let access = bucket.access {
            bytes.append(bucket.scope == .all ? 3 : 4)
            write(access)
            if bucket.scope != .all { writeInteger(bucket.scope.rawValue) }
        }
        if bucket.ignoresDocuments, let owner = bucket.requiredOwner {
            bytes.append(6)
            return write(owner)
        }
        guard let documents = bucket.documents else { return write(bucket.requiredOwner) }
        bytes.append(2)
        write(documents)
    }

    mutating func write(_ owner: Owner) {
        write(owner.canonicalID)
        write(owner.displayName)
    }

    /// Without the tail of a long tag.
    mutating func write(_ etag: EntityTag) {
        writeInteger(etag.high)
        writeInteger(etag.low)
        writeInteger(etag.partCount)
    }

    @inline(never)
    mutating func writeTail(of etag: EntityTag) {
        bytes.append(EntityTag.tailMark)
        writeInteger(etag.tailHigh)
        writeInteger(etag.tailLow)
    }

    mutating func write(_ match: ETagMatch) {
        switch match {
        case .any: bytes.append(0)
        case .tag(let etag):
            if etag.isLong { writeTail(of: etag) } else { bytes.append(1) }
            write(etag)
        case .foreign: bytes.append(2)
        }
    }

    mutating func write(_ checksum: ObjectChecksum?) {
        guard let checksum else { return bytes.append(0) }
        bytes.append(checksum.algorithm.rawValue)
        bytes.append(checksum.kind.rawValue)
        write(checksum.digest.span)
    }

    mutating func write(_ attributes: StoredAttributes) {
        write(attributes.contentType)
        write(attributes.cacheControl)
        write(attributes.contentDisposition)
        write(attributes.contentEncoding)
        write(attributes.contentLanguage)
        write(attributes.expires)
        write(attributes.websiteRedirectLocation)
        write(attributes.storageClass)
        let fields = attributes.storedFields
        writeInteger(UInt32(fields.count))
        for field in fields {
            write(field.name)
            write(field.value)
        }
        write(attributes.tags)
    }

    mutating func write(_ tags: [ResourceTag]) {
        writeInteger(UInt32(tags.count))
        for tag in tags {
            write(tag.key)
            write(tag.value)
        }
    }

    mutating func write(_ matches: [ETagMatch]) {
        writeInteger(UInt32(matches.count))
        for match in matches { write(match) }
    }

    mutating func write(_ conditions: WriteConditions) {
        write(conditions.ifMatch)
        write(conditions.ifNoneMatch)
        write(conditions.ifMatchLastModifiedMilliseconds)
        let (size, revision) = (conditions.ifMatchSize, conditions.ifRevision)
        var present: UInt8 = (size == nil ? 0 : 1) | (revision == nil ? 0 : 2)
        if conditions.lease !== nil { present |= 4 }
        bytes.append(present)
        if let size { writeInteger(size) }
        if let revision { writeInteger(revision) }
        conditions.lease?.append(to: &bytes)
    }

    mutating func write(_ body: VersionBody) {
        switch body {
        case .inline(let content):
            bytes.append(0)
            write(content.readableBytesUInt8Span)
        case .external(let description, let length):
            bytes.append(2)
            writeInteger(length)
            write(description.readableBytesUInt8Span)
        case .stored(let stored, _):
            bytes.append(1)
            write(stored.id)
            writeInteger(stored.length)
        }
    }

    mutating func write(_ id: BodyID) {
        writeInteger(id.origin)
        writeInteger(id.sequence)
    }
}
