import Backup
import BodyIdentity
import Engines
import KeyValueStore
import MetadataState
import NIOCore
import Replication
import Testing

@Suite("A restore decides by the bodies that exist", .timeLimit(.minutes(2)))
struct ProofTests {
    private let store = MemoryOutsideStore()
    private let bed: BackupBed
    private let path: String

    init() throws {
        var settings = OutsideSettings()
        settings.stores = [OutsideSettings.Store(name: "far", client: store, storageClass: "STANDARD_IA")]
        bed = try BackupBed(outside: settings)
        path = bed.path("file.snap")
    }

    /// Backs up the objects "0" and "1". - Returns: the key of the last segment of "0".
    private func backUp(isLate: Bool, byteCount: Int = 300_000) async throws -> String {
        try await bed.withLocal("source") { engine in
            try await engine.makeBucket()
            var last: String?
            for (seed, count) in [byteCount, 300_000].enumerated() {
                let writer = try await engine.makeBodyWriter(
                    for: NewBody(bucket: BackupBed.bucket.name, storageClass: "STANDARD_IA"))
                try await writer.write(ByteBuffer(repeating: UInt8(seed), count: count))
                try await engine.put("\(seed)", .stored(try await writer.finish()))
                last = last ?? segments.max()
            }
            var request = BackupRequest(path: path, withData: true)
            request.skipsClaim = isLate
            let file = try await BackupExporter(engine.backupSource).create(request)
            let lineage = try #require(file.header.outside?.lineage)
            if isLate { store.objects["\(lineage)/horizon/ended-\(OutsideID.random())"] = ByteBuffer() }
            return try #require(last)
        }
    }

    private var segments: Set<String> { Set(store.objects.keys.filter { $0.contains("/bodies/") }) }

    private func restoreSkippingLost() async throws(BackupError) -> BackupFile {
        try await BackupRestore(to: bed.target("restored"), outside: bed.outside, logger: noLogger).run(path, skipsLost: true)
    }

    private func expectRestored(_ seeds: Int...) async throws {
        try await bed.withLocal("restored") { engine in
            for seed in seeds { try await engine.expect([UInt8](repeating: UInt8(seed), count: 300_000), at: "\(seed)") }
            // This checks the records, and that the state can be claimed.
            _ = try await engine.createSnapshot(to: bed.path("again.snap"), withData: true)
        }
    }

    @Test("After a late claim, the restored state needs nothing that a collector may still delete")
    func lateClaim() async throws {
        _ = try await backUp(isLate: true)
        let originals = segments
        #expect(try await bed.restore(path, to: "restored").findings.rescuedCount == 2)
        for key in originals { store.objects[key] = nil }
        try await expectRestored(0, 1)
    }

    @Test(
        "A missing or truncated segment refuses the restore, or costs only its object", arguments: [true, false], [nil, 100])
    func lostSegment(isLate: Bool, keptByteCount: Int?) async throws {
        let key = try await backUp(isLate: isLate, byteCount: keptByteCount == nil ? (8 << 20) + 1 : 300_000)
        store.objects[key] = keptByteCount.flatMap { store.objects[key]?.getSlice(at: 0, length: $0) }
        let before = segments
        let error = await failure { () async throws(BackupError) in _ = try await bed.restore(path, to: "restored") }
        #expect(error?.description.contains("everywhere (1 in all") == true)
        #expect(segments == before)
        #expect(try await restoreSkippingLost().lost.map { "\($0.key)" } == ["0"])
        try await expectRestored(1)
    }

    @Test("A copy that the snapshot does not know is found by listing the store")
    func unknownCopy() async throws {
        let key = try await backUp(isLate: false)
        let moved = try #require(OutsideCopy.parse(key, store: "far")).copy.duplicate(in: .random())
        store.objects[moved.key(segment: 0)] = store.objects[key]
        store.objects[key] = nil
        try await bed.restore(path, to: "restored")
        try await expectRestored(0, 1)
    }

    @Test("A shared body that moves have replaced is taken from the running cluster", arguments: [false, true])
    func replacedBody(skipsLost: Bool) async throws {
        let (bucket, content) = (BackupBed.bucket, pattern(300_000, seed: 1))
        try await bed.withReplicated("source") { engine in
            try await retry { try await engine.makeBucket() }
            while engine.node.clusterVersion < .newest { try await Task.sleep(for: .milliseconds(10)) }
            let old = try await engine.storeBody(content.count, seed: 1)
            let made = try await engine.put("0", .stored(old))
            let source = SharedSource(
                bucket: bucket.name, key: try ObjectKey(Array("0".utf8)), versionID: made.versionID, revision: made.revision)
            _ = try await engine.write(
                ShareObject(source, bucket: bucket, key: try ObjectKey(Array("1".utf8)), owner: BackupBed.owner))
            _ = try await engine.createSnapshot(to: path, withData: false)

            _ = try await engine.verifiedStore("far")
            _ = try await engine.write(OutsideChange.place(bucket: bucket.name, .store("far"), move: true))
            while try await engine.write(OutsideChange.advanceJob(bucket: bucket.name)) == 1 {}
            let reader = MetadataReader(try await engine.view(.linearizable).snapshot, tier: .all)
            let users = try reader.moves(after: nil, countMax: 9).compactMap(\.user)
            #expect(users.count == 2)
            for user in users {
                let new = try await engine.storeBody(content.count, seed: 1)
                _ = try await engine.write(ReplaceBody(old.body.id, of: user, by: new.body, holders: new.holders))
            }
            // The engine may have been faster.
            try? engine.loseFiles(of: [old.body.id])

            _ = try await engine.restorer.start(path, skipsLost: skipsLost).value.get()
            for key in ["0", "1"] { try await engine.expect(content, at: key) }
        }
    }

    @Test("A store that counts as empty for lack of its marker is named")
    func emptyBucket() async throws {
        _ = try await backUp(isLate: false)
        store.objects = [:]
        let restored = try await restoreSkippingLost()
        #expect(restored.lost.count == 2 && restored.findings.unmarkedStores == ["far"])
    }

    @Test("Nothing is given up in a store that is down, or that has lost only its marker", arguments: [true, false])
    func noEvidence(isDown: Bool) async throws {
        _ = try await backUp(isLate: false)
        if isDown { store.failure = OutsideStoreError(.unreachable, "down") }
        store.objects = store.objects.filter { !$0.key.hasPrefix("stores/") }
        let error = await failure { () async throws(BackupError) in _ = try await restoreSkippingLost() }
        #expect(error?.description.contains(isDown ? "is unreachable" : "its bucket lacks") == true)
    }
}
