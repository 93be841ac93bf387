import InMemoryStorage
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

    @Test("A bucket of notes takes nothing else and is not charged, whether or not it is cached", arguments: [false, true])
    func notes(isCached: Bool) throws {
        let name = BucketControls.notesPrefix + "b"
        var harness = try ApplyHarness(
            coordinating: .unversioned, then: Sample.createBucket(name), Sample.put(name, "k", Sample.external("1")),
            Self.allow(1 << 20))
        try harness.count()
        if !isCached { try harness.reload() }
        func put(_ body: VersionBody, high: UInt64) -> MetadataChange {
            PutObject(
                bucket: Sample.reference(name), key: Sample.key("k"), body: body, etag: EntityTag(high: high, low: 0),
                owner: Sample.owner
            ).change
        }
        for change in [
            put(Sample.inline(""), high: 1), put(Sample.external("2"), high: 0), Sample.createUpload(name, "k"),
            Sample.versioning(name, .enabled),
        ] { #expect(try harness.refusal(change) == .quotaExceeded, "\(change)") }
        try harness.make(put(Sample.inline(""), high: 0))
        try harness.make(Sample.delete(name, "k"))
        #expect(try harness.released(from: name) == ["1"])
        #expect(try harness.quota().metadata.growth == 0)
        try harness.expectConsistent()
    }

    @Test("An older quota keeps its bytes until the upgrade, and then has room for what it inherits")
    func upgrade() throws {
        var harness = try ApplyHarness(coordinating: .enabled)
        harness.isAtVersion14 = false
        let quota = Quota(byteCountMax: 100)
        try harness.make(SetQuota(.account, Sample.owner.canonicalID, quota: quota).change)
        _ = try harness.commit((1..<300).map { .change(Sample.createBucket("b\($0)")) })
        #expect(try harness.quota() == QuotaRecord(quota: quota))
        harness.isAtVersion14 = true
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

    @Test("A user who fills its share of request records blocks no other user, no deletion and no ordinary write")
    func requests() throws {
        var harness = try ApplyHarness(coordinating: .unversioned, then: Sample.put("b", "k"), Self.allow(0))
        func attempt(_ id: UInt64, _ number: UInt64, by user: String) -> RequestAttempt {
            RequestAttempt(
                IdempotencyToken(high: 1, low: id, parameters: 0), number: number, account: Sample.owner.canonicalID, user: user
            )
        }
        let reader = String(repeating: "r", count: 500)
        let flood: [RequestAttempt] = (10..<4010).map { attempt($0, 1, by: reader) }
        _ = try harness.commit(flood.map { .change(FenceRequest(attempt: $0).change) })
        #expect(try harness.reader.requestUse(of: Sample.owner.canonicalID).lasting / 1024 == 2048)
        let (put, delete) = (Sample.put("b", "k"), Sample.delete("b", "absent"))
        let steps: [(RequestAttempt, MetadataChange, EngineError.Code?)] = [
            (attempt(1, 0, by: reader), put, nil), (attempt(2, 0, by: reader), delete, nil),
            (attempt(3, 1, by: reader), delete, .quotaExceeded), (attempt(1, 1, by: reader), put, .quotaExceeded),
            (attempt(10, 2, by: reader), delete, nil), (attempt(4, 1, by: "other"), delete, nil),
            (attempt(5, 0, by: ""), put, nil), (attempt(5, 1, by: ""), put, .repeatedRequest),
        ]
        for (request, change, expected) in steps {
            var code = request.number > 0 ? try harness.code(FenceRequest(attempt: request).change) : nil
            harness.cause = ChangeCause(actor: "someone")
            harness.cause?.request = request
            if code == nil { code = try harness.code(change) }
            #expect(code == expected, "request \(request.token.low)")
            var operation = MetadataOperation(opID: 1, timestamp: 2, change: change)
            operation.cause = harness.cause
            harness.cause = nil
            let bytes = operation.encoded
            let decoded = try MetadataOperation(decoding: bytes.span)
            #expect(decoded.cause?.request == request)
        }
        try harness.expectConsistent()
        try harness.make(ForgetRequests(requests: flood + steps.map { $0.0 }).change, timestamp: 1 << 40)
        #expect(try harness.reader.requestUse(of: Sample.owner.canonicalID) == RequestUse())
        try harness.expectConsistent()
    }

    @Test("Recent request records have room for a full rate of writes, and deletions pass even beyond that")
    func recentRequests() throws {
        var harness = try ApplyHarness(coordinating: .unversioned, then: Sample.put("b", "k"), Self.allow(0))
        let (account, limit) = (Sample.owner.canonicalID, RequestUse.limit(under: try harness.quota()))
        func code(_ id: UInt64, _ change: MetadataChange, by user: String) throws -> EngineError.Code? {
            harness.cause = ChangeCause(actor: "someone")
            harness.cause?.request = RequestAttempt(
                IdempotencyToken(high: 1, low: id, parameters: 0), number: 0, account: account, user: user)
            return try harness.code(change)
        }
        #expect(try code(1, Sample.put("b", "k"), by: "busy") == nil)
        let size = try harness.reader.requestUse(of: account).recent
        #expect(size > 0 && size * 9_600_000 < limit.recent, "20,000 a second for eight minutes")
        try harness.plant(limit.encode(), at: KeySchema.requestUse(of: account))
        try harness.plant(limit.encode(), at: KeySchema.requestUse(of: account, user: "busy"))
        #expect(try code(2, Sample.put("b", "k"), by: "busy") == .quotaExceeded)
        #expect(try code(3, Sample.put("b", "k"), by: "other") == nil)
        #expect(try code(4, Sample.delete("b", "k"), by: "busy") == nil)
    }

    @Test("An account's new buckets are limited even without a quota, until an operator allows more")
    func buckets() throws {
        var harness = try ApplyHarness(coordinating: .unversioned, then: Sample.createBucket("older"))
        harness.cause = ChangeCause(actor: "client")
        for change in [
            Sample.createBucket("one"), Sample.createBucket("two"), Sample.deleteBucket("older"), Sample.deleteBucket("one"),
        ] {
            try harness.make(change)
            try harness.expectConsistent("\(change)")
        }
        let full = BucketCount(firstID: 1, count: BucketCount.limit(under: nil))
        try harness.plant(full.encode(), at: KeySchema.bucketCount(of: Sample.owner.canonicalID))
        #expect(try StateChecker.check(harness.store.makeSnapshot()).problems.contains { $0.contains("their buckets") })
        #expect(try harness.code(Sample.createBucket("more")) == .quotaExceeded)
        harness.cause = ChangeCause(actor: "(bootstrap)")
        for change in [Sample.createBucket("declared"), Sample.deleteBucket("declared")] { try harness.make(change) }
        harness.cause = ChangeCause(actor: "client")
        for change in [
            Sample.createBucket("theirs", owner: Sample.stranger), Sample.deleteBucket("two"), Sample.createBucket("instead"),
            Self.allow(4 << 30), Sample.createBucket("more"),
        ] { try harness.make(change) }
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

    /// Stands in for more writes than a test has time for.
    fileprivate func plant(_ value: [UInt8], at key: [UInt8]) throws {
        let transaction = store.makeTransaction()
        transaction.put(value, for: key, in: KeySchema.system)
        try store.commit(transaction, durability: .synced)
    }

    fileprivate func census() throws -> [CountMetadata] {
        let snapshot = store.makeSnapshot()
        var results: [CountMetadata] = []
        for var census in try MetadataCensus.all(in: snapshot, counted: false) {
            while !census.isDone { try census.step(snapshot, countMax: 2) }
            results.append(census.result)
        }
        return results
    }

    mutating func count() throws { for result in try census() { try make(result.change) } }
}
