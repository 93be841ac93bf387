import BodyCore
import BodyIdentity
import Engines
import MetadataState
import NIOCore
import ObjectDataStore
import Raft
import ReplicaCore
import RequestLog
import Synchronization

/// Writes one large body to this node's object-data store and to its peers' at the same time, once.
///
/// Content is gathered into batches that all stores share. `write` returns when a quorum has room for more, `finish` when a quorum holds
/// the body durably. If too many peers have missed a part of it, `finish` sends it again from this node's file.
final class ReplicatedBodyWriter: ObjectBodyWriter {
    private let exchange: BodyExchange
    private let onFinish: @Sendable (BodyID) -> Void
    private let requirement: BodyUpload.Requirement
    private let local: ObjectDataWriter
    private let stream: BodyStream
    /// It writes a body that may be there already: what there was stays when it is aborted.
    private let isCopy: Bool
    private let state = Mutex(State())

    private struct State {
        var batcher = BodyBatcher()
        /// Bytes that have been offered.
        var length: UInt64 = 0
        var blockChecksums: [UInt32] = []
        var localFailure: EngineError?
        /// The stream has ended, and only this node takes the rest.
        var isWithdrawn = false
        var hasEnded = false
    }

    private static let resendCountMax = 3

    /// - Parameters:
    ///   - id: of a body that was written before, with the same content; nil: a new one.
    ///   - isShort: the body fits one batch. It then needs a single job, which also creates its file.
    /// - Throws: `.noSpace`, `.unavailable`, `.ioError`.
    init(
        _ exchange: BodyExchange, _ requirement: BodyUpload.Requirement, copyOf id: BodyID?, isShort: Bool = false,
        onFinish: @escaping @Sendable (BodyID) -> Void = { _ in }
    ) async throws(EngineError) {
        let waiting = Phase.disk.enter()
        defer { waiting.end() }
        guard !exchange.store.diskHealth.isStuck else {
            throw EngineError(.unavailable, "this node's disk for large bodies hangs")
        }
        isCopy = id != nil
        let (store, id) = (exchange.store, id ?? exchange.store.makeID())
        let lackOfSpace: ObjectDataWriter.SpaceCheck = exchange.reserve.lackOfSpaceForBody
        do throws(ObjectDataStoreError) {
            if isShort {
                local = store.makeLazyWriter(for: id, lackOfSpace: lackOfSpace)
            } else {
                local = try await store.makeWriter(for: id, lackOfSpace: lackOfSpace)
            }
        } catch { throw EngineError(error) }
        stream = exchange.nextNumber()
        self.exchange = exchange
        self.onFinish = onFinish
        self.requirement = requirement
    }

    /// - Throws: `.noSpace`, `.unavailable`: too few nodes can take the body. It is given up with `abort` then.
    func write(_ bytes: ByteBuffer) async throws(EngineError) {
        var bytes = bytes
        while let batch = state.withLock({ $0.batcher.nextBatch(from: &bytes, batchByteCount: local.nextBatchByteCount) }) {
            await send(batch, isLast: false)
            _ = try await wait(for: .room)
        }
    }

    /// Offers a batch to the peers, and gives it to this node's disk. The others go on without that disk, if they are enough.
    private func send(_ bytes: ByteBuffer, isLast: Bool) async {
        let waiting = Phase.disk.enter()
        defer { waiting.end() }
        let (offset, isWithdrawn, hasFailed) = state.withLock { ($0.length, $0.isWithdrawn, $0.localFailure != nil) }
        let checksums = ObjectDataWriter.blockChecksums(of: bytes, local.id, offset: offset)
        let tableChecksum: UInt32? = state.withLock { state in
            state.length += UInt64(bytes.readableBytes)
            state.blockChecksums += checksums
            return isLast ? BodyFormat.tableChecksum(state.blockChecksums) : nil
        }
        if !isWithdrawn {
            exchange.offer(BodyBatch(local.id, offset: offset, bytes, tableChecksum: tableChecksum), on: stream, requirement)
        }
        guard !hasFailed else { return }
        do throws(ObjectDataStoreError) {
            if isLast {
                _ = try await local.finish(with: bytes, blockChecksums: checksums)
            } else {
                try await local.write(batch: bytes, blockChecksums: checksums)
            }
        } catch {
            let failure = EngineError(error)
            state.withLock { $0.localFailure = failure }
            exchange.failedHere(stream, failure.code == .noSpace ? .noSpace : .storage)
        }
    }

    /// - Returns: nil if the body has to be sent again.
    private func wait(for condition: BodyUpload.Condition) async throws(EngineError) -> [NodeID]? {
        let (isWithdrawn, localFailure) = state.withLock { ($0.isWithdrawn, $0.localFailure) }
        if !isWithdrawn, let holders = try await exchange.waitOrWithdraw(for: condition, stream) { return holders }
        if let localFailure { throw localFailure }
        state.withLock { $0.isWithdrawn = true }
        return nil
    }

    func finish() async throws(EngineError) -> BodyReceipt {
        await send(state.withLock { $0.batcher.takeRest() }, isLast: true)
        let body = StoredBody(id: local.id, length: state.withLock { $0.length })
        var holders = try await wait(for: .quorum)
        for _ in 0..<Self.resendCountMax where holders == nil { holders = try await exchange.sendFile(of: body, requirement) }
        guard let holders else {
            throw EngineError(.unavailable, "the connections to other nodes keep breaking while the body is sent")
        }
        onFinish(local.id)
        state.withLock { $0.hasEnded = true }
        return BodyReceipt(body, holders: holders.map(\.rawValue))
    }

    func abort() async {
        let isFirst = state.withLock { state in
            defer { state.hasEnded = true }
            return !state.hasEnded
        }
        guard isFirst else { return }
        exchange.abort(stream, local.id)
        await local.abort()
        // It may have been durable here before too few others were.
        if !isCopy { await exchange.store.delete([local.id]) }
    }
}
