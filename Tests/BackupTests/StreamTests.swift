import Backup
import Engines
import Synchronization
import Testing

struct BrokenPipe: Error {}

final class BackupPipe: Sendable {
    private let content: Mutex<ArraySlice<UInt8>>

    init(_ bytes: some Sequence<UInt8> = [UInt8]()) { content = Mutex(ArraySlice(bytes)) }

    var bytes: [UInt8] { content.withLock { Array($0) } }

    func write(_ bytes: [UInt8]) { content.withLock { $0 += bytes } }

    func open(pieceByteCount: Int = 70_001) async throws(BackupError) -> OpenedBackup {
        try await OpenedBackup(reading: "pipe") { [self] in
            content.withLock { rest -> [UInt8]? in
                defer { rest = rest.dropFirst(pieceByteCount) }
                return rest.isEmpty ? nil : Array(rest.prefix(pieceByteCount))
            }
        }
    }
}

@Suite("Backups as streams", .timeLimit(.minutes(2)))
struct StreamTests {
    private let request = BackupRequest(path: "stream", withData: true)

    private func check(_ pieces: [[UInt8]]) throws(BackupError) -> BackupFile {
        var check = BackupStreamCheck(name: "stream")
        for piece in pieces { try check.update(piece) }
        return try check.finish()
    }

    @Test("A stream is a snapshot file, and restores without being stored")
    func roundTrip() async throws {
        let (bed, pipe) = (try BackupBed(), BackupPipe())
        let sent = try await bed.withLocal("source") { engine in
            try await engine.fill(bodyByteCount: 1_200_000)
            return try await BackupExporter(engine.backupSource).start(request, sink: { pipe.write($0) }).task.value.get()
        }
        #expect(try check([pipe.bytes]) == sent)
        try bed.write(pipe.bytes, to: bed.path("stored.snap"))
        #expect(try BackupReport(inspecting: bed.path("stored.snap"), isQuick: false).id == sent.end.id)
        let restored = try await bed.restore(pipe.open(), base: nil, to: "restored")
        #expect(restored.end == sent.end)
        try await bed.withLocal("restored") { try await $0.expect(pattern(1_200_000, seed: 1), at: "stored") }
    }

    @Test("A sink that fails at any point ends the backup, and has nothing that verifies")
    func failingSink() async throws {
        let bed = try BackupBed()
        try await bed.withLocal("source") { engine in
            try await engine.fill(bodyByteCount: 300_000)
            let exporter = BackupExporter(engine.backupSource)
            for pieceCount in 0... {
                let (pipe, calls) = (BackupPipe(), BackupPipe())
                let export = try await exporter.start(request) { bytes in
                    if calls.bytes.count == pieceCount { throw BrokenPipe() }
                    calls.write([0])
                    pipe.write(bytes)
                }
                guard case .failure(let error) = await export.task.value else {
                    #expect(pieceCount > 5)
                    break
                }
                #expect("\(error)".contains("BrokenPipe"))
                #expect(throws: BackupError.self) { try check([pipe.bytes]) }
                #expect(!bed.names(in: bed.path("source/kv")).contains { $0.hasPrefix("exporting-") })
            }
        }
    }

    @Test("A stream that is cut, extended or damaged is refused, and its restore leaves nothing")
    func brokenStreams() async throws {
        let bed = try BackupBed()
        let whole = try bed.bytes(of: await bed.makeSmallFile())
        #expect(try check(whole.map { [$0] }) == check([whole]))
        var broken = [whole + [0]]
        for place in [0, 9, 40, whole.count / 2, whole.count - 100, whole.count - 36, whole.count - 1] {
            var flipped = whole
            flipped[place] ^= 1
            broken += [flipped, Array(whole[..<place])]
        }
        for bytes in broken {
            #expect(throws: BackupError.self) { try check([bytes]) }
            let error = await failure { () throws(BackupError) in
                try await bed.restore(BackupPipe(bytes).open(pieceByteCount: 33), base: nil, to: "restored")
            }
            #expect(error?.isOfFile == true)
        }
        try await bed.restore(BackupPipe(whole).open(), base: nil, to: "restored")
    }
}
