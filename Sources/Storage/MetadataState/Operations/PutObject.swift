/// A class, unlike the other requests: it is the frequent one, and to copy its fields from hand to hand took 3 % of a write.
package final class PutObject: Sendable {
    package let bucket: BucketReference
    package let key: ObjectKey
    package let body: VersionBody
    package let etag: EntityTag
    package let checksum: ObjectChecksum?
    package let attributes: StoredAttributes
    package let owner: Owner
    package let conditions: WriteConditions
    /// With an encryption, `body` is the ciphertext.
    package let protection: ObjectProtection?

    package init(
        bucket: BucketReference, key: ObjectKey, body: VersionBody, etag: EntityTag, checksum: ObjectChecksum? = nil,
        attributes: StoredAttributes = StoredAttributes(), owner: Owner, conditions: WriteConditions = WriteConditions(),
        protection: ObjectProtection? = nil
    ) {
        self.bucket = bucket
        self.key = key
        self.body = body
        self.etag = etag
        self.checksum = checksum
        self.attributes = attributes
        self.owner = owner
        self.conditions = conditions
        self.protection = protection
    }
}

// A new field belongs into `replacing` and `==`, too.
extension PutObject: Hashable {
    package static func == (left: PutObject, right: PutObject) -> Bool {
        left.bucket == right.bucket && left.key == right.key && left.body == right.body && left.etag == right.etag
            && left.checksum == right.checksum && left.attributes == right.attributes && left.owner == right.owner
            && left.conditions == right.conditions && left.protection == right.protection
    }

    package func hash(into hasher: inout Hasher) {
        hasher.combine(key)
        hasher.combine(etag)
    }
}

extension PutObject: LoggedRequest {
    package typealias Reply = PutObjectResult

    package var change: MetadataChange { .putObject(self) }
    var targetBucket: BucketReference? { bucket }
    var objectKeys: [ObjectKey] { [key] }
    var traits: OperationTraits {
        guard let protection else { return OperationTraits(.putObject, body: body, extraByteCount: 0) }
        return OperationTraits(
            .putProtectedObject, needs: protection.neededVersion, body: body,
            extraByteCount: protection.encryption?.byteCount ?? 0)
    }

    /// Only the time of the new version is unknown.
    var predictedReply: MetadataReply? {
        guard case .inline = body, conditions.isEmpty, protection?.lock.isEmpty != false else { return nil }
        let isEncrypted = protection?.isEncrypted ?? false
        // Nobody would hear of a refusal.
        guard case nil = RecordLimits.violation(attributes), case nil = RecordLimits.violation(owner),
            case nil = RecordLimits.violation(checksum), case nil = RecordLimits.violation(protection?.encryption),
            case nil = RecordLimits.violation(body, isEncrypted: isEncrypted),
            let size = isEncrypted ? CipherLayout.size(ofStored: body.byteCount) : body.byteCount
        else { return nil }
        return .put(
            PutObjectResult(
                versionID: .null, etag: etag, size: size, lastModifiedMilliseconds: 0, checksum: checksum,
                bucketVersioning: .unversioned))
    }

    func encode(to encoder: inout OperationEncoder) {
        encoder.write(bucket)
        encoder.write(key)
        encoder.write(etag)
        encoder.write(checksum)
        encoder.write(attributes)
        encoder.write(owner)
        encoder.write(conditions)
        if let protection { encoder.write(record: protection) }
        if etag.isLong { encoder.writeTail(of: etag) }
        encoder.write(body)
    }

    convenience init(from decoder: inout OperationDecoder) throws(DecodingError) {
        let bucket = try decoder.readBucket()
        let key = try decoder.readKey()
        var etag = try decoder.readETag()
        let checksum = try decoder.readChecksum()
        let attributes = try decoder.readAttributes()
        let owner = try Owner(canonicalID: decoder.readText(sharing: bucket.requiredOwner), displayName: decoder.readText())
        let conditions = try decoder.readConditions()
        let protection = decoder.changeType == .putProtectedObject ? try decoder.readRecord() as ObjectProtection : nil
        try decoder.readTail(of: &etag)
        self.init(
            bucket: bucket, key: key, body: try decoder.readBody(), etag: etag, checksum: checksum, attributes: attributes,
            owner: owner, conditions: conditions, protection: protection)
    }
}
