/// Removes released bodies from a bucket's queue. Unknown ids are ignored. The reply is the number removed.
package struct AcknowledgeReleased: Hashable, Sendable {
    package var bucket: BucketReference
    /// At most `MetadataOperation.batchCountMax`.
    package var ids: [UInt64]
    /// For administrators: the queue is this account's, whatever has become of the bucket. Empty: it is the bucket's owner's.
    package var account: String

    package init(bucket: BucketReference, ids: [UInt64], account: String = "") {
        self.bucket = bucket
        self.ids = ids
        self.account = account
    }
}

extension AcknowledgeReleased: LoggedRequest {
    package typealias Reply = UInt64

    package var change: MetadataChange { .acknowledgeReleased(self) }
    var targetBucket: BucketReference? { account.isEmpty ? bucket : nil }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits {
        OperationTraits(.acknowledgeReleased, body: nil, extraByteCount: 8 * ids.count, priority: .removing)
    }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(bucket)
        encoder.write(list: ids)
        encoder.write(account)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        bucket = try decoder.readBucket()
        ids = try decoder.readList()
        account = try decoder.readText()
    }
}
