/// Replaces an object's attributes without touching its bytes (CopyObject onto itself with REPLACE in a bucket where that
/// makes no new version). With versioning enabled the engine answers `.invalidArgument`: a copy is what is meant there.
package struct UpdateObjectMetadata: Hashable, Sendable {
    package var bucket: BucketReference
    package var key: ObjectKey
    /// The tag that the caller saw: `.preconditionFailed` when the object has been replaced since.
    package var expectedETag: EntityTag
    package var attributes: StoredAttributes
    /// The object keeps the tags that it has when the change is made, whatever `attributes` says.
    package var keepsTags: Bool
    package var conditions: WriteConditions

    package init(
        bucket: BucketReference, key: ObjectKey, expectedETag: EntityTag, attributes: StoredAttributes, keepsTags: Bool = false,
        conditions: WriteConditions = WriteConditions()
    ) {
        self.bucket = bucket
        self.key = key
        self.expectedETag = expectedETag
        self.attributes = attributes
        self.keepsTags = keepsTags
        self.conditions = conditions
    }
}

extension UpdateObjectMetadata: LoggedRequest {
    package typealias Reply = PutObjectResult

    package var change: MetadataChange { .updateMetadata(self) }
    var targetBucket: BucketReference? { bucket }
    var objectKeys: [ObjectKey] { [key] }
    var traits: OperationTraits { OperationTraits(.updateMetadata, body: nil, extraByteCount: 0) }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(bucket)
        encoder.write(key)
        encoder.write(expectedETag)
        encoder.write(attributes)
        encoder.write(keepsTags)
        encoder.write(conditions)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(
            bucket: decoder.readBucket(), key: decoder.readKey(), expectedETag: decoder.readETag(),
            attributes: decoder.readAttributes(), keepsTags: decoder.readPresence(), conditions: decoder.readConditions())
    }
}
