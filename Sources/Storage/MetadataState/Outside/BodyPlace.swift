package import BodyIdentity

/// Where large bodies are kept.
package enum BodyPlace: FieldRecord {
    /// On the nodes' disks.
    case local
    case store(String)

    package var store: String? { if case .store(let name) = self { name } else { nil } }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendOptional(store) { $0.appendField($1) }
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        self = try reader.readFlag(bytes) ? .store(reader.readText(bytes)) : .local
    }
}

/// A bucket has this record while it has a place of its own or a job.
package struct BucketPlacement: FieldRecord {
    package var bucket: String
    /// Nil: it follows the default.
    package var place: BodyPlace?
    package var job: MoveJob?

    package init(bucket: String, place: BodyPlace?, job: MoveJob? = nil) {
        (self.bucket, self.place, self.job) = (bucket, place, job)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendField(bucket)
        bytes.appendOptional(place)
        bytes.appendOptional(job)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        bucket = try reader.readText(bytes)
        place = try reader.readOptional(bytes)
        job = try reader.readOptional(bytes)
    }
}

/// Queues the bodies of a bucket, a page at a time. Uploads come first, so one that is completed meanwhile is found as a version.
package struct MoveJob: FieldRecord {
    package var target: BodyPlace
    /// If set, the job takes only the bodies that are in this place or queued to it.
    var source: BodyPlace?
    package var queued = BodyCount()
    var hasPassedUploads = false
    /// The next key in `uploads` or `objects`. Empty: the bucket's first.
    var cursor: [UInt8] = []
    /// The next part at the cursor. It is stored only if it is not 0, so a job must be the last field of a record.
    var partNumber: UInt16 = 0

    package init(target: BodyPlace, source: BodyPlace?) { (self.target, self.source) = (target, source) }

    package func append(to bytes: inout [UInt8]) {
        target.append(to: &bytes)
        bytes.appendOptional(source)
        queued.append(to: &bytes)
        bytes.appendFlag(hasPassedUploads)
        bytes.appendField(cursor)
        if partNumber != 0 { bytes.appendLittleEndian(partNumber) }
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        target = try BodyPlace(&reader, bytes)
        source = try reader.readOptional(bytes)
        queued = try BodyCount(&reader, bytes)
        hasPassedUploads = try reader.readFlag(bytes)
        cursor = try reader.readField(bytes)
        guard reader.offset < bytes.byteCount else { return }
        partNumber = try reader.readUInt16(bytes)
        guard partNumber != 0 else { throw RecordDamage("MoveJob", "its part number is 0") }
    }
}

/// One of the records that a body's reference counts.
package enum BodyUser: FieldRecord {
    /// A version without parts, by its key in `objects`.
    case version(key: [UInt8])
    /// A part of an upload, a manifest or a list. A completion keeps the id, and so does a move into a list.
    case part(UploadID, number: UInt16)

    package func append(to bytes: inout [UInt8]) {
        switch self {
        case .version(let key):
            bytes.appendFlag(false)
            bytes.appendField(key)
        case .part(let upload, let number):
            bytes.appendFlag(true)
            upload.position.append(to: &bytes)
            bytes.appendLittleEndian(number)
        }
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        if try reader.readFlag(bytes) {
            let upload = UploadID(position: try CommitPosition(&reader, bytes))
            self = .part(upload, number: try reader.readUInt16(bytes))
        } else {
            self = .version(key: try reader.readField(bytes))
        }
    }
}

/// An entry of the move queue. The body is referenced, and has not reached its target.
package struct BodyMove: FieldRecord {
    package var body: StoredBody
    package var target: BodyPlace
    /// The index of the last `OutsideChange.beginReturn`; 0 before the first.
    package var returnIndex: UInt64
    /// If set, the body stays where it is, and this user gets a new one in the target (`ReplaceBody`). It is stored only if it is set.
    package var user: BodyUser?

    package init(body: StoredBody, target: BodyPlace, returnIndex: UInt64 = 0, user: BodyUser? = nil) {
        (self.body, self.target, self.returnIndex, self.user) = (body, target, returnIndex, user)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendField(body.id)
        bytes.appendLittleEndian(body.length)
        target.append(to: &bytes)
        bytes.appendLittleEndian(returnIndex)
        user?.append(to: &bytes)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        body = try StoredBody(id: reader.readBodyID(bytes), length: reader.readUInt64(bytes))
        target = try BodyPlace(&reader, bytes)
        returnIndex = try reader.readUInt64(bytes)
        if reader.offset < bytes.byteCount { user = try BodyUser(&reader, bytes) }
    }
}
