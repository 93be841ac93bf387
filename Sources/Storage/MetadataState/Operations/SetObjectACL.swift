/// Replaces the access control list of one version of an object, as `SetObjectTagging` replaces tags.
package struct SetObjectACL: Hashable, Sendable {
    package var bucket: BucketReference
    package var key: ObjectKey
    /// `nil`: the newest.
    package var versionID: ObjectVersionID?
    /// What decided that the caller may do it: the owner's canonical id and the list. If the version has others by now, it fails with
    /// `.accessChanged`.
    package var expectedOwner: String
    package var expected: String
    /// `StoredAttributes.accessControlList`.
    package var accessControlList: String

    package init(
        bucket: BucketReference, key: ObjectKey, versionID: ObjectVersionID?, expectedOwner: String, expected: String,
        accessControlList: String
    ) {
        self.bucket = bucket
        self.key = key
        self.versionID = versionID
        self.expectedOwner = expectedOwner
        self.expected = expected
        self.accessControlList = accessControlList
    }
}

extension SetObjectACL: LoggedRequest {
    package typealias Reply = PutObjectResult

    package var change: MetadataChange { .setObjectACL(self) }
    var targetBucket: BucketReference? { bucket }
    var objectKeys: [ObjectKey] { [key] }
    var traits: OperationTraits {
        // There is no bound on the number of objects, so even a little growth adds up.
        let byteCount = accessControlList.utf8.count
        return OperationTraits(
            .setObjectACL, body: nil, extraByteCount: byteCount,
            priority: byteCount > expected.utf8.count ? .growing : .urgent)
    }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(bucket)
        encoder.write(key)
        encoder.write(versionID)
        encoder.write(expectedOwner)
        encoder.write(expected)
        encoder.write(accessControlList)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(
            bucket: decoder.readBucket(), key: decoder.readKey(), versionID: decoder.readVersionID(),
            expectedOwner: decoder.readText(), expected: decoder.readText(), accessControlList: decoder.readText())
    }
}
