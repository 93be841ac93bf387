package struct CreateMultipartUpload: Hashable, Sendable {
    package var bucket: BucketReference
    package var key: ObjectKey
    package var attributes: StoredAttributes
    package var owner: Owner
    /// The algorithm that parts are checked with, and how the object's checksum is made of theirs.
    package var checksumAlgorithm: ChecksumAlgorithm?
    package var checksumKind: ObjectChecksum.Kind?
    /// With an encryption, the bodies of all parts are ciphertext.
    package var protection: ObjectProtection?

    package init(
        bucket: BucketReference, key: ObjectKey, attributes: StoredAttributes, owner: Owner,
        checksumAlgorithm: ChecksumAlgorithm? = nil, checksumKind: ObjectChecksum.Kind? = nil,
        protection: ObjectProtection? = nil
    ) {
        self.bucket = bucket
        self.key = key
        self.attributes = attributes
        self.owner = owner
        self.checksumAlgorithm = checksumAlgorithm
        self.checksumKind = checksumKind
        self.protection = protection
    }
}

extension CreateMultipartUpload: LoggedRequest {
    package typealias Reply = UploadID

    package var change: MetadataChange { .createMultipartUpload(self) }
    var targetBucket: BucketReference? { bucket }
    var objectKeys: [ObjectKey] { [] }
    var traits: OperationTraits {
        guard let protection else {
            return OperationTraits(.createMultipartUpload, body: nil, extraByteCount: 0)
        }
        return OperationTraits(
            .createProtectedUpload, needs: protection.neededVersion, body: nil,
            extraByteCount: protection.encryption?.byteCount ?? 0)
    }

    package static func unwrap(_ reply: MetadataReply) -> UploadID {
        guard case .uploadCreated(let result) = reply else { preconditionFailure("an upload was answered as something else") }
        return result
    }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(bucket)
        encoder.write(key)
        encoder.write(attributes)
        encoder.write(owner)
        encoder.writeInteger(checksumAlgorithm?.rawValue ?? UploadRecord.noneCode)
        encoder.writeInteger(checksumKind?.rawValue ?? UploadRecord.noneCode)
        if let protection { encoder.write(record: protection) }
    }

    init(from decoder: inout OperationDecoder) throws(DecodingError) {
        try self.init(
            bucket: decoder.readBucket(), key: decoder.readKey(), attributes: decoder.readAttributes(),
            owner: decoder.readOwner())
        let (algorithmCode, kindCode, noneCode) = try (decoder.readUInt8(), decoder.readUInt8(), UploadRecord.noneCode)
        checksumAlgorithm = ChecksumAlgorithm(rawValue: algorithmCode)
        checksumKind = ObjectChecksum.Kind(rawValue: kindCode)
        guard checksumAlgorithm != nil || algorithmCode == noneCode, checksumKind != nil || kindCode == noneCode else {
            throw DecodingError("a checksum is of an unknown kind")
        }
        if decoder.changeType == .createProtectedUpload { protection = try decoder.readRecord() as ObjectProtection }
    }
}
