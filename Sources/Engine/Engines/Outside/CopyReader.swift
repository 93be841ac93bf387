import BodyIdentity
import Fairness
import MetadataState
import NIOCore
import ObjectDataStore
import Synchronization

/// Reads copies from the cache or their stores. Reads in order share one GET for each segment, and open the next one early.
final class CopyReader: Sendable {
    /// A GET that was started before it is needed. Releasing it ends the request.
    private final class Prefetch: Sendable {
        let body: BodyID
        let block: UInt64
        let task: Task<BlockStream?, Never>

        init(_ body: BodyID, block: UInt64, _ task: Task<BlockStream?, Never>) {
            (self.body, self.block, self.task) = (body, block, task)
        }

        deinit { task.cancel() }
    }

    /// What one read leaves for the next.
    private struct Cursor {
        var position: (body: BodyID, offset: UInt64)?
        /// Verified, and not yet all returned.
        var run: BlockRun?
        var stream: BlockStream?
        var prefetch: Prefetch?
        var plannedRange: Range<UInt64>?
    }

    private struct Read {
        let body: StoredBody
        let copy: OutsideCopy
        let store: WatchedStore
        let blocks: Range<UInt64>
        /// What this read and the following ones will take of the body.
        let expected: Range<UInt64>
        let plan: ReadPlan?
    }

    /// A longer read begins with a short GET, because Ceph loads a range in pieces of 4 MiB (`rgw_get_obj_max_req_size`).
    private static let longReadByteCount = 4 * Int(OutsideSegments.contentByteCount)

    private let bodies: BodyRouter
    private let cache: SegmentCache?
    /// A read takes it out while it runs, so concurrent reads never share a stream.
    private let cursor = Mutex(Cursor())

    init(_ bodies: BodyRouter, cache: SegmentCache?) { (self.bodies, self.cache) = (bodies, cache) }

    func read(
        _ body: StoredBody, from copy: OutsideCopy, at offset: UInt64, maxByteCount: Int, plan: ReadPlan?
    ) async throws(EngineError) -> ByteBuffer {
        var cursor = self.cursor.withLock { exchange(&$0, with: Cursor()) }
        if cursor.run?.body != body.id || cursor.run?.blocks.contains(offset / OutsideSegments.blockByteCount) != true {
            let end = min(body.length, offset + UInt64(min(maxByteCount, ObjectDataReader.byteCountMax)))
            let continues = cursor.position?.body == body.id && cursor.position?.offset == offset
            let startsLongRead = cursor.position == nil && plan?.range.count ?? 0 > Self.longReadByteCount
            let planned = startsLongRead ? nil : plan?.spans.first { _ in true }
            let read = Read(
                body: body, copy: copy, store: try bodies.store(named: copy.store),
                blocks: BlockRun.blocks(covering: offset..<end),
                expected: planned?.range ?? offset..<(continues ? body.length : end), plan: plan)
            let run = try await load(read, &cursor)
            cursor.run = run
            // Not on the first read, whose answer a second GET would delay.
            if cursor.position != nil, cursor.prefetch == nil, let stream = cursor.stream {
                cursor.prefetch = prefetch(from: stream.unread.upperBound, after: read)
            }
            if cursor.stream?.unread.isEmpty == true { cursor.stream = nil }
        }
        guard let bytes = cursor.run?.bytes(at: offset, maxByteCount: maxByteCount) else {
            preconditionFailure("the blocks that were read cover the offset")
        }
        let end = offset + UInt64(bytes.readableBytes)
        cursor.run = cursor.run?.suffix(from: end / OutsideSegments.blockByteCount)
        cursor.position = (body.id, end)
        _ = self.cursor.withLock { [cursor] in exchange(&$0, with: cursor) }
        return bytes
    }

    private func load(_ read: Read, _ cursor: inout Cursor) async throws(EngineError) -> BlockRun {
        await takeUpStream(for: read, &cursor)
        guard let cache else { return try await fetch(read, &cursor.stream) }
        var mayUseCache = cursor.stream == nil
        if let plan = read.plan, plan.range.upperBound != cursor.plannedRange?.upperBound {
            cursor.plannedRange = plan.range
            // A range that needs the store starts there, so that an outage is an error and not a response that breaks off.
            mayUseCache = mayUseCache && plan.spans.allSatisfy { cache.contains($0.range, of: $0.body.id) }
        }
        if mayUseCache, let run = await cache.read(read.blocks, of: read.body) { return run }
        let run = try await fetch(read, &cursor.stream)
        cache.offer(run, transferByteCount: UInt64((cursor.plannedRange ?? read.expected).count))
        return run
    }

    /// Leaves the cursor with a stream that is at the read's first block, or with none.
    private func takeUpStream(for read: Read, _ cursor: inout Cursor) async {
        if cursor.stream?.copy == read.copy, cursor.stream?.unread.first == read.blocks.lowerBound { return }
        cursor.stream = nil
        guard let prefetch = cursor.prefetch.take(), prefetch.body == read.body.id, prefetch.block == read.blocks.lowerBound
        else { return }
        let stream = await withTaskCancellationHandler {
            await prefetch.task.value
        } onCancel: {
            prefetch.task.cancel()
        }
        if stream?.copy == read.copy { cursor.stream = stream }
    }

    private func fetch(_ read: Read, _ stream: inout BlockStream?) async throws(EngineError) -> BlockRun {
        var reason = ""
        // Bytes that were damaged on the way are no corruption.
        for _ in 0..<2 {
            do throws(OutsideStoreError) {
                var current: BlockStream
                if let open = stream.take() { current = open } else { current = try await open(read) }
                let run = try await current.next(blockCountMax: read.blocks.count)
                stream = current
                return run
            } catch {
                guard error.kind == .missing else { throw EngineError(error, store: read.copy.store) }
                reason = error.description
            }
        }
        // Neither is a segment that is missing from the wrong bucket.
        try await bodies.verifyMarker(of: read.store, afresh: true)
        try await bodies.verifyStamp(of: read.store, afresh: true)
        bodies.failedReads.add(read.body.id, at: read.expected.lowerBound)
        let key = read.copy.key(segment: read.blocks.lowerBound / OutsideSegments.blockCount)
        throw EngineError(
            .corruption, "the segment \(key) in the outside store \(read.copy.store) is missing or damaged: \(reason)")
    }

    private func open(_ read: Read) async throws(OutsideStoreError) -> BlockStream {
        let all = BlockRun.blocks(covering: read.expected)
        let permit = all.count > read.blocks.count ? read.store.downloads.permitAtOnce(BlockStream.bufferedByteCount) : nil
        return try await BlockStream.open(
            permit == nil ? read.blocks : all, of: read.body, read.copy, in: read.store, permit: permit)
    }

    /// Opens the GET that follows the current one: from this block on, or else for the object's next part. If it fails, the read that
    /// needs it tries again.
    private func prefetch(from block: UInt64, after read: Read) -> Prefetch? {
        let start = block * OutsideSegments.blockByteCount
        let next: (body: StoredBody, range: Range<UInt64>)? =
            if start < read.expected.upperBound { (read.body, start..<read.expected.upperBound) } else {
                read.plan?.spans.first { $0.body != read.body }
            }
        guard let (body, range) = next, cache?.contains(range.prefix(1), of: body.id) != true,
            let permit = read.store.downloads.permitAtOnce(BlockStream.bufferedByteCount)
        else { return nil }
        let blocks = BlockRun.blocks(covering: range)
        let task = Task { [bodies] () -> BlockStream? in
            var copy: OutsideCopy? = read.copy
            if body != read.body { copy = try? await bodies.location(of: body.id)?.copy }
            guard let copy, copy.store == read.copy.store else { return nil }
            return try? await BlockStream.open(blocks, of: body, copy, in: read.store, permit: permit)
        }
        return Prefetch(body.id, block: blocks.lowerBound, task)
    }
}

/// Reads one given copy, whatever the state says of it.
struct SingleCopyReader: StoredBodyReader {
    let reader: CopyReader
    let copy: OutsideCopy

    func read(_ body: StoredBody, at offset: UInt64, maxByteCount: Int) async throws(BodyStoreError) -> ByteBuffer {
        do throws(EngineError) {
            return try await reader.read(body, from: copy, at: offset, maxByteCount: maxByteCount, plan: nil)
        } catch { throw BodyStoreError(reported: error, isLoss: error.code == .corruption) }
    }
}
