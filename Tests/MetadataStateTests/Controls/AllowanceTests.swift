import KeyValueStore
import MetadataState
import RandomTestKit
import Testing

/// `expectConsistent` weighs everything under each counted quota again.
@Suite struct AllowanceTests {
    private static func allow(_ byteCount: UInt64?) -> MetadataChange {
        SetQuota(.account, Sample.owner.canonicalID, quota: Quota(metadataByteCountMax: byteCount)).change
    }

    private static func document(_ kind: BucketDocumentKind, _ byteCount: Int) -> MetadataChange {
        SetBucketDocument(bucket: Sample.bucket, kind: kind, bytes: [UInt8](repeating: 1, count: byteCount)).change
    }

    @Test("A kind that follows others follows only kinds with a bound of their own")
    func kinds() {
        for kind in RecordKind.allCases {
            guard case .follows(let others) = kind.bound else { continue }
            #expect(!others.isEmpty)
            for case .follows in others.map(\.bound) { Issue.record("\(kind) has no bound") }
        }
        #expect(RecordKind(Array("timetable".utf8), in: KeySchema.system) == nil)
    }

    @Test("A full allowance refuses every kind of growth, but no deletion and no other account")
    func full() throws {
        var harness = try ApplyHarness(coordinating: .unversioned, then: Sample.put("b", "x", Sample.external("1")))
        let (upload, aborted) = (try harness.begin(), try harness.begin())
        let lease = try harness.grant()
        for change in [
            Sample.put("b", "k"), Sample.put("leased", lease: lease), Sample.part(upload, 1, Sample.external("2")),
            Sample.part(aborted, 1, Sample.external("3")), Self.allow(0),
        ] { try harness.make(change) }
        try harness.count()
        for change in [
            Sample.put("b", "new", Sample.inline("")), Sample.put("b", "x", Sample.external("4")), Sample.createBucket("more"),
            Sample.createUpload("b", "k"), Sample.part(upload, 2, Sample.inline("")), Sample.rename("k", to: "longer"),
            Self.document(.cors, 1), Self.document(.lifecycle, 5_000), Sample.put("b", "new", Sample.stored(1)),
        ] { #expect(try harness.refusal(change) == .quotaExceeded, "\(change)") }
        #expect(harness.effects.releasedBodies == [Sample.bodyID(1)] && harness.effects.referencedBodies.isEmpty)
        for change in [
            Sample.put("b", "k"), Self.document(.policy, 20_000), Sample.complete(upload, [1]), .abortMultipartUpload(aborted),
            RevokeLease(lease: lease).change, Sample.delete("b", "k"), Sample.delete("b", "x"), Sample.deleteBucket("b"),
            Sample.createBucket("b", owner: Sample.stranger), Sample.put("b", "k"),
        ] {
            try harness.make(change)
            try harness.expectConsistent("\(change)")
        }
        #expect(try harness.quota().metadata.byteCount > 0, "the queue outlives its bucket")
        let ids = try harness.queue().map(\.id)
        try harness.make(AcknowledgeReleased(bucket: Sample.bucket, ids: ids, account: Sample.owner.canonicalID).change)
        #expect(try harness.quota().metadata.byteCount == 0)
    }

    @Test("Deleting under a full allowance adds one marker for each object", arguments: [BucketVersioning.enabled, .suspended])
    func markers(versioning: BucketVersioning) throws {
        var harness = try ApplyHarness(coordinating: versioning, then: Sample.put("b", "k"), Self.allow(0))
        for key in ["k", "k", "absent"] { try harness.make(Sample.delete("b", key)) }
        #expect(try harness.keys().isEmpty)
        #expect(try harness.counters(of: "b")?.versions == (versioning == .enabled ? 2 : 1))
    }

    @Test("A bucket without a quota can take a description out of the queue of one that has")
    func reuse() throws {
        var harness = try ApplyHarness(
            coordinating: .unversioned, then: SetQuota(.bucket, "b", quota: Quota(objectCountMax: 9)).change,
            Sample.createBucket("free"), Sample.put("b", "k", Sample.external("1")), Sample.delete("b", "k"))
        try harness.count()
        try harness.make(Sample.put("free", "k", Sample.external("1")))
        #expect(try harness.reader.quota(of: harness.bucket())?.metadata.growth == 0)
    }

    @Test("The queue of a bucket of notes is not charged, whether or not the bucket is cached", arguments: [false, true])
    func notes(isCached: Bool) throws {
        let name = BucketControls.notesPrefix + "b"
        var harness = try ApplyHarness(
            coordinating: .unversioned, then: Self.allow(1 << 20), Sample.createBucket(name),
            Sample.put(name, "k", Sample.external("1")))
        try harness.count()
        if !isCached { try harness.reload() }
        try harness.make(Sample.put(name, "k"))
        #expect(try harness.released(from: name) == ["1"])
        #expect(try harness.quota().metadata.growth == 0)
        try harness.expectConsistent()
    }

    @Test("An older quota keeps its bytes until the upgrade, and then has room for what it inherits")
    func upgrade() throws {
        var harness = try ApplyHarness(coordinating: .enabled)
        harness.keepsLastGoodCopy = false
        let quota = Quota(byteCountMax: 100)
        try harness.make(SetQuota(.account, Sample.owner.canonicalID, quota: quota).change)
        _ = try harness.commit((1..<300).map { .change(Sample.createBucket("b\($0)")) })
        #expect(try harness.quota() == QuotaRecord(quota: quota))
        harness.keepsLastGoodCopy = true
        for _ in 0..<2 { try harness.count() }
        #expect(try harness.quota().metadata.byteCount > Allowance.baseByteCount)
        try harness.make(Sample.put("b", "k"))
        try harness.expectConsistent()
    }

    @Test("The census of a removed quota is ignored, and the checker notices a wrong one")
    func wrongCensus() throws {
        var harness = try ApplyHarness(coordinating: .enabled, then: Self.allow(1 << 20))
        var stale = try #require(try harness.census().first)
        for change in [Self.allow(nil), Sample.put("b", "k"), Self.allow(1 << 20), stale.change] { try harness.make(change) }
        #expect(try harness.quota().metadata.inherited == nil)
        stale.epoch = try harness.quota().metadata.epoch
        try harness.make(stale.change)
        #expect(try StateChecker.check(harness.store.makeSnapshot()).problems.contains { $0.contains("metadata") })
    }

    @Test("Request records count against their caller's account until they expire, with a reserve for deletions")
    func requests() throws {
        var harness = try ApplyHarness(coordinating: .unversioned, then: Sample.put("b", "k"), Self.allow(64))
        func attempt(_ id: UInt64, _ owner: Owner = Sample.owner) -> RequestAttempt {
            RequestAttempt(IdempotencyToken(high: 1, low: id, parameters: 0), number: 0, account: owner.canonicalID)
        }
        let (put, delete) = (Sample.put("b", "k"), Sample.delete("b", "absent"))
        let steps: [(RequestAttempt, MetadataChange, EngineError.Code?)] = [
            (attempt(1), put, nil), (attempt(2), put, nil), (attempt(3), put, .quotaExceeded),
            (attempt(1), put, .repeatedRequest), (attempt(4, Sample.stranger), put, nil), (attempt(5), delete, nil),
            (attempt(6), delete, nil), (attempt(7), delete, .quotaExceeded),
        ]
        for (request, change, expected) in steps {
            harness.cause = ChangeCause(actor: "someone")
            harness.cause?.request = request
            #expect(try harness.code(change) == expected, "request \(request.token.low)")
            var operation = MetadataOperation(opID: 1, timestamp: 2, change: change)
            operation.cause = harness.cause
            let bytes = operation.encoded
            let decoded = try MetadataOperation(decoding: bytes.span)
            #expect(decoded.cause?.request == request)
        }
        harness.cause = nil
        #expect(try harness.refusal(FenceRequest(attempt: attempt(8)).change) == .quotaExceeded)
        try harness.make(FenceRequest(attempt: attempt(1)).change)
        try harness.expectConsistent()
        try harness.make(ForgetRequests(requests: steps.map { $0.0 }).change, timestamp: 1_000_000)
        #expect(try harness.reader.requestWeight(of: Sample.owner.canonicalID) == 32)
        try harness.expectConsistent()
    }

    @Test("Under random writes and late censuses the use is exact, and batching changes nothing", arguments: UInt64(1)...4)
    func random(seed: UInt64) throws {
        var (generator, model, harness) = (ChangeGenerator(seed: seed), MetadataModel(), try ApplyHarness())
        harness.coordinates = true
        var payloads: [MetadataOperation.Payload] = []
        var late: [CountMetadata] = []
        for index: UInt64 in 1...400 {
            var payload = generator.payload(model)
            if generator.random.chance(1, in: 12) {
                let name = generator.random.pick(ChangeGenerator.buckets + ChangeGenerator.owners.map(\.canonicalID))
                let quota = Quota(metadataByteCountMax: generator.random.pick([nil, 34_000, UInt64.max, UInt64.max]))
                payload = .change(
                    SetQuota(ChangeGenerator.buckets.contains(name) ? .bucket : .account, name, quota: quota).change)
            } else if generator.random.chance(1, in: 6) {
                if let result = late.popLast() { payload = .change(result.change) } else { late = try harness.census() }
            }
            payloads.append(payload)
            if case .change(.success)? = try harness.commit([payload]).first, case .change(let change) = payload {
                _ = model.make(change, at: CommitPosition(index: index, offset: 0), timestamp: 1_000)
            }
            guard index.isMultiple(of: 10) else { continue }
            try harness.expectConsistent("seed \(seed), index \(index)")
            try harness.reload()
        }
        var other = try ApplyHarness()
        other.coordinates = true
        _ = try other.commit(payloads)
        #expect(other.machine.digest == harness.machine.digest, "seed \(seed)")
    }
}

extension ApplyHarness {
    fileprivate func quota() throws -> QuotaRecord { try #require(try reader.accountQuotas().first).record }

    fileprivate func census() throws -> [CountMetadata] {
        let snapshot = store.makeSnapshot()
        var results: [CountMetadata] = []
        for var census in try MetadataCensus.all(in: snapshot, counted: false) {
            while !census.isDone { try census.step(snapshot, countMax: 2) }
            results.append(census.result)
        }
        return results
    }

    fileprivate mutating func count() throws { for result in try census() { try make(result.change) } }
}
