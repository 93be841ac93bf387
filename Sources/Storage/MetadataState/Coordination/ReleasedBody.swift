/// The value of "external/" + a hash of the account and a description. Versions and parts with equal descriptions share a body.
package struct ExternalReference: FieldRecord {
    package var count: UInt64
    /// The key of its `ReleasedBody` while `count` is 0.
    package var releasedKey: [UInt8]

    package init(count: UInt64 = 0, releasedKey: [UInt8] = []) {
        self.count = count
        self.releasedKey = releasedKey
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendLittleEndian(count)
        bytes.appendField(releasedKey)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        count = try reader.readUInt64(bytes)
        releasedKey = try reader.readField(bytes)
    }
}

/// The value of "released/" + queue + id: an external body that nothing refers to, until its owner acknowledges it.
package struct ReleasedBody: FieldRecord {
    package var id: UInt64
    package var milliseconds: UInt64
    /// Of the object or the upload that referred to it last.
    package var key: [UInt8]
    package var size: UInt64
    package var description: [UInt8]

    package init(id: UInt64, milliseconds: UInt64, key: [UInt8], size: UInt64, description: [UInt8]) {
        self.id = id
        self.milliseconds = milliseconds
        self.key = key
        self.size = size
        self.description = description
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendLittleEndian(id)
        bytes.appendLittleEndian(milliseconds)
        bytes.appendField(key)
        bytes.appendLittleEndian(size)
        bytes.appendField(description)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        id = try reader.readUInt64(bytes)
        milliseconds = try reader.readUInt64(bytes)
        key = try reader.readField(bytes)
        size = try reader.readUInt64(bytes)
        description = try reader.readField(bytes)
    }
}

/// The value of "releases/" + a hash of the account and the bucket's name, while there are released bodies. It outlives the bucket.
package struct ReleaseQueue: FieldRecord {
    package var account: String
    package var bucket: String
    package var count: UInt64
    /// No entry has a lower id. Reading from here skips what RocksDB still has of the acknowledged ones.
    package var firstID: UInt64

    package init(account: String, bucket: String, count: UInt64, firstID: UInt64) {
        self.account = account
        self.bucket = bucket
        self.count = count
        self.firstID = firstID
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendField(account)
        bytes.appendField(bucket)
        bytes.appendLittleEndian(count)
        bytes.appendLittleEndian(firstID)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        account = try reader.readText(bytes)
        bucket = try reader.readText(bytes)
        count = try reader.readUInt64(bytes)
        firstID = try reader.readUInt64(bytes)
    }
}

/// A multipart object with external parts keeps their descriptions one after another, each after its length.
package enum ExternalParts {
    /// Leaves 200 bytes for each of 10,000 parts, and fits a gRPC client's default message size.
    package static let byteCountMax = 2 << 20
    /// Of one part. Aborting an upload copies all its descriptions into the queue in one log entry.
    package static let descriptionByteCountMax = 1024

    package static func descriptions(in bytes: RawSpan) throws(RecordDamage) -> [[UInt8]] {
        var reader = RecordReader("ExternalParts")
        var descriptions: [[UInt8]] = []
        while reader.offset < bytes.byteCount { descriptions.append(try reader.readField(bytes)) }
        return descriptions
    }
}
