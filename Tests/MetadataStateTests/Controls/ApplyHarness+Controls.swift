import InMemoryStorage
import KeyValueStore
import Maintenance
import MetadataState
import Testing

/// These work on the bucket "b".
extension ApplyHarness {
    init(_ versioning: BucketVersioning, then changes: MetadataChange...) throws {
        try self.init()
        try make(Sample.createBucket("b"))
        if versioning != .unversioned { try make(Sample.versioning("b", versioning)) }
        for change in changes { try make(change) }
    }

    var reader: MetadataReader<InMemoryStore.Snapshot> { MetadataReader(store.makeSnapshot(), tier: .all) }

    func bucket() throws -> BucketRecord { try #require(try reader.bucket(named: "b")) }

    func newest(_ key: String = "k") throws -> VersionRecord { try #require(try versions(of: key, in: "b").first).record }

    func ids(_ key: String = "k") throws -> [ObjectVersionID] { try versions(of: key, in: "b").map { $0.id } }

    mutating func begin(_ key: String = "k", _ protection: ObjectProtection? = nil) throws -> MultipartUploadReference {
        let reply = try make(Sample.createUpload(key, protection: protection))
        return Sample.upload("b", key, try #require(reply.uploadID))
    }

    /// Nil: it was applied.
    mutating func code(_ change: MetadataChange, at timestamp: UInt64 = 1_000) throws -> EngineError.Code? {
        if case .failure(let error) = try attempt(change, timestamp: timestamp) { error.code } else { nil }
    }

    func scan(at passed: UInt64) throws -> LifecycleScan? {
        try LifecycleScan.due(in: "b", reader, passed: passed, day: Sample.day)
    }

    /// A whole pass as one step, which is not applied.
    func expiry(at passed: UInt64) throws -> ExpireObjects {
        var scan = try #require(try self.scan(at: passed))
        let found = try scan.step(reader, passed: passed, recordCountMax: .max, costMax: .max)
        return scan.request(found, passed: passed)
    }

    mutating func expire(at passed: UInt64) throws { try make(try expiry(at: passed).change, timestamp: passed) }
}

extension Sample {
    static let bucket = reference("b")
    static let day = LifecycleDay(milliseconds: 1_000)
    static let encryption = ObjectEncryption(kind: .managed, key: WrappedKey(provider: .keyring, name: "n", ciphertext: [7]))
    static let encrypted = ObjectProtection(encryption: encryption)
    static let enableLock = SetBucketLock(bucket: bucket).change

    static func put(_ key: String, body: VersionBody = inline("hello"), protection: ObjectProtection?) -> MetadataChange {
        PutObject(
            bucket: bucket, key: Sample.key(key), body: body, etag: EntityTag(high: 1, low: 2), owner: owner,
            protection: protection
        ).change
    }

    static func createUpload(_ key: String, protection: ObjectProtection?) -> MetadataChange {
        CreateMultipartUpload(
            bucket: bucket, key: Sample.key(key), attributes: StoredAttributes(), owner: owner, protection: protection
        ).change
    }

    static func rename(_ source: String, to destination: String) -> MetadataChange {
        RenameObject(bucket: bucket, source: key(source), destination: key(destination), owner: owner).change
    }

    static func rules(_ rules: LifecycleRule...) -> MetadataChange {
        let bytes = rules.isEmpty ? [] : LifecycleConfiguration(rules: rules).encode()
        return SetBucketDocument(bucket: bucket, kind: .lifecycle, bytes: bytes).change
    }

    static func lock(_ mode: RetentionMode, until: UInt64, hold: LegalHold = .unset) -> ObjectLock {
        ObjectLock(retention: Retention(mode: mode, untilMilliseconds: until), legalHold: hold)
    }
}
