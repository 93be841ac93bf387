/// Changes the retention or the legal hold of one version. Fails like a read of that version, or with `.objectLocked`.
package struct SetObjectLock: Hashable, Sendable {
    package enum Setting: Hashable, Sendable {
        case retention(Retention?)
        case legalHold(isOn: Bool)
    }

    package var bucket: BucketReference
    package var key: ObjectKey
    /// `nil`: the newest.
    package var versionID: ObjectVersionID?
    package var setting: Setting
    package var release: LockRelease

    package init(
        bucket: BucketReference, key: ObjectKey, versionID: ObjectVersionID? = nil, _ setting: Setting,
        release: LockRelease = LockRelease()
    ) {
        (self.bucket, self.key, self.versionID, self.setting, self.release) = (bucket, key, versionID, setting, release)
    }
}

extension SetObjectLock: LoggedRequest {
    package typealias Reply = PutObjectResult

    package var change: MetadataChange { .setObjectLock(self) }
    var targetBucket: BucketReference? { bucket }
    var objectKeys: [ObjectKey] { [key] }
    var traits: OperationTraits {
        // A full disk must neither let a retention run out nor keep a hold from being lifted.
        OperationTraits(.setObjectLock, body: nil, extraByteCount: 0, priority: .removing)
    }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(bucket)
        encoder.write(key)
        encoder.write(versionID)
        switch setting {
        case .retention(let retention):
            encoder.write(false)
            encoder.write(optional: retention)
        case .legalHold(let isOn):
            encoder.write(true)
            encoder.write(isOn)
        }
        encoder.write(record: release)
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        (bucket, key, versionID) = try (decoder.readBucket(), decoder.readKey(), decoder.readVersionID())
        setting =
            try decoder.readPresence()
            ? .legalHold(isOn: try decoder.readPresence()) : .retention(try decoder.readOptionalRecord())
        release = try decoder.readRecord()
    }
}
