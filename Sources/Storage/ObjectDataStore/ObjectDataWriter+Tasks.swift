package import BodyIdentity
package import NIOCore
import Synchronization

/// Writing from a task: any number of `write`, then `finish` or `abort`. Used by one task at a time.
extension ObjectDataWriter {
    /// While more tasks than this write, each holds less memory.
    package static let roomyTaskCountMax = 32

    private var isRoomy: Bool { store.writingTaskCount.load(ordering: .relaxed) <= Self.roomyTaskCountMax }

    /// The size for a batch that begins now.
    package var nextBatchByteCount: Int { isRoomy ? Self.batchByteCount : Self.batchByteCount / 4 }

    /// Takes all of `bytes`, and returns when there is room for more. They are not durable yet.
    /// - Throws: `.noSpace`, `.reserved`, `.failed` (of an earlier batch, too), `.closed`, `.writerEnded`. The file is gone then.
    package func write(_ bytes: ByteBuffer) async throws(ObjectDataStoreError) {
        var bytes = bytes
        try await checkHealth()
        while let batch = state.withLock({ $0.batcher.nextBatch(from: &bytes, batchByteCount: nextBatchByteCount) }) {
            try await write(batch: batch, blockChecksums: nil)
        }
    }

    /// As `write`, for a caller that gathers the batches itself.
    package func write(batch: ByteBuffer, blockChecksums: [UInt32]?) async throws(ObjectDataStoreError) {
        submit(batch, blockChecksums: blockChecksums, isLast: false)
        let countMax = isRoomy ? Self.writeCountMax : 2
        await wait { $0.outstandingBatchCount < countMax || $0.failure != nil }
        try await checkHealth()
    }

    /// Makes the body durable under its own name. A file that has this name already is replaced as a whole: whatever happens, it is the
    /// old one or the new one.
    /// - Throws: as `write`, and `.damaged` if the table checksum is another. Nothing of the body is left then, or what there was before.
    package func finish(expectingTableChecksum expected: UInt32? = nil) async throws(ObjectDataStoreError) -> StoredBody {
        try await finish(with: state.withLock { $0.batcher.takeRest() }, blockChecksums: nil, expectingTableChecksum: expected)
    }

    /// As `finish`, for a caller that gathers the batches itself.
    package func finish(with batch: ByteBuffer, blockChecksums: [UInt32]?, expectingTableChecksum expected: UInt32? = nil)
        async throws(ObjectDataStoreError) -> StoredBody
    {
        try await checkHealth()
        submit(batch, blockChecksums: blockChecksums, isLast: true, tableChecksum: expected)
        await wait { $0.hasEnded }
        let (length, failure) = state.withLock { ($0.length, $0.failure) }
        if let failure { throw failure }
        return StoredBody(id: id, length: length)
    }

    /// The CRC32C of the blocks' checksums, as in the file's trailer. Only after `finish` has returned.
    package var tableChecksum: UInt32 { BodyFormat.tableChecksum(state.withLock { $0.blockChecksums }) }

    /// Removes what was written. Does nothing after `finish` or `abort` or a failure.
    package func abort() async {
        cancel()
        await wait { $0.hasEnded }
    }

    private func checkHealth() async throws(ObjectDataStoreError) {
        guard let failure = state.withLock({ $0.failure ?? ($0.hasLastBatch ? .writerEnded : nil) }) else { return }
        await wait { $0.hasEnded }
        throw failure
    }

    private func wait(until condition: @Sendable (borrowing State) -> Bool) async {
        while !state.withLock({ condition($0) }) {
            await withCheckedContinuation { continuation in
                state.withLock { if condition($0) { continuation.resume() } else { $0.waiters.append(continuation) } }
            }
        }
    }
}
