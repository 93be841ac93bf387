package import BodyIdentity
import FileAccess
import Logging
package import NIOCore
import Synchronization

/// Writes one body: any number of `write`, then `finish` or `abort`. Used by one task at a time.
///
/// Content is gathered into batches, and a batch is checksummed and written on the store's pool while the next one fills, one
/// after the other. What comes as whole batches is taken as it is. A writer that is released without `finish` removes its temporary file.
package final class ObjectDataWriter: Sendable {
    /// Content of one write to the file; a multiple of the block. Large enough that hopping to the pool costs little.
    package static let batchByteCount = 2 * BodyFormat.blockByteCount
    /// Batches handed over and not yet written: one at the disk, one to follow. With the one that fills, what an upload holds
    /// in memory.
    static let outstandingBatchesMax = 2
    /// The disk is asked to begin writing after so much, so that `finish` waits for no more than that, and what else is written
    /// meanwhile (the log) for hardly more. Bodies up to this size stay cached. The rest of a larger one bypasses the cache if it can.
    static let writebackByteCount: UInt64 = 1 << 20
    /// Each request also covers this much of what came before. Pages that have reached the disk then leave the cache, so that an
    /// upload reuses them instead of evicting the metadata.
    private static let releaseByteCount: UInt64 = 16 << 20

    package let id: BodyID
    /// The file until it is published: this writer's alone, also if another one writes the same body.
    private let path: String
    private let store: ObjectDataStore
    private let file: any File
    private let permit: DescriptorAllowance.Permit
    private let state = Mutex(State())

    private struct State {
        enum Phase { case writing, finishing, finished, ended }

        struct Batch {
            let offset: UInt64
            var bytes: ByteBuffer
            /// Whether the buffer was the caller's: those are not filled again, because they may be parts of larger ones.
            var isGiven = false
        }

        var phase = Phase.writing
        var filling = ByteBuffer()
        /// Content bytes taken, those in `filling` included.
        var length: UInt64 = 0
        var queue: [Batch] = []
        /// A batch is at the disk. Only then does anything but the writer's task touch the file.
        var isBusy = false
        /// A buffer already written, to be filled again.
        var spare: ByteBuffer?
        var blockChecksums: [UInt32] = []
        /// Set by `finish`.
        var tableChecksum: UInt32?
        var failure: ObjectDataStoreError?
        /// The writer's task, when it waits for the disk to take or to have taken batches.
        var waiter: CheckedContinuation<Void, Never>?

        var outstandingBatchCount: Int { queue.count + (isBusy ? 1 : 0) }
    }

    /// Creates the temporary file. Blocks.
    init(_ name: TemporaryName, store: ObjectDataStore) throws(ObjectDataStoreError) {
        id = name.body
        path = store.layout.temporary(name)
        self.store = store
        do throws(FileSystemError) {
            permit = try DescriptorAllowance.bodies.take(for: path)
            file = try store.createTemporaryFile(path)
        } catch {
            throw ObjectDataStoreError(error)
        }
        do throws(FileSystemError) {
            try file.write(BodyFormat.header(id))
        } catch {
            state.withLock { $0.phase = .ended }
            store.removeLogged(path)
            throw ObjectDataStoreError(error)
        }
    }

    deinit {
        let phase = state.withLock { $0.phase }
        guard phase != .finished else { return }
        let (store, path, file) = (store, path, file)
        // If the pool has stopped, the next start's sweep finds the file.
        store.submit { isActive in
            if isActive, phase != .ended { store.removeLogged(path) }
            // Closing a removed file frees its blocks, which is too slow for an event loop.
            withExtendedLifetime(file) {}
        }
    }

    /// Takes all of `bytes`; returns when there is room for more. They are not durable yet.
    /// - Throws: `.noSpace`, `.failed` (of an earlier batch, too; the temporary file is gone then), `.closed`, `.writerEnded`.
    package func write(_ bytes: ByteBuffer) async throws(ObjectDataStoreError) {
        var bytes = bytes
        while bytes.readableBytes > 0 {
            let (hasBatch, failure) = state.withLock { state in
                // The first batch waits for the second, so that `finish` writes a short body in a single job.
                (Self.fill(&state, from: &bytes) && state.length > UInt64(Self.batchByteCount), Self.failure(of: state))
            }
            if let failure { throw await giveUp(failure) }
            if hasBatch { startNextBatch() }
            await wait { $0.outstandingBatchCount < Self.outstandingBatchesMax }
        }
    }

    /// The CRC32C of the blocks' checksums, as in the file's trailer. Only after `finish` has returned.
    package var tableChecksum: UInt32 {
        guard let checksum = state.withLock({ $0.tableChecksum }) else {
            preconditionFailure("a body has its checksum when it is finished")
        }
        return checksum
    }

    /// Makes the body durable under its own name. A file that has this name already is replaced as a whole: whatever happens, it is the
    /// old one or the new one.
    /// - Throws: as `write`. Nothing of the body is left then, or what there was before.
    package func finish() async throws(ObjectDataStoreError) -> StoredBody {
        try await finish(expecting: nil)
    }

    /// As `finish`, if the body turned out to be the one that was announced.
    /// - Throws: as `finish`, and `.damaged` if its `tableChecksum` is another.
    package func finish(expectingTableChecksum expected: UInt32) async throws(ObjectDataStoreError) -> StoredBody {
        try await finish(expecting: expected)
    }

    private func finish(expecting expected: UInt32?) async throws(ObjectDataStoreError) -> StoredBody {
        let (failure, rest) = state.withLock { state -> (ObjectDataStoreError?, [State.Batch]) in
            if let failure = Self.failure(of: state) { return (failure, []) }
            state.phase = .finishing
            if state.filling.readableBytes > 0 { Self.enqueueFilling(&state) }
            return (nil, exchange(&state.queue, with: []))
        }
        if let failure { throw await giveUp(failure) }
        await wait { $0.outstandingBatchCount == 0 }
        let (length, written, late) = state.withLock { ($0.length, $0.blockChecksums, $0.failure) }
        if let late { throw await giveUp(late) }
        let body = StoredBody(id: id, length: length)
        let tableChecksum: UInt32
        do throws(ObjectDataStoreError) {
            tableChecksum = try await store.perform { [self] () throws(ObjectDataStoreError) -> UInt32 in
                var checksums = written
                for batch in rest {
                    checksums += try ObjectDataStoreError.files { () throws(FileSystemError) in try writeBatch(batch) }
                }
                let found = BodyFormat.tableChecksum(checksums)
                if let expected, expected != found {
                    throw .damaged(file: path, block: nil, reason: "the content does not match what was announced")
                }
                try publish(body, checksums)
                return found
            }
        } catch {
            throw await giveUp(error)
        }
        state.withLock { state in
            state.phase = .finished
            state.tableChecksum = tableChecksum
        }
        return body
    }

    /// Removes what was written. Does nothing after `finish` or `abort` or a failure.
    package func abort() async {
        _ = await giveUp(.writerEnded)
    }

    // MARK: Batches

    /// Moves bytes into the filling batch; true if that made it full and queued it. Exactly a batch is not moved but queued.
    private static func fill(_ state: inout State, from bytes: inout ByteBuffer) -> Bool {
        guard failure(of: state) == nil else { return false }
        if bytes.readableBytes == batchByteCount, state.filling.readableBytes == 0 {
            state.queue.append(State.Batch(offset: state.length, bytes: bytes, isGiven: true))
            state.length += UInt64(batchByteCount)
            bytes = ByteBuffer()
            return true
        }
        if state.filling.capacity == 0 {
            state.filling = state.spare.take() ?? ByteBufferAllocator().buffer(capacity: batchByteCount)
            state.filling.clear()
        }
        let room = batchByteCount - state.filling.readableBytes
        guard var slice = bytes.readSlice(length: min(room, bytes.readableBytes)) else { return false }
        state.length += UInt64(slice.readableBytes)
        state.filling.writeBuffer(&slice)
        guard state.filling.readableBytes == batchByteCount else { return false }
        enqueueFilling(&state)
        return true
    }

    private static func enqueueFilling(_ state: inout State) {
        let bytes = state.filling
        state.filling = ByteBuffer()
        state.queue.append(State.Batch(offset: state.length - UInt64(bytes.readableBytes), bytes: bytes))
    }

    private static func failure(of state: State) -> ObjectDataStoreError? {
        switch state.phase {
        case .writing: state.failure
        case .finishing, .finished, .ended: state.failure ?? .writerEnded
        }
    }

    /// Hands the next batch to the pool, unless one is at the disk: then its end does.
    private func startNextBatch() {
        let batch: State.Batch? = state.withLock { state in
            guard !state.isBusy, !state.queue.isEmpty else { return nil }
            state.isBusy = true
            return state.queue.removeFirst()
        }
        guard let batch else { return }
        store.submit { [self] isActive in
            var outcome: Result<[UInt32], ObjectDataStoreError> = .failure(.closed)
            if isActive {
                do throws(FileSystemError) {
                    outcome = .success(try writeBatch(batch))
                } catch {
                    outcome = .failure(ObjectDataStoreError(error))
                }
            }
            batchEnded(outcome, batch)
        }
    }

    /// Returns its blocks' checksums. Blocks.
    private func writeBatch(_ batch: State.Batch) throws(FileSystemError) -> [UInt32] {
        let checksums = try unsafe batch.bytes.withUnsafeReadableBytes { content in
            Result { () throws(FileSystemError) in
                let first = batch.offset / UInt64(BodyFormat.blockByteCount)
                let checksums = unsafe BodyFormat.blockChecksums(content, id: id, firstBlock: first)
                let place = UInt64(BodyFormat.headerByteCount) + batch.offset
                try ensureFileIsWhole(upTo: place)
                if batch.offset < Self.writebackByteCount {
                    try unsafe file.write(content, at: place)
                } else {
                    try unsafe file.writeUncached(content, at: place)
                    store.probe.writeCount.wrappingAdd(1, ordering: .relaxed)
                }
                return checksums
            }
        }.get()
        let end = batch.offset + UInt64(batch.bytes.readableBytes)
        if end % Self.writebackByteCount == 0 {
            let byteCount = min(end, Self.releaseByteCount)
            file.startWriteback(from: end - byteCount, byteCount: byteCount)
        }
        return checksums
    }

    private func batchEnded(_ outcome: Result<[UInt32], ObjectDataStoreError>, _ batch: State.Batch) {
        let waiter = state.withLock { state in
            state.isBusy = false
            if !batch.isGiven { state.spare = batch.bytes }
            switch outcome {
            case .success(let checksums):
                state.blockChecksums.append(contentsOf: checksums)
            case .failure(let error):
                state.failure = error
                state.queue = []
            }
            defer { state.waiter = nil }
            return state.waiter
        }
        startNextBatch()
        waiter?.resume()
    }

    // MARK: The writer's task

    /// Waits until batches have ended so far that the condition holds.
    private func wait(until condition: @Sendable (borrowing State) -> Bool) async {
        var isMet = state.withLock { condition($0) }
        while !isMet {
            await withCheckedContinuation { continuation in
                isMet = state.withLock { state in
                    precondition(state.waiter == nil, "a writer is used by one task at a time")
                    let isMet = condition(state)
                    if !isMet { state.waiter = continuation }
                    return isMet
                }
                if isMet { continuation.resume() }
            }
        }
    }

    /// Ends the writer and removes its file, once. Returns why, for the caller to throw.
    private func giveUp(_ error: ObjectDataStoreError) async -> ObjectDataStoreError {
        let isFirst = state.withLock { state in
            guard state.phase == .writing || state.phase == .finishing else { return false }
            state.phase = .ended
            state.queue = []
            state.filling = ByteBuffer()
            return true
        }
        guard isFirst else { return error }
        await wait { $0.outstandingBatchCount == 0 }
        _ = await store.attempt { [self] () throws(ObjectDataStoreError) in
            store.removeLogged(path)
        }
        return error
    }

    /// The last bytes, the disk's promise, the name. Blocks.
    private func publish(_ body: StoredBody, _ blockChecksums: [UInt32]) throws(ObjectDataStoreError) {
        // Written once per block and once per body: two counts of the same thing.
        precondition(UInt64(blockChecksums.count) == BodyFormat.blockCount(length: body.length))
        try ObjectDataStoreError.files { () throws(FileSystemError) in
            let contentEnd = UInt64(BodyFormat.headerByteCount) + body.length
            let ending = BodyFormat.ending(body, blockChecksums: blockChecksums)
            try ensureFileIsWhole(upTo: contentEnd)
            try file.write(ending, at: contentEnd)
            try file.synchronize()
            if body.length > Self.writebackByteCount { file.startWriteback(from: 0, byteCount: contentEnd) }
            try ensureFileIsWhole(upTo: contentEnd + UInt64(ending.count))
            try store.publish(path, as: id)
        }
    }

    /// Called before each write, which would hide a truncation behind a hole, and before the rename, which goes by name and would
    /// publish a partial copy that has taken the file's place. Blocks.
    private func ensureFileIsWhole(upTo end: UInt64) throws(FileSystemError) {
        guard file.isLost(byteCountMin: Int(end)) else { return }
        // Some FUSE file systems report an old size until the file is synced.
        try file.synchronize()
        guard file.isLost(byteCountMin: Int(end)) else { return }
        let cause = "another program has removed, replaced or truncated"
        // A cluster passes on only the kind of a failure, so the cause is logged where it occurs.
        store.logger.warning("\(cause) the file of an upload", metadata: ["path": "\(path)"])
        throw FileSystemError(number: FileSystemError.Code.other.number, operation: cause, path: path)
    }
}
