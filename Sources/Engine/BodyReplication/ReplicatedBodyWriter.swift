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
    private let stream: BodyMessage.Stream
    /// It writes a body that may be there already: what there was stays when it is aborted.
    private let isCopy: Bool
    private let state: Mutex<State>

    fileprivate struct State {
        var filling = ByteBuffer()
        /// Bytes of content, those in `filling` included.
        var length: UInt64 = 0
        var blockChecksums: [UInt32] = []
        var uncheckedByteCount = 0
        var localFailure: EngineError?
        /// The stream has ended, and only this node takes the rest.
        var isWithdrawn = false
        var hasEnded = false
    }

    /// After so many bytes it is asked again what space this node has left.
    private static let spaceCheckByteCount = 4 << 20
    private static let resendCountMax = 3

    /// - Parameter id: of a body that was written before, with the same content; nil: a new one.
    /// - Throws: `.noSpace`, `.unavailable`, `.ioError`.
    init(
        _ exchange: BodyExchange, _ requirement: BodyUpload.Requirement, copyOf id: BodyID?,
        onFinish: @escaping @Sendable (BodyID) -> Void = { _ in }
    ) async throws(EngineError) {
        let waiting = Phase.disk.enter()
        defer { waiting.end() }
        isCopy = id != nil
        let local = try await exchange.makeWriter(for: id ?? exchange.store.makeID())
        do throws(EngineError) {
            stream = try await exchange.begin(local.id, requirement)
        } catch {
            await local.abort()
            throw error
        }
        self.exchange = exchange
        self.onFinish = onFinish
        self.requirement = requirement
        self.local = local
        state = Mutex(State())
    }

    /// - Throws: `.noSpace`, `.unavailable`: too few nodes can take the body. It is given up with `abort` then.
    func write(_ bytes: ByteBuffer) async throws(EngineError) {
        var bytes = bytes
        while bytes.readableBytes > 0 {
            let batch: ByteBuffer? = state.withLock { state in
                if state.filling.capacity == 0 {
                    if let whole = bytes.readSlice(length: ObjectDataWriter.batchByteCount) {
                        state.filling = whole
                        state.length += UInt64(whole.readableBytes)
                        return state.takeBatch(of: local.id)
                    }
                    // Padding for alignment would double the buffer, since NIO rounds capacities up to a power of two.
                    state.filling = ByteBufferAllocator().buffer(capacity: ObjectDataWriter.batchByteCount)
                }
                let room = ObjectDataWriter.batchByteCount - state.filling.readableBytes
                guard var slice = bytes.readSlice(length: min(room, bytes.readableBytes)) else { return nil }
                state.length += UInt64(slice.readableBytes)
                state.filling.writeBuffer(&slice)
                return state.filling.readableBytes == ObjectDataWriter.batchByteCount ? state.takeBatch(of: local.id) : nil
            }
            if let batch { try await send(batch) }
        }
    }

    private func send(_ batch: ByteBuffer) async throws(EngineError) {
        let waiting = Phase.disk.enter()
        defer { waiting.end() }
        exchange.send(batch, on: stream)
        if state.withLock({ $0.localFailure == nil }) {
            do throws(EngineError) {
                let isCheckDue = state.withLock { state in
                    state.uncheckedByteCount += batch.readableBytes
                    guard state.uncheckedByteCount >= Self.spaceCheckByteCount else { return false }
                    state.uncheckedByteCount = 0
                    return true
                }
                if isCheckDue { try await exchange.checkSpace() }
                do throws(ObjectDataStoreError) { try await local.write(batch) } catch { throw EngineError(error) }
                exchange.acceptedHere(stream)
            } catch {
                await localFailed(error)
            }
        }
        // The first batch cannot fill a window.
        if state.withLock({ $0.length }) > UInt64(ObjectDataWriter.batchByteCount) { _ = try await wait(for: .room) }
    }

    /// - Returns: nil if the body has to be sent again.
    private func wait(for condition: BodyUpload.Condition) async throws(EngineError) -> [NodeID]? {
        let (isWithdrawn, localFailure) = state.withLock { ($0.isWithdrawn, $0.localFailure) }
        if !isWithdrawn, let holders = try await exchange.waitOrWithdraw(for: condition, stream) { return holders }
        if let localFailure { throw localFailure }
        state.withLock { $0.isWithdrawn = true }
        return nil
    }

    /// The others go on without this node's disk, if they are enough.
    private func localFailed(_ error: EngineError) async {
        state.withLock { $0.localFailure = error }
        exchange.failedHere(stream, error.code == .noSpace ? .noSpace : .storage)
        await local.abort()
    }

    func finish() async throws(EngineError) -> BodyReceipt {
        let last: ByteBuffer? = state.withLock { state in
            state.filling.readableBytes > 0 ? state.takeBatch(of: local.id) : nil
        }
        if let last { try await send(last) }
        let (length, tableChecksum) = state.withLock { ($0.length, BodyFormat.tableChecksum($0.blockChecksums)) }
        let waiting = Phase.disk.enter()
        defer { waiting.end() }
        exchange.finish(stream, tableChecksum: tableChecksum)
        if state.withLock({ $0.localFailure == nil }) {
            do throws(ObjectDataStoreError) {
                _ = try await local.finish(expectingTableChecksum: tableChecksum)
                exchange.durableHere(stream)
            } catch {
                await localFailed(EngineError(error))
            }
        }
        let body = StoredBody(id: local.id, length: length)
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

extension ReplicatedBodyWriter.State {
    fileprivate mutating func takeBatch(of id: BodyID) -> ByteBuffer {
        let batch = filling
        filling = ByteBuffer()
        blockChecksums += BodyBytes.blockChecksums(batch, id, offset: length - UInt64(batch.readableBytes))
        return batch
    }
}
