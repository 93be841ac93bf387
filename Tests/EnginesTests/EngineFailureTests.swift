import BodyIdentity
import Engines
import FileAccess
import KeyValueStore
import MetadataState
import NIOCore
import Synchronization
import Testing

@Suite("Failures under the local engine", .timeLimit(.minutes(2)))
struct EngineFailureTests {
    @Test(
        "After a failed commit its writes have an unknown outcome, later ones are refused with the reason, and reads go on",
        arguments: [KeyValueStoreError.Code.noSpace, .ioError, .corruption])
    func failedCommit(code: KeyValueStoreError.Code) async throws {
        let bed = try EngineBed()
        let commits = CommitGate()
        let engine = try bed.open(commits)
        try await engine.makeBucket()
        try await engine.put("before", "before")
        let body = try await engine.storeBody(200_000, seed: 1)
        commits.fail(KeyValueStoreError(code, "the disk is on fire"))
        let first = await #expect(throws: EngineError.self) { try await engine.put("during", .stored(body)) }
        #expect(first?.code == .unknownOutcome)
        // The record may turn up at the next start, so its body stays.
        #expect(try bed.bodyFileCount() == 1)
        let commitCount = commits.count
        let late = try await engine.storeBody(200_000, seed: 2)
        let second = await #expect(throws: EngineError.self) { try await engine.put("after", .stored(late)) }
        #expect(second?.code == .unavailable)
        #expect(second?.detail.contains("the disk is on fire") == true)
        #expect(commits.count == commitCount)
        // That one was never at the store, so its body goes.
        #expect(try bed.bodyFileCount() == 1)
        #expect(engine.status().writeFailure?.contains("the disk is on fire") == true)
        #expect(try await engine.get("before") == ByteBuffer(string: "before"))
        #expect(try await engine.keys() == ["before"])
        await engine.close()
    }

    @Test("A failed commit answers those that wait behind it, too")
    func failedCommitWithQueue() async throws {
        let bed = try EngineBed()
        let commits = CommitGate()
        let engine = try bed.open(commits)
        try await engine.makeBucket()
        let before = commits.count
        commits.hold()
        commits.fail(KeyValueStoreError(.ioError, "gone"))
        let codes = await withTaskGroup(of: EngineError.Code?.self) { group in
            group.addTask { await code { try await engine.put("first", "") } }
            while commits.count == before { await Task.yield() }
            for number in 0..<30 { group.addTask { await code { try await engine.put("key-\(number)", "") } } }
            while engine.status().waitingWriteCount < 30 { await Task.yield() }
            commits.release()
            return await group.reduce(into: [EngineError.Code?: Int]()) { $0[$1, default: 0] += 1 }
        }
        #expect(codes == [.unknownOutcome: 1, .unavailable: 30])
        await engine.close()
    }

    @Test("A write that meets a damaged record fails alone: those around it are committed")
    func damagedRecord() async throws {
        let bed = try EngineBed()
        let commits = CommitGate()
        let engine = try bed.open(commits)
        try await engine.makeBucket()
        try await engine.put("damaged", "whole")
        let key = KeySchema.version(BucketID(1), Array("damaged".utf8), CommitPosition(index: 0, offset: 0))
        let transaction = engine.store.makeTransaction()
        transaction.put([0xFF, 1, 2], for: key, in: KeySchema.objects)
        try engine.store.commit(transaction, durability: .synced)

        let before = commits.count
        commits.hold()
        let codes = await withTaskGroup(of: (String, EngineError.Code?).self) { group in
            group.addTask { ("first", await code { try await engine.put("first", "first") }) }
            while commits.count == before { await Task.yield() }
            for (position, name) in ["a", "damaged", "b", "damaged", "c"].enumerated() {
                group.addTask { (name, await code { try await engine.put(name, "new") }) }
                while engine.status().waitingWriteCount <= position { await Task.yield() }
            }
            commits.release()
            return await group.reduce(into: [String: [EngineError.Code?]]()) { $0[$1.0, default: []].append($1.1) }
        }
        #expect(codes["damaged"] == [.corruption, .corruption])
        for name in ["first", "a", "b", "c"] { #expect(codes[name] == [nil], "\(name)") }
        let read = await code { _ = try await engine.get("damaged") }
        #expect(read == .corruption)
        #expect(try await engine.get("c") == ByteBuffer(string: "new"))
        #expect(try await engine.usage().objectCount == 5)
        await engine.close()
    }

    @Test("Below the reserve writes are refused and deletions are not; with space again, all goes on")
    func reserve() async throws {
        let bed = try EngineBed()
        let available = Mutex<UInt64>(160)
        var configuration = bed.configuration()
        configuration.reservedByteCount = 80
        configuration.fileSystem = SpaceReportingFileSystem { available.withLock { $0 } }
        let engine = try LocalEngine(configuration)
        try await engine.makeBucket()
        try await engine.put("key", "value")
        try await engine.put("other", "value")
        let body = try await engine.storeBody(200_000, seed: 1)
        // A body under way stops when it would take what metadata needs, and a new one is not begun.
        let writer = try await engine.makeBodyWriter()
        available.withLock { $0 = 159 }
        let large = EngineBed.pattern(0, 5 << 20, seed: 1)
        // `write` returns while batches are in flight, so their failure may show only in `finish`.
        let stopped = await code {
            try await writer.write(large)
            _ = try await writer.finish()
        }
        #expect(stopped == .noSpace)
        await writer.abort()
        #expect(await code { _ = try await engine.makeBodyWriter() } == .noSpace)
        try await engine.put("small", "fits")
        try await engine.delete("small")
        available.withLock { $0 = 79 }
        #expect(await code { try await engine.put("large", .stored(body)) } == .noSpace)
        #expect(try bed.bodyFileCount() == 0)
        #expect(await code { try await engine.delete("key") } == nil)
        available.withLock { $0 = 19 }
        #expect(await code { try await engine.delete("other") } == .noSpace)
        var removal = ChangeAccess(expected: nil, changes: [AccessChange(key: "user", value: nil)])
        removal.priority = .revoking
        let block = SetBucketDocument(bucket: EngineBed.bucket, kind: .publicAccessBlock, bytes: [1])
        #expect(await code { try await engine.write(block) } == nil)
        available.withLock { $0 = 4 }
        #expect(await code { try await engine.write(removal) } == .noSpace)
        available.withLock { $0 = 5 }
        #expect(await code { try await engine.write(block) } == .noSpace)
        #expect(await code { try await engine.write(removal) } == nil)
        available.withLock { $0 = 80 }
        try await engine.put("key", "again")
        #expect(try await engine.keys() == ["key", "other"])
        await engine.close()
    }

    @Test("A store whose records contradict one another is refused, with the reason")
    func unknownSchema() throws {
        let bed = try EngineBed()
        do {
            let store = try RocksDBStore(path: bed.keyValuePath, families: KeySchema.families)
            let transaction = store.makeTransaction()
            transaction.put(FormatRecord(schemaVersion: 999).encode(), for: KeySchema.format, in: KeySchema.system)
            try store.commit(transaction, durability: .synced)
            store.close()
        }
        let error = #expect(throws: EngineError.self) {
            _ = try LocalEngine(bed.configuration())
        }
        #expect(error?.code == .corruption && error?.detail.contains("999") == true)
    }
}

/// The code of the error that `body` throws; `nil` when it throws none.
private func code(_ body: () async throws -> Void) async -> EngineError.Code? {
    do {
        try await body()
        return nil
    } catch {
        return (error as? EngineError)?.code ?? .invalidArgument
    }
}

/// The real file system, which is said to have as many bytes left as a test wants.
struct SpaceReportingFileSystem: FileSystem {
    let base = POSIXFileSystem()
    let available: @Sendable () -> UInt64
    var willOpen: @Sendable (_ path: String) -> Void = { _ in }

    func availableByteCount(at path: String) throws(FileSystemError) -> UInt64 { available() }
    func open(_ path: String, _ mode: OpenMode) throws(FileSystemError) -> any File {
        willOpen(path)
        return try base.open(path, mode)
    }
    func rename(_ source: String, to target: String) throws(FileSystemError) { try base.rename(source, to: target) }
    func unlink(_ path: String) throws(FileSystemError) { try base.unlink(path) }
    func link(_ source: String, to target: String) throws(FileSystemError) { try base.link(source, to: target) }
    func makeDirectory(_ path: String) throws(FileSystemError) { try base.makeDirectory(path) }
    func removeDirectory(_ path: String) throws(FileSystemError) { try base.removeDirectory(path) }
    func list(_ path: String) throws(FileSystemError) -> [String] { try base.list(path) }
    func synchronizeDirectory(_ path: String) throws(FileSystemError) { try base.synchronizeDirectory(path) }
    func status(_ path: String) throws(FileSystemError) -> FileStatus { try base.status(path) }
}
