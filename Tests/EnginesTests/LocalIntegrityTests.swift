import BodyIdentity
import Engines
import FileAccess
import Glibc
import KeyValueStore
import MetadataState
import ObjectDataStore
import Synchronization
import Testing

@Suite("A single node checks its own data", .timeLimit(.minutes(2)))
struct LocalIntegrityTests {
    private let bed: EngineBed

    init() throws { bed = try EngineBed() }

    @Test("The workers find what was damaged after their last round")
    func periodic() async throws {
        let clock = ManualClock()
        var configuration = bed.configuration()
        configuration.workerClock = clock
        let engine = try LocalEngine(configuration)
        engine.workers.start(engine.integrity.workers)
        while clock.sleeperCount < 2 { try await Task.sleep(for: .milliseconds(2)) }
        try await engine.makeBucket()
        try await putAndLose("lost", engine)
        try loseVersion(in: engine.store)
        #expect(await engine.integrity.status().storeDamage == nil)
        clock.advance(by: LocalIntegrity.period)
        while case let status = await engine.integrity.status(), status.storeDamage == nil || status.damagedBodyCount == 0 {
            try await Task.sleep(for: .milliseconds(2))
        }
        await engine.close()
    }

    @Test("What a read finds is reported, and is the first thing that the next start looks at")
    func restart() async throws {
        try await bed.withBucket { engine in
            try await engine.put("whole", .stored(try await engine.storeBody(1000, seed: 1)))
            try await putAndLose("lost", engine)
            await #expect(throws: EngineError.self) { try await engine.get("lost") }
            #expect(try await engine.integrity.damagedObjects(countMax: 10).map { "\($0.key)" } == ["lost"])
        }
        var configuration = bed.configuration()
        // With a stopped clock, the scrub would never get past the body that is whole.
        configuration.workerClock = ManualClock()
        let engine = try LocalEngine(configuration)
        engine.workers.start(engine.integrity.workers)
        while await engine.integrity.status().damagedBodyCount == 0 { try await Task.sleep(for: .milliseconds(2)) }
        try await engine.delete("lost")
        #expect(await engine.integrity.status().damagedBodyCount == 0)
        await engine.close()
    }

    @Test("Restarts with an unrepaired body do not set the scrub back, and notice when its file has returned")
    func progress() async throws {
        let path = try await bed.withBucket { engine in
            let path = try await put("lost", engine)
            for key in 1...4 { _ = try await put("\(key)", engine) }
            return path
        }
        try POSIXFileSystem().rename(path, to: bed.directory + "/aside")
        for (verified, damagedCount) in [(UInt64(2000), 1), (3000, 1), (4000, 0)] {
            if damagedCount == 0 { try POSIXFileSystem().rename(bed.directory + "/aside", to: path) }
            let clock = ManualClock()
            var configuration = bed.configuration()
            configuration.workerClock = clock
            let engine = try LocalEngine(configuration)
            engine.workers.start([engine.integrity.workers[1]])
            // Enough for one body at the scrub's lowest rate.
            try await clock.pass(.milliseconds(1))
            let status = await engine.integrity.status()
            #expect(status.scrub.round?.verifiedByteCount == verified)
            #expect(status.damagedBodyCount == damagedCount)
            await engine.close()
        }
    }

    @Test("A verification waits for the one before it, within its own time limit")
    func turns() async throws {
        let path = try await bed.withBucket { try await put("whole", $0) }
        let openCount = Atomic(0)
        let isHeld = Atomic(true)
        var disk = SpaceReportingFileSystem(available: { 1 << 40 })
        disk.willOpen = { opened in
            guard opened == path, openCount.add(1, ordering: .relaxed).oldValue == 0 else { return }
            while isHeld.load(ordering: .relaxed) { usleep(1000) }
        }
        var configuration = bed.configuration()
        configuration.fileSystem = disk
        let engine = try LocalEngine(configuration)
        let first = Task { await engine.integrity.verify(within: .seconds(600)) }
        try await eventually { openCount.load(ordering: .relaxed) > 0 }
        #expect(await engine.integrity.verify(within: .milliseconds(200)).bodies == .unfinished)
        isHeld.store(false, ordering: .relaxed)
        #expect(await first.value.bodies == .sound)
        await engine.close()
    }

    @Test("A weekly check on a full disk does not count, and is repeated once there is room")
    func fullDisk() async throws {
        let clock = ManualClock()
        let available = Atomic<UInt64>(0)
        var configuration = bed.configuration()
        (configuration.workerClock, configuration.reservedByteCount) = (clock, 1 << 20)
        configuration.fileSystem = SpaceReportingFileSystem(available: { available.load(ordering: .relaxed) })
        let engine = try LocalEngine(configuration)
        engine.workers.start([engine.integrity.workers[0]])
        try await clock.pass(LocalIntegrity.period)
        #expect(engine.workers.statuses.map(\.state) == [.failing])
        #expect(await engine.integrity.status().millisecondsSinceStoreCheck == 7 * 86_400_000)
        available.store(1 << 40, ordering: .relaxed)
        try await clock.pass(.seconds(600))
        #expect(await engine.integrity.status().millisecondsSinceStoreCheck == 0)
        await engine.close()
    }

    @Test("Writes and deletions during concurrent verifications are not damage")
    func busy() async throws {
        try await bed.withBucket { engine in
            let writing = Task {
                for number in 0... {
                    try Task.checkCancellation()
                    try await engine.put("\(number % 4)", .stored(try await engine.storeBody(1000, seed: 1)))
                }
            }
            for _ in 0..<3 {
                async let other = engine.integrity.verify(within: .seconds(600))
                for verdicts in await [engine.integrity.verify(within: .seconds(600)), other] {
                    #expect(verdicts.records == .sound && verdicts.bodies == .sound)
                }
            }
            writing.cancel()
            _ = await writing.result
        }
    }

    private func putAndLose(_ key: String, _ engine: LocalEngine) async throws {
        try POSIXFileSystem().unlink(try await put(key, engine))
    }

    /// - Returns: the path of the body's file.
    private func put(_ key: String, _ engine: LocalEngine) async throws -> String {
        let body = try await engine.storeBody(1000, seed: 2)
        try await engine.put(key, .stored(body))
        return "\(bed.objectDataPath)/\(ObjectDataStore.Directory(of: body.id))/\(body.id)"
    }

    private func loseVersion(in store: RocksDBStore) throws {
        let cursor = try store.makeSnapshot().makeCursor(in: KeySchema.objects, from: nil, to: nil, tier: .all)
        try cursor.seekToFirst()
        let transaction = store.makeTransaction()
        transaction.delete(cursor.withKey { $0.copy(0..<$0.byteCount) }, in: KeySchema.objects)
        try store.commit(transaction, durability: .synced)
    }
}
