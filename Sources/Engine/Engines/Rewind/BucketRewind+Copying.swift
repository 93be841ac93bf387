import MetadataState
import NIOCore

/// An old version as a new one: with the same bytes, parts and attributes, and so with the same tag.
///
/// Ciphertext is copied as it is, with its wrapped key. A lock stays with the old version.
extension BucketRewind {
    /// Bytes that are held of each body that is copied.
    private static var pieceByteCountMax: Int { 256 << 10 }

    /// - Returns: whether it is back; if not, the object is another one by now, or the old version is gone.
    func bringBack(_ key: ObjectKey, after check: MetadataChange) async throws(EngineError) -> Bool {
        let found: (info: ObjectInfo, body: Engine.BodyReader)
        do throws(EngineError) {
            let id = try await engine.findVersion(FindVersion(bucket: bucket, key: key, moment: moment, read: .eventual))
            found = try await engine.getObjectReader(
                GetObject(bucket: bucket, key: key, versionID: id, moment: moment, read: .eventual))
        } catch {
            guard error.code == .noSuchKey || error.code == .noSuchVersion else { throw error }
            return false
        }
        let info = found.info
        var checks = [check]
        // If the old version went meanwhile, its owner may have freed the bytes that the description names.
        if info.isExternal {
            checks.append(ReadObject(bucket: bucket, key: key, withBody: false, versionID: info.versionID).change)
        }
        guard info.parts.isEmpty else { return try await upload(key, info, found.body, after: checks) }
        let body: VersionBody
        if info.isExternal, let description = found.body.inlineBytes {
            body = .external(description: description, length: info.size)
        } else {
            body = try await copy(info.size, at: 0, of: info, found.body)
        }
        let put = PutObject(
            bucket: bucket, key: key, body: body, etag: info.etag, checksum: info.checksum, attributes: info.attributes,
            owner: info.owner, protection: ObjectProtection(encryption: info.protection?.encryption))
        do throws(EngineError) { return try await commit(checks, .putObject(put)) } catch {
            if case .stored(let stored, _) = body, !error.isOutcomeUnknown { await engine.discardBody(stored) }
            throw error
        }
    }

    /// Part by part, as the old version was made.
    private func upload(
        _ key: ObjectKey, _ info: ObjectInfo, _ reader: Engine.BodyReader, after checks: [MetadataChange]
    ) async throws(EngineError) -> Bool {
        // A default checksum is not made of the parts' own ones, and an upload with its algorithm would refuse those.
        let chosen = info.parts.allSatisfy { $0.checksum?.algorithm == info.checksum?.algorithm } ? info.checksum : nil
        let id = try await engine.write(
            CreateMultipartUpload(
                bucket: bucket, key: key, attributes: info.attributes, owner: info.owner,
                checksumAlgorithm: chosen?.algorithm, checksumKind: chosen?.kind,
                protection: ObjectProtection(encryption: info.protection?.encryption)))
        let upload = MultipartUploadReference(bucket: bucket, key: key, uploadID: id)
        do throws(EngineError) {
            var offset: UInt64 = 0
            var descriptions = try info.partDescriptions(in: reader.inlineBytes)[...]
            for part in info.parts {
                let body: VersionBody =
                    if let description = descriptions.popFirst() {
                        .external(description: ByteBuffer(bytes: description), length: part.size)
                    } else { try await copy(part.size, at: offset, of: info, reader) }
                offset += body.byteCount
                try await engine.write(
                    PutPart(
                        upload: upload, number: part.number, body: body, etag: part.etag, checksum: part.checksum,
                        crc64: part.crc64))
            }
            let parts = info.parts.map { CompletedPart(number: $0.number, etag: .tag($0.etag), checksum: nil) }
            let completion = CompleteMultipartUpload(upload: upload, parts: parts, checksum: info.checksum)
            if try await commit(checks, .completeMultipartUpload(completion)) { return true }
        } catch {
            // If the completion has taken effect after all, there is no upload any more.
            try? await engine.write(AbortMultipartUpload(upload))
            throw error
        }
        try await engine.write(AbortMultipartUpload(upload))
        return false
    }

    /// Copies a body or a part of that size, which begins at that offset in the stored bytes.
    private func copy(_ size: UInt64, at offset: UInt64, of info: ObjectInfo, _ reader: Engine.BodyReader)
        async throws(EngineError) -> VersionBody
    {
        let range = offset..<offset + CipherLayout.storedSize(of: size, isEncrypted: info.isEncrypted)
        if size <= VersionBody.inlineByteCountMax {
            var bytes = ByteBuffer()
            try await forEachPiece(of: range, reader) { piece throws(EngineError) in bytes.writeImmutableBuffer(piece) }
            return .inline(bytes)
        }
        let writer = try await engine.makeBodyWriter(
            for: NewBody(bucket: bucket.name, storageClass: info.attributes.storageClass, byteCount: size))
        do throws(EngineError) {
            try await forEachPiece(of: range, reader) { piece throws(EngineError) in try await writer.write(piece) }
            return .stored(try await writer.finish())
        } catch {
            await writer.abort()
            throw error
        }
    }

    private func forEachPiece(
        of range: Range<UInt64>, _ reader: Engine.BodyReader, _ take: (ByteBuffer) async throws(EngineError) -> Void
    ) async throws(EngineError) {
        var offset = range.lowerBound
        while offset < range.upperBound {
            let count = Int(min(UInt64(Self.pieceByteCountMax), range.upperBound - offset))
            let piece = try await reader.read(at: offset, maxByteCount: count, until: range.upperBound)
            guard piece.readableBytes > 0 else { throw EngineError(.corruption, "a body is shorter than its record says") }
            try await take(piece)
            offset += UInt64(piece.readableBytes)
        }
    }
}
