import BodyIdentity
import Fairness
import MetadataState
import NIOCore
import ObjectDataStore
import Synchronization

/// Puts the cache in front of bodies that a reader gets from the members.
final class CachingReader: StoredBodyReader {
    private struct Cursor {
        /// What is left of the blocks that were read last.
        var run: BlockRun?
        var transferByteCount: UInt64 = 0
    }

    private static let patience = Duration.seconds(10)

    private let source: any StoredBodyReader
    private let cache: SegmentCache?
    private let memory: MemoryShare
    private let cursor = Mutex(Cursor())

    /// - Parameter source: returns whole blocks when it is asked for whole blocks.
    init(_ source: any StoredBodyReader, cache: SegmentCache?, memory: MemoryShare) {
        (self.source, self.cache, self.memory) = (source, cache, memory)
    }

    func read(_ body: StoredBody, at offset: UInt64, maxByteCount: Int) async throws(BodyStoreError) -> ByteBuffer {
        try await read(body, at: offset, maxByteCount: maxByteCount, plan: nil)
    }

    func read(_ body: StoredBody, at offset: UInt64, maxByteCount: Int, plan: ReadPlan?) async throws(BodyStoreError)
        -> ByteBuffer
    {
        let last = cursor.withLock { $0 }
        if last.run?.body == body.id, let bytes = last.run?.bytes(at: offset, maxByteCount: maxByteCount) { return bytes }
        let end = min(body.length, offset + UInt64(min(maxByteCount, ObjectDataReader.byteCountMax)))
        let blocks = BlockRun.blocks(covering: offset..<end)
        let transferByteCount = max(last.transferByteCount, plan.map { UInt64($0.range.count) } ?? body.length)
        let run: BlockRun
        if let cached = await cache?.read(blocks, of: body) {
            run = cached
        } else {
            run = try await fetch(blocks, of: body)
            cache?.offer(run, transferByteCount: transferByteCount)
        }
        guard let bytes = run.bytes(at: offset, maxByteCount: maxByteCount) else {
            preconditionFailure("the blocks that were read cover the offset")
        }
        let rest = run.suffix(from: (offset + UInt64(bytes.readableBytes)) / OutsideSegments.blockByteCount)
        cursor.withLock { $0 = Cursor(run: rest, transferByteCount: transferByteCount) }
        return bytes
    }

    private func fetch(_ blocks: Range<UInt64>, of body: StoredBody) async throws(BodyStoreError) -> BlockRun {
        let (first, byteCount) = (blocks.lowerBound, body.byteCount(ofBlocks: blocks))
        guard let permit = await memory.permit(byteCount, within: Self.patience) else {
            throw BodyStoreError(
                reported: EngineError(.unavailable, "too many reads are waiting for other nodes"), isLoss: false)
        }
        defer { withExtendedLifetime(permit) {} }
        let content = try await source.read(body, at: first * OutsideSegments.blockByteCount, maxByteCount: byteCount).slice()
        let checksums = unsafe content.withUnsafeReadableBytes {
            unsafe BodyFormat.blockChecksums($0, id: body.id, firstBlock: first)
        }
        return BlockRun(body: body.id, first: first, content: content, checksums: checksums)
    }
}
