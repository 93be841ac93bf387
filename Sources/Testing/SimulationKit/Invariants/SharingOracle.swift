import BodyIdentity
import InMemoryStorage
import KeyValueStore
import MetadataState
import Raft

/// Invariant 68. The other invariants keep the files and outside copies of every body that has a reference. This one shows that a
/// shared body has a reference for as long as any version or part uses it, without relying on the reference's count,
/// and that it is not moved while several buckets use it.
struct SharingOracle {
    /// Each costs a read for every entry. Older ones are left to the check of the healed state.
    private static let watchedCountMax = 16

    private var watched: [BodyID] = []
    /// Those of `watched` that were queued to move as a whole after the previous entry.
    private var moving: Set<BodyID> = []

    /// The bodies that a copy in the entry must get if it succeeds. Nil: the entry has none.
    static func sourceBodies(of entry: Entry, before snapshot: InMemorySnapshot) throws(InvariantViolation) -> [BodyID]? {
        let source: SharedSource
        switch entry.changes.first {
        case .shareObject(let request)?: source = request.source
        case .sharePart(let request)?: source = request.source
        default: return nil
        }
        let reader = MetadataReader(snapshot, tier: .all)
        guard let bucket = try? reader.bucket(named: source.bucket),
            let version = try? reader.version(of: source.key, id: source.versionID, in: bucket),
            version.revision == source.revision
        else { return [] }
        // The source may have got a body of its own since, with the same bytes.
        if case .sharePart(let request)? = entry.changes.first { return [request.body.id] }
        do { return try bodies(of: version.record, at: version.storeKey, reader) } catch { throw unreadable(error) }
    }

    /// - Parameter expected: the `sourceBodies` of an entry whose copy has succeeded.
    mutating func applied(
        _ entry: Entry, expected: [BodyID]?, _ snapshot: InMemorySnapshot, _ tally: InvariantTally
    ) throws(InvariantViolation) {
        let reader = MetadataReader(snapshot, tier: .all)
        var made: [BodyID] = []
        var (released, harmed): ([BodyID], [BodyID]) = ([], [])
        var dragged: [BodyID] = []
        do throws(MetadataReadError) {
            if let expected, let change = entry.changes.first {
                made = try Self.bodies(madeBy: change, reader)
                watched = Array((watched.filter { !expected.contains($0) } + expected).suffix(Self.watchedCountMax))
            }
            for id in watched where try reader.bodyReference(id) == nil { released.append(id) }
            if !released.isEmpty { harmed = try Set(Self.bucketsByBody(reader).keys).intersection(released).sorted() }
            var queued: Set<BodyID> = []
            for id in watched where try reader.move(of: id) != nil { queued.insert(id) }
            if !queued.isSubset(of: moving) {
                let buckets = try Self.bucketsByBody(reader)
                dragged = queued.filter { buckets[$0, default: []].count > 1 }.sorted()
            }
            moving = queued
        } catch { throw Self.unreadable(error) }
        if let expected {
            try tally.ensure(
                .copiesKeepBodies, !expected.isEmpty && made == expected,
                "the copy at \(entry.index) has the bodies \(made), and its source \(expected)")
        }
        if !moving.isEmpty {
            try tally.ensure(.copiesKeepBodies, dragged.isEmpty, "entry \(entry.index) moves \(dragged) for several buckets")
        }
        guard !released.isEmpty else { return }
        watched.removeAll { released.contains($0) }
        try tally.ensure(.copiesKeepBodies, harmed.isEmpty, "entry \(entry.index) releases \(harmed), which are in use")
    }

    static func bodies(
        of record: VersionRecord, at key: [UInt8], _ reader: SimulatedReader
    ) throws(MetadataReadError) -> [BodyID] {
        if let id = record.bodyID { return [id] }
        guard record.flags.contains(.hasManifest) else { return [] }
        return try reader.manifest(at: key)?.parts.flatMap { bodies(of: $0.record) } ?? []
    }

    private static func bodies(of part: PartRecord) -> [BodyID] { if case .stored(let id) = part.location { [id] } else { [] } }

    private static func bodies(madeBy change: MetadataChange, _ reader: SimulatedReader) throws(MetadataReadError) -> [BodyID] {
        if case .sharePart(let request) = change {
            let key = KeySchema.part(request.upload.uploadID, request.number)
            return try reader.record(key, in: KeySchema.parts, PartRecord.decode).map { bodies(of: $0) } ?? []
        }
        guard case .shareObject(let request) = change, let bucket = try reader.bucket(named: request.bucket.name),
            let version = try reader.newest(of: request.key, in: bucket)
        else { return [] }
        return try bodies(of: version.record, at: version.storeKey, reader)
    }

    /// Every body in use, with the buckets of its versions.
    private static func bucketsByBody(_ reader: SimulatedReader) throws(MetadataReadError) -> [BodyID: Set<[UInt8]>] {
        var used: [BodyID: Set<[UInt8]>] = [:]
        var versions = try reader.cursor(in: KeySchema.objects, from: [], to: [0xFF])
        while versions.isValid {
            let key = versions.copiedKey
            for id in try bodies(of: versions.decodeValue(VersionRecord.decode), at: key, reader) {
                used[id, default: []].insert(Array(key.prefix(KeySchema.bucketIDByteCount)))
            }
            try versions.step()
        }
        var parts = try reader.cursor(in: KeySchema.parts, from: [], to: [0xFF])
        while parts.isValid {
            for id in bodies(of: try parts.decodeValue(PartRecord.decode)) where used[id] == nil { used[id] = [] }
            try parts.step()
        }
        return used
    }

    private static func unreadable(_ error: MetadataReadError) -> InvariantViolation {
        InvariantViolation(.noInternalError, "the reference state cannot be read: \(error)")
    }
}
