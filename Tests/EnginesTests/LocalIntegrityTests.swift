import BodyIdentity
import Engines
import FileAccess
import KeyValueStore
import MetadataState
import ObjectDataStore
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
        let body = try await engine.storeBody(1000, seed: 2)
        try await engine.put(key, .stored(body))
        try POSIXFileSystem().unlink("\(bed.objectDataPath)/\(ObjectDataStore.Directory(of: body.id))/\(body.id)")
    }

    private func loseVersion(in store: RocksDBStore) throws {
        let cursor = try store.makeSnapshot().makeCursor(in: KeySchema.objects, from: nil, to: nil, tier: .all)
        try cursor.seekToFirst()
        let transaction = store.makeTransaction()
        transaction.delete(cursor.withKey { $0.copy(0..<$0.byteCount) }, in: KeySchema.objects)
        try store.commit(transaction, durability: .synced)
    }
}
