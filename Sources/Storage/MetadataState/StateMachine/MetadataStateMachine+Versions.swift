import BodyIdentity
import KeyValueStore
import NIOCore

/// A version as it stands in the store: what is needed to judge, replace or remove it. A class, because it is large and
/// passed around a lot.
final class StoredVersion: Sendable {
    fileprivate typealias Front = (
        head: VersionRecordHead, bodyID: BodyID?, stamp: (revision: UInt64, lease: UInt64), weightWithoutKey: Int,
        embeddedDescription: [UInt8]?
    )

    /// Its key in `objects`, `manifests` and `inline`.
    let key: [UInt8]
    let position: CommitPosition
    let head: VersionRecordHead
    let bodyID: BodyID?
    let contribution: StateDigest
    let revision: UInt64
    let lease: UInt64
    /// See `RecordWeight.ofVersion`.
    let weight: Int
    let embeddedDescription: [UInt8]?

    fileprivate init(_ key: [UInt8], _ position: CommitPosition, _ stored: Stored<Front>) {
        self.key = key
        self.position = position
        head = stored.record.head
        bodyID = stored.record.bodyID
        contribution = stored.contribution
        revision = stored.record.stamp.revision == 0 ? stored.contribution.legacyRevision : stored.record.stamp.revision
        lease = stored.record.stamp.lease
        weight = key.count + stored.record.weightWithoutKey
        embeddedDescription = stored.record.embeddedDescription
    }
}

/// One key of a bucket, and its newest version before the change.
struct KeyState {
    let bucket: BucketView
    let objectKey: [UInt8]
    /// In a bucket without versioning: the key of its one version in the store.
    let unversionedKey: [UInt8]?
    let newest: StoredVersion?

    /// The object that conditions and readers see: none under a delete marker.
    var object: StoredVersion? { newest.flatMap { $0.head.isDeleteMarker ? nil : $0 } }

    /// Whether a new version certainly replaces none that has parts or an external body, whose weight only a `Meter` can tell.
    var isSimpleToReplace: Bool {
        guard bucket.versioning != .enabled, let flags = newest?.head.flags else { return true }
        return flags.contains(.isNull) && !flags.contains(.isExternal) && !flags.contains(.hasManifest)
    }
}

// How versions of a key are ordered and found.
//
//     bucket      new version's position   its id    what it replaces
//     unversioned (0, 0)                   null      the version at (0, 0): the same record
//     enabled     the change's             position  nothing
//     suspended   the change's             null      the null version, wherever it is
//
// The null version of a key is its newest version, or the null index names it: an entry is made when a version is put above a
// newest null version, and goes with the null version or when that becomes the newest again.
extension MetadataStateMachine {
    static var unversionedPosition: CommitPosition { CommitPosition(index: 0, offset: 0) }

    // MARK: Finding

    mutating func keyState(
        _ bucket: BucketView, _ objectKey: ObjectKey, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> KeyState {
        let (objectKey, position) = (objectKey.bytes, Self.unversionedPosition)
        let key = bucket.versioning == .unversioned ? KeySchema.version(bucket.id, objectKey, position) : nil
        let newest = if let key { try version(key, at: position, writer) } else { try newest(bucket, objectKey, writer) }
        return KeyState(bucket: bucket, objectKey: objectKey, unversionedKey: key, newest: newest)
    }

    /// A search passes over the deleted versions that the store still has. An entry does that only once for each key.
    private mutating func newest(
        _ bucket: BucketView, _ objectKey: [UInt8], _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> StoredVersion? {
        let (all, end) = (KeySchema.allOf(bucket.id, objectKey), KeySchema.past(bucket.id, objectKey))
        var start = all
        if let known = versionStarts?[HashedKey(all)] {
            let earlier = KeySchema.version(bucket.id, objectKey, CommitPosition(index: entry.index - 1, offset: .max))
            if let added = try firstVersion(from: all, to: earlier, writer) { return added }
            if known == end { return nil }
            start = known
        }
        let found = try firstVersion(from: start, to: end, writer)
        versionStarts?[HashedKey(all)] = found?.key ?? end
        return found
    }

    private func firstVersion(
        from start: [UInt8], to end: [UInt8], _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> StoredVersion? {
        var found: StoredVersion?
        try writer.scan(KeySchema.objects, from: start, to: end, Self.decodeHead) { (key, stored) throws(ApplyStop) in
            guard let position = unsafe KeySchema.versionPosition(in: key.span.bytes) else {
                throw .damaged("VersionRecord", "its key is malformed")
            }
            found = StoredVersion(key, position, stored)
            return false
        }
        return found
    }

    func version(
        _ bucket: BucketView, _ objectKey: [UInt8], at position: CommitPosition,
        _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> StoredVersion? {
        try version(KeySchema.version(bucket.id, objectKey, position), at: position, writer)
    }

    private func version(
        _ key: [UInt8], at position: CommitPosition, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> StoredVersion? {
        guard let stored = try writer.read(key, in: KeySchema.objects, Self.decodeHead) else { return nil }
        return StoredVersion(key, position, stored)
    }

    /// The version that S3 calls `null`.
    func nullVersion(
        _ state: KeyState, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> StoredVersion? {
        if let newest = state.newest, newest.head.isNull { return newest }
        guard state.newest != nil, state.bucket.versioning != .unversioned else { return nil }
        let indexKey = KeySchema.nullIndex(state.bucket.id, state.objectKey)
        guard let entry = try writer.read(indexKey, in: KeySchema.system, NullIndexRecord.decode) else { return nil }
        guard let version = try version(state.bucket, state.objectKey, at: entry.record.position, writer), version.head.isNull
        else { throw .damaged("NullIndexRecord", "it names a version that is not there") }
        return version
    }

    /// The version that a client names.
    func version(
        _ id: ObjectVersionID, _ state: KeyState, _ writer: DigestingTransaction<some KeyValueTransaction>
    ) throws(ApplyStop) -> StoredVersion? {
        switch id {
        case .null: return try nullVersion(state, writer)
        case .version(let position):
            // A null version at that place is not called by its position.
            let found = try version(state.bucket, state.objectKey, at: position, writer)
            return found.flatMap { $0.head.isNull ? nil : $0 }
        }
    }

    private static func decodeHead(
        _ bytes: RawSpan
    ) throws(RecordDamage) -> StoredVersion.Front {
        let head = try VersionRecordHead.decode(bytes)
        let weight = RecordWeight.ofVersion(keyByteCount: 0, bytes)
        return (head, head.bodyID(in: bytes), head.stamp(in: bytes), weight, head.embeddedDescription(in: bytes))
    }

    // MARK: Placing

    /// Writes a version as the key's newest one, and removes the one that it replaces. Nothing is refused from here on.
    ///
    /// - Parameter record: all but its revision, its embedded bytes and whether it is the null version, which are added.
    /// - Parameter weighs: charges the weight of the two records, for a change that has no `Meter`.
    /// - Returns: the id that the version has.
    mutating func place(
        _ record: inout VersionRecord, _ content: NewContent, over state: KeyState, weighs: Bool = false,
        _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> ObjectVersionID {
        let isUnversioned = state.bucket.versioning == .unversioned
        let position = isUnversioned ? Self.unversionedPosition : context.position
        let key = state.unversionedKey ?? KeySchema.version(state.bucket.id, state.objectKey, position)
        var change = CounterChange()
        var replaced: StoredVersion?
        switch state.bucket.versioning {
        case .unversioned:
            record.flags.insert(.isNull)
            replaced = state.newest
        case .suspended:
            record.flags.insert(.isNull)
            replaced = try nullVersion(state, writer)
            if let replaced, replaced.position != state.newest?.position { deleteNullIndex(state, replaced, &writer) }
        case .enabled:
            if let newest = state.newest, newest.head.isNull { putNullIndex(state, newest, &writer) }
        }
        change.objects = (record.flags.contains(.isDeleteMarker) ? 0 : 1) - (state.object == nil ? 0 : 1)
        change.addVersion(size: record.size)

        record.revision = nextRevision(context)
        let separateBytes = record.embedIfSmall(content.inlineBytes?.keptBytes, by: rules)
        try attach(state, to: record.lease, &writer)
        let isSameKey = isUnversioned && replaced != nil
        if let replaced {
            change.removeVersion(size: replaced.head.size)
            let keepsInline = isSameKey && record.hasSeparateBytes && content.link == nil
            try dropContent(of: replaced, state, keepsInline: keepsInline, context, &writer, &effects)
            if !isSameKey { writer.delete(replaced.key, in: KeySchema.objects, removing: replaced.contribution) }
        }
        record.encode(into: &encoded)
        if weighs {
            let value = encoded
            let weight = unsafe RecordWeight.ofVersion(keyByteCount: key.count, value.span.bytes)
            change.weight = weight - (replaced?.weight ?? 0)
        }
        writer.put(encoded, for: key, in: KeySchema.objects, replacing: isSameKey ? replaced?.contribution : nil)
        unsafe separateBytes?.withUnsafeReadableBytes { unsafe writer.putInline($0, for: key) }
        try putReferences(content, record, key, &writer, &effects)
        if record.flags.contains(.isExternal) { try referToBodies(of: key, record, account: state.bucket.owner, &writer) }
        try count(change, in: state.bucket, &writer)
        let versionID = record.flags.versionID(at: position)
        keep(
            record.flags.contains(.isDeleteMarker) ? .deleteMarkerCreated : .objectCreated, of: state.bucket, context,
            key: state.objectKey, versionID: versionID, version: ChangedVersion(record),
            means: content.manifest == nil || content.sharesBodies ? nil : .multipartUpload, &writer)
        return versionID
    }

    /// Writes what leads to its stored bodies and its parts.
    private mutating func putReferences(
        _ content: NewContent, _ record: borrowing VersionRecord, _ key: [UInt8],
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        if let id = record.bodyID {
            if content.sharesBodies {
                if !content.isCounted { try share(id, &writer) }
            } else {
                try addReference(to: StoredBody(id: id, length: record.storedSize), from: .version(key: key), &writer, &effects)
            }
        }
        if let link = content.link {
            writer.put(link.encode(), for: key, in: KeySchema.manifests, replacing: nil)
            writer.put(
                CompletedRecord(versionKey: key).encode(), for: KeySchema.completed(link.upload), in: KeySchema.system,
                replacing: nil)
            return
        }
        guard let manifest = content.manifest else { return }
        writer.put(manifest.encode(), for: key, in: KeySchema.manifests, replacing: nil)
        writer.put(
            CompletedRecord(versionKey: key).encode(), for: KeySchema.completed(manifest.upload), in: KeySchema.system,
            replacing: nil)
        for part in manifest.parts where !content.isCounted {
            guard case .stored(let id) = part.record.location else { continue }
            if content.sharesBodies {
                try share(id, &writer)
            } else {
                // The version takes the place of the part, which leaves a count as it is.
                try updateReference(id, &writer) { if case .part = $0.owner { $0.owner = .version(key: key) } }
            }
        }
    }

    // MARK: Removing

    /// Removes a version for good. - Returns: the revision of the removal.
    @discardableResult
    mutating func remove(
        _ version: StoredVersion, from state: KeyState, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) -> UInt64 {
        let revision = nextRevision(context)
        var change = CounterChange()
        change.removeVersion(size: version.head.size)
        let removal = try removal(of: version, from: state, context, writer)
        var wasLast = false
        writer.delete(version.key, in: KeySchema.objects, removing: version.contribution)
        try dropContent(of: version, state, keepsInline: false, context, &writer, &effects)
        if version.position == state.newest?.position {
            // In a bucket that was never versioned nothing can be below.
            let below = state.bucket.versioning == .unversioned ? nil : try newest(state.bucket, state.objectKey, writer)
            wasLast = below == nil
            let isObjectBelow = below.map { !$0.head.isDeleteMarker } ?? false
            change.objects = (isObjectBelow ? 1 : 0) - (version.head.isDeleteMarker ? 0 : 1)
            if let below, below.head.isNull { deleteNullIndex(state, below, &writer) }
            try attach(state, to: 0, &writer)
            if let below, isObjectBelow, revision != 0 { try uncover(below, revision: revision, &writer) }
        } else if version.head.isNull {
            deleteNullIndex(state, version, &writer)
        }
        if let removal { try leaveGap(removal, of: version, state, wasLast: wasLast, &writer) }
        try count(change, in: state.bucket, &writer)
        keep(
            .objectDeleted, of: state.bucket, context, key: state.objectKey,
            versionID: version.head.flags.versionID(at: version.position), version: ChangedVersion(revision: revision), &writer)
        return revision
    }

    /// Gives up all content of a version whose record goes or is overwritten.
    @inline(__always)
    private mutating func dropContent(
        of version: StoredVersion, _ state: KeyState, keepsInline: Bool, _ context: ChangeContext,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        if version.head.flags.contains(.hasManifest), let link = try linkIfCostly(version, in: state.bucket, &writer) {
            return try unlink(version, link, in: state.bucket, context, &writer, &effects)
        }
        try releaseBodies(of: version, state, context, &writer)
        try releaseContent(of: version, keepsInline: keepsInline, &writer, &effects)
    }

    /// Gives up the bytes that we keep for a version without a link.
    /// - Parameter keepsInline: the next version's inline bytes are about to be written over this one's.
    mutating func releaseContent(
        of version: StoredVersion, keepsInline: Bool,
        _ writer: inout DigestingTransaction<some KeyValueTransaction>, _ effects: inout ApplyEffects
    ) throws(ApplyStop) {
        if version.head.hasSeparateBytes, !keepsInline { writer.deleteInline(version.key) }
        if let bodyID = version.bodyID { try removeReference(to: bodyID, from: .version(key: version.key), &writer, &effects) }
        guard version.head.flags.contains(.hasManifest) else { return }
        guard let manifest = try writer.read(version.key, in: KeySchema.manifests, ManifestRecord.decode) else {
            throw .damaged("ManifestRecord", "a multipart object has none")
        }
        for part in manifest.record.parts {
            guard case .stored(let id) = part.record.location else { continue }
            try removeReference(to: id, from: .part(manifest.record.upload, number: part.number), &writer, &effects)
        }
        writer.delete(version.key, in: KeySchema.manifests, removing: manifest.contribution)
        writer.delete(
            KeySchema.completed(manifest.record.upload), in: KeySchema.system,
            holding: CompletedRecord(versionKey: version.key).encode())
    }

    // MARK: Null index

    private func putNullIndex(
        _ state: KeyState, _ version: StoredVersion, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) {
        writer.put(
            NullIndexRecord(position: version.position).encode(),
            for: KeySchema.nullIndex(state.bucket.id, state.objectKey), in: KeySchema.system, replacing: nil)
    }

    private func deleteNullIndex(
        _ state: KeyState, _ version: StoredVersion, _ writer: inout DigestingTransaction<some KeyValueTransaction>
    ) {
        writer.delete(
            KeySchema.nullIndex(state.bucket.id, state.objectKey), in: KeySchema.system,
            holding: NullIndexRecord(position: version.position).encode())
    }
}

extension VersionBody {
    /// What the store keeps of it.
    fileprivate var keptBytes: ByteBuffer? {
        switch self {
        case .inline(let bytes), .external(let bytes, _): bytes
        case .stored: nil
        }
    }
}
