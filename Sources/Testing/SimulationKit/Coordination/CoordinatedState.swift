import InMemoryStorage
import KeyValueStore
import MetadataState

typealias SimulatedReader = MetadataReader<InMemorySnapshot>

/// The leases, and everything in the buckets that have leased objects and external bodies.
///
/// Each description goes with one size, so the size identifies an external body.
struct CoordinatedState {
    static let owner = Owner(canonicalID: "coordinator", displayName: "")
    /// Has no versioning, and holds the lock.
    static let flatBucket = "flat"
    static let layeredBucket = "layered"
    static let names = [flatBucket, layeredBucket]
    static let lockPrefix = "lock/"
    /// Holders of the lock write their token into its entity tag.
    static let guardedKey = "guarded"

    var buckets: [ControlledState.Bucket] = []
    /// The current objects, by bucket + "/" + key.
    var objects: [String: VersionRecord] = [:]
    var leases: [UInt64] = []
    /// For each lease of a user, whether that user still exists.
    var hasUser: [UInt64: Bool] = [:]
    var referenced: Set<UInt64> = []
    var released: [ReleasedBody] = []
    /// Nil below cluster version 11.
    var coordination: CoordinationState?

    var guardedToken: UInt64 { objects["\(Self.flatBucket)/\(Self.guardedKey)"]?.etag.low ?? 0 }
}

extension CoordinatedState {
    init(_ reader: SimulatedReader) throws(MetadataReadError) {
        coordination = try reader.coordination()
        for (id, lease) in try reader.leases(after: 0, countMax: .max) {
            leases.append(id)
            if lease.user.isEmpty { continue }
            hasUser[id] = try reader.record(KeySchema.access(lease.user), in: KeySchema.system, AccessRecord.decode) != nil
        }
        for name in Self.names {
            guard let record = try reader.bucket(named: name) else { continue }
            let bucket = try ControlledState.read(name, record, reader)
            buckets.append(bucket)
            for (key, versions) in bucket.versions {
                if !versions[0].isMarker { objects["\(name)/\(key)"] = versions[0].record }
                for version in versions where version.record.size > 0 { referenced.insert(version.record.size) }
            }
            referenced.formUnion(bucket.uploads.flatMap(\.parts).map(\.record.size))
            released += try reader.releasedBodies(of: name, account: Self.owner.canonicalID, after: 0, countMax: .max).bodies
        }
    }
}
