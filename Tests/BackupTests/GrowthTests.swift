import Backup
import BodyIdentity
import Engines
import MetadataState
import NIOCore
import Replication
import Synchronization
import Testing

@Suite("Backups and restores work on a part of the bodies at a time", .timeLimit(.minutes(2)))
struct GrowthTests {
    /// Releases bodies at the first read, and notes at each read which ones have been removed.
    private final class DeletingStore: ReadOnlyBodyStore {
        private final class Removed: Sendable { let ids = Mutex<Set<BodyID>>([]) }

        let lifetimes: BodyLifetimes
        let heldCount = 0
        private let released: [BodyID]
        private let removed = Removed()
        private let notes = Mutex<[Set<BodyID>]>([])

        init(releasing ids: [BodyID]) {
            released = ids
            lifetimes = BodyLifetimes { [removed] ids in removed.ids.withLock { $0.formUnion(ids) } }
        }

        var removedAtReads: [Set<BodyID>] { notes.withLock { $0 } }

        func read(_ body: StoredBody, at offset: UInt64, maxByteCount: Int) async throws(BodyStoreError) -> ByteBuffer {
            if removedAtReads.isEmpty { lifetimes.release(released) }
            let ids = removed.ids.withLock { $0 }
            notes.withLock { $0.append(ids) }
            return ByteBuffer(repeating: 1, count: maxByteCount)
        }
    }

    @Test("A backup keeps neither newer bodies nor those that it has copied from being deleted")
    func deletionsGoOn() async throws {
        let bed = try BackupBed()
        let named = [BodyID(origin: 1, sequence: 1), BodyID(origin: 2, sequence: 1)]
        let newer = BodyID(origin: 1, sequence: 2)
        let bodies = DeletingStore(releasing: named + [newer])
        try await bed.withLocal("source") { engine in
            try await engine.makeBucket()
            for id in named { try await engine.put("\(id)", .stored(StoredBody(id: id, length: 300))) }
            var source = engine.backupSource
            source.bodies = bodies
            _ = try await BackupExporter(source).create(BackupRequest(path: bed.path("file.snap"), withData: true))
        }
        #expect(bodies.removedAtReads == [[newer], [newer, named[0]]])
    }

    @Test("A restore counts and sends the missing bodies of every page")
    func pages() async throws {
        let bed = try BackupBed()
        try await bed.withReplicated("source") { engine in
            try await retry { try await engine.makeBucket() }
            // A new cluster serves before it has raised its version, but refuses restores until then.
            while engine.node.clusterVersion < .newest { try await Task.sleep(for: .milliseconds(10)) }
            var ids: [BodyID] = []
            for number in 0..<7 {
                let receipt = try await engine.storeBody(300, seed: number)
                try await engine.put("\(number)", .stored(receipt))
                ids.append(receipt.body.id)
            }
            _ = try await engine.createSnapshot(to: bed.path("full.snap"), withData: true)
            _ = try await engine.createSnapshot(to: bed.path("bare.snap"), withData: false)
            try engine.loseFiles(of: [1, 4, 5, 6].map { ids[$0] })
            let refused = try await engine.restorer.start(bed.path("bare.snap"), pageBodyCount: 2).value
            guard case .failure(.file(.absent(_, bodies: 4, bytes: 1200, isCollected: false))) = refused else {
                Issue.record("\(refused)")
                return
            }
            _ = try await engine.restorer.start(bed.path("full.snap"), pageBodyCount: 2).value.get()
            for number in 0..<7 { try await engine.expect(pattern(300, seed: number), at: "\(number)") }
        }
    }
}
