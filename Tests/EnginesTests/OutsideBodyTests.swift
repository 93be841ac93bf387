import BodyIdentity
import Engines
import FileAccess
import FileAccessTestKit
import Logging
import MetadataState
import NIOCore
import ObjectDataStore
import Testing

private let block = 128 << 10
private let segment = 8 << 20

@Suite("Bodies in an outside store", .timeLimit(.minutes(2)))
struct OutsideBodyTests {
    private let bed: EngineBed
    private let store = MemoryOutsideStore()
    private let disk = FaultyFileSystem()
    /// What an object of two blocks takes in the cache.
    private let cached = UInt64(4096 + 2 * block)

    init() throws { bed = try EngineBed() }

    // MARK: Writing

    @Test("Any length comes back, at about one GET a segment", arguments: [1, block, segment - 1, segment, 4 * segment + 1])
    func lengths(length: Int) async throws {
        try await withEngine { engine in
            let bytes = try await put("k", length, engine)
            #expect(try await read("k", 0..<length, engine) == bytes)
            let shortFirst = length > 4 * segment ? [segments[0]] : []
            #expect(store.gets.map(\.key) == shortFirst + segments && segments.count == (length + segment - 1) / segment)
        }
    }

    @Test("Segments, the marker and cache files are as docs/formats/segments.md describes them")
    func formats() async throws {
        try await withEngine(cache: 1 << 20) { engine in
            let bytes = Array(try await put("k", block + 5, engine).readableBytesView)
            let id = try #require(OutsideCopy.parse(segments[0], store: "far")).copy.body
            let sums = BodyFormat.blockChecksums(bytes, id: id, firstBlock: 0).map { sum in
                withUnsafeBytes(of: sum) { Array($0) }
            }
            let expected: [[UInt8]] = [Array(bytes[..<block]), sums[0], Array(bytes[block...]), sums[1]]
            #expect(store.objects[segments[0]] == ByteBuffer(bytes: expected.flatMap { $0 }))
            let marker = try #require(try engine.publication.view().outside?[store: "far"]).id
            #expect(store.objects["stores/\(marker)"] == ByteBuffer(string: "rustfs-metadata store 1 \(marker)\n"))
            _ = try await engine.get("k")
            try await wait { engine.outside.figures.cacheByteCount == cached }
            let file = try disk.readFile("/cache/\(id)-0000000000000000.cached", byteCountMax: 1 << 20)
            let head: [[UInt8]] = [Array("RFSMCAC1".utf8), [3, 0, 0, 0, 0, 0, 0, 0], sums[0], sums[1]]
            #expect(file.starts(with: head.joined()) && Array(file[4096...]) == bytes)
        }
    }

    @Test("A mandate in the store concerns only the family that it names")
    func mandates() async throws {
        try await withEngine { engine in
            _ = try await put("k", block + 5, engine)
            #expect(await engine.outside.exchangeMandates("1-2-3/88", family: "77") == [])
            #expect(store.objects["superseded/77/epochs/1-2-3/88"] == ByteBuffer())
            #expect(await engine.outside.exchangeMandates(nil, family: "77") == ["1-2-3/88"])
            #expect(await engine.outside.exchangeMandates(nil, family: "7") == [])
        }
    }

    @Test("A mandate beyond the first page of a listing is found")
    func pagedNotices() async throws {
        try await withEngine { engine in
            _ = try await put("k", block + 5, engine)
            for number in 1000...2000 { try await store.put("superseded/77/epochs/\(number)-2-3/88", ByteBuffer()) }
            #expect(await engine.outside.exchangeMandates(nil, family: "77").last == "2000-2-3/88")
        }
    }

    @Test("A writer puts nothing once its reservation has ended")
    func lapse() async throws {
        try await withEngine { engine in
            let writer = try #require(try await engine.makeBodyWriter() as? OutsideWriter)
            try await writer.write(content(block))
            _ = try await engine.write(OutsideChange.expire([writer.copy], before: .max))
            await #expect(throws: EngineError.self) { _ = try await writer.finish() }
            #expect(segments.isEmpty)
        }
    }

    @Test("Aborted and discarded bodies give their reservations and memory back")
    func release() async throws {
        try await withEngine { engine in
            let writer = try await engine.makeBodyWriter()
            try await writer.write(content(block))
            await writer.abort()
            await engine.discardBody(try await engine.storeBody(1000, seed: 1))
            let record = try #require(try engine.publication.view().outside?[store: "far"])
            #expect(record.reserved.count == 0 && record.released.count == 2)
            #expect(engine.outside.figures.bufferedByteCount == 0)
        }
    }

    @Test("Aborting deletes the segments, unless the copy has been named")
    func abortAfterNaming() async throws {
        try await withEngine { engine in
            var (writers, named) = ([any ObjectBodyWriter](), [String]())
            for key in ["replaced", "replaced", nil] {
                let writer = try await engine.makeBodyWriter()
                writers.append(writer)
                named = segments
                try await writer.write(content(2 * block))
                let body = try await writer.finish().body
                if let key { try await engine.put(key, .stored(body)) }
            }
            for writer in writers { await writer.abort() }
            try await wait { segments.count < 3 }
            #expect(segments == named)
        }
    }

    @Test("Slow uploads hold only what they have filled, and all finish although only one whole segment fits")
    func slowUploads() async throws {
        try await withEngine { engine in
            var writers: [any ObjectBodyWriter] = []
            for _ in 0..<6 {
                let writer = try await engine.makeBodyWriter()
                try await writer.write(content(block))
                writers.append(writer)
            }
            #expect(engine.outside.figures.bufferedByteCount == 6 * 2 * block)
            try await put("fast", segment, engine)
            let rest = content(segment - block)
            let endings = writers.map { writer in
                Task {
                    try await writer.write(rest)
                    return try await writer.finish().body.length
                }
            }
            for ending in endings { #expect(try await ending.value == UInt64(segment)) }
            #expect(engine.outside.figures.bufferedByteCount == 0)
        }
    }

    @Test("While a stalled upload holds the memory, large ones wait and can be cancelled, and small ones pass")
    func memory() async throws {
        try await withEngine { engine in
            let stalled = try await engine.makeBodyWriter()
            try await stalled.write(content(segment / 2))
            let waiting = (0..<3).map { number in Task { try await put("large\(number)", segment + 1, engine) } }
            try await wait { try engine.publication.view().outside?[store: "far"]?.reserved.count == 4 }
            try await put("small", 2 * block, engine)
            #expect(segments.count == 1 && engine.outside.figures.bufferedByteCount == segment + 256)
            waiting[0].cancel()
            await #expect(throws: EngineError.self) { _ = try await waiting[0].value }
            await stalled.abort()
            for task in waiting[1...] { _ = try await task.value }
            #expect(segments.count == 5 && engine.outside.figures.bufferedByteCount == 0)
        }
    }

    // MARK: Reading

    @Test("A segment that is cut short, or has another body's bytes, is corruption", arguments: [true, false])
    func damage(isCut: Bool) async throws {
        try await withEngine { engine in
            try await put("k", 2 * block, engine)
            let key = segments[0]
            try await put("twin", 2 * block, engine)
            let twin = try #require(segments.first { $0 != key })
            store.objects[key] = isCut ? store.objects[key]?.getSlice(at: 0, length: block + 4) : store.objects[twin]
            let error = await #expect(throws: EngineError.self) { _ = try await engine.get("k") }
            #expect(error?.code == .corruption && engine.outside.figures.stores[0].corruptionCount == 1)
        }
    }

    @Test("The scrub reads every page of the listing")
    func longListing() async throws {
        try await withEngine { engine in
            try await put("k", 2 * block, engine)
            let prefix = OutsideCopy.prefix(of: try #require(try engine.publication.view().outside).lineage)
            // These sort before every copy.
            for number in 0..<1001 { store.objects["\(prefix)-\(number)"] = ByteBuffer() }
            let report = try await OutsideScrub(engine, logger: Logger(label: "scrub")).scrub("far")
            #expect(report.strayCount == 1001 && report.readCount == 1 && report.missingCount == 0)
        }
    }

    @Test("A reader outlives its object, and serves several tasks at once")
    func deleted() async throws {
        try await withEngine { engine in
            let bytes = try await put("k", 9 * block, engine)
            let reader = try await engine.reader("k").body
            try await engine.delete("k")
            let tasks = [50_000, block, 300_001].map { count in
                Task { try await reader.readAll(UInt64(9 * block), maxByteCount: count) }
            }
            for task in tasks { #expect(try await task.value == bytes) }
        }
    }

    // MARK: The cache

    @Test("The cache drops what was used least recently, survives a restart, and leaves other files alone")
    func eviction() async throws {
        try disk.makeDirectories("/cache")
        try disk.open("/cache/notes.cached", .createNew).write([1])
        try await withEngine(cache: 2 * cached) { engine in
            for key in ["a", "b", "c"] { try await put(key, 2 * block, engine) }
            for key in ["a", "b", "a", "c"] { try await warm(key, engine) }
        }
        try await withEngine(cache: 2 * cached) { engine in
            try await wait { engine.outside.figures.cacheByteCount == 2 * cached }
            store.failure = OutsideStoreError(.unreachable, "down")
            for key in ["a", "b", "c"] { #expect((try? await engine.get(key)) == (key == "b" ? nil : content(2 * block))) }
        }
        try await withEngine(cache: 0) { _ in try await wait { try disk.list("/cache").count <= 2 } }
        #expect(try disk.list("/cache").sorted() == ["CACHE-LOCK", "notes.cached"])
    }

    @Test("Damage in the cache costs only a GET, and the cache gives way when the disk fills")
    func cacheFaults() async throws {
        try await withEngine(cache: 1 << 20) { engine in
            let bytes = try await put("k", 2 * block, engine)
            try await warm("k", engine)
            let name = try #require(try disk.list("/cache").first { $0.hasSuffix(".cached") })
            try disk.flipBit(0, ofByte: 5000, in: "/cache/" + name)
            #expect(try await engine.get("k") == bytes)
            try await warm("k", engine)
            disk.setAvailableByteCount((3 << 20) - 1)
            try await wait { try disk.list("/cache") == ["CACHE-LOCK"] }
        }
    }

    // MARK: Helpers

    private var segments: [String] { store.objects.keys.filter { !$0.hasPrefix("stores/") }.sorted() }

    /// The engine has memory for only one segment.
    private func withEngine(cache: UInt64 = 0, _ body: (LocalEngine) async throws -> Void) async throws {
        var configuration = bed.configuration()
        try disk.makeDirectories(bed.keyValuePath)
        configuration.fileSystem = disk
        configuration.reservedByteCount = 1 << 20
        configuration.outside.stores = [OutsideSettings.Store(name: "far", client: store)]
        configuration.outside.memoryByteCount = 12 << 20
        configuration.outside.cachePath = "/cache"
        configuration.outside.cacheByteCount = cache
        let engine = try LocalEngine(configuration)
        do {
            if engine.bucketAtHand(EngineBed.bucket.name) == nil {
                try await engine.makeBucket()
                _ = try await engine.verifiedStore("far")
                _ = try await engine.write(OutsideChange.place(bucket: EngineBed.bucket.name, .store("far"), move: false))
            }
            try await body(engine)
        } catch { Issue.record(error) }
        await engine.close()
    }

    private func content(_ length: Int) -> ByteBuffer {
        var bytes = EngineBed.pattern(0, 1021, seed: 1)
        while bytes.readableBytes < length { bytes.writeImmutableBuffer(bytes) }
        bytes.moveWriterIndex(to: length)
        return bytes
    }

    @discardableResult
    private func put(_ key: String, _ length: Int, _ engine: LocalEngine) async throws -> ByteBuffer {
        let bytes = content(length)
        let writer = try await engine.makeBodyWriter(for: NewBody(bucket: EngineBed.bucket.name, byteCount: UInt64(length)))
        try await writer.write(bytes)
        try await engine.put(key, .stored(try await writer.finish()))
        return bytes
    }

    private func read(_ key: String, _ range: Range<Int>, _ engine: LocalEngine) async throws -> ByteBuffer {
        let reader = try await engine.reader(key).body
        var all = ByteBuffer()
        while all.readableBytes < range.count {
            let offset = UInt64(range.lowerBound + all.readableBytes)
            all.writeImmutableBuffer(try await reader.read(at: offset, maxByteCount: 300_000, until: UInt64(range.upperBound)))
        }
        return all
    }

    /// Reads the object until it comes from the cache.
    private func warm(_ key: String, _ engine: LocalEngine) async throws {
        try await wait {
            store.gets = []
            _ = try await engine.get(key)
            return store.gets.isEmpty
        }
    }

    private func wait(until condition: () async throws -> Bool) async throws {
        while try await !condition() { try await Task.sleep(for: .milliseconds(5)) }
    }
}
