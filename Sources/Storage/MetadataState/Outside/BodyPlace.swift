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

/// An entry of the move queue. The body is referenced, and has not reached its target.
package struct BodyMove: FieldRecord {
    package var body: StoredBody
    package var target: BodyPlace
    /// The index of the last `OutsideChange.beginReturn`; 0 before the first.
    package var returnIndex: UInt64

    package init(body: StoredBody, target: BodyPlace, returnIndex: UInt64 = 0) {
        (self.body, self.target, self.returnIndex) = (body, target, returnIndex)
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendField(body.id)
        bytes.appendLittleEndian(body.length)
        target.append(to: &bytes)
        bytes.appendLittleEndian(returnIndex)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        body = try StoredBody(id: reader.readBodyID(bytes), length: reader.readUInt64(bytes))
        target = try BodyPlace(&reader, bytes)
        returnIndex = try reader.readUInt64(bytes)
    }
}
