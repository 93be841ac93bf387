import BodyIdentity
import Engines
import MetadataState
import NIOCore
import Testing

@Suite("Reading an object with many parts", .timeLimit(.minutes(2)))
struct ManyPartsTests {
    private static let partCount: UInt16 = 65
    private static let partByteCount: UInt64 = 5 << 20

    /// Only the last part has the bytes that its record claims. The size and the ETag do not depend on the seed.
    private func upload(to engine: LocalEngine, seed: UInt8) async throws -> GetObject {
        let key = try ObjectKey(Array("key".utf8))
        let id = try await engine.write(
            CreateMultipartUpload(bucket: EngineBed.bucket, key: key, attributes: StoredAttributes(), owner: EngineBed.owner))
        let upload = MultipartUploadReference(bucket: EngineBed.bucket, key: key, uploadID: id)
        let etag = EntityTag(high: 1, low: 1)
        var parts: [CompletedPart] = []
        for number in 1...Self.partCount {
            let isLast = number == Self.partCount
            let file = try await engine.storeBody(isLast ? 200_000 : 1, seed: seed)
            let body = isLast ? file : StoredBody(id: file.id, length: Self.partByteCount)
            try await engine.write(PutPart(upload: upload, number: number, body: .stored(body), etag: etag, checksum: nil))
            parts.append(CompletedPart(number: number, etag: .tag(etag), checksum: nil))
        }
        _ = try await engine.write(CompleteMultipartUpload(upload: upload, parts: parts))
        return GetObject(bucket: EngineBed.bucket, key: key)
    }

    private func lastPart(_ reader: VersionReader?) async throws -> ByteBuffer? {
        try await reader?.read(at: UInt64(Self.partCount - 1) * Self.partByteCount, maxByteCount: 100)
    }

    @Test("After one read, its manifest is at hand, also after other writes")
    func cached() async throws {
        try await EngineBed().withBucket { engine async throws in
            let request = try await upload(to: engine, seed: 1)
            let decoded = try await engine.headObject(request)
            #expect(try engine.headAtHand(request) == nil)
            #expect(try await engine.getObjectReader(request).info == decoded)
            try await engine.put("other", "bytes")
            #expect(try engine.headAtHand(request) == decoded)
            let again = try await engine.getObjectReader(request)
            #expect(again.info == decoded)
            #expect(try await lastPart(again.body) == EngineBed.pattern(0, 100, seed: 1))
        }
    }

    @Test("Its successor is read from its own parts, and the old ones stay only for their reader")
    func replaced() async throws {
        let bed = try EngineBed()
        try await bed.withBucket { engine async throws in
            let request = try await upload(to: engine, seed: 1)
            _ = try await engine.getObjectReader(request)
            var old: VersionReader? = try await engine.getObjectReader(request).body
            try await engine.delete("key")
            // No worker runs here to release the parts.
            while true {
                let tasks = try await engine.scan(.eventual) { reader throws(MetadataReadError) in
                    try reader.metadata.partTasks()
                }
                if tasks.isEmpty { break }
                _ = try await engine.write(TidyParts.run(tasks))
            }
            _ = try await upload(to: engine, seed: 2)
            #expect(try await lastPart(engine.getObjectReader(request).body) == EngineBed.pattern(0, 100, seed: 2))
            #expect(try await lastPart(old) == EngineBed.pattern(0, 100, seed: 1))
            #expect(try bed.bodyFileCount() == 2 * Int(Self.partCount))
            old = nil
            try await bed.waitForBodyFiles(Int(Self.partCount))
        }
    }
}
