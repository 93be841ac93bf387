/// Replaces an object's attributes in any bucket. Where a put would keep the present version, it makes a new one with the same body.
package struct SetObjectAttributes: Hashable, Sendable {
    package var bucket: BucketReference
    package var key: ObjectKey
    /// Must hold besides the conditions.
    package var expected: ETagMatch
    package var attributes: StoredAttributes
    /// The object keeps the tags that it has when the change is made, whatever `attributes` says.
    package var keepsTags: Bool
    package var conditions: WriteConditions

    package init(
        bucket: BucketReference, key: ObjectKey, expected: ETagMatch = .any, attributes: StoredAttributes,
        keepsTags: Bool = false, conditions: WriteConditions = WriteConditions()
    ) {
        self.bucket = bucket
        self.key = key
        self.expected = expected
        self.attributes = attributes
        self.keepsTags = keepsTags
        self.conditions = conditions
    }
}

extension SetObjectAttributes: LoggedRequest {
    package typealias Reply = PutObjectResult

    package var change: MetadataChange { .setAttributes(self) }
    var targetBucket: BucketReference? { bucket }
    var objectKeys: [ObjectKey] { [key] }
    var traits: OperationTraits { OperationTraits(.setAttributes, body: nil, extraByteCount: 0) }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(bucket)
        encoder.write(key)
        encoder.write(expected)
        encoder.write(attributes)
        encoder.write(keepsTags)
        encoder.write(conditions)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(
            bucket: decoder.readBucket(), key: decoder.readKey(), expected: decoder.readMatch(),
            attributes: decoder.readAttributes(), keepsTags: decoder.readPresence(), conditions: decoder.readConditions())
    }
}
