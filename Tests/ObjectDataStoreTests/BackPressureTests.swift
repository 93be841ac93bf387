import Logging
import NIOCore
import NIOPosix
import ObjectDataStore
import Testing

@Suite struct BackPressureTests {
    @Test(
        "A writer in front of a slow disk goes on only when the disk has all but a few of its batches, which it writes together"
    )
    func slowDisk() async throws {
        let threads = NIOThreadPool(numberOfThreads: 8)
        threads.start()
        let disk = SlowDisk()
        let store = try ObjectDataStore(
            root: "/data/mx", fileSystem: disk, node: 1, threads: threads,
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        let writer = try await store.makeWriter()
        let batch = ByteBuffer(repeating: 1, count: ObjectDataWriter.batchByteCount)
        var acceptedCount = 0
        for _ in 0..<12 {
            try await writer.write(batch)
            acceptedCount += 1
            // Read after acceptance: the disk may have taken more by now, never less.
            #expect(acceptedCount - disk.writtenBatchCount <= ObjectDataWriter.writeCountMax)
        }
        _ = try await writer.finish()
        #expect(disk.writtenBatchCount == 12)
        #expect((2...ObjectDataWriter.writeCountMax).contains(disk.concurrentCountMax))
        try await threads.shutdownGracefully()
    }
}

@Suite struct WholeBatchTests {
    @Test("What comes as a whole batch goes to the disk as it is, and is nobody's buffer afterwards")
    func takenAsItIs() async throws {
        let threads = NIOThreadPool(numberOfThreads: 2)
        threads.start()
        let disk = SlowDisk()
        let store = try ObjectDataStore(
            root: "/data/mx", fileSystem: disk, node: 1, threads: threads,
            logger: Logger(label: "test") { _ in SwiftLogNoOpLogHandler() })
        let size = ObjectDataWriter.batchByteCount
        let content = pseudoRandomBytes(5 * size + 77)
        let pieces = [
            0..<size, size..<2 * size, 2 * size..<2 * size + 9, 2 * size + 9..<4 * size, 4 * size..<5 * size,
            5 * size..<5 * size + 77,
        ]
        let buffers = pieces.map { ByteBuffer(bytes: content[$0]) }
        let writer = try await store.makeWriter()
        for buffer in buffers { try await writer.write(buffer) }
        let body = try await writer.finish()
        let given = [0, 1, 4].map { unsafe buffers[$0].withUnsafeReadableBytes { UInt(bitPattern: $0.baseAddress) } }
        let written = disk.batchAddresses.sorted { $0.key < $1.key }.map(\.value)
        #expect(written.count == 5)
        #expect([written[0], written[1], written[4]] == given)
        #expect(!given.contains(written[2]) && !given.contains(written[3]))
        for (buffer, piece) in zip(buffers, pieces) { #expect(buffer.readableBytesView.elementsEqual(content[piece])) }
        #expect(try await store.readAll(body) == content)
        try await threads.shutdownGracefully()
    }
}
