/// Changes nothing, and fails unless a key's newest version is as described. It guards the later changes of a transaction.
package struct CheckObject: Hashable, Sendable {
    package var bucket: BucketReference
    package var key: ObjectKey
    /// The newest version must have this id. `nil`: any.
    package var versionID: ObjectVersionID?
    /// The object must have them.
    package var tags: [ResourceTag]
    /// Perhaps among others.
    package var mayHaveMoreTags: Bool
    /// As of a put: `ifNoneMatch: [.any]` means that there must be no object.
    package var conditions: WriteConditions

    package init(
        bucket: BucketReference, key: ObjectKey, versionID: ObjectVersionID? = nil, tags: [ResourceTag] = [],
        mayHaveMoreTags: Bool = true, conditions: WriteConditions = WriteConditions()
    ) {
        self.bucket = bucket
        self.key = key
        self.versionID = versionID
        self.tags = tags
        self.mayHaveMoreTags = mayHaveMoreTags
        self.conditions = conditions
    }
}

extension CheckObject: LoggedRequest {
    package typealias Reply = Void

    package var change: MetadataChange { .checkObject(self) }
    var targetBucket: BucketReference? { bucket }
    var objectKeys: [ObjectKey] { [key] }
    var traits: OperationTraits { OperationTraits(.checkObject, body: nil, extraByteCount: 0, priority: .removing) }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(bucket)
        encoder.write(key)
        encoder.write(versionID)
        encoder.write(tags)
        encoder.write(mayHaveMoreTags)
        encoder.write(conditions)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(
            bucket: decoder.readBucket(), key: decoder.readKey(), versionID: decoder.readVersionID(), tags: decoder.readTags(),
            mayHaveMoreTags: decoder.readPresence(), conditions: decoder.readConditions())
    }
}
