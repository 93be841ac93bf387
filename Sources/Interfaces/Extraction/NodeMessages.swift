import Foundation
import KeyValueStore
import MetadataState

/// What `rustfs-admin` asks of a node during an extraction. Records travel in their stored form.
enum NodeStep: Codable, Sendable {
    /// Answered with nothing.
    case greet
    /// Answered with a `PreparedBucket`.
    case prepare(BucketRequest)
    /// Answered with a `TargetKey` for each of the first keys.
    case look(LookRequest)
    /// Answered with nothing, or refused.
    case checkRoom(RoomRequest)
    /// An `ObjectEncryption`. Answered with a `KeyReply`.
    case tryKey(Data)
    /// Followed by the version's stored bytes. Answered with a `WriteReply`.
    case write(VersionRequest)
    /// Answered with the bytes and their CRC32C.
    case readOutside(OutsideRequest)
}

struct SavedSettings: Codable, Sendable {
    var name: String
    var record: Data
    var documents: Data?
    var tags: Data?
    var quota: Data?
    var place: Data?

    init(of bucket: BucketRecord, named name: String, in reader: MetadataReader<RocksDBSnapshot>) throws(MetadataReadError) {
        (self.name, record) = (name, Data(bucket.encode()))
        documents = bucket.documents == nil ? nil : Data(try reader.documents(of: bucket).encode())
        let all = try reader.tags(of: bucket)
        tags = all.isEmpty ? nil : Data(BucketTagsRecord(tags: all).encode())
        quota = try reader.quota(of: bucket).map { Data($0.encode()) }
        place = try reader.placement(of: bucket)?.place.map { Data($0.encode()) }
    }
}

struct BucketRequest: Codable, Sendable {
    var name: String
    /// An account's name or canonical id. Nil: the owner in the backup.
    var owner: String?
    var saved: SavedSettings
    var needsVersioning: Bool
    var performs: Bool
}

struct PreparedBucket: Codable, Sendable {
    /// The canonical id.
    var owner: String
    /// It has the name and the owner of the bucket in the backup, so objects keep their owners and ACLs.
    var keepsAccess: Bool
    var blocksPublicGrants = false
    var remarks: [String] = []
}

struct LookRequest: Codable, Sendable {
    static let keyCountMax = 250

    var bucket: String
    var keys: [Data]
    var allVersions: Bool
}

struct RoomRequest: Codable, Sendable {
    var bucket: String
    var key: Data
    var byteCount: UInt64
}

struct KeyReply: Codable, Sendable {
    var opens: Bool
    var wrappingProblem: String?
}

struct VersionRequest: Codable, Sendable {
    var bucket: String
    var owner: String
    var keepsAccess: Bool
    var key: Data
    /// That the current object must have, or 0 if there must be none.
    var revision: UInt64
    /// Nil for a delete marker.
    var record: Data?
    var manifest: Data?
    /// If the node cannot unwrap the one in the record.
    var dataKey: Data?
}

struct WriteReply: Codable, Sendable {
    /// For the next write. Nil: the condition has failed.
    var revision: UInt64?
}

struct OutsideRequest: Codable, Sendable {
    static let byteCountMax = 1 << 20

    /// An `OutsideCopy`.
    var copy: Data
    var length: UInt64
    var offset: UInt64
    var byteCount: Int
}

extension Data {
    /// The stored record in these bytes.
    func decoded<Record>(_ decode: (RawSpan) throws(RecordDamage) -> Record) throws -> Record {
        let bytes = [UInt8](self)
        do { return try unsafe decode(bytes.span.bytes) } catch { throw MalformedExtraction("\(error)") }
    }
}

/// A request that `rustfs-admin` would not send, or that was damaged on its way.
package struct MalformedExtraction: Error, CustomStringConvertible {
    package let description: String

    init(_ description: String) { self.description = description }
}
