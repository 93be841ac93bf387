import InMemoryStorage
import KeyValueStore
import MetadataState

/// Everything in the buckets that have lifecycle rules, object lock and quotas, as plain values that can be compared.
struct ControlledState {
    struct Version: Equatable {
        var position: CommitPosition
        var record: VersionRecord

        var id: ObjectVersionID { record.flags.versionID(at: position) }
        var isMarker: Bool { record.flags.contains(.isDeleteMarker) }
        var lock: ObjectLock { record.protection?.lock ?? ObjectLock() }
    }

    struct Upload {
        var key: String
        var id: UploadID
        var initiated: UInt64
        var parts: [(number: UInt16, record: PartRecord)] = []

        var byteCount: UInt64 { parts.reduce(0) { $0 + $1.record.size } }
    }

    struct Bucket {
        var name: String
        var record: BucketRecord
        var rules: [LifecycleRule]
        var totals: LifecycleTotals?
        var quota: QuotaRecord?
        var versions: [String: [Version]] = [:]
        var uploads: [Upload] = []

        /// Newest first.
        subscript(key: String) -> [Version] { versions[key] ?? [] }

        var byteCount: UInt64 {
            versions.values.joined().reduce(0) { $0 + $1.record.size } + uploads.reduce(0) { $0 + $1.byteCount }
        }

        var objectCount: UInt64 { UInt64(versions.values.count { !$0[0].isMarker } + uploads.count) }
    }

    /// Owns no other buckets.
    static let owner = Owner(canonicalID: "tenant", displayName: "")
    static let lockedBucket = "locked"
    /// Begins without versioning, which is later enabled and suspended at random.
    static let changingBucket = "changing"
    static let names = [lockedBucket, changingBucket]
    static let keys = ["a/0", "a/1", "b/0", "b/1"]
    static let partNumbers: [UInt16] = [1, 2]

    var buckets: [Bucket] = []
    var lifecycle = LifecycleState()
    var accountQuota: QuotaRecord?
    var mark: UInt64?

    subscript(name: String) -> Bucket? { buckets.first { $0.name == name } }
}

extension ControlledState {
    init(_ snapshot: InMemorySnapshot) throws(InvariantViolation) {
        let reader = MetadataReader(snapshot, tier: .all)
        do throws(MetadataReadError) {
            lifecycle = try reader.lifecycleState()
            accountQuota = try reader.accountQuotas().first?.record
            mark = try reader.timeMark()?.milliseconds
            for name in Self.names {
                if let record = try reader.bucket(named: name) { buckets.append(try Self.read(name, record, reader)) }
            }
        } catch { throw InvariantViolation(.noInternalError, "the reference state cannot be read: \(error)") }
    }

    private static func objectKey(at cursor: some KeyValueCursor) -> String {
        String(decoding: cursor.withKey { KeySchema.objectKey(in: $0) } ?? [], as: UTF8.self)
    }

    static func read(
        _ name: String, _ record: BucketRecord, _ reader: MetadataReader<InMemorySnapshot>
    ) throws(MetadataReadError) -> Bucket {
        var bucket = try Bucket(
            name: name, record: record, rules: reader.lifecycle(of: record)?.rules ?? [],
            totals: reader.lifecycleProgress(of: record)?.totals, quota: reader.quota(of: record))
        let (start, end) = (KeySchema.lowerBound(record.id, prefix: []), KeySchema.upperBound(record.id, prefix: []))
        var cursor = try reader.cursor(in: KeySchema.objects, from: start, to: end)
        while cursor.isValid {
            guard let position = cursor.withKey({ KeySchema.versionPosition(in: $0) }) else { throw .failed(.corruption) }
            let key = objectKey(at: cursor)
            let version = Version(position: position, record: try cursor.decodeValue(VersionRecord.decode))
            bucket.versions[key, default: []].append(version)
            try cursor.step()
        }
        cursor = try reader.cursor(in: KeySchema.uploads, from: start, to: end)
        while cursor.isValid {
            guard let id = cursor.withKey({ KeySchema.uploadID(in: $0) }) else { throw .failed(.corruption) }
            var upload = try Upload(
                key: objectKey(at: cursor), id: id,
                initiated: cursor.decodeValue(UploadRecord.decode).initiatedMilliseconds)
            for number in partNumbers {
                let part = try reader.record(KeySchema.part(id, number), in: KeySchema.parts, PartRecord.decode)
                if let part { upload.parts.append((number, part)) }
            }
            bucket.uploads.append(upload)
            try cursor.step()
        }
        return bucket
    }
}
