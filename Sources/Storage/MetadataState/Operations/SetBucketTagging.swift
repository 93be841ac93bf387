/// Replaces the tags of a bucket.
package struct SetBucketTagging: Hashable, Sendable {
    package var bucket: BucketReference
    /// Empty: it has none from now on.
    package var tags: [ResourceTag]
    /// The tags that the caller saw: `.preconditionFailed` if the bucket has others by now. Nil: any.
    package var expected: [ResourceTag]?

    package init(bucket: BucketReference, tags: [ResourceTag], expected: [ResourceTag]? = nil) {
        self.bucket = bucket
        self.expected = expected
        self.tags = tags
    }
}

extension SetBucketTagging: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .setBucketTagging(self) }
    var targetBucket: BucketReference? { bucket }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits {
        OperationTraits(
            expected == nil ? .setBucketTagging : .swapBucketTagging, body: nil, extraByteCount: tags.encodedByteCount)
    }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(bucket)
        encoder.write(tags)
        if let expected { encoder.write(expected) }
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(bucket: decoder.readBucket(), tags: decoder.readTags())
        if decoder.changeType == .swapBucketTagging { expected = try decoder.readTags() }
    }
}
