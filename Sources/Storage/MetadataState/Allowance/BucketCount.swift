import KeyValueStore

/// How many buckets an account has. Unlike objects, they cost others time: listings, the status and lifecycle visit all of them.
package struct BucketCount: FieldRecord {
    /// Older buckets are not counted, so an upgrade needs no census and stops nobody's work.
    package var firstID: UInt64
    package var count: UInt64

    package init(firstID: UInt64, count: UInt64) { (self.firstID, self.count) = (firstID, count) }

    /// Enough for a bucket per customer. An operator who chooses a large allowance allows as many as fit into it.
    package static func limit(under quota: QuotaRecord?) -> UInt64 {
        max(100_000, (quota?.quota.metadataByteCountMax ?? 0) / UInt64(RecordWeight.bucket))
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendLittleEndian(firstID)
        bytes.appendLittleEndian(count)
    }

    package init(_ reader: inout RecordReader, _ bytes: RawSpan) throws(RecordDamage) {
        firstID = try reader.readUInt64(bytes)
        count = try reader.readUInt64(bytes)
    }
}

extension KeySchema {
    package static let bucketCountPrefix = Array("owned/".utf8)

    package static func bucketCount(of account: String) -> [UInt8] { bucketCountPrefix + account.utf8 }
}

extension MetadataStateMachine {
    /// The limit is for clients, whose operations name a cause. The library names none, and the service's own actors are in
    /// parentheses.
    /// - Returns: the account's count with one more bucket, or nil if it keeps none.
    func bucketCount(
        addingTo account: String, _ context: ChangeContext, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> BucketCount? {
        let isClient = context.cause.map { $0.actor.utf8.first != UInt8(ascii: "(") } ?? false
        let isLimited = rules.limitsBuckets && coordination != nil && isClient
        guard let old: BucketCount = try writer.record(KeySchema.bucketCount(of: account)) else {
            return isLimited ? BucketCount(firstID: nextBucketID.value, count: 1) : nil
        }
        let quota: QuotaRecord? = try writer.record(KeySchema.quota(ofAccount: account))
        if isLimited, old.count >= BucketCount.limit(under: quota) {
            throw .refused(.quotaExceeded, "the account has too many buckets")
        }
        return BucketCount(firstID: old.firstID, count: old.count + 1)
    }

    func uncount(_ bucket: BucketView, _ writer: inout DigestingTransaction<some KeyValueTransaction>) throws(ApplyStop) {
        try writer.update(KeySchema.bucketCount(of: bucket.owner)) { (record: inout BucketCount?) in
            guard let old = record, bucket.id.value >= old.firstID else { return }
            record = old.count > 1 ? BucketCount(firstID: old.firstID, count: old.count - 1) : nil
        }
    }
}
