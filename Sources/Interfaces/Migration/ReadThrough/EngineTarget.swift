import Engines
import MetadataState
import NIOCore
import SharedOperations

/// Adds one version to a key, together with the note that says so.
struct EngineTarget<Engine: ObjectEngine>: CopyTarget {
    let bucket: ReadThroughBucket<Engine>
    let key: ObjectKey
    var old: KeyNote
    var new: KeyNote

    private var engine: Engine { bucket.engine }
    /// Without versioning, clients put objects and leave no note.
    private var conditions: WriteConditions { WriteConditions(ifNoneMatch: old == .untouched ? [.any] : []) }

    func commit(_ change: MetadataChange?) async throws { try await bucket.commit(change, moving: key, from: old, to: new) }

    func put(_ object: SourceObject, _ bytes: SourceBytes) async throws {
        // The source's checksum if all members can read it, and else the one that every upload gets.
        let kept = bytes.checks.checksum.flatMap {
            $0.algorithm.needsMoreChecksums && !engine.canStore(.moreChecksums) ? nil : $0
        }
        let attributes = try object.attributes()
        let (body, crc64) = try await store(bytes)
        let put = PutObject(
            bucket: bucket.reference, key: key, body: body, etag: await bytes.md5, checksum: kept ?? crc64,
            attributes: attributes, owner: bucket.info.owner, conditions: conditions)
        do { try await commit(.putObject(put)) } catch let error as EngineError where !error.isOutcomeUnknown {
            if case .stored(let stored) = body { await engine.discardBody(stored) }
            throw error
        }
    }

    func beginUpload(_ object: SourceObject) async throws -> MultipartUploadReference {
        let id = try await engine.write(
            CreateMultipartUpload(
                bucket: bucket.reference, key: key, attributes: try object.attributes(), owner: bucket.info.owner))
        return MultipartUploadReference(bucket: bucket.reference, key: key, uploadID: id)
    }

    func putPart(_ number: UInt16, _ bytes: SourceBytes, of upload: MultipartUploadReference) async throws {
        let (body, checksum) = try await store(bytes)
        let crc64 = engine.canStore(.moreChecksums) ? checksum?.crc : nil
        try await engine.write(
            PutPart(upload: upload, number: number, body: body, etag: await bytes.md5, checksum: nil, crc64: crc64))
    }

    func complete(_ upload: MultipartUploadReference, _ parts: [EntityTag]) async throws {
        let list = parts.enumerated().map { CompletedPart(number: UInt16($0 + 1), etag: .tag($1), checksum: nil) }
        try await commit(.completeMultipartUpload(CompleteMultipartUpload(upload: upload, parts: list, conditions: conditions)))
    }

    func abort(_ upload: MultipartUploadReference) async { try? await engine.write(AbortMultipartUpload(upload)) }

    private func store(_ bytes: SourceBytes) async throws -> (body: VersionBody, crc64: ObjectChecksum?) {
        var summer = ContentHasher(md5: false, checksum: .crc64nvme)
        if bytes.byteCount <= VersionBody.inlineByteCountMax {
            var all = ByteBuffer()
            while let piece = try await bytes.next() { all.writeImmutableBuffer(piece) }
            summer.update(all)
            return (.inline(all), summer.objectChecksum)
        }
        let writer = try await engine.makeBodyWriter()
        do {
            while let piece = try await bytes.next() {
                summer.update(piece)
                try await writer.write(piece)
            }
            return (.stored(try await writer.finish()), summer.objectChecksum)
        } catch {
            await writer.abort()
            throw error
        }
    }
}
