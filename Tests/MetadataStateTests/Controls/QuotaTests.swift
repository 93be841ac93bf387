import BodyIdentity
import InMemoryStorage
import KeyValueStore
import MetadataState
import RandomTestKit
import Testing

/// `expectConsistent` recounts the usage of every quota.
@Suite struct QuotaTests {
    private func quota(bytes: UInt64? = nil, objects: UInt64? = nil) -> MetadataChange {
        SetQuota(.bucket, "b", quota: Quota(byteCountMax: bytes, objectCountMax: objects)).change
    }

    @Test(
        "A full bucket accepts only what replaces as much as it adds",
        arguments: [BucketVersioning.unversioned, .enabled, .suspended])
    func full(versioning: BucketVersioning) throws {
        var harness = try ApplyHarness(versioning, then: quota(bytes: 5), Sample.put("b", "k"))
        let replacing: EngineError.Code? = versioning == .enabled ? .quotaExceeded : nil
        let puts: [(String, String, EngineError.Code?)] = [
            ("new", "x", .quotaExceeded), ("k", "longer", .quotaExceeded), ("k", "equal", replacing),
        ]
        for (key, text, expected) in puts {
            let check = CheckRoom(bucket: Sample.bucket, key: Sample.key(key), byteCount: UInt64(text.count))
            let hasRoom = (try? harness.reader.checkRoom(check, in: harness.bucket())) != nil
            #expect(hasRoom == (expected == nil))
            #expect(try harness.code(Sample.put("b", key, Sample.inline(text))) == expected)
        }
        #expect(try harness.code(Sample.rename("k", to: "new")) == replacing)
        try harness.expectConsistent()
    }

    @Test("The notes of read-through do not count against their owner", arguments: [false, true])
    func notes(areOlder: Bool) throws {
        var harness = try ApplyHarness(.unversioned)
        let (owner, name) = (try harness.bucket().owner, BucketControls.notesPrefix + "b")
        let changes = [
            CreateBucket(name: name, owner: owner, location: "").change,
            SetQuota(.account, owner.canonicalID, quota: Quota(objectCountMax: 0)).change,
        ]
        for change in areOlder ? changes : changes.reversed() { try harness.make(change) }
        #expect(try harness.code(Sample.put(name, "k")) == nil)
        #expect(try harness.code(Sample.put("b", "k")) == .quotaExceeded)
        try harness.expectConsistent()
    }

    @Test("Unfinished uploads count, and a quota below the usage still allows completions and deletions")
    func uploads() throws {
        var harness = try ApplyHarness(.unversioned)
        let upload = try harness.begin()
        try harness.make(Sample.part(upload, 1, Sample.inline("abc")))
        try harness.make(quota(bytes: 4, objects: 1))
        for change in [
            Sample.createUpload("b", "new"), Sample.put("b", "new", Sample.inline("")),
            Sample.part(upload, 2, Sample.stored(1, length: 2)),
        ] { #expect(try harness.refusal(change) == .quotaExceeded) }
        #expect(harness.effects.releasedBodies == [Sample.bodyID(1)])
        for change in [
            Sample.part(upload, 1, Sample.inline("abcd")), quota(bytes: 0, objects: 0), Sample.complete(upload, [1]),
            Sample.delete("b", "k"), quota(), Sample.put("b", "k"),
        ] {
            try harness.make(change)
            try harness.expectConsistent()
        }
    }

    @Test("An account's quota covers its old and new buckets, and no others")
    func account() throws {
        var harness = try ApplyHarness(
            .unversioned, then: Sample.put("b", "k"),
            Sample.createBucket("foreign", owner: Owner(canonicalID: "K", displayName: "")),
            SetQuota(.account, Sample.owner.canonicalID, quota: Quota(objectCountMax: 2)).change,
            Sample.createBucket("new"), Sample.put("new", "k"))
        for name in ["b", "new"] { #expect(try harness.refusal(Sample.put(name, "more")) == .quotaExceeded) }
        // Swift's strings take the Kelvin sign for a K.
        try harness.make(SetQuota(.account, "\u{212A}", quota: Quota(objectCountMax: 0)).change)
        try harness.make(Sample.put("foreign", "k"))
        #expect(try harness.refusal(SetQuota(.bucket, "missing", quota: Quota()).change) == .noSuchBucket)
        try harness.expectConsistent()
    }

    @Test("Lost bodies free their room, and the checker notices a wrong usage")
    func loss() throws {
        var harness = try ApplyHarness(
            .enabled, then: quota(objects: 9), Sample.put("k", body: Sample.stored(1), protection: Sample.encrypted))
        let upload = try harness.begin("k", Sample.encrypted)
        try harness.make(Sample.part(upload, 1, Sample.stored(2)))
        var (machine, effects) = (harness.machine, ApplyEffects())
        let transaction = harness.store.makeTransaction()
        for lost in try machine.objects(needing: [Sample.bodyID(1), Sample.bodyID(2)], in: transaction) {
            try machine.giveUp(lost, in: transaction, effects: &effects)
        }
        machine.finishBatch(in: transaction)
        try harness.store.commit(transaction, durability: .buffered)
        try harness.reload()
        try harness.expectConsistent()
        #expect(try harness.reader.quota(of: harness.bucket()) == QuotaRecord(quota: Quota(objectCountMax: 9), objectCount: 1))

        let damage = harness.store.makeTransaction()
        damage.put(
            QuotaRecord(quota: Quota()).encode(), for: KeySchema.quota(of: try harness.bucket().id), in: KeySchema.system)
        try harness.store.commit(damage, durability: .buffered)
        #expect(try StateChecker.check(harness.store.makeSnapshot()).problems.contains { $0.contains("quota's usage") })
    }

    @Test(
        "Under random writes, usage stays exact, bytes never grow past a limit, and batching changes nothing",
        arguments: UInt64(1)...8)
    func random(seed: UInt64) throws {
        var (generator, model, harness) = (ChangeGenerator(seed: seed), MetadataModel(), try ApplyHarness())
        var payloads: [MetadataOperation.Payload] = []
        func quotas() throws -> [String: QuotaRecord] {
            var found = Dictionary(uniqueKeysWithValues: try harness.reader.accountQuotas().map { ($0.owner, $0.record) })
            for name in ChangeGenerator.buckets {
                if let bucket = try harness.reader.bucket(named: name) { found[name] = try harness.reader.quota(of: bucket) }
            }
            return found
        }
        for index: UInt64 in 1...400 {
            let before = try quotas()
            var payload = generator.payload(model)
            if generator.random.chance(1, in: 8) {
                let name = generator.random.pick(ChangeGenerator.buckets + ChangeGenerator.owners.map(\.canonicalID))
                let quota = Quota(byteCountMax: generator.random.pick([nil, before[name]?.byteCount, UInt64.max, UInt64.max]))
                payload = .change(
                    SetQuota(ChangeGenerator.buckets.contains(name) ? .bucket : .account, name, quota: quota).change)
            }
            payloads.append(payload)
            // The model knows no quotas. It only guides the generator.
            if case .change(.success)? = try harness.commit([payload]).first, case .change(let change) = payload {
                _ = model.make(change, at: CommitPosition(index: index, offset: 0), timestamp: 1_000)
            }
            for (name, record) in try quotas() where record.byteCount > before[name]?.byteCount ?? .max {
                #expect(record.byteCount <= record.quota.byteCountMax ?? .max, "seed \(seed), index \(index)")
            }
            if index.isMultiple(of: 10) { try harness.expectConsistent("seed \(seed), index \(index)") }
        }
        var other = try ApplyHarness()
        _ = try other.commit(payloads)
        #expect(other.machine.digest == harness.machine.digest, "seed \(seed)")
    }
}
