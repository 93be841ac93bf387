import Engines
import MetadataState
import Synchronization
import Testing

@Suite("The lease service", .timeLimit(.minutes(2)))
struct LeaseServiceTests {
    private let bed: EngineBed
    private let election = Election()
    private let base: LocalEngine
    private let first: ElectedEngine
    private let second: ElectedEngine
    /// Of the second node, which passes its questions on while the first one leads.
    private let service: LeaseService

    init() throws {
        bed = try EngineBed()
        base = try LocalEngine(bed.configuration())
        first = ElectedEngine(1, of: base, election)
        second = ElectedEngine(2, of: base, election)
        service = LeaseService(second)
    }

    @Test("A lease ends its time to live after the last keep-alive, which a follower may take")
    func expiry() async {
        await withLease { lease in
            try await first.clock.pass(.seconds(9))
            #expect(try await service.timeToLive([lease]).map(\.remainingMilliseconds) == [1000])
            _ = try await service.keepAlive([lease])
            try await first.clock.pass(.seconds(10))
            #expect(try await exists(lease))
            try await first.clock.pass(.seconds(1))
            #expect(try await !exists(lease))
            #expect(try await service.keepAlive([lease]).map(\.ttlMilliseconds) == [0])
        }
    }

    @Test("Time without a leader does not count, even if the same node is elected again", arguments: [true, false])
    func interregnum(isNoticed: Bool) async {
        await withLease { lease in
            election.elect(isNoticed ? nil : 1)
            try await first.clock.pass(.seconds(60))
            if isNoticed { election.elect(1) }
            for seconds in [1, 9] { try await first.clock.pass(.seconds(seconds)) }
            #expect(try await exists(lease))
            try await first.clock.pass(.seconds(2))
            #expect(try await !exists(lease))
        }
    }

    @Test("A deposed leader's late expiry spares a lease that its successor has renewed")
    func fencing() async {
        await withLease { lease in
            try await holdExpiry()
            election.elect(2)
            try await second.clock.pass(.seconds(1))
            #expect(try await service.keepAlive([lease]).map(\.remainingMilliseconds) == [10_000])
            first.releaseWrites()
            try await first.clock.pass(.seconds(1))
            #expect(try await exists(lease))
            #expect(first.status.state == .standby && first.status.failureCount == 0)
        }
    }

    @Test("A full disk delays an expiry, but not the keep-alives of other leases")
    func fullDisk() async {
        await withLease { lease in
            let other = try await grant(seconds: 60)
            first.refusal.withLock { $0 = EngineError(.noSpace, "full") }
            try await first.clock.pass(.seconds(11))
            #expect(first.status.failureCount > 0)
            #expect(try await service.keepAlive([lease, other]).map(\.remainingMilliseconds) == [0, 60_000])
            first.refusal.withLock { $0 = nil }
            try await first.clock.pass(.seconds(1))
            #expect(try await !exists(lease))
            #expect(first.status.state == .idle)
        }
    }

    @Test("It stops without waiting for a write, and then answers no more questions")
    func shutdown() async {
        await withLease { _ in
            try await holdExpiry()
            first.workers.cancel()
            try await eventually { first.status.state == .finished }
            let answering = election.state.withLock { Array($0.answerers.keys) }
            #expect(answering == [2] && first.status.failureCount == 0)
        }
    }

    /// The first node leads, and the lease has all of its 10 seconds left.
    private func withLease(_ body: (LeaseReference) async throws -> Void) async {
        do {
            let lease = try await grant(seconds: 10)
            first.workers.start([LeaseService(first).makeWorker()])
            second.workers.start([service.makeWorker()])
            for node in [first, second] { try await node.clock.pass(.zero) }
            _ = try await service.keepAlive([lease])
            try await body(lease)
        } catch { Issue.record(error) }
        first.releaseWrites()
        for node in [first, second] { await node.workers.stop() }
        await base.close()
    }

    private func holdExpiry() async throws {
        first.holdWrites()
        first.clock.advance(by: .seconds(11))
        try await eventually { first.hasHeldWrite }
    }

    private func grant(seconds: UInt64) async throws -> LeaseReference {
        let id = try await base.write(GrantLease(account: "a", holder: "h", ttlMilliseconds: seconds * 1000))
        return LeaseReference(id, account: "a", holder: "h")
    }

    /// Reads the state, because asking the service would itself end an overdue lease.
    private func exists(_ lease: LeaseReference) async throws -> Bool {
        try await base.scan(.eventual) { reader throws(MetadataReadError) in try reader.metadata.lease(lease.id) != nil }
    }
}
