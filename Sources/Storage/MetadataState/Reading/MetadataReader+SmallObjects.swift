import KeyValueStore
import NIOCore

extension MetadataReader {
    package func smallObject(_ version: FoundVersion, in bucket: BucketRecord) throws(MetadataReadError) -> SmallObject {
        guard version.record.flags.keepsBody(size: version.record.size) else {
            return SmallObject(info: info(version, manifest: nil, in: bucket))
        }
        let manifest = try manifest(of: version)
        return SmallObject(
            info: info(version, manifest: manifest, in: bucket), bytes: try wholeBytes(of: version, manifest: manifest))
    }
}

extension VersionFlags {
    /// Whether the store holds the whole body, or its description.
    func keepsBody(size: UInt64) -> Bool {
        contains(.isExternal) || size == 0 && !contains(.hasSingleBody)
            || contains(.hasInline) && size <= VersionBody.inlineByteCountMax
    }
}

extension KeyValueCursor {
    /// The version under a cursor in `objects`.
    func version(isLatest: Bool, withBytes: Bool = true) throws(MetadataReadError) -> FoundVersion {
        guard let position = withKey({ KeySchema.versionPosition(in: $0) }) else {
            throw .failed(.corruption, "a version's key is malformed")
        }
        let record = try decodeValue { bytes throws(RecordDamage) in try VersionRecord.decode(bytes, withEmbedded: withBytes) }
        return FoundVersion(storeKey: copiedKey, position: position, record: record, isLatest: isLatest)
    }

    /// Of the version under the cursor, whose front is `head`.
    func stamp(_ head: VersionRecordHead) -> ListedStamp {
        let (revision, lease) = withValue { head.stamp(in: $0) }
        if revision != 0 { return ListedStamp(revision: revision, lease: lease) }
        let key = copiedKey
        return ListedStamp(revision: withValue { RecordHash.contribution(KeySchema.objects, key, $0).legacyRevision }, lease: 0)
    }
}

extension SmallObject {
    package init(_ read: ReadResult) throws(EngineError) {
        do throws(RecordDamage) {
            guard let position = unsafe KeySchema.versionPosition(in: read.versionKey.span.bytes) else {
                throw RecordDamage("ReadResult", "its key is malformed")
            }
            let record = try unsafe VersionRecord.decode(read.record.span.bytes)
            let manifest = try unsafe read.manifest.isEmpty ? nil : ManifestRecord.decode(read.manifest.span.bytes)
            let version = FoundVersion(storeKey: read.versionKey, position: position, record: record, isLatest: true)
            self.init(
                info: version.info(manifest: manifest, versioning: read.versioning),
                bytes: read.hasBody ? ByteBuffer(bytes: read.body) : nil)
        } catch { throw EngineError(.corruption, error.description) }
    }
}
