/// Hard limits on a bucket, or on all buckets of an account. Nil: no limit.
package struct Quota: FieldRecord {
    package var byteCountMax: UInt64?
    package var objectCountMax: UInt64?
    /// Nil: the default (`QuotaRecord.allowance`). It is encoded at the end of what contains the quota.
    package var metadataByteCountMax: UInt64?

    package init(byteCountMax: UInt64? = nil, objectCountMax: UInt64? = nil, metadataByteCountMax: UInt64? = nil) {
        self.byteCountMax = byteCountMax
        self.objectCountMax = objectCountMax
        self.metadataByteCountMax = metadataByteCountMax
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendOptional(byteCountMax)
        bytes.appendOptional(objectCountMax)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        byteCountMax = try reader.readNumber(bytes)
        objectCountMax = try reader.readNumber(bytes)
    }

    package var isEmpty: Bool { byteCountMax == nil && objectCountMax == nil && metadataByteCountMax == nil }
}

/// A quota and how much of it is used, exact at all times.
package struct QuotaRecord: FieldRecord {
    package var quota: Quota
    /// Of all versions, and of the parts of unfinished uploads.
    package var byteCount: UInt64
    /// Current objects and unfinished uploads.
    package var objectCount: UInt64
    package var metadata = MetadataUse()

    package init(quota: Quota, byteCount: UInt64 = 0, objectCount: UInt64 = 0) {
        self.quota = quota
        self.byteCount = byteCount
        self.objectCount = objectCount
    }

    package func append(to bytes: inout [UInt8]) {
        quota.append(to: &bytes)
        bytes.appendLittleEndian(byteCount)
        bytes.appendLittleEndian(objectCount)
        guard hasAllowanceFields else { return }
        bytes.appendOptional(quota.metadataByteCountMax)
        metadata.append(to: &bytes)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        quota = try Quota(&reader, bytes)
        byteCount = try reader.readUInt64(bytes)
        objectCount = try reader.readUInt64(bytes)
        guard reader.offset < bytes.byteCount else { return }
        quota.metadataByteCountMax = try reader.readNumber(bytes)
        metadata = try MetadataUse(&reader, bytes)
        guard hasAllowanceFields else { throw RecordDamage("QuotaRecord", "its allowance is empty") }
    }

    private var hasAllowanceFields: Bool { quota.metadataByteCountMax != nil || metadata != MetadataUse() }

    /// A change that adds nothing is always allowed. Any other must leave both figures within their limits.
    package func allows(bytes: Int, objects: Int) -> Bool {
        func fits(_ used: UInt64, _ added: Int, _ limit: UInt64?) -> Bool {
            limit.map { Int128(used) + Int128(added) <= Int128($0) } ?? true
        }
        return bytes <= 0 && objects <= 0
            || fits(byteCount, bytes, quota.byteCountMax) && fits(objectCount, objects, quota.objectCountMax)
    }
}
