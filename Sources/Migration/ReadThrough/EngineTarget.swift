import Metadata
import NIOCore

/// Adds one version to a key, together with the note that says so.
struct EngineTarget<Engine: MetadataEngine>: CopyTarget {
    let bucket: ReadThroughBucket<Engine>
    let key: ObjectKey
    var old: KeyNote
    var new: KeyNote

    private var engine: Engine { bucket.engine }
    /// Without versioning, clients put objects and leave no note.
    private var conditions: WriteConditions { WriteConditions(ifNoneMatch: old == .untouched ? [.any] : []) }

    func commit(_ change: MetadataChange?) async throws { try await bucket.commit(change, moving: key, from: old, to: new) }

    func put(_ object: SourceObject, _ bytes: SourceBytes) async throws {
        let (attributes, body) = (try object.attributes(), try await store(bytes))
        let put = PutObject(
            bucket: bucket.reference, key: key, body: body, etag: await bytes.md5, attributes: attributes,
            owner: bucket.info.owner,
            conditions: conditions)
        do { try await commit(.putObject(put)) } catch let error as MetadataError where !error.isOutcomeUnknown {
            if case .stored(let stored) = body { await engine.discardBody(stored) }
            throw error
        }
    }

    func beginUpload(_ object: SourceObject) async throws -> MultipartUploadReference {
        let id = try await engine.createMultipartUpload(
            CreateMultipartUpload(
                bucket: bucket.reference, key: key, attributes: try object.attributes(), owner: bucket.info.owner))
        return MultipartUploadReference(bucket: bucket.reference, key: key, uploadID: id)
    }

    func putPart(_ number: UInt16, _ bytes: SourceBytes, of upload: MultipartUploadReference) async throws {
        let body = try await store(bytes)
        try await engine.putPart(PutPart(upload: upload, number: number, body: body, etag: await bytes.md5, checksum: nil))
    }

    func complete(_ upload: MultipartUploadReference, _ parts: [ETag]) async throws {
        let list = parts.enumerated().map { CompletedPart(number: UInt16($0 + 1), etag: .tag($1), checksum: nil) }
        try await commit(.completeMultipartUpload(CompleteMultipartUpload(upload: upload, parts: list, conditions: conditions)))
    }

    func abort(_ upload: MultipartUploadReference) async { try? await engine.abortMultipartUpload(upload) }

    private func store(_ bytes: SourceBytes) async throws -> ObjectBody {
        if bytes.byteCount <= ObjectBody.inlineByteCountMax {
            var all = ByteBuffer()
            while let piece = try await bytes.next() { all.writeImmutableBuffer(piece) }
            return .inline(all)
        }
        let writer = try await engine.makeBodyWriter()
        do {
            while let piece = try await bytes.next() { try await writer.write(piece) }
            return .stored(try await writer.finish())
        } catch {
            await writer.abort()
            throw error
        }
    }
}
