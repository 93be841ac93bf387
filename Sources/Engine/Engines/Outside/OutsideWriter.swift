package import BodyIdentity
import Fairness
import FileAccess
import Maintenance
package import MetadataState
package import NIOCore
import ObjectDataStore
import RequestLog
import Synchronization

/// Writes a reserved copy. It fills one segment in memory while the previous ones are being put.
package actor OutsideWriter: ObjectBodyWriter {
    private struct Segment {
        var bytes = ByteBuffer()
        var permits: [MemoryPermit] = []
        var permittedByteCount = 0
    }

    /// Hands a segment to the task that puts it, which gives the memory back without waiting for the writer.
    private final class Handover: Sendable {
        let segment: Mutex<Segment?>

        init(_ segment: Segment) { self.segment = Mutex(segment) }
    }

    /// Enough to keep the connection busy while the store makes a segment durable.
    private static let putCountMax = 3
    /// A segment's memory is taken in steps of this size, as it fills.
    private static let stepByteCount = 256 << 10
    /// Up to here an upload may still wait for the interface's memory, and so must hold none of the store's.
    private static let uncountedByteCountMax = 32 << 10
    /// Less than the minute after which most clients give up, so that they learn the reason.
    private static let memoryPatience = Duration.seconds(30)
    /// Usually enough for a store to finish a put that it had received in full before it was cancelled.
    private static let settlingTime = Duration.seconds(5)

    package nonisolated let copy: OutsideCopy
    private let store: WatchedStore
    private let engine: any CoordinatedEngine
    private let byteCountMax: UInt64?
    private let memory: MemoryShare
    /// When the last successful reservation or renewal was proposed.
    private var renewed: ContinuousClock.Instant
    private var filling: Segment?
    private var puts: [Task<OutsideStoreError?, Never>] = []
    private var startedPutCount: UInt64 = 0
    private var length: UInt64 = 0
    /// Set once the writer has failed, finished or been aborted.
    private var refusal: EngineError?

    /// - Parameters:
    ///   - byteCountMax: lets a short body take less memory than a segment.
    ///   - account: whose share of the memory it takes. Nil for a move.
    init(
        _ copy: OutsideCopy, reserved: ContinuousClock.Instant, byteCountMax: UInt64?, account: String?, in store: WatchedStore,
        _ engine: any CoordinatedEngine
    ) {
        self.copy = copy
        renewed = reserved
        self.byteCountMax = byteCountMax
        memory = store.uploads.share(of: account)
        self.store = store
        self.engine = engine
    }

    package func write(_ bytes: ByteBuffer) async throws(EngineError) {
        if let refusal { throw refusal }
        let waiting = Phase.outsideStore.enter()
        defer { waiting.end() }
        do throws(EngineError) {
            var rest = bytes
            while rest.readableBytes > 0 {
                let room = Int(OutsideSegments.blockByteCount - length % OutsideSegments.blockByteCount)
                let piece = rest.readSlice(length: min(room, rest.readableBytes)) ?? ByteBuffer()
                try await makeRoom(for: piece.readableBytes + Int(OutsideSegments.checksumByteCount))
                filling?.bytes.writeImmutableBuffer(piece)
                length += UInt64(piece.readableBytes)
                if piece.readableBytes == room { endBlock() }
                if length.isMultiple(of: OutsideSegments.contentByteCount) { try await startPut() }
            }
            if isRenewalDue { try await renew() }
        } catch {
            refusal = error
            throw error
        }
    }

    package func finish() async throws(EngineError) -> BodyReceipt {
        if let refusal { throw refusal }
        refusal = EngineError(.invalidArgument, "the writer has ended")
        let waiting = Phase.outsideStore.enter()
        defer { waiting.end() }
        if !length.isMultiple(of: OutsideSegments.blockByteCount) { endBlock() }
        if filling != nil { try await startPut() }
        while !puts.isEmpty { try await awaitOldestPut() }
        try await engine.outside.verifyStamp(of: store)
        return BodyReceipt(StoredBody(id: copy.body, length: length))
    }

    /// Releases the reservation and deletes the segments in the background, unless the copy has been named.
    package func abort() async {
        refusal = EngineError(.invalidArgument, "the writer has ended")
        filling = nil
        let (count, wasPutting) = (exchange(&startedPutCount, with: 0), !puts.isEmpty)
        for put in exchange(&puts, with: []) { put.cancel() }
        // If this fails, the reservation expires.
        let release = OutsideChange.release([copy])
        let isLogged = (try? await engine.writeUntilCancelled(release)) != nil
        guard count > 0 else { return }
        Task.detached { [self] in
            // A caller that was cancelled has not waited for the entry.
            if !isLogged { _ = try? await engine.writeUntilCancelled(release) }
            try? await deleteSegments(count: count, twice: wasPutting)
        }
    }

    /// The record stays, so the collector deletes whatever this misses.
    private func deleteSegments(count: UInt64, twice: Bool) async throws {
        let isAbandoned = try await engine.scanUntilCancelled { [copy] reader throws(MetadataReadError) in
            // A restored state does not know whether the history that it replaced has named the copy.
            guard reader.view.outside?.lineage == copy.lineage, let record = try reader.metadata.copyRecord(copy) else {
                return false
            }
            return record.phase == .released && !record.isWhole
        }
        guard isAbandoned else { return }
        try await engine.outside.verifyMarker(of: store, afresh: false)
        let keys = (0..<count).map { copy.key(segment: $0) }
        _ = try await store.delete(keys)
        guard twice else { return }
        try await Task.sleep(for: Self.settlingTime)
        _ = try await store.delete(Array(keys.suffix(Self.putCountMax)))
    }

    // MARK: Segments

    /// Lets the segment grow by so many bytes. When memory is short, it waits for all the rest of the segment, and so only once.
    private func makeRoom(for byteCount: Int) async throws(EngineError) {
        var segment = filling.take() ?? Segment()
        defer { filling = segment }
        let needed = segment.bytes.readableBytes + byteCount
        guard needed > max(segment.permittedByteCount, Self.uncountedByteCountMax) else { return }
        let start = length - length % OutsideSegments.contentByteCount
        let left = byteCountMax.flatMap { $0 > length ? $0 - start : nil } ?? OutsideSegments.contentByteCount
        let whole = max(needed, Int(OutsideSegments(length: left).storedByteCount(of: 0)))
        let rest = whole - segment.permittedByteCount
        let wholeMax = Int(OutsideSegments(length: OutsideSegments.contentByteCount).storedByteCount(of: 0))
        // Growing copies the bytes, which a long upload is spared while nobody needs the memory.
        if rest > Self.stepByteCount, start == 0 || store.uploads.heldByteCount >= store.uploads.byteCountMax / 4,
            let permit = memory.permit(part: Self.stepByteCount, ofAtMost: wholeMax)
        {
            segment.permits.append(permit)
            segment.permittedByteCount += Self.stepByteCount
            return
        }
        guard let permit = await memory.permit(rest, within: Self.memoryPatience) else {
            throw EngineError(store: store.name, "has too many uploads in progress", "they fill storage.upload_buffer_bytes")
        }
        segment.permits.append(permit)
        if segment.permittedByteCount == 0 {
            let first = exchange(&segment.bytes, with: store.makeBuffer(byteCount: whole))
            segment.bytes.writeImmutableBuffer(first)
        }
        segment.permittedByteCount = whole
    }

    /// Appends the checksum of the block that the last byte belongs to.
    private func endBlock() {
        guard var segment = filling.take() else { return }
        let (id, block) = (copy.body, (length - 1) / OutsideSegments.blockByteCount)
        let start = segment.bytes.readableBytes - Int(length - block * OutsideSegments.blockByteCount)
        let checksum = unsafe segment.bytes.withUnsafeReadableBytes {
            unsafe BodyFormat.blockChecksum($0.part(start...), id: id, block: block)
        }
        segment.bytes.writeInteger(checksum, endianness: .little)
        filling = segment
    }

    private func startPut() async throws(EngineError) {
        if puts.count == Self.putCountMax { try await awaitOldestPut() }
        // A jump of the clock or a restore can end a reservation early. Segments that were put after that might never be collected.
        let isReserved = try await engine.read(.eventual) { [copy] reader throws(MetadataReadError) in
            try reader.metadata.copyRecord(copy)?.isReserved == true && reader.view.outside?.lineage == copy.lineage
        }
        if isRenewalDue || !isReserved { try await renew() }
        guard let handover = filling.take().map(Handover.init) else { return }
        let key = copy.key(segment: (length - 1) / OutsideSegments.contentByteCount)
        startedPutCount += 1
        puts.append(
            Task.detached { [store] in
                guard let segment = handover.segment.withLock({ $0.take() }) else { return nil }
                defer { withExtendedLifetime(segment.permits) {} }
                do throws(OutsideStoreError) { try await store.put(key, segment.bytes) } catch { return error }
                store.recycle(segment.bytes)
                return nil
            })
    }

    private func awaitOldestPut() async throws(EngineError) {
        let put = puts.removeFirst()
        let failure = await withTaskCancellationHandler {
            await put.value
        } onCancel: {
            put.cancel()
        }
        if let failure { throw EngineError(failure, store: store.name) }
    }

    // MARK: The reservation

    private var isRenewalDue: Bool {
        renewed.duration(to: .now) > .milliseconds(ReservationExpiry.lifetimeMilliseconds(engine.outside.settings.day) / 4)
    }

    private func renew() async throws(EngineError) {
        let start = ContinuousClock.now
        try await engine.prepareWrite(.renew(copy))
        renewed = start
    }
}

extension CoordinatedEngine {
    /// A step before the client's own write. Even if the step's outcome is unknown, that write has certainly not been made.
    @discardableResult
    func prepareWrite(_ change: OutsideChange) async throws(EngineError) -> UInt64 {
        do throws(EngineError) { return try await writeUntilCancelled(change) } catch {
            guard error.isOutcomeUnknown else { throw error }
            throw EngineError(error.code == .unknownTimeout ? .timeout : .unavailable, error.detail)
        }
    }
}
