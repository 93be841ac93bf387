import Backup
import BodyIdentity
import Engines
import FileAccess
import KeyValueStore
import MetadataState
import NIOCore
import ObjectDataStore
import Testing

@Suite("Writing and inspecting a backup make the checks of a restore", .timeLimit(.minutes(2)))
struct CheckTests {
    private func inspect(_ path: String, in directory: String) async -> String {
        let error = await failure { () throws(BackupError) in
            _ = try BackupReport(inspecting: path, isQuick: false, temporaryDirectory: directory)
        }
        return error.map { "\($0)" } ?? ""
    }

    @Test(
        "A store that has lost records gives no file",
        arguments: [KeySchema.objects, KeySchema.inline, KeySchema.bodies].map(\.index),
        [true, false])
    func lostRecords(index: Int, withData: Bool) async throws {
        let bed = try BackupBed()
        try await bed.withLocal("source") { engine in
            try await engine.fill(bodyByteCount: 300)
            try await engine.put("separate", .inline(ByteBuffer(repeating: 1, count: EmbeddedBytes.byteCountMax + 1)))
            let store = try engine.backupSource.store()
            let family = KeySchema.families[index]
            let cursor = try store.makeSnapshot().makeCursor(in: family, from: nil, to: nil, tier: .all)
            try cursor.seekToFirst()
            let transaction = store.makeTransaction()
            transaction.delete(cursor.withKey { $0.copy(0..<$0.byteCount) }, in: family)
            try store.commit(transaction, durability: .synced)
            let error = await failure { () throws(BackupError) in
                _ = try await engine.createSnapshot(to: bed.path("torn.snap"), withData: withData)
            }
            #expect(error.map { "\($0)" }?.contains("its records contradict each other or its digest") == true)
        }
        #expect(bed.names(in: bed.directory) == ["source"])
        #expect(!bed.names(in: bed.path("source/kv")).contains { $0.hasPrefix("exporting-") })
    }

    /// Is asked for the body when the store is in the file already, and changes a byte of that.
    private final class BadDisk: ReadOnlyBodyStore {
        let bed: BackupBed
        let lifetimes = BodyLifetimes { _ in }
        let heldCount = 0

        init(bed: BackupBed) { self.bed = bed }

        func read(_ body: StoredBody, at offset: UInt64, maxByteCount: Int) async throws(BodyStoreError) -> ByteBuffer {
            do {
                let path = bed.path(try #require(bed.names(in: bed.directory).first { $0.hasSuffix(".partial") }))
                let bytes = try bed.bytes(of: path)
                try POSIXFileSystem().open(path, .update).write([~bytes[bytes.count / 2]], at: UInt64(bytes.count / 2))
            } catch { Issue.record(error) }
            return ByteBuffer(repeating: 1, count: maxByteCount)
        }
    }

    @Test("A file that does not read back as it was written never gets its name")
    func readBack() async throws {
        let bed = try BackupBed()
        try await bed.withLocal("source") { engine in
            try await engine.makeBucket()
            let body = try await engine.storeBody(300, seed: 1)
            try await engine.put("stored", .stored(body))
            var source = engine.backupSource
            source.bodies = BadDisk(bed: bed)
            let exporter = BackupExporter(source)
            let error = await failure { () throws(BackupError) in
                _ = try await exporter.create(BackupRequest(path: bed.path("bad.snap"), withData: true))
            }
            #expect(error.map { "\($0)" }?.contains("fails its checksum") == true)
            await exporter.close()
        }
        #expect(bed.names(in: bed.directory) == ["source"])
    }

    @Test("Inspecting recomputes the digest from the records, and leaves nothing behind")
    func digest() async throws {
        let bed = try BackupBed()
        let path = try await bed.makeSmallFile()
        let before = bed.names(in: bed.directory)
        #expect(try BackupReport(inspecting: path, isQuick: false, temporaryDirectory: bed.directory).verified)
        var crafted = CraftedBackup(try bed.bytes(of: path))
        crafted.bytes[CraftedBackup.digestOffset] ^= 1
        crafted.seal()
        try bed.write(crafted.bytes, to: path)
        #expect(await inspect(path, in: bed.directory).contains("does not match its header"))
        #expect(bed.names(in: bed.directory) == before)
    }

    @Test("Inspecting notices a whole body in the place of the one that the state names")
    func otherBody() async throws {
        let bed = try BackupBed()
        let path = try await bed.makeSmallFile()
        var crafted = CraftedBackup(try bed.bytes(of: path))
        let checksums = crafted.bytes.count - CraftedBackup.endByteCount - 8
        let head = checksums - 300 - BackupFormat.bodyHeadByteCount
        let other = BodyID(origin: 7, sequence: 7)
        crafted.replace(head, with: other.origin)
        crafted.replace(head + 8, with: other.sequence)
        crafted.replace(head + 24, with: crafted.checksum(head..<head + 24))
        let blocks = BodyFormat.blockChecksums(pattern(300, seed: 1), id: other, firstBlock: 0)
        crafted.replace(checksums, with: blocks[0])
        crafted.replace(checksums + 4, with: BodyFormat.tableChecksum(blocks))
        crafted.seal()
        try bed.write(crafted.bytes, to: path)
        try OpenedBackup(opening: path, fileSystem: POSIXFileSystem()).verify()
        #expect(await inspect(path, in: bed.directory).contains("does not refer to the body \(other)"))
    }

    @Test("A temporary directory that cannot be used is named, and so is the option")
    func nowhere() async throws {
        let bed = try BackupBed()
        let text = await inspect(try await bed.makeSmallFile(), in: bed.path("absent"))
        #expect(text.contains(bed.path("absent")) && text.contains("--temp-dir"))
    }
}
