import AccessPolicy
import Authorization
import BodyIdentity
import Crypto
import Encryption
import Engines
import Foundation
import MetadataState
import Migration
import SharedOperations
import Synchronization

extension ExtractionService {
    func write<Engine: CoordinatedEngine>(_ request: VersionRequest, _ content: ReceivedRequest, to engine: Engine) async throws
        -> WriteReply
    {
        let key = try ObjectKey([UInt8](request.key))
        let (info, documents) = try await engine.scan(.linearizable) { reader throws(MetadataReadError) in
            let record = try reader.metadata.existingBucket(request.bucket)
            return (record.info(name: request.bucket), try reader.metadata.documents(of: record))
        }
        guard info.owner.canonicalID == request.owner, !readThrough.contains(info.name), documents[.readThrough].isEmpty else {
            throw ExtractionRefusal("the bucket has another owner by now, or is read through")
        }
        // The write fails if the bucket gets another owner or another default encryption meanwhile.
        var bucket =
            info.documents.map { BucketReference(name: info.name, documents: $0) }
            ?? BucketReference(name: info.name, requiredOwner: request.owner)
        bucket.cause = cause
        let conditions = WriteConditions(ifRevision: request.revision)
        do {
            guard var record = try request.record?.decoded(VersionRecord.decode) else {
                // Without versioning, this would delete the object.
                guard info.versioning == .enabled else { throw ExtractionRefusal("the bucket's versioning is not enabled") }
                _ = try await engine.write(DeleteObject(bucket: bucket, key: key, owner: info.owner, conditions: conditions))
                return WriteReply(revision: 0)
            }
            let parts = try request.manifest?.decoded(ManifestRecord.decode).parts ?? []
            let sizes = parts.isEmpty ? [record.storedSize] : parts.map(\.record.storedSize)
            guard sizes.allSatisfy({ $0 <= StoredBody.lengthMax }), sizes.count <= Int(MetadataStateMachine.partCountMax) else {
                throw MalformedExtraction("its sizes are impossible")
            }
            if !request.keepsAccess { (record.owner, record.attributes.accessControlList) = (info.owner, "") }
            let list = AccessControlList(stored: record.attributes.accessControlList)
            if list.isPublic, try blocksPublicGrants(documents, of: info.owner) {
                record.attributes.accessControlList = list.withoutPublicGrants.text
            }
            try await engine.checkRoom(CheckRoom(bucket: bucket, key: key, byteCount: record.size), read: .eventual)
            let cipher = try await protect(&record, in: info, documents, dataKey: request.dataKey)
            let target = VerbatimTarget(
                engine: engine, bucket: bucket, key: key, record: record, parts: parts, cipher: cipher, conditions: conditions)
            await content.expect(contentByteCount: sizes.reduce(0, +))
            _ = try await SourceObject(verbatim: content, sizes: sizes, isMultipart: !parts.isEmpty).copy(to: target)
            return WriteReply(revision: target.revision.value.load(ordering: .relaxed))
        } catch let error as EngineError where error.code == .preconditionFailed { return WriteReply(revision: nil) }
    }

    /// Gives the record the lock, the encryption and the time of its copy.
    /// - Returns: a cipher if the version is not encrypted, and the bucket's default says that it must be.
    private func protect(_ record: inout VersionRecord, in bucket: BucketInfo, _ documents: BucketDocuments, dataKey: Data?)
        async throws -> ObjectCipher?
    {
        let settings = try BucketEncryption(document: documents[.encryption])
        var (encryption, cipher) = (record.protection?.encryption, nil as ObjectCipher?)
        if let saved = encryption, saved.kind != .customer {
            // The key that has wrapped it may be about to be retired.
            do throws(KeyError) {
                let key =
                    if let dataKey { SymmetricKey(data: dataKey) } else { try await keys.unwrap(saved.key, for: .writing) }
                if key.bitCount != 256 { throw .unavailable("The data key has a wrong length.") }
                encryption?.key = try await keys.wrap(key, keyID: saved.keyID)
            } catch { throw ExtractionRefusal(S3Error(error).message) }
        } else if encryption != nil, settings?.blocks == .customerKeys {
            throw ExtractionRefusal("it is encrypted with a customer's key (SSE-C), which the bucket blocks")
        } else if encryption == nil, let wanted = settings?.byDefault {
            cipher = try await keys.newCipher(wanted, usesBucketKey: settings?.usesBucketKey == true)
            encryption = cipher?.encryption
            if let cipher, !record.flags.contains(.hasManifest) {
                (record.checksum, encryption) = cipher.storing(record.checksum)
            }
        }
        record.protection = ObjectProtection(
            lock: bucket.controls.hasLock ? record.protection?.lock ?? ObjectLock() : ObjectLock(), encryption: encryption,
            originalMilliseconds: record.modifiedMilliseconds, isExtracted: true)
        return cipher
    }
}

/// Writes a version from a backup with the ETag, the checksums and the parts that its record has.
private struct VerbatimTarget<Engine: CoordinatedEngine>: CopyTarget {
    final class Revision: Sendable { let value = Atomic<UInt64>(0) }

    let engine: Engine
    let bucket: BucketReference
    let key: ObjectKey
    let record: VersionRecord
    let parts: [ManifestRecord.Part]
    let cipher: ObjectCipher?
    let conditions: WriteConditions
    /// Of the copy, once it is made.
    let revision = Revision()

    /// The frames' checksums have proved the bytes, so nothing needs to be read twice.
    func locks(_ object: SourceObject) -> Bool { false }

    func put(_ object: SourceObject, _ bytes: SourceBytes) async throws {
        let result = try await engine.write(
            PutObject(
                bucket: bucket, key: key, body: try await store(bytes, part: 0), etag: record.etag, checksum: record.checksum,
                attributes: record.attributes, owner: record.owner, conditions: conditions, protection: record.protection))
        revision.value.store(result.revision, ordering: .relaxed)
    }

    func beginUpload(_ object: SourceObject) async throws -> MultipartUploadReference {
        // A checksum that the parts do not have is the default one, which the completion makes from their CRCs.
        let checksum = record.checksum.flatMap { sum in
            parts.allSatisfy { $0.record.checksum?.algorithm == sum.algorithm } ? sum : nil
        }
        let id = try await engine.write(
            CreateMultipartUpload(
                bucket: bucket, key: key, attributes: record.attributes, owner: record.owner,
                checksumAlgorithm: checksum?.algorithm, checksumKind: checksum?.kind, protection: record.protection))
        return MultipartUploadReference(bucket: bucket, key: key, uploadID: id)
    }

    /// The parts keep their numbers, which may have gaps, because their ciphertext depends on them.
    func putPart(_ place: UInt16, _ bytes: SourceBytes, of upload: MultipartUploadReference) async throws -> CompletedPart {
        let (number, part) = (parts[Int(place) - 1].number, parts[Int(place) - 1].record)
        try await engine.write(
            PutPart(
                upload: upload, number: number, body: try await store(bytes, part: number), etag: part.etag,
                checksum: part.checksum, crc64: part.crc64))
        return CompletedPart(number: number, etag: .tag(part.etag), checksum: nil)
    }

    func complete(_ upload: MultipartUploadReference, _ parts: [CompletedPart], of object: SourceObject) async throws {
        let result = try await engine.write(CompleteMultipartUpload(upload: upload, parts: parts, conditions: conditions))
        revision.value.store(result.revision, ordering: .relaxed)
    }

    func abort(_ upload: MultipartUploadReference) async {
        var unconditional = upload
        unconditional.bucket = BucketReference(name: bucket.name, requiredOwner: nil)
        try? await engine.write(AbortMultipartUpload(unconditional))
    }

    private func store(_ bytes: SourceBytes, part: UInt16) async throws -> VersionBody {
        // As on any write, the size of the plaintext decides whether a body is inline.
        let size = part == 0 ? record.size : parts.first { $0.number == part }?.record.size ?? 0
        let body = NewBody(bucket: bucket.name, storageClass: record.attributes.storageClass, byteCount: bytes.byteCount)
        return try await engine.store(bytes, as: size <= VersionBody.inlineByteCountMax ? nil : body, cipher, part: part)
    }
}
