/// Fails with `.bucketNotEmpty` while the bucket holds a version or a delete marker. Uploads in progress are aborted, as in
/// MinIO and unlike in AWS.
package struct DeleteBucket: Hashable, Sendable {
    package var bucket: BucketReference

    package init(bucket: BucketReference) { self.bucket = bucket }
}

extension DeleteBucket: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .deleteBucket(self) }
    var targetBucket: BucketReference? { bucket }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits { OperationTraits(.deleteBucket, body: nil, extraByteCount: 0, priority: .removing) }

    func encode(to encoder: inout OperationEncoder) { encoder.write(bucket) }

    init(from decoder: inout OperationDecoder) throws(DecodingError) { try self.init(bucket: decoder.readBucket()) }
}
