/// Replaces the tags of one version of an object. Neither its tag nor its time nor its id changes, and no version is made.
/// It fails like a read of that version.
package struct SetObjectTagging: Hashable, Sendable {
    package var bucket: BucketReference
    package var key: ObjectKey
    /// `nil`: the newest.
    package var versionID: ObjectVersionID?
    /// Empty: it has none from now on.
    package var tags: [ResourceTag]

    package init(bucket: BucketReference, key: ObjectKey, versionID: ObjectVersionID? = nil, tags: [ResourceTag]) {
        self.bucket = bucket
        self.key = key
        self.versionID = versionID
        self.tags = tags
    }
}

extension SetObjectTagging: LoggedRequest {
    package typealias Reply = PutObjectResult

    package var change: MetadataChange { .setObjectTagging(self) }
    var targetBucket: BucketReference? { bucket }
    var objectKeys: [ObjectKey] { [key] }
    var traits: OperationTraits { OperationTraits(.setObjectTagging, body: nil, extraByteCount: tags.encodedByteCount) }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(bucket)
        encoder.write(key)
        encoder.write(versionID)
        encoder.write(tags)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(
            bucket: decoder.readBucket(), key: decoder.readKey(), versionID: decoder.readVersionID(), tags: decoder.readTags())
    }
}
