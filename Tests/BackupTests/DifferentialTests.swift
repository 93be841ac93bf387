import Backup
import BodyIdentity
import Engines
import MetadataState
import NIOCore
import Replication
import Testing

@Suite("Differential backups", .timeLimit(.minutes(2)))
struct DifferentialTests {
    private func write(_ name: String, of engine: some BackedUpEngine, in bed: BackupBed) async throws -> OpenedBackup {
        var request = BackupRequest(path: bed.path(name), withData: false)
        request.base = try BackupBase(decoding: BackupBase(of: bed.open("full.snap")).encode())
        _ = try await BackupExporter(engine.backupSource).create(request)
        return try bed.open(name)
    }

    @Test("An inventory has exactly its ids, or the first of them if it is full", arguments: [100, BodyInventory.byteCountMax])
    func inventory(byteCountMax: Int) {
        let sequences: [UInt64] = Array(0..<300) + [1 << 63, UInt64.max - 1, UInt64.max]
        let origins: [UInt64] = [0, 1, 1 << 48, UInt64.max]
        let all = origins.flatMap { origin in sequences.map { BodyID(origin: origin, sequence: $0) } }
        let ids = all.filter { ![2, 3, 5].contains($0.sequence % 7) }
        var builder = BodyInventory.Builder(byteCountMax: byteCountMax)
        for id in ids { builder.append(id) }
        var cursor = BodyInventory.Cursor(builder.finish())
        let found = all.filter { cursor.contains($0) }
        #expect(ids.starts(with: found) && !found.isEmpty)
        #expect((found == ids) == (byteCountMax > 100))
    }

    @Test("It reads only the bodies that the base lacks, and the pair restores everything", arguments: [false, true])
    func roundTrip(isFed: Bool) async throws {
        let bed = try BackupBed()
        var file = try await bed.withLocal("source") { engine in
            try await engine.fill(bodyByteCount: 300)
            // Its id lies between those of the base, but its upload ends later.
            let late = try await engine.storeBody(400, seed: 2)
            let kept = try await engine.storeBody(500, seed: 3)
            try await engine.put("kept", .stored(kept))
            _ = try await engine.createSnapshot(to: bed.path("full.snap"), withData: true)
            try await engine.put("late", .stored(late))
            try await engine.put("stored", .stored(try await engine.storeBody(600, seed: 4)))
            try engine.loseFiles(of: [kept.body.id])
            return try await write("diff.snap", of: engine, in: bed)
        }
        var base = try bed.open("full.snap")
        let report = try BackupReport(inspecting: file.path, isQuick: false)
        #expect(report.bodies == 3 && report.bodiesInFile == 2 && report.fingerprint == nil)
        #expect(try #require(report.base).fingerprint == BackupReport(base.summary, isVerified: false).fingerprint)
        if isFed {
            file = try await BackupPipe(bed.bytes(of: file.path)).open()
            base = try await BackupPipe(bed.bytes(of: base.path)).open()
        }
        try await bed.restore(file, base: base, to: "restored")
        try await bed.withLocal("restored") { engine in
            try await engine.expect(pattern(400, seed: 2), at: "late")
            try await engine.expect(pattern(500, seed: 3), at: "kept")
            try await engine.expect(pattern(600, seed: 4), at: "stored")
        }
    }

    @Test("A missing, wrong, swapped or damaged base is refused")
    func wrongPairs() async throws {
        let bed = try BackupBed()
        let file = try await bed.withLocal("source") { engine in
            try await engine.fill(bodyByteCount: 300)
            _ = try await engine.createSnapshot(to: bed.path("full.snap"), withData: true)
            try await engine.put("more", .inline(ByteBuffer(string: "more")))
            _ = try await engine.createSnapshot(to: bed.path("other.snap"), withData: true)
            _ = try await engine.createSnapshot(to: bed.path("bare.snap"), withData: false)
            return try await write("diff.snap", of: engine, in: bed)
        }
        let (full, other) = (try bed.open("full.snap"), try bed.open("other.snap"))
        var bytes = try bed.bytes(of: full.path)
        bytes[bytes.count - 100] ^= 1
        try bed.write(bytes, to: bed.path("damaged.snap"))
        let damaged = try bed.open("damaged.snap")
        let pairs: [(OpenedBackup, OpenedBackup?, String)] = [
            (file, nil, "Pass --base"), (file, other, "is not the base"), (file, file, "is not the base"), (full, file, "Swap"),
            (full, other, "without --base"), (file, damaged, "damaged.snap is damaged"),
        ]
        for (first, second, words) in pairs {
            let error = await failure { () throws(BackupError) in try await bed.restore(first, base: second, to: "restored") }
            #expect(error?.description.contains(words) == true && bed.names(in: bed.path("restored")).isEmpty, "\(words)")
        }
        let rest = try await bed.restore(file, base: damaged, to: "restored", skipsLost: true)
        #expect(rest.lost.map { "\($0.key)" } == ["stored"])

        for unfit in [file, try bed.open("bare.snap")] { #expect(throws: BackupError.self) { try BackupBase(of: unfit) } }
        var described = try BackupBase(of: full).encode()
        described[described.count - 5] ^= 1
        #expect(throws: BackupError.self) { try BackupBase(decoding: described) }
        try await bed.withReplicated("foreign") { engine in
            try await retry { try await engine.makeBucket() }
            let error = await #expect(throws: BackupError.self) { try await write("foreign.snap", of: engine, in: bed) }
            #expect(error?.description.contains("another cluster") == true)
        }
    }
}
