import Backup
import Engines
import FileAccess
import KeyValueStore
import MetadataState
import NIOCore
import Replication
import Testing

@Suite("A single node is restored while it runs", .timeLimit(.minutes(2)))
struct SingleNodeRestoreTests {
    /// Cannot say whether there is a staged state, so a restore fails just after it is decided.
    private struct Stumbling: FileSystem {
        let base = POSIXFileSystem()

        func status(_ path: String) throws(FileSystemError) -> FileStatus {
            let status = try base.status(path)
            if path.hasSuffix("/staged") { _ = try base.list("\(path)/CURRENT") }
            return status
        }

        func open(_ path: String, _ mode: OpenMode) throws(FileSystemError) -> any File { try base.open(path, mode) }
        func openDirect(_ path: String, _ mode: OpenMode) throws(FileSystemError) -> (any File)? { nil }
        func rename(_ source: String, to target: String) throws(FileSystemError) { try base.rename(source, to: target) }
        func unlink(_ path: String) throws(FileSystemError) { try base.unlink(path) }
        func link(_ source: String, to target: String) throws(FileSystemError) { try base.link(source, to: target) }
        func removeDirectory(_ path: String) throws(FileSystemError) { try base.removeDirectory(path) }
        func makeDirectory(_ path: String) throws(FileSystemError) { try base.makeDirectory(path) }
        func list(_ path: String) throws(FileSystemError) -> [String] { try base.list(path) }
        func synchronizeDirectory(_ path: String) throws(FileSystemError) { try base.synchronizeDirectory(path) }
        func availableByteCount(at path: String) throws(FileSystemError) -> UInt64 { try base.availableByteCount(at: path) }
    }

    @Test("The next start completes a restore that failed after it was decided", arguments: [false, true])
    func interrupted(becomesCluster: Bool) async throws {
        let bed = try BackupBed()
        let path = bed.path("file.snap")
        try await bed.withLocal("source") { engine in
            try await engine.fill(bodyByteCount: 200_000)
            _ = try await engine.createSnapshot(to: path, withData: true)
        }
        try await bed.withLocal("node", fileSystem: Stumbling()) { engine in
            try await engine.makeBucket()
            try await engine.put("old", .inline(ByteBuffer(string: "old")))
            let result = try await SnapshotRestorer(engine, logger: noLogger).start(path).value
            guard case .failure(.unknown) = result else { throw EngineError(.unavailable, "\(result)") }
            try await engine.expect(Array("old".utf8), at: "old")
            await #expect(throws: EngineError.self) { try await engine.put("late", .inline(ByteBuffer(string: "late"))) }
        }
        func check(_ engine: some CoordinatedEngine) async throws {
            try await engine.expect(pattern(200_000, seed: 1), at: "stored")
            await #expect(throws: EngineError.self) { _ = try await engine.content(of: "old") }
            #expect(try StateChecker.check(engine.publication.view().snapshot).isConsistent)
            #expect(!bed.names(in: bed.path("node/kv")).contains("staged"))
        }
        if becomesCluster {
            try await bed.withReplicated("node") { try await check($0) }
        } else {
            try await bed.withLocal("node") { try await check($0) }
        }
    }

    @Test("Revisions that were ahead of the clock are not given out again")
    func revisions() async throws {
        let bed = try BackupBed()
        let (path, lost) = (bed.path("file.snap"), try bed.openLocal("lost", clockLeadMilliseconds: 3_600_000))
        try await lost.makeBucket()
        try await lost.put("key", .inline(ByteBuffer(string: "saved")))
        _ = try await lost.createSnapshot(to: path, withData: true)
        let revision = try await lost.put("key", .inline(ByteBuffer(string: "lost"))).revision
        await lost.close()
        try await bed.withLocal("new") { engine in
            _ = try await SnapshotRestorer(engine, logger: noLogger).start(path).value.get()
            #expect(try await engine.put("key", .inline(ByteBuffer(string: "new"))).revision > revision)
        }
    }
}
