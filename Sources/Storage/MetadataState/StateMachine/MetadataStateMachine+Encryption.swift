import KeyValueStore

/// The state machine has no keys. It stores ciphertext and wrapped keys as they come.
extension MetadataStateMachine {
    /// The size that clients see of an encrypted body.
    func plaintextSize(of body: VersionBody) throws(ApplyStop) -> UInt64 {
        if case .external = body { throw .refused(.invalidArgument, "an external body cannot be encrypted") }
        guard let size = CipherLayout.size(ofStored: body.byteCount) else {
            throw .refused(.invalidArgument, "an encrypted body has an impossible length")
        }
        return size
    }

    /// Clients see no change, so the change feed has none, and a lock does not prevent it.
    mutating func rewrapKey(
        _ request: RewrapKey, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> MetadataReply {
        let bucket = try bucket(request.bucket, writer)
        if request.isUpload {
            let key = KeySchema.upload(bucket.id, request.key.bytes, UploadID(position: request.position))
            guard var stored = try writer.read(key, in: KeySchema.uploads, UploadRecord.decode) else {
                throw .refused(.preconditionFailed)
            }
            stored.record.protection = try rewrapped(stored.record.protection, request)
            writer.put(stored.record.encode(), for: key, in: KeySchema.uploads, replacing: stored.contribution)
        } else {
            let key = KeySchema.version(bucket.id, request.key.bytes, request.position)
            guard var stored = try writer.read(key, in: KeySchema.objects, VersionRecord.decode) else {
                throw .refused(.preconditionFailed)
            }
            stored.record.protection = try rewrapped(stored.record.protection, request)
            // The record's hash changes, and a revision that comes from it must not.
            if coordination != nil, stored.record.revision == 0 { stored.record.revision = stored.contribution.legacyRevision }
            writer.put(stored.record.encode(), for: key, in: KeySchema.objects, replacing: stored.contribution)
        }
        return .done
    }

    private func rewrapped(_ old: ObjectProtection?, _ request: RewrapKey) throws(ApplyStop) -> ObjectProtection? {
        guard let old, var encryption = old.encryption, encryption.key == request.expected else {
            throw .refused(.preconditionFailed)
        }
        encryption.key = request.new
        try refuse(RecordLimits.violation(encryption))
        return ObjectProtection(
            lock: old.lock, encryption: encryption, originalMilliseconds: old.originalMilliseconds, isExtracted: old.isExtracted
        )
    }
}
