import MetadataState
import NIOCore
import Testing

/// These work on the bucket "b".
extension ApplyHarness {
    init(coordinating versioning: BucketVersioning, then changes: MetadataChange...) throws {
        try self.init(versioning)
        coordinates = true
        for change in [CountExternalBodies().change] + changes { try make(change) }
    }

    mutating func write<Request: WriteRequest>(_ request: Request) throws -> Request.Reply {
        Request.unwrap(try make(request.change))
    }

    /// Nil: it was applied.
    mutating func error(_ change: MetadataChange) throws -> EngineError? {
        if case .failure(let error) = try attempt(change) { error } else { nil }
    }

    mutating func transact(_ changes: [MetadataChange]) throws -> [Result<MetadataReply, EngineError>] {
        try commit([.transaction(changes)])[0].results
    }

    mutating func grant() throws -> LeaseReference {
        LeaseReference(try write(Sample.grant), account: Sample.grant.account, holder: Sample.grant.holder)
    }

    func object(_ key: String = "k", _ id: ObjectVersionID? = nil) throws -> SmallObject {
        try reader.smallObject(reader.version(of: Sample.key(key), id: id, in: bucket()), in: bucket())
    }

    func list(_ detail: ListObjects.Detail = .none) throws -> ListObjectsPage {
        var request = ListObjects(bucket: Sample.bucket)
        request.detail = detail
        return try reader.listObjects(request, in: bucket())
    }

    func keys() throws -> [String] { try list().objects.map(\.key.description) }

    func queue(of bucket: String = "b", _ owner: Owner = Sample.owner) throws -> [ReleasedBody] {
        try reader.releasedBodies(of: bucket, account: owner.canonicalID, after: 0, countMax: 1000).bodies
    }

    func released(from bucket: String = "b", _ owner: Owner = Sample.owner) throws -> [String] {
        try queue(of: bucket, owner).map { String(decoding: $0.description, as: UTF8.self) }
    }
}

extension Sample {
    static let grant = GrantLease(account: "a", holder: "h", ttlMilliseconds: 5_000)
    static let refused = deleteBucket("absent")

    /// Large enough for any part.
    static func external(_ description: String) -> VersionBody {
        .external(description: ByteBuffer(string: description), length: 5 << 20)
    }

    static func put(_ key: String, lease: LeaseReference?, _ body: VersionBody = inline("hello")) -> MetadataChange {
        put("b", key, body, conditions: WriteConditions(lease: lease))
    }

    static func read(_ key: String, withBody: Bool = true) -> ReadObject {
        ReadObject(bucket: bucket, key: Sample.key(key), withBody: withBody)
    }
}

extension Result<MetadataReply, EngineError> {
    var code: EngineError.Code? { if case .failure(let error) = self { error.code } else { nil } }
}
