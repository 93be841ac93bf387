/// The value of "part-task/" + id: work on parts that an entry has left to `TidyParts`. No reader of objects or uploads sees it, and
/// the bodies keep their references until it reaches them.
package struct PartTask: FieldRecord {
    package enum Kind: UInt8, Sendable {
        /// Removes the parts of an upload that was completed or aborted.
        case clearUpload = 0
        /// Releases the bodies of a list without versions, and then removes it.
        case releaseList = 1
        /// Queues the bodies of a list for a lifecycle transition.
        case transition = 2
        /// Queues the bodies of a list that was renamed during its bucket's `MoveJob`.
        case joinJob = 3
    }

    package struct ID: FieldRecord {
        package let kind: Kind
        /// The upload or the list.
        package let subject: UploadID

        package init(_ kind: Kind, _ subject: UploadID) { (self.kind, self.subject) = (kind, subject) }

        package func append(to bytes: inout [UInt8]) {
            bytes.append(kind.rawValue)
            subject.position.append(to: &bytes)
        }

        package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
            kind = try reader.readCode(bytes)
            subject = UploadID(position: try CommitPosition(&reader, bytes))
        }
    }

    package let id: ID
    package let account: String
    /// It may be gone by now.
    let bucket: String
    /// Of the version or the upload, as in the store.
    let key: [UInt8]
    /// The parts with lower numbers are done.
    var nextNumber: UInt16 = 0
    /// The parts of an upload whose content has passed to an object.
    var kept = PartNumbers()
    var move: MoveJob?

    init(_ id: ID, key: [UInt8], in bucket: BucketView) {
        (self.id, self.key, self.bucket, account) = (id, key, bucket.name, bucket.owner)
    }

    package func append(to bytes: inout [UInt8]) {
        id.append(to: &bytes)
        bytes.appendField(account)
        bytes.appendField(bucket)
        bytes.appendField(key)
        bytes.appendLittleEndian(nextNumber)
        bytes.appendField(kept.bits)
        bytes.appendOptional(move)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        id = try ID(&reader, bytes)
        account = try reader.readText(bytes)
        bucket = try reader.readText(bytes)
        key = try reader.readField(bytes)
        nextNumber = try reader.readUInt16(bytes)
        kept = PartNumbers(bits: try reader.readField(bytes))
        move = try reader.readOptional(bytes)
    }
}

/// A set of part numbers, with one bit for each.
struct PartNumbers: Hashable, Sendable {
    var bits: [UInt8] = []

    func contains(_ number: UInt16) -> Bool { Int(number / 8) < bits.count && bits[Int(number / 8)] & Self.mask(number) != 0 }

    mutating func insert(_ number: UInt16) {
        while bits.count <= Int(number / 8) { bits.append(0) }
        bits[Int(number / 8)] |= Self.mask(number)
    }

    private static func mask(_ number: UInt16) -> UInt8 { 1 << UInt8(number % 8) }
}

extension PartTask: OutsideCounted {
    func count(in state: inout OutsideState, times: Int) {
        BucketPlacement(bucket: bucket, place: nil, job: move).count(in: &state, times: times)
    }
}
