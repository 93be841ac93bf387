import BodyIdentity
import InMemoryStorage
import KeyValueStore
import MetadataState
import Testing

@Suite struct SessionTests {
    private let put = Sample.put("b", "k")
    private var harness: ApplyHarness
    private var ticket: UInt64

    init() throws {
        harness = try ApplyHarness(coordinating: .enabled)
        harness.hasSafeDefaults = true
        ticket = try harness.reader.sessionTicket()
    }

    private func call(_ sequence: UInt64, slot: UInt64 = 0, attempt: UInt64 = 0, user: String = "") -> RequestAttempt {
        let token = IdempotencyToken(high: 7, low: slot, parameters: sequence)
        return RequestAttempt(token, number: attempt, account: "a", user: user, ticket: ticket)
    }

    private func operation(_ attempt: RequestAttempt, _ changes: [MetadataChange]) -> MetadataOperation {
        let payload: MetadataOperation.Payload = changes.count == 1 ? .change(changes[0]) : .transaction(changes)
        var cause = ChangeCause(actor: "someone")
        cause.request = attempt
        return MetadataOperation(opID: 0, timestamp: 1_000, payload: payload, cause: cause)
    }

    @discardableResult
    private mutating func send(_ attempt: RequestAttempt, _ changes: [MetadataChange]? = nil) throws
        -> [Result<MetadataReply, EngineError>]
    {
        let operation = operation(attempt, changes ?? [put])
        harness.cause = operation.cause
        defer { harness.cause = nil }
        return try harness.commit([operation.payload])[0].results
    }

    /// What a retry learns.
    private mutating func fence(_ attempt: RequestAttempt) throws -> [MetadataReply]? {
        try harness.write(FenceRequest(attempt: attempt))
        return try harness.reader.request(attempt.token)?.replies
    }

    private mutating func forgetAll() throws {
        let expired = try harness.reader.expiredRequests(from: KeySchema.requestPrefix, at: 1 << 40).requests
        try harness.make(ForgetRequests(requests: expired).change, timestamp: 1 << 40)
    }

    @Test(
        "A call takes effect once, and a retry gets its replies, also after a restart", arguments: [1, 15, 100], [false, true])
    mutating func once(changeCount: Int, restarts: Bool) throws {
        let changes = (1..<changeCount).map { Sample.put("b", "k\($0)") } + [put]
        let replies = try send(call(1), changes).map { try $0.get() }
        #expect(try (harness.reader.request(call(1).token) == nil) == (changeCount < 100))
        if restarts { try harness.reload() }
        #expect(try send(call(1), [Sample.put("b", "k", Sample.stored(1))]) == [.failure(EngineError(.repeatedRequest))])
        #expect(harness.effects.releasedBodies == [Sample.bodyID(1)])
        for number: UInt64 in [0, 1, 2] {
            #expect(try fence(call(1, attempt: number)) == replies)
            if restarts { try harness.reload() }
            #expect(try send(call(1, attempt: number))[0].code == .repeatedRequest)
        }
        #expect(try harness.ids().count == 1)
        try harness.expectConsistent()
    }

    @Test("A slot refuses earlier calls and attempts, and other slots do not care")
    mutating func order() throws {
        try send(call(5))
        #expect(try send(call(4))[0].code == .repeatedRequest)
        #expect(try harness.refusal(FenceRequest(attempt: call(4, attempt: 1)).change) == .repeatedRequest)
        #expect(try send(call(4, slot: 1))[0].code == nil)
        #expect(try fence(call(6, attempt: 2)) == [])
        #expect(try harness.refusal(FenceRequest(attempt: call(6, attempt: 1)).change) == .repeatedRequest)
        try harness.reload()
        for late in [call(5), call(6), call(6, attempt: 1)] { #expect(try send(late)[0].code == .repeatedRequest) }
        #expect(try send(call(6, attempt: 2))[0].code == nil)
        #expect(try harness.reader.requestUse(of: "a").lasting == 0)
        #expect(try send(call(7))[0].code == nil)
        #expect(try harness.reader.requestUse(of: "a") == RequestUse())
        try harness.expectConsistent()
    }

    @Test("A call that is refused, rolled back or only reads leaves its slot as it was")
    mutating func unrecorded() throws {
        let replies = try send(call(1)).map { try $0.get() }
        let before = try harness.contents()
        for changes in [[Sample.refused], [put, Sample.refused], [Sample.read("k").change]] { try send(call(2), changes) }
        _ = try harness.transact([FenceRequest(attempt: call(2, attempt: 1)).change, Sample.refused])
        try harness.write(FenceRequest(attempt: call(2)))
        #expect(try harness.contents() == before)
        #expect(try fence(call(1, attempt: 1)) == replies)
    }

    @Test("A forgotten call is never made again, whatever tickets the slot's later calls had")
    mutating func forgetting() throws {
        let older = call(2, attempt: 1)
        try harness.make(put)
        ticket = try harness.reader.sessionTicket()
        // It takes no revision.
        let made = (first: call(1), retry: call(1, attempt: 1))
        try send(made.first, [Sample.createBucket("other")])
        #expect(try fence(older) == [])
        try forgetAll()
        #expect(try harness.reader.request(older.token) == nil)
        for restarts in [false, true] {
            if restarts { try harness.reload() }
            for late in [made.first, made.retry] { #expect(try send(late) == [.failure(.expiredTicket)]) }
            #expect(try harness.attempt(FenceRequest(attempt: made.retry).change) == .failure(.expiredTicket))
        }
        ticket = try harness.reader.sessionTicket()
        #expect(try send(call(3))[0].code == nil)
        try harness.expectConsistent()
    }

    @Test("A ticket that was never given out cannot raise the horizon")
    mutating func futureTicket() throws {
        try send(call(1))
        let valid = exchange(&ticket, with: 1 << 60)
        #expect(try send(call(2)) == [.failure(.expiredTicket)])
        #expect(try fence(call(1, attempt: 1))?.count == 1)
        #expect(try harness.reader.request(call(1).token)?.ticket == valid)
    }

    @Test("After a restore, only the calls in its snapshot can be retried", arguments: [false, true])
    mutating func restore(isOnline: Bool) throws {
        let replies = try send(call(1)).map { try $0.get() }
        var restored = try MetadataStateMachine(loading: harness.store.makeSnapshot())
        let transaction = harness.store.makeTransaction()
        if isOnline {
            try restored.continueCoordination(of: harness.machine, in: transaction)
        } else {
            try restored.continueCoordination(at: 1_000, in: transaction)
        }
        restored.finishBatch(in: transaction)
        try harness.store.commit(transaction, durability: .buffered)
        try harness.reload()
        #expect(try harness.attempt(FenceRequest(attempt: call(2, attempt: 1)).change) == .failure(.expiredTicket))
        #expect(try fence(call(1, attempt: 1)) == replies)
        ticket = try harness.reader.sessionTicket()
        #expect(try send(call(2))[0].code == nil)
        try harness.expectConsistent()
    }

    @Test("What the ring pushes out keeps its result and counts against its user, wherever batches and restarts fall")
    mutating func fullRing() throws {
        let replies = try send(call(1, slot: 99, user: "idle")).map { try $0.get() }
        var together = try MetadataStateMachine(loading: harness.store.makeSnapshot())
        together.rules = harness.machine.rules
        try harness.store.createCheckpoint(at: "copy")
        let transaction = InMemoryStore(checkpoint: try #require(harness.store.checkpoint(at: "copy"))).makeTransaction()
        var effects = ApplyEffects()
        let changes = [Sample.delete("b", "absent", .null)]
        for sequence in 1...UInt64(RecentCalls.pageCountMax * 2 + 50) {
            // Long names fill a page with two calls.
            let attempt = call(sequence, slot: sequence % 5, user: String(repeating: "\(sequence / 3 % 2)", count: 1950))
            try send(attempt, changes)
            _ = try together.apply(operation(attempt, changes), at: harness.index, in: transaction, effects: &effects)
            if sequence % 200 == 0 || sequence < 10 { try harness.reload() }
        }
        together.finishBatch(in: transaction)
        #expect(together.digest == harness.machine.digest)
        let idle = call(1, slot: 99)
        let record = try #require(try harness.reader.request(idle.token))
        #expect(record.replies == replies && record.user == "idle")
        #expect(try harness.reader.requestUse(of: "a").recent == UInt64(24 + record.encode().count))
        #expect(try send(idle)[0].code == .repeatedRequest)
        try harness.expectConsistent()
    }

    @Test("A page has the documented bytes")
    mutating func bytes() throws {
        try send(call(3, slot: 2, user: "u"), [Sample.versioning("b", .enabled)])
        _ = try fence(call(3, slot: 2, attempt: 1, user: "u"))
        let page = try harness.reader.record(
            Array("session-page/".utf8) + [UInt8](repeating: 0, count: 8), in: KeySchema.system, SessionPage.decode)
        let ticket: String = withUnsafeBytes(of: self.ticket.littleEndian, Array.init).map(\.description).joined(separator: " ")
        // The result expires at 361,000 ms.
        let fields = "1 8:0  2 'a 'u  1 8:2 8:7 8:3 \(ticket) 40 130 6:5 4:5 4:1 0  0 8:2 8:7"
        #expect(page?.bytes == ControlFormatTests.bytes(fields))
    }
}
