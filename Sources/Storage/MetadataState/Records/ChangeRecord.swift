/// How a change came about, as far as the change itself does not say it.
package struct ChangeCause: Hashable, Sendable {
    /// What made an object's new version, or changed or removed one.
    package enum Means: UInt8, Sendable, CaseIterable {
        case put = 0
        /// By a form.
        case post = 1
        case copy = 2
        case multipartUpload = 3
        /// A lifecycle rule deleted the version or made the delete marker.
        case lifecycle = 4
        /// The version's retention or legal hold changed.
        case lock = 5
        /// The object's lease expired or was revoked.
        case lease = 6
    }

    /// The actor of expirations, as in AWS's events.
    package static let lifecycleActor = "s3.amazonaws.com"

    /// Who asked for it: the id of a user or a role's session, or an account's canonical id.
    package var actor: String
    package var means: Means
    /// Set if the client may repeat the write. The change feed does not keep it.
    package var request: RequestAttempt? {
        get { if case .both(let request, _)? = conditions { request } else { nil } }
        set { conditions = Conditions(newValue, grounds) }
    }
    /// What the actor's right rests on. The change feed does not keep it either.
    package var grounds: AccessGrounds? {
        get { if case .both(_, let grounds)? = conditions { grounds } else { nil } }
        set { conditions = Conditions(request, newValue) }
    }
    private var conditions: Conditions?

    /// One reference, because every request has room for a cause and few have either.
    private indirect enum Conditions: Hashable, Sendable {
        case both(RequestAttempt?, AccessGrounds?)

        init?(_ request: RequestAttempt?, _ grounds: AccessGrounds?) {
            if case (nil, nil) = (request, grounds) { return nil }
            self = .both(request, grounds)
        }
    }

    package init(actor: String, means: Means = .put, grounds: AccessGrounds? = nil) {
        conditions = Conditions(nil, grounds)
        self.actor = actor
        self.means = means
    }
}

/// A bucket's notification rules until an edit, or the bucket's deletion. Earlier changes are still judged by them.
///
/// A class, because every change has room for it and few have one.
package final class FormerRules: Hashable, Sendable {
    /// The canonical id of the bucket's owner.
    package let owner: String
    package let document: [UInt8]

    package init(owner: String, document: [UInt8]) { (self.owner, self.document) = (owner, document) }

    package static func == (left: FormerRules, right: FormerRules) -> Bool {
        left.owner == right.owner && left.document == right.document
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(document) }
}

/// A change that was made, as the change feed keeps it: one for each change of an operation that did something.
///
/// Like inline bytes it is no part of the state digest, because changes go without being read (`MetadataChange.trimChanges`).
package struct ChangeRecord: Hashable, Sendable {
    package static let layoutVersion: UInt8 = 1

    /// The revision follows the layout version.
    package static let revisedLayoutVersion: UInt8 = 2

    /// The same fields, for a change that `isSequencedByRevision`.
    package static let sequencedLayoutVersion: UInt8 = 3

    /// The fields of the first layout, with `formerRules` in place of tags.
    package static let rulesLayoutVersion: UInt8 = 4

    package enum Kind: UInt8, Sendable, CaseIterable {
        case objectCreated = 1
        /// For good: a version that was named, or the object of a bucket without versioning.
        case objectDeleted = 2
        case deleteMarkerCreated = 3
        case tagsChanged = 4
        case accessControlListChanged = 5
        /// What is said of the object's bytes, and not the bytes.
        case metadataChanged = 6
        case bucketCreated = 7
        case bucketDeleted = 8
        /// Its versioning, its tags or a document.
        case bucketChanged = 9
    }

    package var kind: Kind
    /// The layout version, if there is a revision.
    private let revisedLayout: UInt8
    /// Milliseconds UTC.
    package var timestamp: UInt64
    /// Of all records before this one in its history. What pages add is left out, because it differs between members.
    package var precedingByteCount: UInt64
    package var cause: ChangeCause
    package var bucket: String
    /// Tells the bucket from an earlier or later one of its name, which may be another account's.
    package var bucketID: BucketID
    /// Empty: the change is one of the bucket.
    package var key: [UInt8]
    /// Nil: of a bucket.
    package var versionID: ObjectVersionID?
    package var size: UInt64
    package var etag: EntityTag
    package var tags: [ResourceTag]
    /// 0 for changes to buckets, and for those from before cluster version 11.
    package var revision: UInt64
    /// Only of a change to a bucket, from `ClusterVersion.safeDefaults` on.
    package var formerRules: FormerRules?

    package init(
        _ kind: Kind, timestamp: UInt64, precedingByteCount: UInt64, cause: ChangeCause, bucket: String, bucketID: BucketID,
        key: [UInt8] = [],
        versionID: ObjectVersionID? = nil, size: UInt64 = 0, etag: EntityTag = EntityTag(high: 0, low: 0),
        tags: [ResourceTag] = [], revision: UInt64 = 0, isSequencedByRevision: Bool = false
    ) {
        self.kind = kind
        revisedLayout = isSequencedByRevision ? Self.sequencedLayoutVersion : Self.revisedLayoutVersion
        self.timestamp = timestamp
        self.precedingByteCount = precedingByteCount
        self.cause = cause
        self.bucket = bucket
        self.bucketID = bucketID
        self.key = key
        self.versionID = versionID
        self.size = size
        self.etag = etag
        self.tags = tags
        self.revision = revision
    }

    /// The ETag of a change to a bucket's settings that affects nobody's rights, from cluster version 14 on.
    static var sameAccessMark: EntityTag { EntityTag(high: 0, low: 1) }

    /// Whether the bucket may admit other callers after this change than before.
    package var mayAffectBucketAccess: Bool { kind == .bucketChanged && etag != Self.sameAccessMark }

    /// Whether the change's event takes its sequencer from the revision, as changes to objects do from cluster version 14 on.
    /// It is stored, so that an event that is repeated after an upgrade keeps its sequencer.
    package var isSequencedByRevision: Bool { revision != 0 && revisedLayout == Self.sequencedLayoutVersion }

    /// From the layout version to the end of a long ETag, the longest version id, and three lengths. To write more than is counted traps.
    private static let fixedByteCountMax = 78 + (1 + KeySchema.positionByteCount) + 3 * 2

    /// The room that `append` needs.
    var byteCountMax: Int {
        var count = Self.fixedByteCountMax + bucket.utf8.count + key.count + cause.actor.utf8.count
        if !tags.isEmpty { count += tags.encodedByteCount }
        if let formerRules { count += 2 + formerRules.owner.utf8.count + 4 + formerRules.document.count }
        return count
    }

    package func encode() -> [UInt8] { [UInt8](byteCountMax: byteCountMax) { append(to: &$0) } }

    func append(to bytes: inout OutputSpan<UInt8>) {
        bytes.append(revision != 0 ? revisedLayout : formerRules === nil ? Self.layoutVersion : Self.rulesLayoutVersion)
        if revision != 0 { bytes.appendLittleEndian(revision) }
        bytes.append(kind.rawValue)
        bytes.append(cause.means.rawValue)
        bytes.appendLittleEndian(timestamp)
        bytes.appendLittleEndian(precedingByteCount)
        bytes.appendLittleEndian(bucketID.value)
        bytes.appendLittleEndian(size)
        bytes.appendLittleEndian(etag.high)
        bytes.appendLittleEndian(etag.low)
        bytes.appendLittleEndian(etag.partCount)
        if etag.isLong {
            bytes.append(EntityTag.tailMark)
            etag.appendTail(to: &bytes)
        }
        switch versionID {
        case nil: bytes.append(0)
        case .null?: bytes.append(1)
        case .version(let position)?:
            bytes.append(2)
            bytes.appendLittleEndian(position.index)
            bytes.appendLittleEndian(position.offset)
        }
        bytes.appendString(bucket)
        bytes.appendLittleEndian(UInt16(key.count))
        bytes.append(copying: key.span)
        bytes.appendString(cause.actor)
        if !tags.isEmpty { tags.appendRecord(to: &bytes) }
        guard let formerRules else { return }
        precondition(revision == 0 && tags.isEmpty, "a change to a bucket has neither")
        let document = formerRules.document
        bytes.appendString(formerRules.owner)
        bytes.appendLittleEndian(UInt32(document.count))
        bytes.append(copying: document.span)
    }

    package static func decode(_ bytes: RawSpan) throws(RecordDamage) -> ChangeRecord {
        var reader = RecordReader("ChangeRecord")
        let layout = try reader.readUInt8(bytes)
        let revision = layout == revisedLayoutVersion || layout == sequencedLayoutVersion ? try reader.readUInt64(bytes) : 0
        guard layout == layoutVersion || layout == rulesLayoutVersion || revision != 0 else {
            throw RecordDamage("ChangeRecord", "its layout version is unknown")
        }
        guard let kind = Kind(rawValue: try reader.readUInt8(bytes)),
            let means = ChangeCause.Means(rawValue: try reader.readUInt8(bytes))
        else { throw RecordDamage("ChangeRecord", "its kind is unknown") }
        let timestamp = try reader.readUInt64(bytes)
        let preceding = try reader.readUInt64(bytes)
        let bucketID = BucketID(try reader.readUInt64(bytes))
        let size = try reader.readUInt64(bytes)
        var etag = EntityTag(
            high: try reader.readUInt64(bytes), low: try reader.readUInt64(bytes), partCount: try reader.readUInt16(bytes))
        var code = try reader.readUInt8(bytes)
        if code == EntityTag.tailMark {
            try etag.readTail(&reader, bytes)
            code = try reader.readUInt8(bytes)
        }
        var versionID: ObjectVersionID?
        switch code {
        case 0: break
        case 1: versionID = .null
        case 2:
            versionID = .version(
                CommitPosition(index: try reader.readUInt64(bytes), offset: try reader.readUInt32(bytes)))
        default: throw RecordDamage("ChangeRecord", "its version id is of an unknown kind")
        }
        let bucket = try reader.readString(bytes)
        let key = try reader.readBytes(Int(try reader.readUInt16(bytes)), bytes)
        let actor = try reader.readString(bytes)
        var formerRules: FormerRules?
        if layout == rulesLayoutVersion {
            let owner = try reader.readString(bytes)
            formerRules = FormerRules(owner: owner, document: try reader.readBytes(Int(try reader.readUInt32(bytes)), bytes))
            try reader.expectEnd(bytes)
        }
        let tags: [ResourceTag] = reader.offset < bytes.byteCount ? try .readRecord(&reader, bytes) : []
        try reader.expectEnd(bytes)
        var record = ChangeRecord(
            kind, timestamp: timestamp, precedingByteCount: preceding, cause: ChangeCause(actor: actor, means: means),
            bucket: bucket, bucketID: bucketID, key: key, versionID: versionID, size: size, etag: etag, tags: tags,
            revision: revision, isSequencedByRevision: layout == sequencedLayoutVersion)
        record.formerRules = formerRules
        return record
    }
}

/// The value of "changes": what the change feed still has. Where there is none, changes are not kept.
package struct ChangeHistory: Hashable, Sendable {
    package static let layoutVersion: UInt8 = 1

    /// Another one after the state was replaced by a backup's, or belongs to another cluster: positions mean something else then.
    /// 0: there has been no change yet.
    package private(set) var id: UInt64
    /// All changes since then were kept, whether they still are or not. After a promotion or a restore, `start` may be earlier.
    package private(set) var beginning: CommitPosition
    /// The first change that is kept can stand here.
    package var start: CommitPosition
    /// Of all records up to the last removal, for when none is left to tell.
    var byteCount: UInt64

    /// - Parameter isRestore: the entry at `index` replaces the state. It takes the first position, so that a reader from just before
    ///   it is told so even if neither history has an id.
    init(from index: UInt64, isRestore: Bool = false) {
        self.init(
            id: 0, beginning: CommitPosition(index: index, offset: isRestore ? 1 : 0),
            start: CommitPosition(index: index, offset: 0), byteCount: 0)
    }

    /// - Parameter milliseconds: when the first change is made, UTC.
    mutating func takeID(milliseconds: UInt64) {
        // Equal on all replicas. Two clusters hardly begin in the same millisecond.
        id = milliseconds << 1 | 1
    }

    /// A promotion keeps the changes, but under another id, because a watcher may have seen some that were lost.
    mutating func branch(from index: UInt64, random: UInt64) {
        beginning = CommitPosition(index: index, offset: 0)
        if id != 0 { id &+= (1 + random % 0xFFFF) << 48 }
    }

    /// The part of an id that promotions keep. It suffices for a position that is stored in the state, which cannot be ahead of it.
    package static func root(of id: UInt64) -> UInt64 { id & 0xFFFF_FFFF_FFFF }

    private init(id: UInt64, beginning: CommitPosition, start: CommitPosition, byteCount: UInt64) {
        self.id = id
        self.beginning = beginning
        self.start = start
        self.byteCount = byteCount
    }

    /// When its first change was made, UTC.
    package var firstMilliseconds: UInt64? { id == 0 ? nil : Self.firstMilliseconds(of: id) }

    package static func firstMilliseconds(of id: UInt64) -> UInt64 { root(of: id) >> 1 }

    package func encode() -> [UInt8] {
        var bytes = [Self.layoutVersion]
        bytes.appendLittleEndian(id)
        bytes.appendLittleEndian(beginning.index)
        bytes.appendLittleEndian(beginning.offset)
        bytes.appendLittleEndian(start.index)
        bytes.appendLittleEndian(start.offset)
        bytes.appendLittleEndian(byteCount)
        return bytes
    }

    package static func decode(_ bytes: RawSpan) throws(RecordDamage) -> ChangeHistory {
        var reader = RecordReader("ChangeHistory")
        try reader.readLayoutVersion(layoutVersion, bytes)
        let id = try reader.readUInt64(bytes)
        let beginning = CommitPosition(index: try reader.readUInt64(bytes), offset: try reader.readUInt32(bytes))
        let start = CommitPosition(index: try reader.readUInt64(bytes), offset: try reader.readUInt32(bytes))
        let byteCount = try reader.readUInt64(bytes)
        try reader.expectEnd(bytes)
        return ChangeHistory(id: id, beginning: beginning, start: start, byteCount: byteCount)
    }
}

extension ChangeRecord.Kind {
    /// What operators see.
    package var name: String {
        switch self {
        case .objectCreated: "object-created"
        case .objectDeleted: "object-deleted"
        case .deleteMarkerCreated: "delete-marker-created"
        case .tagsChanged: "tags-changed"
        case .accessControlListChanged: "acl-changed"
        case .metadataChanged: "metadata-changed"
        case .bucketCreated: "bucket-created"
        case .bucketDeleted: "bucket-deleted"
        case .bucketChanged: "bucket-changed"
        }
    }
}
