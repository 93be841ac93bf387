import BodyIdentity
import MetadataState
import Testing

@Suite struct RequestTests {
    private let token = IdempotencyToken(high: .max, low: 2, parameters: 3)
    private let put = Sample.put("b", "k")

    private func send(
        _ changes: [MetadataChange], attempt: UInt64 = 0, _ other: IdempotencyToken? = nil, to harness: inout ApplyHarness
    ) throws -> [Result<MetadataReply, EngineError>] {
        harness.cause = ChangeCause(actor: "someone")
        harness.cause?.request = RequestAttempt(other ?? token, number: attempt)
        defer { harness.cause = nil }
        return try harness.transact(changes)
    }

    @Test("A request takes effect once, keeps its replies, and frees the body of a duplicate")
    func once() throws {
        var harness = try ApplyHarness(coordinating: .enabled)
        let check = CheckObject(bucket: Sample.bucket, key: Sample.key("k")).change
        let replies = try send([check, put, Sample.read("k").change], to: &harness).map { try $0.get() }
        try harness.write(FenceRequest(attempt: RequestAttempt(token, number: 1)))
        #expect(try send([Sample.put("b", "k", Sample.stored(1))], attempt: 1, to: &harness)[0].code == .repeatedRequest)
        #expect(harness.effects.releasedBodies == [Sample.bodyID(1)])
        let other = IdempotencyToken(high: token.high, low: token.low, parameters: 4)
        #expect(try send([put], other, to: &harness)[0].code == .idempotencyMismatch)
        #expect(try harness.refusal(FenceRequest(attempt: RequestAttempt(other, number: 1)).change) == .idempotencyMismatch)
        #expect(try harness.reader.request(token)?.replies == Array(replies.dropFirst()))
        #expect(try harness.ids().count == 1)
        try harness.expectConsistent()
    }

    @Test("A request that was refused or only read leaves no record")
    func unrecorded() throws {
        var harness = try ApplyHarness(coordinating: .enabled)
        for changes in [[put, Sample.refused], [Sample.read("k").change]] { _ = try send(changes, to: &harness) }
        #expect(try harness.reader.request(token) == nil)
    }

    @Test("A fence keeps out earlier attempts, and a late fence does not let them in again")
    func fence() throws {
        var harness = try ApplyHarness(coordinating: .enabled)
        for number: UInt64 in [2, 1] { try harness.write(FenceRequest(attempt: RequestAttempt(token, number: number))) }
        #expect(try send([put], attempt: 1, to: &harness)[0].code == .repeatedRequest)
        #expect(try send([put], attempt: 2, to: &harness)[0].code == nil)
    }

    @Test("The totals of many users do not depend on the batches, nor count what was rolled back")
    func totals() throws {
        let attempts = (0..<UInt64(60)).map { (id: UInt64) -> RequestAttempt in
            RequestAttempt(IdempotencyToken(high: 1, low: id, parameters: 0), number: 1, account: "a", user: "\(id % 20)")
        }
        var payloads: [MetadataOperation.Payload] = attempts.map { .change(FenceRequest(attempt: $0).change) }
        payloads[30] = .transaction([FenceRequest(attempt: attempts[30]).change, Sample.refused])
        var (together, apart) = try (ApplyHarness(coordinating: .enabled), ApplyHarness(coordinating: .enabled))
        _ = try together.commit(payloads)
        for payload in payloads { _ = try apart.commit([payload]) }
        #expect(together.machine.digest == apart.machine.digest)
        try together.expectConsistent()
        try together.make(ForgetRequests(requests: attempts).change, timestamp: 1 << 40)
        #expect(try together.reader.requestUse(of: "a") == RequestUse())
    }

    @Test("A record is forgotten when it expires, which is later after a retry", arguments: [false, true])
    func forgetting(isRetried: Bool) throws {
        var harness = try ApplyHarness(coordinating: .enabled)
        if isRetried { try harness.write(FenceRequest(attempt: RequestAttempt(token, number: 1))) }
        _ = try send([put], attempt: isRetried ? 1 : 0, to: &harness)
        let end = 1_000 + (isRetried ? RequestRecord.retriedRetentionMilliseconds : RequestRecord.retentionMilliseconds)
        #expect(try harness.reader.expiredRequests(from: KeySchema.requestPrefix, at: end - 1).requests == [])
        let expired = try harness.reader.expiredRequests(from: KeySchema.requestPrefix, at: end).requests
        for time in [end - 1, end] {
            try harness.make(ForgetRequests(requests: expired).change, timestamp: time)
            #expect(try (harness.reader.request(token) == nil) == (time == end))
        }
    }
}
