import MetadataState
import Testing

/// `CoordinationRunTests` covers overwrites, deletions, renames and the census.
@Suite struct ExternalBodyTests {
    @Test("Lifecycle releases objects, noncurrent versions and parts", arguments: [BucketVersioning.unversioned, .enabled])
    func lifecycle(versioning: BucketVersioning) throws {
        let rules = Sample.rules(LifecycleRule(id: "r", expirationDays: 1, noncurrentDays: 1, abortUploadDays: 1))
        var harness = try ApplyHarness(coordinating: versioning, then: rules, Sample.put("b", "k", Sample.external("object")))
        let upload = try harness.begin()
        try harness.make(Sample.part(upload, 1, Sample.external("part")))
        try harness.expire(at: 9_000)
        try harness.expire(at: 19_000)
        #expect(try harness.released().sorted() == ["object", "part"])
        #expect(try harness.queue().allSatisfy { $0.key == Array("k".utf8) && $0.size == 5 << 20 })
        try harness.expectConsistent()
    }

    @Test("The buckets of an account share a description, and accounts do not")
    func sharing() throws {
        var harness = try ApplyHarness(
            coordinating: .unversioned, then: Sample.createBucket("c"), Sample.createBucket("d", owner: Sample.stranger))
        for bucket in ["b", "c", "d"] { try harness.make(Sample.put(bucket, "k", Sample.external("x"))) }
        for bucket in ["d", "b", "c"] { try harness.make(Sample.delete(bucket, "k")) }
        #expect(try harness.released() == [] && harness.released(from: "c") == ["x"])
        try harness.make(Sample.put("b", "k", Sample.external("x")))
        #expect(try harness.released(from: "c") == [] && harness.released(from: "d", Sample.stranger) == ["x"])
        try harness.expectConsistent()
    }

    @Test("An acknowledgement counts once, and not for a later release of the same description")
    func acknowledging() throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        for name in ["x", "y", "z"] { try harness.make(Sample.put("b", "k", Sample.external(name))) }
        let ids = try harness.queue().map(\.id)
        let page = try harness.reader.releasedBodies(of: "b", account: "owner-id", after: ids[0], countMax: 1)
        #expect(page.bodies.map(\.id) == [ids[1]] && page.queueLength == 2)
        for name in ["y", "z"] { try harness.make(Sample.put("b", "k", Sample.external(name))) }
        let request = AcknowledgeReleased(bucket: Sample.bucket, ids: ids + ids + [0, .max])
        #expect(try harness.write(request) == 1)
        #expect(try harness.write(request) == 0)
        #expect(try harness.released() == ["y"])
        #expect(
            try harness.refusal(AcknowledgeReleased(bucket: Sample.bucket, ids: Array(0...1000)).change) == .invalidArgument)
        try harness.expectConsistent()
    }

    @Test("A queue outlives its bucket, and does not pass to the next owner of the name")
    func deletedBucket() throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        let upload = try harness.begin()
        try harness.make(Sample.part(upload, 1, Sample.external("x")))
        try harness.make(Sample.deleteBucket("b"))
        try harness.make(Sample.createBucket("b", owner: Sample.stranger))
        #expect(try harness.released() == ["x"] && harness.released(from: "b", Sample.stranger) == [])
        let ids = try harness.queue().map(\.id)
        #expect(try harness.write(AcknowledgeReleased(bucket: Sample.bucket, ids: ids)) == 0)
        #expect(try harness.write(AcknowledgeReleased(bucket: Sample.bucket, ids: ids, account: "owner-id")) == 1)
        #expect(try harness.reader.releaseQueues() == [])
        try harness.expectConsistent()
    }

    @Test("External parts become an external object, which is never encrypted and has no other parts")
    func parts() throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        let upload = try harness.begin("k", Sample.encrypted)
        for number: UInt16 in 1...3 { try harness.make(Sample.part(upload, number, Sample.external("\(number)"))) }
        try harness.make(Sample.part(upload, 4, Sample.stored(1)))
        #expect(try harness.refusal(Sample.complete(upload, [1, 4])) == .invalidArgument)
        try harness.make(Sample.complete(upload, [1, 3]))
        let object = try harness.object()
        #expect(object.info.size == 10 << 20 && !object.info.isEncrypted)
        #expect(try object.info.partDescriptions(in: object.bytes) == [[0x31], [0x33]])
        #expect(try harness.write(Sample.read("k")).map(SmallObject.init) == object)
        #expect(try harness.released() == ["2"])
        try harness.expectConsistent()
    }

    @Test("The descriptions of an object's parts are bounded")
    func longDescriptions() throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        let (upload, body) = (try harness.begin(), Sample.external(String(repeating: "x", count: 64 << 10)))
        for number: UInt16 in 1...32 { try harness.make(Sample.part(upload, number, body)) }
        #expect(try harness.code(Sample.complete(upload, Array(1...32))) == .limitExceeded)
    }
}
