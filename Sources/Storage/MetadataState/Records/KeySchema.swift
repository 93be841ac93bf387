package import BodyIdentity
import Glibc
package import KeyValueStore

/// A bucket's number: what its objects' keys begin with, so that a bucket made anew under an old name shares nothing with the old one.
///
/// Numbers are given out in order from 1 by a counter in the store, inside `apply`; they are never used again.
package struct BucketID: Hashable, Sendable, Comparable {
    package let value: UInt64

    package init(_ value: UInt64) {
        self.value = value
    }

    package static func < (left: BucketID, right: BucketID) -> Bool { left.value < right.value }
}

/// Which keys exist in the store and how they are built (docs/formats/metadata.md has the drawings).
///
/// Integers in keys are big-endian, so that the store's byte order is their order. Object keys are escaped (`0x00` becomes `0x00 0xFF`)
/// and end with the terminator `0x00 0x01`, which sorts below every byte that may follow: byte order of the store is S3's order of keys.
package enum KeySchema {
    /// What the "format" record holds, unless it is `outsideSchemaVersion`. A store with any other number is refused.
    package static let schemaVersion: UInt32 = 2
    /// Replaces `schemaVersion` once the state has an outside store. Earlier releases, which would take its bodies for lost files,
    /// then refuse to open it.
    package static let outsideSchemaVersion: UInt32 = 3

    package static func supports(_ version: UInt32) -> Bool { version == schemaVersion || version == outsideSchemaVersion }

    /// What each batch writes anew (counters, positions, sessions) is told apart by the front of its key, as far as the node in
    /// `replication/session/`. Keys that are written once leave a hint each until the memtable is flushed, so the many of
    /// `request/` (24 bytes) and `external/` (25) are left out.
    package static let system = ColumnFamily(index: 0, name: "system", hintPrefixByteCount: 28, scatteredKeyByteCounts: 24..<26)
    package static let buckets = ColumnFamily(index: 1, name: "buckets")
    package static let objects = ColumnFamily(index: 2, name: "objects", hintPrefixByteCount: bucketIDByteCount)
    /// Without hints, because the change feed deletes ranges of it.
    package static let manifests = ColumnFamily(index: 3, name: "manifests", deletesRanges: true)
    package static let inline = ColumnFamily(
        index: 4, name: "inline", holdsLargeValues: true, hintPrefixByteCount: bucketIDByteCount)
    package static let uploads = ColumnFamily(index: 5, name: "uploads")
    package static let parts = ColumnFamily(index: 6, name: "parts")
    package static let bodies = ColumnFamily(index: 7, name: "bodies")

    /// In the order of their indices: what a store is opened with.
    package static let families = [system, buckets, objects, manifests, inline, uploads, parts, bodies]

    package static let escapeByte: UInt8 = 0x00
    package static let escapedZero: UInt8 = 0xFF
    package static let terminator: UInt8 = 0x01
    /// In place of the terminator: just above all versions (or uploads) of a key, below every longer key.
    package static let pastTerminator: UInt8 = 0x02
    package static let bucketIDByteCount = 8
    package static let positionByteCount = 12
    package static let terminatorByteCount = 2
    package static let bodyIDByteCount = 16

    // MARK: system

    package static let applied = Array("applied".utf8)
    package static let format = Array("format".utf8)
    package static let nextBucketID = Array("next-bucket".utf8)
    package static let countersPrefix = Array("counters".utf8)
    package static let nullIndexPrefix = Array("null".utf8)
    package static let completedPrefix = Array("completed".utf8)
    package static let bucketTagsPrefix = Array("tags".utf8)
    package static let bucketDocumentsPrefix = Array("documents".utf8)
    package static let abandonedPrefix = Array("abandoned".utf8)
    package static let accessState = Array("access".utf8)
    package static let accessPrefix = Array("access/".utf8)
    /// What the replication layer keeps; its layouts are its own (docs/formats/replicated-state.md).
    package static let replicationPrefix = Array("replication/".utf8)
    /// The term of the applied index, which the digest counts no more than the index.
    package static let replicationPosition = Array("replication/position".utf8)

    /// Where a bucket's counters are.
    package static func counters(_ bucket: BucketID) -> [UInt8] {
        [UInt8](byteCountMax: countersPrefix.count + bucketIDByteCount) { key in
            key.append(copying: countersPrefix.span)
            key.appendBigEndian(bucket.value)
        }
    }

    /// Where a bucket's tags are, if it has any.
    package static func bucketTags(_ bucket: BucketID) -> [UInt8] {
        [UInt8](byteCountMax: bucketTagsPrefix.count + bucketIDByteCount) { key in
            key.append(copying: bucketTagsPrefix.span)
            key.appendBigEndian(bucket.value)
        }
    }

    /// Where a bucket's documents are, if it has any.
    package static func bucketDocuments(_ bucket: BucketID) -> [UInt8] {
        [UInt8](byteCountMax: bucketDocumentsPrefix.count + bucketIDByteCount) { key in
            key.append(copying: bucketDocumentsPrefix.span)
            key.appendBigEndian(bucket.value)
        }
    }

    /// Says where the null version of an object is, when it is not the newest version.
    package static func nullIndex(_ bucket: BucketID, _ objectKey: [UInt8]) -> [UInt8] {
        [UInt8](byteCountMax: nullIndexPrefix.count + bucketIDByteCount + escapedByteCount(objectKey) + terminatorByteCount) {
            key in
            key.append(copying: nullIndexPrefix.span)
            key.appendBigEndian(bucket.value)
            appendEscaped(objectKey, to: &key)
            appendTerminator(terminator, to: &key)
        }
    }

    /// Says which version a completed upload became, as long as that version is there.
    package static func completed(_ upload: UploadID) -> [UInt8] {
        [UInt8](byteCountMax: completedPrefix.count + positionByteCount) { key in
            key.append(copying: completedPrefix.span)
            append(upload.position, to: &key)
        }
    }

    /// Says that a body was given up before anything named it.
    package static func abandoned(_ id: BodyID) -> [UInt8] {
        [UInt8](byteCountMax: abandonedPrefix.count + bodyIDByteCount) { key in
            key.append(copying: abandonedPrefix.span)
            let body = body(id)
            key.append(copying: body.span)
        }
    }

    /// Where an access record is.
    package static func access(_ key: String) -> [UInt8] { accessPrefix + Array(key.utf8) }

    /// Above all access records: "0" follows "/".
    package static let pastAccess = Array("access0".utf8)

    /// What the change feed still has.
    package static let changeHistory = Array("changes".utf8)
    package static let cursorPrefix = Array("cursor/".utf8)

    /// How far somebody has come in the change feed.
    package static func cursor(_ name: String) -> [UInt8] { cursorPrefix + Array(name.utf8) }

    /// Above all cursors: "0" follows "/".
    package static let pastCursors = Array("cursor0".utf8)

    package static let lastBackup = Array("backup".utf8)
    package static let timeMark = Array("time".utf8)
    package static let lifecycleState = Array("lifecycle".utf8)
    package static let lifecyclePrefix = Array("lifecycle/".utf8)
    package static let bucketQuotaPrefix = Array("quota/bucket/".utf8)
    package static let accountQuotaPrefix = Array("quota/account/".utf8)

    /// Where a bucket's `LifecycleProgress` is.
    package static func lifecycle(of bucket: BucketID) -> [UInt8] { lifecyclePrefix + lowerBound(bucket, prefix: []) }

    package static func quota(of bucket: BucketID) -> [UInt8] { bucketQuotaPrefix + lowerBound(bucket, prefix: []) }

    package static func quota(ofAccount canonicalID: String) -> [UInt8] { accountQuotaPrefix + canonicalID.utf8 }

    /// Above all keys with a prefix that ends in "/".
    static func past(_ prefix: [UInt8]) -> [UInt8] { prefix.dropLast() + [UInt8(ascii: "0")] }

    static let lostPrefix = Array("lost/".utf8)

    /// Marks a referenced body that no member is known to have. The value is its length.
    package static func lost(_ id: BodyID) -> [UInt8] { lostPrefix + body(id) }

    // MARK: changes

    /// The family of manifests, above those of all buckets: changes are written in order and go in order, and it has little else to do.
    package static let changes = manifests
    package static let firstChange = [UInt8](repeating: 0xFF, count: bucketIDByteCount)
    package static let pastChanges = [UInt8](repeating: 0xFF, count: bucketIDByteCount + positionByteCount + 1)

    package static func change(_ position: CommitPosition) -> [UInt8] {
        [UInt8](byteCountMax: bucketIDByteCount + positionByteCount) { key in
            key.append(copying: firstChange.span)
            key.appendBigEndian(position.index)
            key.appendBigEndian(position.offset)
        }
    }

    // MARK: buckets

    package static func bucket(_ name: String) -> [UInt8] { Array(name.utf8) }

    // MARK: objects, manifests, inline

    /// The key of one version in `objects`, `manifests` and `inline`.
    package static func version(_ bucket: BucketID, _ objectKey: [UInt8], _ position: CommitPosition) -> [UInt8] {
        let escapedCount = escapedByteCount(objectKey)
        return [UInt8](byteCountMax: bucketIDByteCount + escapedCount + terminatorByteCount + positionByteCount) { key in
            key.appendBigEndian(bucket.value)
            if escapedCount == objectKey.count {
                key.append(copying: objectKey.span)
            } else {
                appendEscaped(objectKey, to: &key)
            }
            appendTerminator(terminator, to: &key)
            key.appendBigEndian(~position.index)
            key.appendBigEndian(~position.offset)
        }
    }

    /// What all versions (or uploads) of a key begin with: the lower bound of a scan over them.
    package static func allOf(_ bucket: BucketID, _ objectKey: [UInt8]) -> [UInt8] {
        bounded(bucket, objectKey, by: terminator)
    }

    /// Above all versions (or uploads) of a key and below those of every later key: the upper bound of a scan over them.
    package static func past(_ bucket: BucketID, _ objectKey: [UInt8]) -> [UInt8] {
        bounded(bucket, objectKey, by: pastTerminator)
    }

    /// The first place where a key that begins with `prefix` can be (an empty prefix: the bucket's first).
    /// - Parameter prefix: raw bytes; they may end in the middle of a character.
    package static func lowerBound(_ bucket: BucketID, prefix: [UInt8]) -> [UInt8] {
        [UInt8](byteCountMax: bucketIDByteCount + escapedByteCount(prefix)) { key in
            key.appendBigEndian(bucket.value)
            appendEscaped(prefix, to: &key)
        }
    }

    /// Above every key that begins with `prefix` and below all that do not: how a listing skips a folder.
    package static func upperBound(_ bucket: BucketID, prefix: [UInt8]) -> [UInt8] {
        var key = lowerBound(bucket, prefix: prefix)
        while let last = key.popLast() {
            if last != 0xFF {
                key.append(last + 1)
                return key
            }
        }
        // Unreachable: bucket numbers never reach 2^64 - 1, so a byte of the number could be incremented.
        return key
    }

    /// The key under which the bytes of a small uploaded part are kept in `inline`: above those of all buckets.
    package static func inlinePart(_ upload: UploadID, _ number: UInt16) -> [UInt8] {
        [UInt8](byteCountMax: bucketIDByteCount + positionByteCount + 2) { key in
            key.appendBigEndian(UInt64.max)
            append(upload.position, to: &key)
            key.appendBigEndian(number)
        }
    }

    // MARK: uploads, parts, bodies

    package static func upload(_ bucket: BucketID, _ objectKey: [UInt8], _ upload: UploadID) -> [UInt8] {
        [UInt8](byteCountMax: bucketIDByteCount + escapedByteCount(objectKey) + terminatorByteCount + positionByteCount) {
            key in
            key.appendBigEndian(bucket.value)
            appendEscaped(objectKey, to: &key)
            appendTerminator(terminator, to: &key)
            append(upload.position, to: &key)
        }
    }

    package static func part(_ upload: UploadID, _ number: UInt16) -> [UInt8] {
        [UInt8](byteCountMax: positionByteCount + 2) { key in
            append(upload.position, to: &key)
            key.appendBigEndian(number)
        }
    }

    package static func body(_ id: BodyID) -> [UInt8] {
        [UInt8](byteCountMax: bodyIDByteCount) { key in
            key.appendBigEndian(id.origin)
            key.appendBigEndian(id.sequence)
        }
    }

    // MARK: Building

    private static func bounded(_ bucket: BucketID, _ objectKey: [UInt8], by end: UInt8) -> [UInt8] {
        [UInt8](byteCountMax: bucketIDByteCount + escapedByteCount(objectKey) + terminatorByteCount) { key in
            key.appendBigEndian(bucket.value)
            appendEscaped(objectKey, to: &key)
            appendTerminator(end, to: &key)
        }
    }

    private static func escapedByteCount(_ objectKey: [UInt8]) -> Int {
        needsEscaping(objectKey) ? objectKey.count + objectKey.count { $0 == escapeByte } : objectKey.count
    }

    private static func needsEscaping(_ objectKey: [UInt8]) -> Bool {
        unsafe objectKey.withUnsafeBytes { bytes in
            guard let start = bytes.baseAddress else { return false }
            return unsafe memchr(start, Int32(escapeByte), bytes.count) != nil
        }
    }

    private static func append(_ position: CommitPosition, to key: inout OutputSpan<UInt8>) {
        key.appendBigEndian(position.index)
        key.appendBigEndian(position.offset)
    }

    private static func appendTerminator(_ end: UInt8, to key: inout OutputSpan<UInt8>) {
        key.append(escapeByte)
        key.append(end)
    }

    /// Keys without a zero byte (nearly all) are appended as they are.
    private static func appendEscaped(_ objectKey: [UInt8], to key: inout OutputSpan<UInt8>) {
        guard needsEscaping(objectKey) else { return key.append(copying: objectKey.span) }
        for byte in objectKey {
            key.append(byte)
            if byte == escapeByte { key.append(escapedZero) }
        }
    }
}
