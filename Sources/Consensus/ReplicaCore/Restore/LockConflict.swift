package import BodyIdentity
package import KeyValueStore
package import MetadataState

/// A locked version that a restore would remove or protect less.
///
/// The restoring node looks for one after `RestoreStep.begin`, while writes go on. A lock that it could miss is set after that
/// entry, and makes every replica refuse the replacement (`RestoreState.Preparation.hasNewLock`).
package struct LockConflict: Hashable, Sendable {
    package enum Reason: Sendable {
        /// The snapshot has nothing under the version's id, or something else.
        case missing
        case legalHold
        case retention
    }

    package let bucket: String
    package let key: ObjectKey
    package let version: ObjectVersionID
    package let reason: Reason
    /// The same version, for a list of losses.
    package let object: LostObject
    /// The stored bodies that it needs.
    package let bodies: [BodyID]
    private let recordKey: [UInt8]

    /// Reads all buckets, and the versions of those that have object lock. Blocks.
    ///
    /// - Parameter passed: a time that has certainly passed. With 0, no retention has ended.
    package static func first(
        replacing live: some KeyValueReader, with snapshot: some KeyValueReader, passed: UInt64, after last: LockConflict? = nil
    ) throws(MetadataReadError) -> LockConflict? {
        let (live, snapshot) = (MetadataReader(live, tier: .all), MetadataReader(snapshot, tier: .all))
        // The first bucket with object lock creates the mark.
        guard try live.timeMark() != nil else { return nil }
        var buckets = try live.cursor(in: KeySchema.buckets, from: Array((last?.bucket ?? "").utf8), to: [0xFF])
        while buckets.isValid {
            let (name, bucket) = (
                String(decoding: buckets.copiedKey, as: UTF8.self), try buckets.decodeValue(BucketRecord.decode)
            )
            var start = KeySchema.lowerBound(bucket.id, prefix: [])
            if let last, last.bucket == name { start = last.recordKey + [0] }
            if bucket.controls.hasLock, let conflict = try first(in: name, bucket.id, from: start, live, snapshot, passed) {
                return conflict
            }
            try buckets.step()
        }
        return nil
    }

    private static func first(
        in name: String, _ id: BucketID, from start: [UInt8], _ live: MetadataReader<some KeyValueReader>,
        _ snapshot: MetadataReader<some KeyValueReader>, _ passed: UInt64
    ) throws(MetadataReadError) -> LockConflict? {
        let saved = try snapshot.bucket(named: name)
        var versions = try live.cursor(
            in: KeySchema.objects, from: start, to: KeySchema.upperBound(id, prefix: []))
        while versions.isValid {
            let (key, record) = (versions.copiedKey, try versions.decodeValue(VersionRecord.decode))
            try versions.step()
            guard let lock = record.protection?.lock, lock.preventsDeletion(LockRelease(passedMilliseconds: passed)) else {
                continue
            }
            var reason: Reason? = .missing
            if let saved, saved.id == id, let copy = try copy(of: record, at: key, live, snapshot) {
                reason = weakening(of: lock, to: saved.controls.hasLock ? copy.protection?.lock : nil, passed)
            }
            guard let reason else { continue }
            guard let objectKey = unsafe KeySchema.objectKey(in: key.span.bytes),
                let position = unsafe KeySchema.versionPosition(in: key.span.bytes)
            else { throw .failed(.corruption, "the key of a version is malformed") }
            let version = record.flags.versionID(at: position)
            let object = LostObject(
                bucket: name, key: ObjectKey(validated: objectKey), kind: .version(version), size: record.size,
                modifiedMilliseconds: record.modifiedMilliseconds)
            var bodies: [BodyID] = record.bodyID.map { [$0] } ?? []
            for part in try live.manifest(at: key)?.parts ?? [] {
                if case .stored(let body) = part.record.location { bodies.append(body) }
            }
            return LockConflict(
                bucket: name, key: object.key, version: version, reason: reason, object: object, bodies: bodies, recordKey: key)
        }
        return nil
    }

    /// The same version in the snapshot. Its id does not prove that: another cluster gives out the same ids, and a version whose
    /// body was lost leaves its id to a delete marker. Tags, the ACL and the wrapping of the data key may change under a lock,
    /// and a move may replace its bodies.
    private static func copy(
        of record: VersionRecord, at key: [UInt8], _ live: MetadataReader<some KeyValueReader>,
        _ snapshot: MetadataReader<some KeyValueReader>
    ) throws(MetadataReadError) -> VersionRecord? {
        guard let copy = try snapshot.record(key, in: KeySchema.objects, VersionRecord.decode),
            copy.flags.union(.hasProtection) == record.flags, copy.modifiedMilliseconds == record.modifiedMilliseconds,
            copy.size == record.size, copy.etag == record.etag, copy.bodyHash == record.bodyHash
        else { return nil }
        // Equal flags mean that both have a body, or neither.
        if let body = record.bodyID, let saved = copy.bodyID {
            let original = try live.original(of: body)
            guard try snapshot.original(of: saved) == original else { return nil }
        }
        guard record.flags.contains(.hasManifest) else { return copy }
        let parts = try originalManifest(at: key, live)
        let savedParts = try originalManifest(at: key, snapshot)
        return parts == savedParts ? copy : nil
    }

    private static func originalManifest(
        at key: [UInt8], _ state: MetadataReader<some KeyValueReader>
    ) throws(MetadataReadError) -> ManifestRecord? {
        guard var manifest = try state.manifest(at: key) else { return nil }
        for index in manifest.parts.indices {
            guard case .stored(let id) = manifest.parts[index].record.location else { continue }
            manifest.parts[index].record.location = .stored(try state.original(of: id))
        }
        return manifest
    }

    private static func weakening(of lock: ObjectLock, to saved: ObjectLock?, _ passed: UInt64) -> Reason? {
        if lock.legalHold == .on, saved?.legalHold != .on { return .legalHold }
        guard let retention = lock.retention, retention.untilMilliseconds > passed else { return nil }
        guard let kept = saved?.retention, kept.untilMilliseconds >= retention.untilMilliseconds,
            kept.mode == retention.mode || kept.mode == .compliance
        else { return .retention }
        return nil
    }
}
