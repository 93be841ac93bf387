import BodyIdentity
import Engines
import MetadataState
import NIOCore
import Testing

@Suite(.timeLimit(.minutes(1))) struct OutsideMoverTests {
    private let bed: EngineBed
    private let far = MemoryOutsideStore()
    private let bytes = EngineBed.pattern(0, 140_000, seed: 1)

    init() throws { bed = try EngineBed() }

    /// Acknowledges segments, and stores other bytes.
    private struct GarblingStore: OutsideStore {
        let store = MemoryOutsideStore()

        func put(_ key: String, _ bytes: ByteBuffer) async throws(OutsideStoreError) {
            var bytes = bytes
            if key.contains("/bodies/") { bytes.setInteger(UInt64.max, at: bytes.writerIndex - 16) }
            try await store.put(key, bytes)
        }

        func get(_ key: String, range: Range<UInt64>?) async throws(OutsideStoreError) -> any OutsideStream {
            try await store.get(key, range: range)
        }

        func list(prefix: String, after key: String?) async throws(OutsideStoreError) -> OutsidePage {
            try await store.list(prefix: prefix, after: key)
        }

        func delete(_ keys: [String]) async throws(OutsideStoreError) -> Set<String> { try await store.delete(keys) }
    }

    /// With the object "k" on the node's disk.
    private func withMover(_ store: any OutsideStore, _ body: (LocalEngine, OutsideMover) async throws -> Void) async throws {
        var configuration = bed.configuration()
        configuration.outside.stores = [OutsideSettings.Store(name: "far", client: store)]
        let engine = try LocalEngine(configuration)
        let mover = OutsideMover(engine, logger: configuration.logger)
        engine.workers.start([mover.worker])
        do {
            try await engine.makeBucket()
            try await engine.put("k", .stored(try await engine.storeBody(bytes.readableBytes, seed: 1)))
            _ = try await engine.verifiedStore("far")
            try await body(engine, mover)
        } catch { Issue.record(error) }
        await engine.close()
    }

    /// Returns after the mover's next attempt.
    private func move(to place: BodyPlace, _ engine: LocalEngine, _ mover: OutsideMover) async throws {
        let count = mover.figures.movedCount
        _ = try await engine.write(OutsideChange.place(bucket: EngineBed.bucket.name, place, move: true))
        while mover.figures.movedCount == count, mover.figures.problem == nil { try await Task.sleep(for: .milliseconds(5)) }
    }

    @Test("A deletion that a slow reader has delayed spares the file of a body that has moved back")
    func lateDeletion() async throws {
        try await withMover(far) { engine, mover in
            let lookup = engine.bodies.lifetimes.beginLookup()
            try await move(to: .store("far"), engine, mover)
            try await move(to: .local, engine, mover)
            // This one is deleted after the other, and so tells when that has had its turn.
            engine.bodies.lifetimes.release([try await engine.storeBody(1, seed: 2).id])
            far.objects = [:]
            engine.bodies.lifetimes.endLookup(lookup, pinning: [])
            while try bed.bodyFileCount() > 1 { try await Task.sleep(for: .milliseconds(5)) }
            #expect(try await engine.get("k") == bytes)
            #expect(mover.figures.movedCount == 2)
        }
    }

    @Test("A body stays on the disk if its copy does not read back")
    func readBack() async throws {
        try await withMover(GarblingStore()) { engine, mover in
            try await move(to: .store("far"), engine, mover)
            #expect(mover.figures.problem?.contains("damaged") == true)
            #expect(try await engine.get("k") == bytes)
            #expect(try engine.publication.view().outside?[store: "far"]?.released.count != 0)
        }
    }
}
