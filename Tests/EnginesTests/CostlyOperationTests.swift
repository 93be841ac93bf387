import Engines
import Fairness
import MetadataState
import NIOCore
import Testing

@Suite("Costly operations in the local engine", .timeLimit(.minutes(5)))
struct CostlyOperationTests {
    private static let key = ObjectKey(validated: Array("key".utf8))
    private static let read = ReadObject(bucket: EngineBed.bucket, key: key, withBody: true).change
    private static let reads = Array(repeating: read, count: 8)
    private static let removal = DeleteObject(
        bucket: EngineBed.bucket, key: ObjectKey(validated: [120]), owner: EngineBed.owner
    ).change

    private func fill(_ engine: LocalEngine) async throws {
        try await engine.makeBucket()
        try await engine.put("key", .inline(ByteBuffer(repeating: 7, count: 128_000)))
    }

    @Test("A transaction that only reads gets the log's answer without an entry")
    func onlyReads() async throws {
        let bed = try EngineBed()
        try await bed.withEngine { engine async throws in
            try await fill(engine)
            var repeated = EngineBed.bucket
            repeated.cause = ChangeCause(actor: "user")
            repeated.cause?.request = RequestAttempt(IdempotencyToken(high: 1, low: 2, parameters: 3), number: 0)
            _ = try await engine.write(DeleteObject(bucket: repeated, key: ObjectKey(validated: [120]), owner: EngineBed.owner))
            let buckets = [
                EngineBed.bucket, repeated, BucketReference(name: "missing", requiredOwner: nil),
                BucketReference(name: "bucket", requiredOwner: "stranger"),
                BucketReference(name: "bucket", documents: CommitPosition(index: 9, offset: 0)),
            ]
            let check = CheckObject(bucket: EngineBed.bucket, key: Self.key, conditions: WriteConditions(ifRevision: 1)).change
            var transactions: [[MetadataChange]] = [Self.reads + Self.reads, [Self.read, check]]
            transactions += buckets.map { [Self.read, ReadObject(bucket: $0, key: Self.key, withBody: false).change] }
            for changes in transactions {
                let before = engine.publication.appliedIndex
                let answer = try await engine.write(.transaction(changes)).get()
                #expect(engine.publication.appliedIndex == before)
                let logged: Result<MetadataOutcome?, EngineError> = await withCheckedContinuation { caller in
                    engine.submit(.transaction(changes), consistency: .strong) { caller.resume(returning: $0) }
                }
                #expect(logged == .success(answer))
            }
        }
    }

    @Test("Writes wait by what they cost on the present state, and closing finishes those that wait")
    func estimates() async throws {
        let small = ReadObject(bucket: EngineBed.bucket, key: ObjectKey(validated: Array("small".utf8)), withBody: true).change
        let upload = MultipartUploadReference(
            bucket: EngineBed.bucket, key: Self.key, uploadID: UploadID(position: CommitPosition(index: 1, offset: 0)))
        let records = (0..<8).map { AccessChange(key: "note/\($0)", value: [UInt8](repeating: 1, count: 60_000)) }
        let cases: [(payload: MetadataOperation.Payload, waits: Bool)] = [
            (.transaction([small, small, Self.removal]), false),
            (.change(CompleteMultipartUpload(upload: upload, parts: []).change), false),
            (.change(.abortMultipartUpload(upload)), false),
            (.change(RevokeLease(lease: LeaseReference(1, account: "account", holder: "holder")).change), false),
            (.transaction(Self.reads + [Self.removal]), true),
            (.change(CreateBucket(name: "other", owner: EngineBed.owner, location: "").change), true),
            (.change(ChangeAccess(expected: nil, changes: records).change), true),
        ]
        for (place, (payload, waits)) in cases.enumerated() {
            let (bed, commits) = (try EngineBed(), CommitGate())
            let engine = try bed.open(commits)
            try await fill(engine)
            try await engine.put("small", .inline(ByteBuffer(repeating: 7, count: 100)))
            let (answers, answer) = AsyncStream<Result<MetadataOutcome?, EngineError>>.makeStream()
            commits.hold()
            for _ in 0..<80 { engine.write(payload, consistency: .strong) { answer.yield($0) } }
            #expect((engine.gates.waitingCount > 0) == waits, "case \(place)")
            commits.release()
            await engine.close()
            for await result in answers.prefix(80) { _ = try result.get() }
            #expect(try bed.check().problems.isEmpty)
        }
    }

    @Test("A tenant's weight lets its costly writes pass a flood of the same account")
    func weights() async throws {
        let (bed, commits) = (try EngineBed(), CommitGate())
        let engine = try bed.open(commits)
        try await fill(engine)
        engine.gates.weights.set(["HEAVY": 1000])
        let (answers, answer) = AsyncStream<String>.makeStream()
        commits.hold()
        for actor in ["LIGHT", "HEAVY:session"] {
            var bucket = EngineBed.bucket
            bucket.cause = ChangeCause(actor: actor)
            let read = ReadObject(bucket: bucket, key: Self.key, withBody: true).change
            let removal = DeleteObject(bucket: bucket, key: ObjectKey(validated: [120]), owner: EngineBed.owner).change
            let payload = MetadataOperation.Payload.transaction(Array(repeating: read, count: 8) + [removal])
            for _ in 0..<40 { engine.write(payload, consistency: .strong) { _ in answer.yield(actor) } }
        }
        commits.release()
        var order: [String] = []
        for await actor in answers.prefix(80) { order.append(actor) }
        await engine.close()
        #expect(order.suffix(15).allSatisfy { $0 == "LIGHT" })
    }

    @Test("A flood is committed in bounded groups, and a put overtakes what waits at the gate", arguments: [false, true])
    func flood(isGated: Bool) async throws {
        let (bed, commits) = (try EngineBed(), CommitGate())
        let engine = try bed.open(commits)
        try await fill(engine)
        let before = commits.count
        let (answers, answer) = AsyncStream<String>.makeStream()
        let payload = MetadataOperation.Payload.transaction(Self.reads + [Self.removal])
        let completion: @Sendable (Result<MetadataOutcome?, EngineError>) -> Void = { result in
            if case .success(.batch(let results)?) = result, case .success = results[0] {
                answer.yield("read")
            } else {
                answer.yield("failed")
            }
        }
        commits.hold()
        for _ in 0..<80 {
            if isGated {
                engine.write(payload, consistency: .strong, completion: completion)
            } else {
                engine.submit(payload, consistency: .strong, completion: completion)
            }
        }
        let put = PutObject(
            bucket: EngineBed.bucket, key: ObjectKey(validated: [121]), body: .inline(ByteBuffer(string: "small")),
            etag: EntityTag(high: 1, low: 2), owner: EngineBed.owner)
        engine.write(put, consistency: .strong) { _ in answer.yield("put") }
        commits.release()
        var order: [String] = []
        for await name in answers.prefix(81) { order.append(name) }
        await engine.close()
        #expect(!order.contains("failed") && commits.count - before >= 5)
        #expect(order.prefix(10).contains("put") == isGated)
        #expect(try bed.check().problems.isEmpty)
    }
}
