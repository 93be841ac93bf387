import KeyValueStore

/// What a record counts against an allowance, for itself and the records that follow it. The sums are replicated state, so changing
/// a weight needs a new cluster version.
enum RecordWeight {
    static let overhead = 64
    /// Pays in advance for the documents that a full allowance lets through.
    static let bucket = 32 << 10
    private static let part = 128
    /// Pays in advance for its entry in the released queue, with the longest key and description.
    private static let externalPart = 2304

    static func ofPart(isExternal: Bool) -> Int { isExternal ? externalPart : part }

    /// Without its parts and its inline bytes.
    static func ofVersion(keyByteCount: Int, _ value: RawSpan) -> Int {
        // Later layouts add up to three numbers. Without them, a new revision never makes an old version heavier.
        let layout = value.byte(at: VersionRecord.Layout.versionOffset) & ~EmbeddedBytes.layoutFlag
        let numberCount = Int(min(layout, VersionRecord.Layout.backdatedVersion) - VersionRecord.Layout.version)
        return overhead + keyByteCount + EmbeddedBytes.fieldByteCount(of: value) - 8 * numberCount
    }

    /// - Parameter kind: one whose bound is `.allowance`.
    /// - Returns: nil if there is no such record.
    static func of(
        _ kind: RecordKind, _ key: [UInt8], in family: ColumnFamily, _ reader: some KeyValueReader
    ) throws(MetadataStoreFailure) -> Int? {
        let own: Own? = try StoredRecords.read(reader, key, in: family) { value throws(RecordDamage) in
            try Own(kind, key, value)
        }
        return try own?.total(key, reader)
    }

    /// As much as the record itself tells.
    struct Own {
        private var byteCount: Int
        private var hasSeparateDescription = false

        init(_ kind: RecordKind, _ key: [UInt8], _ value: RawSpan) throws(RecordDamage) {
            byteCount = RecordWeight.overhead + key.count + value.byteCount
            switch kind {
            case .bucket: byteCount = RecordWeight.bucket
            case .part: byteCount = try PartRecord.decode(value).weight
            case .version:
                let head = try VersionRecordHead.decode(value)
                byteCount = RecordWeight.ofVersion(keyByteCount: key.count, value)
                let isExternal = head.flags.contains(.isExternal)
                if head.flags.contains(.hasManifest) {
                    byteCount += Int(head.etag.partCount) * RecordWeight.ofPart(isExternal: isExternal)
                } else if isExternal {
                    byteCount += head.embeddedByteCount
                    hasSeparateDescription = !head.isEmbedded
                }
            default: break
            }
        }

        func total(_ key: [UInt8], _ reader: some KeyValueReader) throws(MetadataStoreFailure) -> Int {
            guard hasSeparateDescription else { return byteCount }
            let description: Int? = try StoredRecords.read(reader, key, in: KeySchema.inline) { $0.byteCount }
            return byteCount + (description ?? 0)
        }
    }
}

extension PartRecord {
    var weight: Int { RecordWeight.ofPart(isExternal: location.isExternal) }
}

extension [LoadedPart] {
    var weight: Int { reduce(0) { $0 + $1.record.weight } }
}
