import Backup
import BodyIdentity
import Engines
import KeyValueStore
import MetadataState
import NIOCore
import Testing

@Suite("Backups of states with outside bodies", .timeLimit(.minutes(2)))
struct OutsideTests {
    private let store = MemoryOutsideStore()
    private let content = pattern(300_000, seed: 1)

    private func makeBed() throws -> BackupBed {
        var settings = OutsideSettings()
        settings.stores = [OutsideSettings.Store(name: "far", client: store, storageClass: "STANDARD_IA")]
        return try BackupBed(outside: settings)
    }

    private func fill(_ engine: LocalEngine) async throws -> BodyID {
        try await engine.makeBucket()
        let writer = try await engine.makeBodyWriter(for: NewBody(bucket: BackupBed.bucket.name, storageClass: "STANDARD_IA"))
        try await writer.write(ByteBuffer(bytes: content))
        let body = try await writer.finish().body
        try await engine.put("far", .stored(body))
        return body.id
    }

    private var hasClaim: Bool { store.objects.keys.contains { $0.contains("backup-") } }

    @Test("A body that is half-way back needs no file, and is restored as an outside body", arguments: [true, false])
    func halfWayBack(withData: Bool) async throws {
        let bed = try makeBed()
        let (path, bucket) = (bed.path("half.snap"), BackupBed.bucket.name)
        let id = try await bed.withLocal("source") { engine in
            let id = try await fill(engine)
            _ = try await engine.write(OutsideChange.place(bucket: bucket, .local, move: true))
            while try await engine.write(OutsideChange.advanceJob(bucket: bucket)) == 1 {}
            _ = try await engine.write(OutsideChange.beginReturn(id))
            _ = try await engine.createSnapshot(to: path, withData: withData)
            return id
        }
        try await bed.restore(path, to: "restored")
        try await bed.withLocal("restored") { engine in
            try await engine.expect(content, at: "far")
            let reader = MetadataReader(try await engine.view(.eventual).snapshot, tier: .all)
            let (reference, move) = (try reader.bodyReference(id), try reader.move(of: id))
            #expect(reference?.isLocal == false && move?.target == .local)
            // This checks the digest and the counters.
            _ = try await engine.createSnapshot(to: bed.path("again.snap"), withData: true)
        }
    }

    @Test("A server that stops during a backup drops the claim")
    func stopping() async throws {
        let bed = try makeBed()
        try await bed.withLocal("source") { engine in
            _ = try await fill(engine)
            let exporter = BackupExporter(engine.backupSource)
            var request = BackupRequest(path: bed.path("slow.snap"), withData: false)
            request.bytesPerSecond = 1
            try await exporter.start(request)
            while !hasClaim { try await Task.sleep(for: .milliseconds(5)) }
            await exporter.close()
            #expect(!hasClaim)
        }
    }

    @Test("A backup can skip the objects of a store that has lost everything")
    func lostStore() async throws {
        let bed = try makeBed()
        try await bed.withLocal("source") { engine in
            _ = try await fill(engine)
            store.objects = [:]
            var request = BackupRequest(path: bed.path("rest.snap"), withData: true)
            request.skipsLost = true
            let file = try await BackupExporter(engine.backupSource).create(request)
            #expect(file.lost.map { "\($0.key)" } == ["far"])
            #expect(file.header.outside == nil && store.objects.isEmpty)
        }
    }

    private func selfContained(_ path: String) -> BackupRequest {
        var request = BackupRequest(path: path, withData: true)
        request.isSelfContained = true
        return request
    }

    @Test(
        "A self-contained backup restores whatever has become of the store",
        arguments: ["intact", "emptied", "down", "unconfigured"], [false, true])
    func selfContainedRestore(fate: String, isHalfWayBack: Bool) async throws {
        let bed = try makeBed()
        let (path, bucket) = (bed.path("all.snap"), BackupBed.bucket.name)
        let id = try await bed.withLocal("source") { engine in
            let id = try await fill(engine)
            if isHalfWayBack {
                _ = try await engine.write(OutsideChange.place(bucket: bucket, .local, move: true))
                while try await engine.write(OutsideChange.advanceJob(bucket: bucket)) == 1 {}
                _ = try await engine.write(OutsideChange.beginReturn(id))
            }
            _ = try await engine.write(OutsideChange.placeDefault(.store("far")))
            _ = try await engine.write(OutsideChange.place(bucket: bucket, .store("far"), move: true))
            _ = try await engine.write(OutsideChange.noteClaim(OutsideClaim(ownerOf: .random()), store: "far", exists: true))
            // Leaves a reservation.
            _ = try await engine.storeBody(200_000, seed: 2)
            let file = try await BackupExporter(engine.backupSource).create(selfContained(path))
            #expect(file.header.outside?.claim == nil && !hasClaim)
            return id
        }
        if fate == "emptied" { store.objects = [:] }
        if fate == "down" { store.failure = OutsideStoreError(.failed, "it is down") }
        let (target, keys) = (try fate == "unconfigured" ? BackupBed() : makeBed(), Set(store.objects.keys))
        let restored = try await target.restore(path, to: "restored")
        #expect(restored.findings.storeNotices.count == 1 && Set(store.objects.keys) == keys)
        try await target.withLocal("restored") { engine in
            try await engine.expect(content, at: "far")
            let reader = MetadataReader(try await engine.view(.eventual).snapshot, tier: .all)
            let (state, move) = (try reader.outsideState(), try reader.move(of: id))
            #expect(state?.neededStores == (fate == "intact" ? ["far"] : []))
            #expect(move?.target.store == (fate == "intact" && !isHalfWayBack ? "far" : nil))
            try await engine.put("new", .stored(try await engine.storeBody(200_000, seed: 3)))
            _ = try await engine.createSnapshot(to: bed.path("again.snap"), withData: true)
        }
    }

    @Test("A self-contained backup fails on a lost segment, or lists its object")
    func lostSegment() async throws {
        let bed = try makeBed()
        try await bed.withLocal("source") { engine in
            _ = try await fill(engine)
            store.objects = store.objects.filter { !$0.key.contains("/bodies/") }
            let exporter = BackupExporter(engine.backupSource)
            var request = selfContained(bed.path("rest.snap"))
            request.failsOnLoss = true
            let error = await failure { () throws(BackupError) in _ = try await exporter.create(request) }
            #expect(error?.description.contains("--skip-lost") == true && !hasClaim)
            request.failsOnLoss = false
            let file = try await exporter.create(request)
            #expect(file.lost.map { "\($0.key)" } == ["far"])
        }
    }

    @Test("A header cannot name a cluster's claim, which deleting the file would drop")
    func foreignClaim() async throws {
        let bed = try makeBed()
        var header = try await bed.withLocal("source") { engine in
            _ = try await fill(engine)
            return try await engine.createSnapshot(to: bed.path("file.snap"), withData: false).header
        }
        #expect(header.formatVersion == 3)
        header.outside?.claim = OutsideClaim.name(ofCluster: .random())
        let bytes = header.encode()
        #expect(throws: RecordDamage("header", "its claim is not that of a backup")) { try BackupHeader(decoding: bytes) }
    }
}
