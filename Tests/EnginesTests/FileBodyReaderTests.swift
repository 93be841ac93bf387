import BodyIdentity
import Engines
import FileAccessTestKit
import Logging
import MetadataState
import NIOCore
import NIOPosix
import ObjectDataStore
import Testing

@Suite("When a body is read from another copy")
struct FileBodyReaderTests {
    private struct Peer: BodyFallback {
        func read(_ body: StoredBody, at offset: UInt64, maxByteCount: Int, after error: ObjectDataStoreError) -> ByteBuffer {
            ByteBuffer(string: "peer")
        }
    }

    @Test("A request falls back only if the file is at fault, and a backup after any failure")
    func purposes() async throws {
        let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
        let files = try ObjectDataStore.open("/bodies", FaultyFileSystem(), node: 1, threadCount: 1, logger)
        let writer = try await files.makeWriter()
        try await writer.write(ByteBuffer(string: "file"))
        let body = try await writer.finish()
        func read(for purpose: BodyReadPurpose) async -> String? {
            try? await String(buffer: FileBodyReader(files, fallback: Peer(), for: purpose).read(body, at: 0, maxByteCount: 4))
        }

        #expect(await [read(for: .request), read(for: .backup)] == ["file", "file"])
        await files.delete([body.id])
        #expect(await [read(for: .request), read(for: .backup)] == ["peer", "peer"])
        files.close()
        #expect(await [read(for: .request), read(for: .backup)] == [nil, "peer"])
        try await files.threads.shutdownGracefully()
    }
}
