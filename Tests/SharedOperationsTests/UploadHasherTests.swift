import Authorization
import Crypto
import MetadataState
import NIOCore
import NIOPosix
import RandomTestKit
import SharedOperations
import Synchronization
import Testing

@Suite("Uploads get their own digests, whichever threads hash them")
struct UploadHasherTests {
    private static func checksum(_ algorithm: ChecksumAlgorithm, of bytes: [UInt8]) -> [UInt8] {
        var hasher = ChecksumHasher(algorithm)
        bytes.withUnsafeBytes { hasher.update($0) }
        return hasher.digest
    }

    @Test("A digest that serves several purposes is right for each", arguments: ChecksumAlgorithm.allCases, [false, true])
    func purposes(_ algorithm: ChecksumAlgorithm, isAdopted: Bool) {
        var generator = SplitMix64(seed: 1)
        let bytes = generator.bytes(count: 20_001)
        for md5 in [false, true] {
            for signed in [ContentHasher.Signed.nothing, .whole, .chunks] {
                var hasher = ContentHasher(md5: md5, checksum: isAdopted ? nil : algorithm, crc64: true, signed: signed)
                if isAdopted { hasher.adopt(algorithm) }
                for chunk in [bytes[..<77], bytes[77...]] {
                    hasher.update(ByteBuffer(bytes: chunk))
                    guard signed == .chunks else { continue }
                    let digest = hasher.endChunk()
                    #expect(digest == Array(SHA256.hash(data: chunk)))
                }
                let digests = hasher.digests
                #expect(digests.checksum?.digest == Self.checksum(algorithm, of: bytes))
                #expect(digests.checksum == hasher.objectChecksum)
                #expect(digests.md5 == (md5 ? Self.checksum(.md5, of: bytes) : []))
                #expect((digests.crc64 == nil) == (isAdopted && algorithm != .crc64nvme))
                if signed == .whole { #expect(digests.sha256 == Self.checksum(.sha256, of: bytes)) }
            }
        }
    }

    private static func upload(seed: UInt64, on pool: S3HashingPool) async throws {
        var generator = SplitMix64(seed: seed)
        let (md5, algorithm) = (generator.chance(80), generator.pick([ChecksumAlgorithm.crc64nvme, .sha256, .sha1]))
        let upload = UploadHasher(ContentHasher(md5: md5, checksum: algorithm), on: pool, line: nil, batchByteCountMin: 4096)
        let block = generator.bytes(count: 100_000)
        var bytes: [UInt8] = []
        for _ in 0..<30 {
            try await upload.waitForRoom(for: 100_000, within: 400_000)
            let piece = block.suffix(generator.below(generator.chance(50) ? 3000 : block.count))
            await upload.add(.content(ByteBuffer(bytes: piece)))
            bytes += piece
        }
        let digests = try await upload.finish().digests
        #expect(digests.md5 == (md5 ? checksum(.md5, of: bytes) : []), "seed \(seed)")
        #expect(digests.checksum?.digest == checksum(algorithm, of: bytes), "seed \(seed)")
    }

    @Test("Many uploads at once", arguments: [1, 3])
    func many(threadCount: Int) async throws {
        let threads = NIOThreadPool(numberOfThreads: threadCount)
        threads.start()
        let pool = S3HashingPool(threads: threads)
        try await withThrowingDiscardingTaskGroup { group in
            for seed in UInt64(1)...12 { group.addTask { try await Self.upload(seed: seed, on: pool) } }
        }
        try await threads.shutdownGracefully()
    }

    @Test("An upload still ends after the threads have stopped")
    func stopped() async throws {
        try await Self.upload(seed: 1, on: S3HashingPool(threads: NIOThreadPool(numberOfThreads: 1)))
    }

    @Test("Jobs that wait at the same time are hashed as a pair")
    func pairing() async throws {
        let threads = NIOThreadPool(numberOfThreads: 1)
        threads.start()
        let pool = S3HashingPool(threads: threads)
        let isHeld = Atomic(true)
        threads.submit { _ in while isHeld.load(ordering: .relaxed) {} }
        let bodies = [[UInt8](repeating: 1, count: 100_000), [UInt8](repeating: 2, count: 70_000)]
        var uploads: [UploadHasher] = []
        for body in bodies {
            let upload = UploadHasher(ContentHasher(md5: true, checksum: nil), on: pool, line: nil, batchByteCountMin: 0)
            await upload.add(.content(ByteBuffer(bytes: body)))
            uploads.append(upload)
        }
        isHeld.store(false, ordering: .relaxed)
        for (upload, body) in zip(uploads, bodies) {
            #expect(try await upload.finish().digests.md5 == Self.checksum(.md5, of: body))
        }
        try await threads.shutdownGracefully()
        #expect(pool.hashedByteCounts == (alone: 30_000, paired: 140_000))
    }

    @Test("The first check that fails ends the upload, on a thread or not", arguments: [0, 1 << 20])
    func failure(batchByteCountMin: Int) async {
        let upload = UploadHasher(
            ContentHasher(md5: true, checksum: nil), on: S3HashingPool(threads: .singleton), line: nil,
            batchByteCountMin: batchByteCountMin)
        for code in ["First", "Second"] {
            await upload.add(.content(ByteBuffer(repeating: 1, count: 50_000)))
            await upload.add(.check { _ throws(S3Error) in throw .invalidRequest(code) })
        }
        let error = await #expect(throws: S3Error.self) { _ = try await upload.finish() }
        #expect(error?.message == "First")
    }
}
