/// Replaces the wrapped data key of a version or an upload. Fails with `.preconditionFailed` unless it still has the expected one.
package struct RewrapKey: Hashable, Sendable {
    package var bucket: BucketReference
    package var key: ObjectKey
    package var isUpload: Bool
    /// Where the version is stored, which a null version has too, or the upload's id.
    package var position: CommitPosition
    package var expected: WrappedKey
    package var new: WrappedKey

    package init(
        bucket: BucketReference, key: ObjectKey, isUpload: Bool, position: CommitPosition, expected: WrappedKey, new: WrappedKey
    ) {
        (self.bucket, self.key, self.isUpload, self.position) = (bucket, key, isUpload, position)
        (self.expected, self.new) = (expected, new)
    }
}

extension RewrapKey: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .rewrapKey(self) }
    var targetBucket: BucketReference? { bucket }
    var objectKeys: [ObjectKey] { [key] }
    var traits: OperationTraits { OperationTraits(.rewrapKey, body: nil, extraByteCount: 0, priority: .growing) }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(bucket)
        encoder.write(key)
        encoder.write(isUpload)
        encoder.write(position)
        encoder.write(record: expected)
        encoder.write(record: new)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(
            bucket: decoder.readBucket(), key: decoder.readKey(), isUpload: decoder.readPresence(),
            position: decoder.readPosition(), expected: decoder.readRecord(), new: decoder.readRecord())
    }
}
