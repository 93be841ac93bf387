package import KeyValueStore
package import MetadataState

/// Finds the data keys that the server's keys have wrapped, in all buckets. Uploads come first, because they turn into versions.
package struct WrappedKeyScan: Sendable {
    package struct Finding: Sendable {
        /// Its new key is still the old one.
        package var request: RewrapKey
        /// The key that should wrap it. Empty: the default key.
        package var keyID: String
        /// A scan from here begins with it, for as long as it exists.
        package var place: [UInt8]
    }

    /// About a tenth of a second on a thread that clients need too.
    private static let recordCountMax = 50_000
    private static let pastAll = [UInt8](repeating: 0xFF, count: KeySchema.bucketIDByteCount + 1)

    package private(set) var findings: [Finding] = []
    /// 0 for uploads or 1 for versions, then a key of the store. Nil at the end.
    package private(set) var next: [UInt8]?

    /// Reads one page.
    /// - Parameter place: `next` of the page before, or empty.
    package init(_ reader: MetadataReader<some KeyValueReader>, from place: [UInt8], countMax: Int) throws(MetadataReadError) {
        let isUpload = (place.first ?? 0) == 0
        let start = Array(place.dropFirst())
        next = isUpload ? [1] : nil
        guard start.lexicographicallyPrecedes(Self.pastAll) else { return }
        let names = try Self.bucketNames(reader)
        var cursor = try reader.cursor(
            in: isUpload ? KeySchema.uploads : KeySchema.objects, from: start.isEmpty ? [0] : start, to: Self.pastAll)
        var recordCount = 0
        while cursor.isValid, recordCount < Self.recordCountMax, findings.count < countMax {
            let protection =
                isUpload
                ? try cursor.decodeValue(UploadRecord.decode).protection
                : try cursor.decodeValue(VersionRecord.decode).protection
            if let encryption = protection?.encryption, encryption.kind != .customer {
                try add(encryption, at: cursor.copiedKey, isUpload: isUpload, names)
            }
            recordCount += 1
            try cursor.step()
        }
        if cursor.isValid { next = [isUpload ? 0 : 1] + cursor.copiedKey }
    }

    private mutating func add(
        _ encryption: ObjectEncryption, at stored: [UInt8], isUpload: Bool, _ names: [BucketID: String]
    ) throws(MetadataReadError) {
        let bytes = unsafe stored.span.bytes
        let position = isUpload ? KeySchema.uploadID(in: bytes)?.position : KeySchema.versionPosition(in: bytes)
        guard let position, let id = KeySchema.bucketID(in: bytes), let key = KeySchema.objectKey(in: bytes) else {
            throw .failed(.corruption, "a record's key is malformed")
        }
        guard let bucket = names[id] else { return }
        let request = RewrapKey(
            bucket: BucketReference(name: bucket, requiredOwner: nil), key: ObjectKey(validated: key), isUpload: isUpload,
            position: position, expected: encryption.key, new: encryption.key)
        let keyID = encryption.kind == .named ? encryption.key.name : ""
        findings.append(Finding(request: request, keyID: keyID, place: [isUpload ? 0 : 1] + stored))
    }

    private static func bucketNames(_ reader: MetadataReader<some KeyValueReader>) throws(MetadataReadError) -> [BucketID:
        String]
    {
        var names: [BucketID: String] = [:]
        var cursor = try reader.cursor(in: KeySchema.buckets, from: [0], to: pastAll)
        while cursor.isValid {
            names[try cursor.decodeValue(BucketRecord.decode).id] = String(decoding: cursor.copiedKey, as: UTF8.self)
            try cursor.step()
        }
        return names
    }
}
