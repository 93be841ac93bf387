import Engines
import Maintenance
import MetadataState
import NIOCore
import Synchronization
import Testing

@Suite("The collector of an outside store", .timeLimit(.minutes(2)))
struct OutsideCollectorTests {
    private let bed: EngineBed
    private let store = MemoryOutsideStore()
    private let election = Election()
    /// Dates the releases. The node's own clock paces the rounds.
    private let calendar = ManualClock()
    private let base: LocalEngine
    private let node: ElectedEngine
    private let collector: OutsideCollector
    private let hour = Duration.seconds(3600)

    private var segmentCount: Int { store.objects.keys.count { $0.contains("/bodies/") } }
    private var figures: OutsideCollector.Figures? { collector.figures["far"] }

    init() throws {
        bed = try EngineBed()
        var configuration = bed.configuration()
        configuration.outside.stores = [OutsideSettings.Store(name: "far", client: store, keepDays: 1)]
        configuration.workerClock = ManualClock()
        let start = calendar.now
        configuration.clock = { [calendar] in 1_800_000_000_000 + UInt64((calendar.now - start) / .milliseconds(1)) }
        base = try LocalEngine(configuration)
        node = ElectedEngine(1, of: base, election)
        collector = OutsideCollector(node, logger: configuration.logger)
    }

    @Test("A copy is kept for its days, and until every member has seen its release")
    func evidence() async {
        await withCollector {
            try await release(age: hour * 23)
            try await node.clock.pass(hour)
            #expect(segmentCount == 2)
            try await advanceCalendar(by: hour * 2)
            election.state.withLock { $0.appliedByAll = 0 }
            try await node.clock.pass(hour)
            #expect(segmentCount == 2 && figures?.waiting != nil)
            election.state.withLock { $0.appliedByAll = .max }
            try await node.clock.pass(hour)
        }
    }

    @Test("A failed round is repeated after a minute")
    func retry() async {
        await withCollector {
            try await release()
            store.failure = OutsideStoreError(.unreachable, "not now")
            try await node.clock.pass(hour)
            store.failure = nil
            try await node.clock.pass(.seconds(59))
            #expect(segmentCount == 2 && node.status.state == .failing)
            #expect(figures?.failureCount == 1 && figures?.problem != nil)
            try await node.clock.pass(.seconds(1))
        }
    }

    @Test("Nothing is changed in a bucket that has lost its marker")
    func marker() async {
        await withCollector {
            try await release()
            let whole = store.objects
            store.objects = whole.filter { !$0.key.hasPrefix("stores/") }
            let keys = Set(store.objects.keys)
            try await node.clock.pass(hour)
            #expect(Set(store.objects.keys) == keys && node.status.state == .failing)
            store.objects = whole
            try await node.clock.pass(hour)
        }
    }

    @Test("A backup's claim holds a copy until it is dropped")
    func claim() async {
        await withCollector {
            let view = try base.publication.view()
            let taking = ClaimTaking(backup: "nightly", of: try #require(view.outside).lineages, at: view.applied.index)
            #expect(try await taking.steps(in: "far").run(in: store, named: "far"))
            try await release()
            store.failure = OutsideStoreError(.unreachable, "not now")
            await #expect(throws: EngineError.self) { try await collector.dropClaim("nightly") }
            store.failure = nil
            try await node.clock.pass(hour)
            #expect(segmentCount == 2 && figures?.heldCount == 1)
            #expect(try await collector.dropClaim("nightly"))
            try await node.clock.pass(hour)
        }
    }

    @Test("A deposed leader deletes nothing, and forgets its problem")
    func leadership() async {
        await withCollector {
            try await release()
            node.refusal.withLock { $0 = EngineError(.timeout, "no quorum") }
            try await node.clock.pass(hour)
            #expect(figures?.problem != nil)
            node.refusal.withLock { $0 = nil }
            election.elect(2)
            try await node.clock.pass(hour)
            #expect(segmentCount == 2 && figures?.problem == nil && node.status.state == .standby)
            election.elect(1)
            try await node.clock.pass(.seconds(1))
        }
    }

    @Test("A round that is stopped while it waits is no failure, and the next one does its work", arguments: [true, false])
    func shutdown(waitsForStore: Bool) async {
        await withCollector {
            try await release()
            if waitsForStore { store.listingsHang = true } else { node.holdWrites() }
            node.clock.advance(by: hour)
            try await eventually { store.hungCount > 0 || node.hasHeldWrite }
            node.workers.cancel()
            try await eventually { node.status.state == .finished }
            #expect(segmentCount == 2 && figures?.failureCount == 0)
            store.listingsHang = false
            node.releaseWrites()
            let restarted = ElectedEngine(1, of: base, election)
            restarted.workers.start([collector.workers[0]])
            try await restarted.clock.pass(.zero)
            await restarted.workers.stop()
        }
    }

    /// Begins after a first round, with two objects in the store. In the end, exactly the released one must be gone.
    private func withCollector(_ body: () async throws -> Void) async {
        do {
            try await base.makeBucket()
            _ = try await base.verifiedStore("far")
            _ = try await base.write(OutsideChange.place(bucket: EngineBed.bucket.name, .store("far"), move: false))
            for key in ["kept", "released"] { try await base.put(key, .stored(try await base.storeBody(1000, seed: 1))) }
            // The other worker renews the stamp, and would change the store during a round.
            node.workers.start([collector.workers[0]])
            try await node.clock.pass(.zero)
            try await body()
            #expect(segmentCount == 1 && figures?.deletedCount == 1)
            #expect(figures?.problem == nil && node.status.state != .failing)
            #expect(try await base.get("kept") == EngineBed.pattern(0, 1000, seed: 1))
        } catch { Issue.record(error) }
        node.releaseWrites()
        await node.workers.stop()
        await base.close()
    }

    /// Deadlines would follow such a jump only after an hour.
    private func advanceCalendar(by duration: Duration) async throws {
        calendar.advance(by: duration)
        try await base.confirmClock()
    }

    private func release(age: Duration = .seconds(25 * 3600)) async throws {
        try await base.delete("released")
        try await advanceCalendar(by: age)
    }
}
