/// The version whose content a copy shares. If it is gone, has another revision or cannot be shared, the change is refused with
/// `.noSuchVersion`, and its proposer copies the bytes instead.
package struct SharedSource: Hashable, Sendable {
    /// The right to read it is among the grounds of the operation.
    package var bucket: String
    package var key: ObjectKey
    package var versionID: ObjectVersionID
    package var revision: UInt64
    /// The outside store of the copy's storage class. Nil: the bodies must be in the place of the copy's bucket.
    package var copyStore: String?

    package init(bucket: String, key: ObjectKey, versionID: ObjectVersionID, revision: UInt64, copyStore: String? = nil) {
        (self.bucket, self.key, self.versionID, self.revision) = (bucket, key, versionID, revision)
        self.copyStore = copyStore
    }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(bucket)
        encoder.write(key)
        encoder.write(Optional(versionID))
        encoder.writeInteger(revision)
        encoder.write(copyStore)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        let (bucket, key) = try (decoder.readText(), decoder.readKey())
        guard let versionID = try decoder.readVersionID() else { throw DecodingError("a copy names no version") }
        self.init(
            bucket: bucket, key: key, versionID: versionID, revision: try decoder.readUInt64(),
            copyStore: try decoder.readOptionalText())
    }
}

/// A put that takes its content, with size, parts and entity tag, from a version in a bucket of the same account.
package struct ShareObject: Hashable, Sendable {
    package var source: SharedSource
    /// At least that of the source. It declares the cost, which S3's limit of 5 GiB keeps at 1,024 parts.
    package var partCount: UInt16
    package var bucket: BucketReference
    package var key: ObjectKey
    package var checksum: ObjectChecksum?
    package var attributes: StoredAttributes
    package var owner: Owner
    package var conditions: WriteConditions
    /// Has an encryption exactly if the source has, with the same data key and context.
    package var protection: ObjectProtection?

    package init(
        _ source: SharedSource, partCount: UInt16 = 0, bucket: BucketReference, key: ObjectKey, checksum: ObjectChecksum? = nil,
        attributes: StoredAttributes = StoredAttributes(), owner: Owner, conditions: WriteConditions = WriteConditions(),
        protection: ObjectProtection? = nil
    ) {
        self.source = source
        self.partCount = partCount
        self.bucket = bucket
        self.key = key
        self.checksum = checksum
        self.attributes = attributes
        self.owner = owner
        self.conditions = conditions
        self.protection = protection
    }
}

extension ShareObject: LoggedRequest {
    package typealias Reply = PutObjectResult

    package var change: MetadataChange { .shareObject(self) }
    var targetBucket: BucketReference? { bucket }
    var objectKeys: [ObjectKey] { [key] }
    var traits: OperationTraits {
        OperationTraits(.shareObject, needs: .sharedCopies, body: nil, extraByteCount: protection?.encryption?.byteCount ?? 0)
    }

    func encode(to encoder: inout OperationEncoder) {
        source.encode(to: &encoder)
        encoder.writeInteger(partCount)
        encoder.write(bucket)
        encoder.write(key)
        encoder.write(checksum)
        encoder.write(attributes)
        encoder.write(owner)
        encoder.write(conditions)
        encoder.write(optional: protection)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(
            SharedSource(from: &decoder), partCount: decoder.readUInt16(), bucket: decoder.readBucket(), key: decoder.readKey(),
            checksum: decoder.readChecksum(), attributes: decoder.readAttributes(), owner: decoder.readOwner(),
            conditions: decoder.readConditions(), protection: decoder.readOptionalRecord())
    }
}
