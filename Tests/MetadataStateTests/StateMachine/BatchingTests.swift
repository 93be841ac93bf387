import InMemoryStorage
import KeyValueStore
import MetadataState
import RandomTestKit
import Testing

/// A machine that is loaded anew for each entry has no caches, and weighs single puts with a meter. Others must agree with it.
@Suite struct BatchingTests {
    /// More than the quotas that a batch keeps in memory.
    private static let buckets: [String] = ["b"] + (1...20).map { "b\($0)" }

    private static func quota(_ name: String, _ quota: Quota) -> MetadataChange {
        SetQuota(buckets.contains(name) ? .bucket : .account, name, quota: quota).change
    }

    private static func change(_ random: inout SplitMix64) -> MetadataChange {
        let bucket: String = random.chance(1, in: 2) ? "b" : random.pick(buckets)
        let key: String = random.pick(["k", "other", "a/longer/key"])
        let number = UInt64(random.below(50))
        switch random.below(20) {
        case 0:
            let limits: [Quota] = [Quota(), Quota(objectCountMax: 2), Quota(metadataByteCountMax: number * 100)]
            return quota(bucket, random.pick(limits))
        case 1: return Sample.versioning(random.pick(buckets), number < 25 ? .enabled : .suspended)
        case 2: return MarkTime(TimeMark(milliseconds: 1_000 + number)).change
        case 3: return number < 25 ? Sample.deleteBucket("b1") : Sample.createBucket("b1")
        case 4, 5: return Sample.delete(bucket, key, number < 25 ? nil : ObjectVersionID.null)
        case 6, 7: return Sample.put(bucket, key, Sample.external("\(number)"))
        case 8, 9: return Sample.put(key, body: Sample.inline(String(repeating: "x", count: 40)), protection: Sample.encrypted)
        default:
            let text = String(repeating: "t", count: Int(number))
            return Sample.put(bucket, key, Sample.inline(text), attributes: StoredAttributes(contentType: text))
        }
    }

    private static func start() throws -> ApplyHarness {
        var harness = try ApplyHarness(coordinating: .enabled, then: Sample.enableLock)
        for name in buckets.dropFirst() { try harness.make(Sample.createBucket(name)) }
        for name in buckets + [Sample.owner.canonicalID] { try harness.make(quota(name, Quota(objectCountMax: 1_000))) }
        return harness
    }

    @Test("Batches, rollbacks and failed commits change neither replies nor bytes", arguments: [1, 7, 600])
    func batches(size: Int) throws {
        var random = SplitMix64(seed: UInt64(size))
        var (single, batched) = (try Self.start(), try Self.start())
        var codes: [EngineError.Code?] = []
        for _ in 0..<(600 / size) {
            var payloads: [MetadataOperation.Payload] = []
            var expected: [MetadataOutcome] = []
            for _ in 0..<size {
                var changes = [Self.change(&random), Self.change(&random), Self.change(&random)]
                if random.chance(1, in: 2) { changes.append(Sample.refused) }
                let payload: MetadataOperation.Payload = random.chance(1, in: 4) ? .transaction(changes) : .change(changes[0])
                payloads.append(payload)
                try single.reload()
                expected += try single.commit([payload])
            }
            if random.chance(1, in: 20) { try batched.abandon(payloads) }
            let outcomes = try batched.commit(payloads)
            try #require(outcomes == expected)
            try #require(batched.machine.digest == single.machine.digest)
            for outcome in outcomes { codes += outcome.results.map { $0.code } }
        }
        #expect(try batched.contents() == single.contents())
        try batched.expectConsistent()
        let wanted: [EngineError.Code?] = [nil, .quotaExceeded, .rolledBack]
        for code in wanted { #expect(codes.contains(code)) }
    }

    @Test("Quotas and deadlines add no reads or writes to the later puts of a batch")
    func cost() throws {
        let harness = try Self.start()
        var (machine, effects) = (harness.machine, ApplyEffects())
        let transaction = CountingTransaction(harness.store.makeTransaction())
        var work: [OperationCost] = []
        for index in (harness.index + 1)...(harness.index + 2) {
            let operation = MetadataOperation(opID: index, timestamp: 1_000, change: Sample.put("b", "k\(index)"))
            _ = try machine.apply(operation, at: index, in: transaction, effects: &effects)
            work.append(transaction.work)
        }
        #expect(work[1].readCount == work[0].readCount + 1, "the newest version")
        #expect(work[1].writeCount == work[0].writeCount + 3, "the version, its bytes and the change")
    }
}
