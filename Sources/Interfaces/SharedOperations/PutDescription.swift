package import Authorization
package import Encryption
package import MetadataState

/// How a new object is to be protected.
package final class ProtectionRequest: Sendable {
    package let lock: ObjectLock
    /// With the bucket's default already applied (`ObjectOperations.encryption`).
    package let encryption: EncryptionRequest?
    package let originalMilliseconds: UInt64?

    /// Nil if it asks for nothing.
    package init?(lock: ObjectLock = ObjectLock(), encryption: EncryptionRequest?, originalMilliseconds: UInt64? = nil) {
        if lock.isEmpty, case nil = encryption, originalMilliseconds == nil { return nil }
        (self.lock, self.encryption, self.originalMilliseconds) = (lock, encryption, originalMilliseconds)
    }

    package func protection(_ encryption: ObjectEncryption?) -> ObjectProtection? {
        ObjectProtection(lock: lock, encryption: encryption, originalMilliseconds: originalMilliseconds)
    }
}

/// What the head of a PutObject says.
package final class PutDescription: Sendable {
    package let attributes: StoredAttributes
    package let protection: ProtectionRequest?
    private let bucket: BucketReference
    private let key: ObjectKey
    private let conditions: WriteConditions
    private let owner: Owner

    /// - Parameter attributes: are checked after the names.
    package init(
        _ request: borrowing ClientRequest, protection: ProtectionRequest?, attributes: () throws(S3Error) -> StoredAttributes
    ) throws(S3Error) {
        bucket = try request.bucketReference()
        key = try request.objectKey()
        self.attributes = try attributes()
        self.protection = protection
        conditions = try request.writeConditions()
        owner = request.objectOwner
    }

    package func request(_ body: VersionBody, _ digests: S3BodyDigests, cipher: ObjectCipher?) -> PutObject {
        request(body, etag: EntityTag(md5: digests.md5), checksum: digests.objectChecksum, cipher: cipher)
    }

    /// For a copy that shares its source's content. - Parameter encryption: from `ObjectOperations.sharedEncryption`.
    package func request(
        sharing source: SharedSource, partCount: UInt16, checksum: ObjectChecksum?, encryption: ObjectEncryption?
    ) -> ShareObject {
        ShareObject(
            source, partCount: partCount, bucket: bucket, key: key,
            checksum: encryption?.maskedChecksum == nil ? checksum : nil,
            attributes: attributes, owner: owner, conditions: conditions,
            protection: protection?.protection(encryption) ?? ObjectProtection(encryption: encryption))
    }

    /// An inline body is encrypted here. A stored one has been written through the same cipher.
    package func request(_ body: VersionBody, etag: EntityTag, checksum: ObjectChecksum?, cipher: ObjectCipher?) -> PutObject {
        guard let cipher else {
            return PutObject(
                bucket: bucket, key: key, body: body, etag: etag, checksum: checksum, attributes: attributes, owner: owner,
                conditions: conditions, protection: protection?.protection(nil))
        }
        let (checksum, encryption) = cipher.storing(checksum)
        return PutObject(
            bucket: bucket, key: key, body: body.sealingInline(with: cipher), etag: cipher.etag(for: etag), checksum: checksum,
            attributes: attributes, owner: owner, conditions: conditions,
            protection: protection?.protection(encryption) ?? ObjectProtection(encryption: encryption))
    }
}

extension S3BodyDigests {
    /// The one that the client asked for, or else the default.
    package var objectChecksum: ObjectChecksum? { checksum ?? crc64.map(ObjectChecksum.init(crc64:)) }
}

extension VersionBody {
    package func sealingInline(with cipher: ObjectCipher?, part: UInt16 = 0) -> VersionBody {
        guard let cipher, case .inline(let bytes) = self else { return self }
        return .inline(cipher.seal(bytes, part: part))
    }
}
