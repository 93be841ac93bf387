package struct DeleteObject: Hashable, Sendable {
    package var bucket: BucketReference
    package var key: ObjectKey
    /// `nil`: hide (versioned) or remove (unversioned) the object; otherwise remove this version for good.
    package var versionID: ObjectVersionID?
    package var owner: Owner
    package var conditions: WriteConditions
    /// Without one, a version that has a retention stays, even if that has ended.
    package var release: LockRelease?

    package init(
        bucket: BucketReference, key: ObjectKey, versionID: ObjectVersionID? = nil, owner: Owner,
        conditions: WriteConditions = WriteConditions(), release: LockRelease? = nil
    ) {
        self.bucket = bucket
        self.key = key
        self.versionID = versionID
        self.owner = owner
        self.conditions = conditions
        self.release = release
    }
}

extension DeleteObject: LoggedRequest {
    package typealias Reply = DeleteObjectResult

    package var change: MetadataChange { .deleteObject(self) }
    var targetBucket: BucketReference? { bucket }
    var objectKeys: [ObjectKey] { [key] }
    var traits: OperationTraits {
        OperationTraits(release == nil ? .deleteObject : .deleteWithRelease, body: nil, extraByteCount: 0, priority: .removing)
    }

    var predictedReply: MetadataReply? {
        guard conditions.isEmpty, versionID == nil, case nil = RecordLimits.violation(owner) else { return nil }
        return .deleted(DeleteObjectResult(versionID: nil, isDeleteMarker: false))
    }

    package static func unwrap(_ reply: MetadataReply) -> DeleteObjectResult {
        guard case .deleted(let result) = reply else { preconditionFailure("a deletion was answered as something else") }
        return result
    }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(bucket)
        encoder.write(key)
        encoder.write(versionID)
        encoder.write(owner)
        encoder.write(conditions)
        if let release { encoder.write(record: release) }
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(
            bucket: decoder.readBucket(), key: decoder.readKey(), versionID: decoder.readVersionID(),
            owner: decoder.readOwner(), conditions: decoder.readConditions())
        if decoder.changeType == .deleteWithRelease { release = try decoder.readRecord() as LockRelease }
    }
}
