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

/// Reads bodies from other nodes, and stores nothing.
final class PeerBodyReader: StoredBodyReader {
    private let keeper: BodyKeeper
    /// It has the file open, and so can go on for a while even if the object is deleted.
    private let lastPeer = Mutex<NodeID?>(nil)

    init(_ keeper: BodyKeeper) { self.keeper = keeper }

    func read(_ body: StoredBody, at offset: UInt64, maxByteCount: Int) async throws(BodyStoreError) -> ByteBuffer {
        let waiting = Phase.replication.enter()
        defer { waiting.end() }
        let (block, pieceMax) = (UInt64(BodyFormat.blockByteCount), BodyMessage.readByteCountMax)
        let start = offset / block * block
        let end = min(body.length, BodyFormat.blockCount(length: offset + UInt64(min(maxByteCount, pieceMax))) * block)
        var bytes: ByteBuffer
        do throws(BodyFailure) { bytes = try await fetch(body, at: start, byteCount: min(Int(end - start), pieceMax)) } catch {
            if error != .busy, await keeper.isLost(body.id) { throw BodyStoreError(reported: .lostBody, isLoss: true) }
            let reported = EngineError(
                error == .damaged ? .corruption : .unavailable, "no member can send the body \(body.id): \(error)")
            throw BodyStoreError(reported: reported, isLoss: error == .missing || error == .damaged)
        }
        keeper.counts.withLock { $0.remoteReads += 1 }
        bytes.moveReaderIndex(forwardBy: Int(offset - start))
        return bytes.readSlice(length: min(maxByteCount, bytes.readableBytes)) ?? ByteBuffer()
    }

    /// Waits for peers that are busy, because a response that has begun can only break off.
    private func fetch(_ body: StoredBody, at offset: UInt64, byteCount: Int) async throws(BodyFailure) -> ByteBuffer {
        let exchange = keeper.exchange
        let deadline = BootClock.now.adding(milliseconds: exchange.settings.readMilliseconds)
        let preferred = lastPeer.withLock { $0 }
        while true {
            do throws(BodyFailure) {
                let (answer, peer) = try await exchange.fetch(body.id, at: offset, byteCount: byteCount, preferring: preferred)
                guard answer.length == body.length else { throw .damaged }
                lastPeer.withLock { $0 = peer }
                return answer.bytes
            } catch {
                guard error == .busy, BootClock.now < deadline, !Task.isCancelled else { throw error }
                try? await Task.sleep(for: .milliseconds(exchange.settings.tickMilliseconds))
            }
        }
    }
}
