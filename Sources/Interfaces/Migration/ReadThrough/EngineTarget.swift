import Encryption
import Engines
import Logging
import MetadataState
import NIOCore
import S3Requests
import SharedOperations

/// Adds one version to a key, together with the note that says so.
struct EngineTarget<Engine: CoordinatedEngine>: CopyTarget {
    typealias Upload = (reference: MultipartUploadReference, cipher: ObjectCipher?)

    let bucket: ReadThroughBucket<Engine>
    let key: ObjectKey
    var old: KeyNote
    var new: KeyNote

    private var engine: Engine { bucket.engine }
    /// Without versioning, clients put objects and leave no note.
    private var conditions: WriteConditions { WriteConditions(ifNoneMatch: old == .untouched ? [.any] : []) }

    func commit(_ changes: [MetadataChange]) async throws { try await bucket.commit(changes, moving: key, from: old, to: new) }

    func locks(_ object: SourceObject) -> Bool { bucket.info.controls.hasLock && object.isLocked }

    func put(_ object: SourceObject, _ bytes: SourceBytes) async throws {
        let attributes = try object.attributes()
        let cipher = try await prepare(object)
        let body = try await store(bytes, cipher, part: 0)
        let (md5, crc64) = await (bytes.md5, bytes.crc64)
        let masked = cipher?.storing(bytes.checks.checksum ?? crc64)
        // Any ETag will do with SSE-KMS, and the write that waits for this copy may have the source's in its condition.
        let etag = cipher != nil && object.head.encryption?.kind == .named ? object.etag : cipher?.etag(for: md5) ?? md5
        let put = PutObject(
            bucket: bucket.reference, key: key, body: body, etag: etag,
            checksum: cipher == nil ? bytes.checks.checksum ?? crc64 : masked?.checksum,
            attributes: attributes, owner: bucket.info.owner, conditions: conditions,
            protection: protection(of: object, masked?.encryption))
        do { try await commit([.putObject(put)] + removingPlaceholder(of: object)) } catch let error as EngineError
            where !error.isOutcomeUnknown
        {
            if case .stored(let stored, _) = body { await engine.discardBody(stored) }
            throw error
        }
    }

    func beginUpload(_ object: SourceObject) async throws -> Upload {
        let cipher = try await prepare(object)
        let id = try await engine.write(
            CreateMultipartUpload(
                bucket: bucket.reference, key: key, attributes: try object.attributes(), owner: bucket.info.owner,
                protection: protection(of: object, cipher?.encryption)))
        return (MultipartUploadReference(bucket: bucket.reference, key: key, uploadID: id), cipher)
    }

    func putPart(_ number: UInt16, _ bytes: SourceBytes, of upload: Upload) async throws -> CompletedPart {
        let body = try await store(bytes, upload.cipher, part: number)
        let (md5, checksum) = await (bytes.md5, bytes.crc64)
        let (etag, crc64) = (upload.cipher?.etag(for: md5) ?? md5, checksum?.crc)
        try await engine.write(
            PutPart(upload: upload.reference, number: number, body: body, etag: etag, checksum: nil, crc64: crc64))
        return CompletedPart(number: number, etag: .tag(etag), checksum: nil)
    }

    func complete(_ upload: Upload, _ parts: [CompletedPart], of object: SourceObject) async throws {
        let completion = CompleteMultipartUpload(upload: upload.reference, parts: parts, conditions: conditions)
        try await commit([.completeMultipartUpload(completion)] + removingPlaceholder(of: object))
    }

    func abort(_ upload: Upload) async { try? await engine.write(AbortMultipartUpload(upload.reference)) }

    private func store(_ bytes: SourceBytes, _ cipher: ObjectCipher?, part: UInt16) async throws -> VersionBody {
        let body = NewBody(bucket: bucket.reference.name, byteCount: bytes.byteCount)
        return try await engine.store(
            bytes, as: bytes.byteCount <= VersionBody.inlineByteCountMax ? nil : body, cipher, part: part)
    }

    // MARK: Protection

    /// Fails before the bytes are read if the copy cannot be made.
    /// - Returns: a cipher for the object's own encryption, or else for the bucket's default.
    private func prepare(_ object: SourceObject) async throws -> ObjectCipher? {
        try await engine.checkRoom(CheckRoom(bucket: bucket.reference, key: key, byteCount: object.size), read: .eventual)
        if bucket.info.controls.hasLock {
            try await object.requireVisibleLock()
        } else if object.isLocked {
            bucket.logger.warning("Copying a locked object without its lock, because its bucket has no object lock here")
        }
        let settings = try BucketEncryption(
            document: try await engine.getBucketDocuments(bucket.reference, read: .eventual)[.encryption])
        guard let wanted = object.head.encryption ?? settings?.byDefault else { return nil }
        guard let keys = bucket.keys else { throw MigrationError("it must be encrypted, and this node has no keys") }
        return try await keys.newCipher(wanted, usesBucketKey: settings?.usesBucketKey == true)
    }

    private func protection(of object: SourceObject, _ encryption: ObjectEncryption?) -> ObjectProtection? {
        var lock = bucket.info.controls.hasLock ? object.head.lock : ObjectLock()
        if needsPlaceholder(object) { lock.retention = Retention(mode: .governance, untilMilliseconds: 0) }
        return ObjectProtection(lock: lock, encryption: encryption, originalMilliseconds: object.keptMilliseconds)
    }

    /// Only a retention of its own keeps the bucket's default, which may be set at any moment, from locking an old object anew.
    private func needsPlaceholder(_ object: SourceObject) -> Bool {
        bucket.info.controls.hasLock && object.head.lock.retention == nil
    }

    private func removingPlaceholder(of object: SourceObject) -> [MetadataChange] {
        needsPlaceholder(object) ? [.setObjectLock(SetObjectLock(bucket: bucket.reference, key: key, .retention(nil)))] : []
    }
}
