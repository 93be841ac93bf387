import Engines
import KeyValueStore
import Logging
import MetadataState
import NIOCore
import Synchronization
import Testing

@Suite("Retentions and lifecycle rules on a single node", .timeLimit(.minutes(1)))
final class DeadlineTests: Sendable {
    private static let start: UInt64 = 1_800_000_000_000
    private let clock = Mutex(start)
    private let bed: EngineBed

    init() throws { bed = try EngineBed() }

    @Test("A retention ends with time, but not by a clock that jumps, until an operator confirms it")
    func retention() async throws {
        var ids: [ObjectVersionID] = []
        func expectLocked(_ id: ObjectVersionID, _ engine: LocalEngine) async {
            // The caller's own idea of the time does not count.
            let request = DeleteObject(
                bucket: EngineBed.bucket, key: ObjectKey(validated: Array("k".utf8)), versionID: id, owner: EngineBed.owner,
                release: LockRelease(passedMilliseconds: .max, bypassesGovernance: true))
            let error = await #expect(throws: EngineError.self) { _ = try await engine.write(request) }
            #expect(error?.code == .objectLocked)
        }
        try await open(day: 0) { engine in
            try await engine.makeBucket(versioning: .enabled)
            for days: UInt64 in [1, 2] {
                let retention = DefaultRetention(mode: .compliance, count: days)
                try await engine.write(SetBucketLock(bucket: EngineBed.bucket, defaultRetention: retention))
                ids.append(try await engine.put("k", "text").versionID)
            }
            set(day: 365)
            await expectLocked(ids[0], engine)
        }
        try await open(day: 1) { engine in
            await expectLocked(ids[0], engine)
            try await engine.confirmClock()
            try await engine.delete("k", versionID: ids[0])
            await expectLocked(ids[1], engine)
        }
        try await open(day: 365) { engine in
            await expectLocked(ids[1], engine)
            try await engine.confirmClock()
            try await engine.delete("k", versionID: ids[1])
            #expect(try await engine.keys() == [])
        }
    }

    @Test("Two workers delete each expired object once, free its body and renew the mark; a jump of the clock expires nothing")
    func workers() async throws {
        try await open(day: 0) { engine in
            try await engine.makeBucket()
            try await engine.write(SetQuota(.account, EngineBed.owner.canonicalID, quota: Quota(objectCountMax: 100)))
            for number in 0..<70 { try await engine.put("log/\(number)", "x") }
            try await engine.put("log/large", .stored(engine.storeBody(200_000, seed: 1)))
            try await engine.put("other", "x")
            let rule = LifecycleRule(id: "r", filter: LifecycleFilter(prefix: Array("log/".utf8)), expirationDays: 1)
            let document = LifecycleConfiguration(rules: [rule]).encode()
            try await engine.write(SetBucketDocument(bucket: EngineBed.bucket, kind: .lifecycle, bytes: document))
            set(day: 365)
            #expect(try await pass(engine) == LifecycleTotals())
        }
        try await open(day: 2) { engine in
            try await engine.put("log/new", "x")
            #expect(try await pass(engine) == LifecycleTotals())
            try await engine.confirmClock()
            #expect(try await pass(engine) == LifecycleTotals(objectCount: 71, byteCount: 200_070))
            #expect(try await engine.keys() == ["log/new", "other"])
            try await bed.waitForBodyFiles(0)
        }
        // An ordinary restart needs no confirmation.
        clock.withLock { $0 += TimeMark.periodMilliseconds }
        try await bed.withEngine(clock: { self.clock.withLock { $0 } }) { engine in
            let running = engine.workers.start([LifecycleWorker(logger: bed.configuration().logger).worker(on: engine)])
            while try EngineReader(engine.publication.view(), tier: .all).metadata.timeMark()?.milliseconds != engine.time.now {
                try await Task.sleep(for: .milliseconds(2))
            }
            await running.stop()
        }
        #expect(try bed.check().problems == [])
    }

    @Test("Only so many scans are kept between turns, and the others finish from their stored progress")
    func keptScans() async throws {
        try await open(day: 0) { engine in
            let rule = LifecycleRule(id: "r", filter: LifecycleFilter(prefix: []), expirationDays: 1)
            let document = LifecycleConfiguration(rules: [rule]).encode()
            for name in ["first", "second", "third"] {
                let bucket = BucketReference(name: name, requiredOwner: nil)
                try await engine.write(CreateBucket(name: name, owner: EngineBed.owner, location: ""))
                // More than one step deletes.
                for number in 0..<40 {
                    let put = PutObject(
                        bucket: bucket, key: try ObjectKey(Array("\(number)".utf8)), body: .inline(ByteBuffer(string: "x")),
                        etag: EntityTag(high: 1, low: 1), owner: EngineBed.owner, conditions: WriteConditions())
                    _ = try await engine.write(put)
                }
                try await engine.write(SetBucketDocument(bucket: bucket, kind: .lifecycle, bytes: document))
            }
        }
        try await open(day: 2) { engine in
            try await engine.confirmClock()
            let worker = LifecycleWorker(
                logger: bed.configuration().logger, turn: .zero, keptScanCountMax: 2)
            let totals = try await pass(engine, of: [worker])
            #expect(totals == LifecycleTotals(objectCount: 120, byteCount: 120))
            #expect(worker.figures.keptScanCountPeak == 2)
        }
    }

    private func set(day: UInt64) { clock.withLock { $0 = Self.start + day * LifecycleDay.real.milliseconds } }

    private func open(day: UInt64, _ body: (LocalEngine) async throws -> Void) async throws {
        set(day: day)
        try await bed.withEngine(clock: { self.clock.withLock { $0 } }, body)
    }

    /// Runs two workers until today's pass is done.
    private func pass(_ engine: LocalEngine) async throws -> LifecycleTotals {
        let worker = LifecycleWorker(logger: bed.configuration().logger)
        return try await pass(engine, of: [worker, worker])
    }

    private func pass(_ engine: LocalEngine, of workers: [LifecycleWorker]) async throws -> LifecycleTotals {
        let running = engine.workers.start(workers.map { $0.worker(on: engine) })
        while true {
            let (progress, totals) = try await engine.scan(.eventual) { reader throws(MetadataReadError) in
                (try reader.metadata.lifecycleProgress(), try reader.metadata.lifecycleState().totals)
            }
            if !progress.contains(where: { $0.place.isDue(at: engine.passedMilliseconds, day: .real) }) {
                await running.stop()
                return totals
            }
            try await Task.sleep(for: .milliseconds(2))
        }
    }
}
