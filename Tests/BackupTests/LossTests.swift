import Backup
import BodyIdentity
import Engines
import FileAccess
import KeyValueStore
import MetadataState
import NIOCore
import ObjectDataStore
import Testing

@Suite("Objects whose bodies are lost", .timeLimit(.minutes(2)))
struct LossTests {
    private func backUp(_ engine: some BackedUpEngine, to path: String) async throws -> BackupFile {
        let exporter = BackupExporter(engine.backupSource)
        var request = BackupRequest(path: path, withData: true)
        request.skipsLost = true
        let result = try await exporter.start(request).task.value
        await exporter.close()
        return try result.get()
    }

    private func putLost(_ key: String, _ engine: LocalEngine) async throws {
        let body = try await engine.storeBody(500, seed: 2).body
        try await engine.put(key, .stored(body))
        try engine.loseFiles(of: [body.id])
    }

    private func expectAbsent(_ key: String, _ engine: LocalEngine) async {
        let error = await #expect(throws: EngineError.self) { try await engine.content(of: key) }
        #expect(error?.code == .noSuchKey, "\(key)")
    }

    private func problems(_ bed: BackupBed, _ name: String) throws -> [String] {
        let store = try RocksDBStore(path: bed.path("\(name)/kv"), families: KeySchema.families)
        defer { store.close() }
        return try StateChecker.check(store.makeSnapshot()).problems
    }

    @Test("A backup leaves them out and lists them; the file is an ordinary one, and the node keeps its records")
    func unversioned() async throws {
        let bed = try BackupBed()
        let file = try await bed.withLocal("source") { engine in
            try await engine.fill(bodyByteCount: 300)
            try await putLost("lost", engine)
            let before = engine.status().digest
            let file = try await backUp(engine, to: bed.path("rest.snap"))
            #expect(engine.status().digest == before)
            return file
        }
        #expect(file.lost.map { "\($0.bucket) \($0.key) \($0.size)" } == ["bucket lost 500"])
        #expect(file.lost.map(\.kind) == [.version(.null)])
        #expect(file.header.figures.objects == 2 && file.header.figures.bodies == 1)
        #expect(try problems(bed, "source") == [])
        try await bed.withLocal("source") { engine in
            let usage = try await engine.bucketUsage(BackupBed.bucket, read: .eventual)
            #expect(usage.objectCount == 3)
        }
        try await bed.restore(file.path, to: "restored")
        try await bed.withLocal("restored") { engine in
            try await engine.expect(pattern(300, seed: 1), at: "stored")
            await expectAbsent("lost", engine)
        }
    }

    @Test("A lost version becomes a delete marker, so that an older one does not pass for the current one")
    func versions() async throws {
        let bed = try BackupBed()
        let file = try await bed.withLocal("source") { engine in
            try await engine.makeBucket()
            try await putLost("lost-below", engine)
            try await engine.put("lost-above", .inline(ByteBuffer(string: "old")))
            try await engine.write(SetBucketVersioning(bucket: BackupBed.bucket, versioning: .enabled))
            try await engine.put("lost-below", .inline(ByteBuffer(string: "new")))
            try await putLost("lost-above", engine)
            return try await backUp(engine, to: bed.path("rest.snap"))
        }
        #expect(file.lost.map { "\($0.key)" } == ["lost-above", "lost-below"])
        #expect(file.header.figures.objects == 1 && file.header.figures.versions == 4 && file.header.figures.bytes == 6)
        try await bed.restore(file.path, to: "restored")
        try await bed.withLocal("restored") { engine in
            await expectAbsent("lost-above", engine)
            try await engine.expect(Array("new".utf8), at: "lost-below")
            let versions = try await engine.listObjectVersions(ListObjectVersions(bucket: BackupBed.bucket)).versions
            #expect(versions.filter(\.isDeleteMarker).map { LostObject.Kind.version($0.versionID) } == file.lost.map(\.kind))
            // Whoever wants the older version deletes the marker.
            _ = try await engine.write(
                DeleteObject(
                    bucket: BackupBed.bucket, key: file.lost[0].key, versionID: versions[0].versionID, owner: BackupBed.owner))
            try await engine.expect(Array("old".utf8), at: "lost-above")
        }
        #expect(try problems(bed, "restored") == [])
    }

    @Test("A restore gives up a body that is damaged in the file only when it is asked to", arguments: [100, 6, 2])
    func damagedInFile(fromEnd: Int) async throws {
        let bed = try BackupBed()
        let path = try await bed.makeSmallFile()
        var bytes = try bed.bytes(of: path)
        bytes[bytes.count - CraftedBackup.endByteCount - fromEnd] ^= 1
        try bed.write(bytes, to: path)
        let error = await failure { () throws(BackupError) in try await bed.restore(path, to: "restored") }
        #expect(error.map { "\($0)" }?.contains("--skip-lost") == true)
        let file = try await BackupRestore(to: bed.target("restored"), logger: noLogger).run(path, skipsLost: true)
        #expect(file.lost.map { "\($0.key)" } == ["stored"])
        #expect(try problems(bed, "restored") == [])
        try await bed.withLocal("restored") { engine in
            try await engine.expect(Array("inline".utf8), at: "inline")
            await expectAbsent("stored", engine)
        }
    }

    @Test("Damage to the metadata is never skipped")
    func damagedStore() async throws {
        let bed = try BackupBed()
        let path = try await bed.makeSmallFile()
        var bytes = try bed.bytes(of: path)
        bytes[bytes.count / 2] ^= 1
        try bed.write(bytes, to: path)
        let error = await failure { () throws(BackupError) in
            _ = try await BackupRestore(to: bed.target("restored"), logger: noLogger).run(path, skipsLost: true)
        }
        #expect(error?.isOfFile == true && bed.names(in: bed.path("restored")) == [])
    }
}
