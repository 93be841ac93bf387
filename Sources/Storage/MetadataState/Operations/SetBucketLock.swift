/// Enables object lock in a bucket that has versioning, and sets or removes its default retention.
package struct SetBucketLock: Hashable, Sendable {
    package var bucket: BucketReference
    package var defaultRetention: DefaultRetention?

    package init(bucket: BucketReference, defaultRetention: DefaultRetention? = nil) {
        (self.bucket, self.defaultRetention) = (bucket, defaultRetention)
    }
}

extension SetBucketLock: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .setBucketLock(self) }
    var targetBucket: BucketReference? { bucket }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits { OperationTraits(.setBucketLock, body: nil, extraByteCount: 0) }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(bucket)
        encoder.write(optional: defaultRetention)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(bucket: decoder.readBucket(), defaultRetention: decoder.readOptionalRecord())
    }
}
