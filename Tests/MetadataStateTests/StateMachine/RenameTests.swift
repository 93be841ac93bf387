import BodyIdentity
import InMemoryStorage
import KeyValueStore
import MetadataState
import NIOCore
import Testing

@Suite struct RenameTests {
    private static func bucket(_ versioning: BucketVersioning...) throws -> ApplyHarness {
        var harness = try ApplyHarness()
        try harness.make(Sample.createBucket("b"))
        for versioning in versioning { try harness.make(Sample.versioning("b", versioning)) }
        return harness
    }

    private static func rename(
        _ source: String, _ destination: String, if conditions: WriteConditions = WriteConditions(),
        emptying prefix: String = "",
        token: IdempotencyToken? = nil
    ) -> MetadataChange {
        .renameObject(
            RenameObject(
                bucket: Sample.reference("b"), source: Sample.key(source), destination: Sample.key(destination),
                owner: Sample.stranger, conditions: conditions, emptiedPrefix: Array(prefix.utf8), token: token))
    }

    private static let attributes = {
        var attributes = StoredAttributes(contentType: "a/b", tags: [ResourceTag(key: "t", value: "1")])
        attributes.accessControlList = "READ:AllUsers"
        return attributes
    }()

    static let bodies: [(body: VersionBody, stored: [BodyID])] = [
        (Sample.inline("hello"), []), (Sample.inline(""), []), (Sample.stored(1), [Sample.bodyID(1)]),
        (.external(description: ByteBuffer(string: "elsewhere"), length: 1 << 40), []),
    ]

    @Test("An object keeps all but its key, and a bucket without versions has one object as before", arguments: bodies)
    func unversioned(body: VersionBody, stored: [BodyID]) throws {
        var harness = try Self.bucket()
        try harness.make(Sample.put("b", "old", body, attributes: Self.attributes))
        var expected = try #require(try harness.versions(of: "old", in: "b").first).record
        let reply = try harness.make(Self.rename("old", "new"), timestamp: 9_000).putResult
        #expect(reply?.versionID == .null && reply?.etag == expected.etag && reply?.lastModifiedMilliseconds == 1_000)
        #expect(harness.effects.releasedBodies == [])
        #expect(try harness.versions(of: "old", in: "b").isEmpty)
        #expect(try harness.versions(of: "new", in: "b").map(\.record) == [expected])
        #expect(try harness.counters(of: "b") == BucketCounters(objects: 1, versions: 1, bytes: body.byteCount))
        try harness.expectConsistent()

        // And once more, so that what the first renaming left is renamed, too.
        try harness.make(Self.rename("new", "newest"))
        expected = try #require(try harness.versions(of: "newest", in: "b").first).record
        try harness.make(Sample.delete("b", "newest"))
        #expect(harness.effects.releasedBodies == stored)
        try harness.expectConsistent()
    }

    @Test(
        "With versioning the old key keeps its versions under a delete marker; the body goes with the last version that needs it"
    )
    func versioned() throws {
        var harness = try Self.bucket(.enabled)
        let first = try harness.make(Sample.put("b", "old", Sample.stored(1))).putResult?.versionID
        let made = try harness.make(Self.rename("old", "new"), timestamp: 9_000).putResult
        let index = harness.machine.appliedIndex
        #expect(made?.versionID == .version(CommitPosition(index: index, offset: 0)) && made?.lastModifiedMilliseconds == 9_000)
        let marker = ObjectVersionID.version(CommitPosition(index: index, offset: 1))
        let versions = try harness.versions(of: "old", in: "b")
        #expect(versions.map(\.id) == [marker, first])
        #expect(versions[0].record.flags.contains(.isDeleteMarker) && versions[0].record.owner == Sample.stranger)
        #expect(try harness.versions(of: "new", in: "b").map(\.record.owner) == [Sample.owner])
        try harness.expectConsistent()

        try harness.make(Sample.delete("b", "old", first))
        #expect(harness.effects.releasedBodies == [])
        try harness.expectConsistent()
        try harness.make(Sample.delete("b", "new", made?.versionID))
        #expect(harness.effects.releasedBodies == [Sample.bodyID(1)])
        try harness.expectConsistent()
    }

    @Test("A multipart object keeps its parts", arguments: [BucketVersioning.unversioned, .enabled])
    func multipart(versioning: BucketVersioning) throws {
        var harness = versioning == .enabled ? try Self.bucket(.enabled) : try Self.bucket()
        let id = try #require(try harness.make(Sample.createUpload("b", "old")).uploadID)
        let upload = Sample.upload("b", "old", id)
        for number in UInt16(1)...2 {
            try harness.make(Sample.part(upload, number, Sample.stored(UInt64(number), length: 6 << 20)))
        }
        try harness.make(Sample.part(upload, 3, Sample.inline("end")))
        let completed = try harness.make(Sample.complete(upload, [1, 2, 3])).putResult
        let renamed = try harness.make(Self.rename("old", "new")).putResult
        #expect(renamed?.etag == completed?.etag && renamed?.size == 12 << 20 | 3)
        try harness.expectConsistent()
        // A completion that comes again finds the version that it made, if that is still there.
        let again = try harness.attempt(Sample.complete(upload, [1, 2, 3]))
        if versioning == .enabled {
            #expect(try again.get().putResult?.versionID == completed?.versionID)
        } else {
            #expect(throws: EngineError(.noSuchUpload)) { try again.get() }
        }
        for (key, version) in [("new", renamed?.versionID), ("old", completed?.versionID)] where versioning == .enabled {
            try harness.make(Sample.delete("b", key, version))
        }
        if versioning == .unversioned { try harness.make(Sample.delete("b", "new")) }
        #expect(harness.effects.releasedBodies == [Sample.bodyID(1), Sample.bodyID(2)])
        try harness.expectConsistent()
    }

    @Test("An object at the new key is replaced, unless a condition forbids it")
    func replacing() throws {
        var harness = try Self.bucket()
        try harness.make(Sample.put("b", "old", Sample.stored(1)))
        try harness.make(Sample.put("b", "new", Sample.stored(2), etag: EntityTag(high: 5, low: 6)))
        let foreign = WriteConditions(ifMatch: [.tag(EntityTag(high: 1, low: 2))])
        #expect(try harness.refusal(Self.rename("old", "new", if: WriteConditions(ifNoneMatch: [.any]))) == .preconditionFailed)
        #expect(try harness.refusal(Self.rename("old", "new", if: foreign)) == .preconditionFailed)
        // "No such key" would be about the source.
        #expect(try harness.refusal(Self.rename("old", "absent", if: foreign)) == .preconditionFailed)
        #expect(try harness.refusal(Self.rename("absent", "new")) == .noSuchKey)
        #expect(try harness.refusal(Self.rename("old", "old")) == .invalidArgument)
        try harness.make(Self.rename("old", "new", if: WriteConditions(ifMatch: [.tag(EntityTag(high: 5, low: 6))])))
        #expect(harness.effects.releasedBodies == [Sample.bodyID(2)])
        try harness.expectConsistent()
    }

    @Test(
        "A request that comes again changes nothing, as long as its object is the newest; another one with its token is refused"
    )
    func repeated() throws {
        var harness = try Self.bucket(.enabled)
        let token = IdempotencyToken(high: 1, low: 2, parameters: 3)
        try harness.make(Sample.put("b", "old"))
        let first = try harness.make(Self.rename("old", "new", token: token))
        let contents = try harness.contents()
        #expect(try harness.make(Self.rename("old", "new", token: token)) == first)
        #expect(try harness.contents() == contents)
        let other = IdempotencyToken(high: 1, low: 2, parameters: 4)
        #expect(try harness.refusal(Self.rename("old", "new", token: other)) == .idempotencyMismatch)
        try harness.make(Sample.put("b", "new"))
        #expect(try harness.refusal(Self.rename("old", "new", token: token)) == .noSuchKey)
        // The token stays with what it made.
        try harness.make(Self.rename("new", "newer"))
        #expect(try harness.versions(of: "newer", in: "b").map(\.record.token) == [nil])
        try harness.expectConsistent()
    }

    @Test(
        "Those who follow the changes see the new key before the old one goes, wherever the renaming stands in its transaction")
    func changes() throws {
        var harness = try Self.bucket()
        for key in ["a", "b", "c"] { try harness.make(Sample.put("b", key)) }
        let before = try harness.changes().count
        _ = try harness.commit([.transaction([Self.rename("a", "x"), Sample.delete("b", "b"), Self.rename("c", "y")])])
        let changes = try harness.changes().dropFirst(before)
        #expect(changes.map { String(decoding: $0.record.key, as: UTF8.self) } == ["x", "a", "b", "y", "c"])
        #expect(
            changes.map(\.record.kind) == [.objectCreated, .objectDeleted, .objectDeleted, .objectCreated, .objectDeleted])
        #expect(changes.map(\.position.offset) == [0, 1, 2, 3, 4])
        try harness.expectConsistent()
    }

    @Test("A prefix is emptied by all of its objects or by none", arguments: [BucketVersioning.unversioned, .enabled])
    func prefix(versioning: BucketVersioning) throws {
        var harness = versioning == .enabled ? try Self.bucket(.enabled) : try Self.bucket()
        for key in ["a/1", "a/2", "a/3", "a0"] { try harness.make(Sample.put("b", key)) }
        try harness.make(Sample.delete("b", "a/3"))
        let some = try harness.commit([.transaction([Self.rename("a/1", "x/1", emptying: "a/")])])
        #expect(some == [.batch([.failure(.prefixHasOthers)])])
        _ = try harness.commit([.transaction([Self.rename("a/1", "x/1"), Self.rename("a/2", "x/2", emptying: "a/")])])
        let reader = MetadataReader(harness.store.makeSnapshot(), tier: .all)
        let bucket = try #require(try reader.bucket(named: "b"))
        let page = try reader.listObjects(ListObjects(bucket: Sample.reference("b")), in: bucket)
        #expect(page.objects.map(\.key.description) == ["a0", "x/1", "x/2"])
        try harness.expectConsistent()
    }

    @Test("Delete markers without end are not looked through")
    func hiddenKeys() throws {
        var harness = try Self.bucket(.enabled)
        let count = MetadataStateMachine.emptiedKeyCountMax
        for start in stride(from: 0, to: count, by: 1000) {
            _ = try harness.commit([.batchOps((start..<start + 1000).map { Sample.delete("b", "a/\($0)") })])
        }
        try harness.make(Sample.put("b", "a/x"))
        #expect(try harness.refusal(Self.rename("a/x", "x", emptying: "a/")) == .limitExceeded)
    }
}
