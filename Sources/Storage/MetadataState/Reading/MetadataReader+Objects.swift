import BodyIdentity
import KeyValueStore
import NIOCore

/// A version that was looked up.
package struct FoundVersion: Hashable, Sendable {
    /// Its key in `objects`, `manifests` and `inline`.
    package var storeKey: [UInt8]
    package var position: CommitPosition
    package var record: VersionRecord
    package var isLatest: Bool

    package var id: ObjectVersionID { record.flags.versionID(at: position) }

    package var revision: UInt64 {
        record.revision != 0
            ? record.revision : RecordHash.contribution(KeySchema.objects, storeKey, record.encode()).legacyRevision
    }

    /// Such a manifest is decoded only where blocking is allowed, and then cached: one of 10,000 parts takes a millisecond.
    var hasManyParts: Bool { record.etag.partCount > 64 && record.flags.contains(.hasManifest) }

    func info(manifest: ManifestRecord?, versioning: BucketVersioning) -> ObjectInfo {
        let parts = manifest?.parts.map {
            ObjectPart(
                number: $0.number, size: $0.record.size, etag: $0.record.etag, checksum: $0.record.checksum,
                crc64: $0.record.crc64)
        }
        let isExternal = record.flags.contains(.isExternal)
        return ObjectInfo(
            versionID: id, isLatest: isLatest, etag: record.etag, size: record.size,
            lastModifiedMilliseconds: record.modifiedMilliseconds, attributes: record.attributes, checksum: record.checksum,
            owner: record.owner, bucketVersioning: versioning, parts: parts ?? [], isExternal: isExternal,
            wasLeased: record.lease != 0, isExtracted: record.backdating == .extracted,
            descriptionHash: isExternal ? record.bodyHash : 0, revision: revision,
            lease: isLatest ? record.lease : 0,
            renewedMilliseconds: record.backdating == .supplied ? 0 : record.writtenMilliseconds,
            protection: record.protection)
    }
}

extension MetadataReader {
    // MARK: Looking up a version

    /// The version that a GET or HEAD of `key` means.
    /// - Parameter versionID: `nil`: the newest.
    /// - Parameter withBytes: false if nobody will ask for its `content`.
    /// - Throws: `.noSuchKey` (with the delete marker that hides it), `.noSuchVersion`, `.deleteMarker` when the named version is one.
    package func version(
        of key: ObjectKey, id versionID: ObjectVersionID?, in bucket: BucketRecord, withBytes: Bool = true
    ) throws(MetadataReadError) -> FoundVersion {
        let found =
            switch versionID {
            case nil: try newest(of: key, in: bucket, withBytes: withBytes)
            case .null: try nullVersion(of: key, in: bucket)
            case .version(let position): try version(of: key, at: position, in: bucket)
            }
        guard let found else { throw .failed(versionID == nil ? .noSuchKey : .noSuchVersion) }
        guard found.record.flags.contains(.isDeleteMarker) else { return found }
        throw .failed(
            EngineError(
                versionID == nil ? .noSuchKey : .deleteMarker, deleteMarker: found.id,
                lastModifiedMilliseconds: found.record.modifiedMilliseconds))
    }

    /// The newest version or delete marker.
    package func newest(of key: ObjectKey, in bucket: BucketRecord, withBytes: Bool = true) throws(MetadataReadError)
        -> FoundVersion?
    {
        if bucket.versioning == .unversioned {
            return try version(
                of: key, storedAt: CommitPosition(index: 0, offset: 0), in: bucket, isLatest: true, withBytes: withBytes)
        }
        let cursor = try cursor(
            in: KeySchema.objects, from: KeySchema.allOf(bucket.id, key.bytes), to: KeySchema.past(bucket.id, key.bytes))
        return cursor.isValid ? try cursor.version(isLatest: true, withBytes: withBytes) : nil
    }

    /// The null version: the newest one, or the one that the index of null versions names.
    package func nullVersion(of key: ObjectKey, in bucket: BucketRecord) throws(MetadataReadError) -> FoundVersion? {
        guard let newest = try newest(of: key, in: bucket) else { return nil }
        if newest.record.flags.contains(.isNull) { return newest }
        let position = try record(
            KeySchema.nullIndex(bucket.id, key.bytes), in: KeySchema.system, NullIndexRecord.decode)?.position
        guard let position else { return nil }
        guard let found = try version(of: key, storedAt: position, in: bucket, isLatest: false) else {
            throw .failed(.corruption, "the null version index refers to a missing version")
        }
        return found
    }

    private func version(
        of key: ObjectKey, at position: CommitPosition, in bucket: BucketRecord
    ) throws(MetadataReadError) -> FoundVersion? {
        guard bucket.versioning != .unversioned else { return nil }
        let found = try version(of: key, storedAt: position, in: bucket, isLatest: false)
        // A null version has a position too, but not as its id.
        guard var found, !found.record.flags.contains(.isNull) else { return nil }
        let newest = try cursor(
            in: KeySchema.objects, from: KeySchema.allOf(bucket.id, key.bytes), to: KeySchema.past(bucket.id, key.bytes))
        found.isLatest = newest.isValid && newest.withKey { KeySchema.versionPosition(in: $0) == position }
        return found
    }

    func version(
        of key: ObjectKey, storedAt position: CommitPosition, in bucket: BucketRecord, isLatest: Bool, withBytes: Bool = true
    ) throws(MetadataReadError) -> FoundVersion? {
        let storeKey = KeySchema.version(bucket.id, key.bytes, position)
        return try record(storeKey, in: KeySchema.objects) { bytes throws(RecordDamage) in
            let record = try VersionRecord.decode(bytes, withEmbedded: withBytes)
            return FoundVersion(storeKey: storeKey, position: position, record: record, isLatest: isLatest)
        }
    }

    // MARK: What it is made of

    /// The parts and where their bytes are; `nil` unless the version was made by a multipart upload.
    package func manifest(of version: FoundVersion) throws(MetadataReadError) -> ManifestRecord? {
        guard version.record.flags.contains(.hasManifest) else { return nil }
        if tier == .memory, version.hasManyParts { throw .needsDisk }
        guard let manifest = try self.manifest(at: version.storeKey) else {
            throw .failed(.corruption, "a multipart object has no manifest")
        }
        return manifest
    }

    package func info(
        _ version: FoundVersion, manifest: ManifestRecord?, in bucket: BucketRecord
    ) -> ObjectInfo {
        version.info(manifest: manifest, versioning: bucket.versioning)
    }

    /// Where the bytes of a version are; those kept inline are read. Of a body that is elsewhere, these are its description.
    package func content(
        of version: FoundVersion, manifest: ManifestRecord?
    ) throws(MetadataReadError) -> ObjectContent {
        let flags = version.record.flags
        let inline = flags.contains(.hasInline) ? try inlineBytes(of: version) : ByteBuffer()
        if flags.contains(.isExternal) { return ObjectContent(inline: inline) }
        let content: ObjectContent
        if let manifest {
            content = ObjectContent(manifest, inline: inline)
        } else if let bodyID = version.record.bodyID {
            content = ObjectContent(body: StoredBody(id: bodyID, length: version.record.storedSize))
        } else {
            content = ObjectContent(inline: inline)
        }
        let overhead = manifest?.parts.reduce(0) { $0 &+ $1.record.storedSize &- $1.record.size }
        guard content.byteCount == overhead.map({ version.record.size &+ $0 }) ?? version.record.storedSize,
            content.isConsistent
        else { throw .wrongSize }
        return content
    }

    /// The same as `content(of:manifest:).inlineBytes`, without the list of segments that only parts need.
    func wholeBytes(of version: FoundVersion, manifest: ManifestRecord?) throws(MetadataReadError) -> ByteBuffer? {
        guard version.record.flags.allowsEmbedding else { return try content(of: version, manifest: manifest).inlineBytes }
        let bytes = try inlineBytes(of: version)
        guard version.record.flags.contains(.isExternal) || bytes.readableBytes == version.record.storedSize else {
            throw .wrongSize
        }
        return bytes
    }

    private func inlineBytes(of version: FoundVersion) throws(MetadataReadError) -> ByteBuffer {
        if let embedded = version.record.embedded { return embedded }
        let bytes: ByteBuffer?
        do throws(KeyValueStoreError) {
            bytes = try reader.withValue(version.storeKey, in: KeySchema.inline, tier: tier) { bytes in
                unsafe bytes.withUnsafeBytes { unsafe ByteBuffer(bytes: $0) }
            }
        } catch { throw MetadataReadError(error) }
        if let bytes { return bytes }
        guard let descriptions = try listedDescriptions(at: version.storeKey) else { throw .missingBytes }
        return ByteBuffer(bytes: descriptions)
    }
}

extension MetadataReadError {
    static var missingBytes: MetadataReadError { .failed(.corruption, "an object's inline data is missing") }
    static var wrongSize: MetadataReadError { .failed(.corruption, "the size of an object's data does not match its record") }
}
