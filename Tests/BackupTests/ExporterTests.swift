import Backup
import BodyIdentity
import Engines
import FileAccess
import FileAccessTestKit
import MetadataState
import ObjectDataStore
import Testing

@Suite("Making a backup", .timeLimit(.minutes(2)))
struct ExporterTests {
    /// Nothing is left of an attempt.
    private func expectNothing(_ bed: BackupBed, _ path: String) {
        #expect(!bed.names(in: bed.directory).contains { $0.hasSuffix(".partial") || bed.path($0) == path })
        #expect(!bed.names(in: bed.path("source/kv")).contains { $0.hasPrefix("exporting-") })
    }

    @Test("Only a new file is written, in a directory that is there, under a name that says what it is")
    func paths() async throws {
        let bed = try BackupBed()
        try bed.write([1, 2, 3], to: bed.path("taken.snap"))
        try POSIXFileSystem().makeDirectories(bed.path("directory.snap"))
        try await bed.withLocal("source") { engine in
            try await engine.fill(bodyByteCount: 300)
            let refused: [(String, String)] = [
                ("relative.snap", "absolute"), ("", "absolute"), (bed.path("file"), "must end with .snap"),
                (bed.path(".snap"), "must end with .snap"), (bed.path("nowhere/file.snap"), "no directory"),
                (bed.path("taken.snap/file.snap"), "taken.snap"), (bed.path("taken.snap"), "not be overwritten"),
                (bed.path("directory.snap"), "not be overwritten"), (bed.path("a\0b.snap"), "absolute"),
            ]
            for (path, words) in refused {
                let error = await failure { () throws(BackupError) in
                    _ = try await engine.createSnapshot(to: path, withData: true)
                }
                #expect(error.map { "\($0)" }?.contains(words) == true, "\(path): \(String(describing: error))")
            }
        }
        #expect(try bed.bytes(of: bed.path("taken.snap")) == [1, 2, 3])
        expectNothing(bed, "")
    }

    @Test("An export keeps its result under its id after the next one")
    func ids() async throws {
        let bed = try BackupBed()
        try await bed.withLocal("source") { engine in
            try await engine.fill(bodyByteCount: 300)
            let exporter = BackupExporter(engine.backupSource)
            let first = try await exporter.start(BackupRequest(path: bed.path("first.snap"), withData: true))
            let file = try await first.task.value.get()
            _ = try await exporter.create(BackupRequest(path: bed.path("second.snap"), withData: false))
            #expect(exporter.latest?.request.path == bed.path("second.snap") && exporter.latest?.exportID != first.id)
            #expect(exporter.progress(of: "unknown") == nil)
            guard case .done(file.end.id)? = exporter.progress(of: first.id)?.state else {
                Issue.record("\(String(describing: exporter.progress(of: first.id)))")
                return
            }
        }
    }

    @Test(
        "Only the latest exports are kept, and fewer if they list many lost objects",
        arguments: [(0, 16), (40_000, 3), (100_001, 1)])
    func recent(lostCount: Int, keptCount: Int) throws {
        let lost = LostObject(
            bucket: "b", key: try ObjectKey(Array("k".utf8)), kind: .version(.null), size: 1, modifiedMilliseconds: 0)
        var exports = RecentExports()
        var ids: [String] = []
        for _ in 0..<20 {
            var progress = BackupProgress(BackupRequest(path: "/a.snap", withData: true), isStreamed: false)
            progress.lost = Array(repeating: lost, count: lostCount)
            exports.add(progress)
            ids.append(progress.exportID)
        }
        #expect(ids.filter { exports[$0] != nil } == Array(ids.suffix(keptCount)))
    }

    @Test("One is made at a time; an engine that closes leaves nothing of it")
    func busy() async throws {
        let bed = try BackupBed()
        let path = bed.path("slow.snap")
        try await bed.withLocal("source") { engine in
            try await engine.fill(bodyByteCount: 3 << 20)
            let exporter = BackupExporter(engine.backupSource)
            var request = BackupRequest(path: path, withData: true)
            request.bytesPerSecond = 64 << 10
            let task = try await exporter.start(request).task
            let busy = await failure { () throws(BackupError) in
                _ = try await exporter.create(BackupRequest(path: bed.path("second.snap"), withData: false))
            }
            guard case .busy(path)? = busy else {
                Issue.record("\(String(describing: busy))")
                return
            }
            while (exporter.latest?.writtenByteCount ?? 0) == 0 { try await Task.sleep(for: .milliseconds(1)) }
            let progress = try #require(exporter.latest)
            #expect(progress.fileByteCount > 3 << 20 && progress.writtenByteCount < progress.fileByteCount)
            await exporter.close()
            guard case .failure(.stopped) = await task.value, case .failed(.stopped)? = exporter.latest?.state else {
                Issue.record("\(String(describing: exporter.latest))")
                return
            }
            guard case .stopped? = await failure({ () throws(BackupError) in try await exporter.start(request) }) else {
                Issue.record("a closed exporter has begun")
                return
            }
        }
        expectNothing(bed, path)
    }

    @Test("A full disk is named, and nothing is left on it", arguments: ["pwrite", "fdatasync", "link", "fsync"])
    func fullDisk(step: String) async throws {
        let bed = try BackupBed()
        let path = bed.path("full.snap")
        let disk = StoppingFileSystem()
        try await bed.withLocal("source") { engine in
            try await engine.fill(bodyByteCount: 300_000)
            var source = engine.backupSource
            source.fileSystem = disk
            disk.arm(.failures(of: step, .noSpace))
            let exporter = BackupExporter(source)
            let error = await failure { () throws(BackupError) in
                _ = try await exporter.create(BackupRequest(path: path, withData: true))
            }
            #expect(error.map { "\($0)" }?.contains("the disk is full") == true)
            await exporter.close()
        }
        expectNothing(bed, path)
    }

    @Test("A disk that cannot hold the file is known before anything is written")
    func spaceMissing() async throws {
        let bed = try BackupBed()
        let path = bed.path("large.snap")
        try await bed.withLocal("source") { engine in
            try await engine.fill(bodyByteCount: 300_000)
            var source = engine.backupSource
            source.fileSystem = StoppingFileSystem(availableByteCount: 100_000)
            let exporter = BackupExporter(source)
            let error = await failure { () throws(BackupError) in
                _ = try await exporter.create(BackupRequest(path: path, withData: true))
            }
            guard case .spaceMissing(_, needed: let needed, available: 100_000)? = error else {
                Issue.record("\(String(describing: error))")
                return
            }
            #expect(needed > 300_000)
            await exporter.close()
        }
        expectNothing(bed, path)
    }

    @Test(
        "A crash at any step leaves no file under the name, or a whole one; the engine removes what was for the backup when it opens"
    )
    func crashes() async throws {
        let bed = try BackupBed()
        try await bed.withLocal("source") { try await $0.fill(bodyByteCount: 300) }
        var wholeCount = 0
        var step = 1
        while true {
            let path = bed.path("\(step).snap")
            let disk = StoppingFileSystem(.stop(at: step))
            let isOver = try await bed.withLocal("source") { engine in
                #expect(!bed.names(in: bed.path("source/kv")).contains { $0.hasPrefix("exporting-") })
                var source = engine.backupSource
                source.fileSystem = disk
                let exporter = BackupExporter(source)
                let task = try await exporter.start(BackupRequest(path: path, withData: true)).task
                let result = await task.value
                await exporter.close()
                guard case .success = result else { return false }
                return disk.stepCount < step
            }
            if try POSIXFileSystem().exists(path) {
                wholeCount += 1
                try OpenedBackup(opening: path, fileSystem: POSIXFileSystem()).verify()
            }
            if isOver { break }
            step += 1
        }
        #expect(wholeCount > 1 && wholeCount < step)
    }

    @Test("A body that cannot be read is left out and reported, or ends a backup that must be complete")
    func bodyMissing() async throws {
        let bed = try BackupBed()
        let path = bed.path("missing.snap")
        try await bed.withLocal("source") { engine in
            try await engine.fill(bodyByteCount: 300)
            let body = try await engine.storeBody(200_000, seed: 2).body
            try await engine.put("lost", .stored(body))
            try engine.loseFiles(of: [body.id])
            let rest = try await engine.createSnapshot(to: bed.path("rest.snap"), withData: true)
            #expect(rest.lost.map { "\($0.key)" } == ["lost"] && rest.shortfall?.contains("(1 in all)") == true)
            var request = BackupRequest(path: path, withData: true)
            request.failsOnLoss = true
            let error = await failure { () throws(BackupError) in
                _ = try await BackupExporter(engine.backupSource).create(request)
            }
            guard case .body(body, _)? = error else {
                Issue.record("\(String(describing: error))")
                return
            }
            #expect(error.map { "\($0)" }?.contains("--skip-lost") == true)
            // Without data it is not needed.
            _ = try await engine.createSnapshot(to: path, withData: false)
        }
    }
}
