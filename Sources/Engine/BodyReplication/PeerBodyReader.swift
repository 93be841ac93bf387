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
        let answer: BodyBytes
        do throws(BodyFailure) { answer = try await blocks(of: body, covering: offset, maxByteCount: maxByteCount) } catch {
            if error != .busy, await keeper.isLost(body.id) { throw BodyStoreError(reported: .lostBody, isLoss: true) }
            let reported = EngineError(
                error == .damaged ? .corruption : .unavailable, "no member can send the body \(body.id): \(error)")
            throw BodyStoreError(reported: reported, isLoss: error == .missing || error == .damaged)
        }
        keeper.counts.withLock { $0.remoteReads += 1 }
        return answer.slice(at: offset, maxByteCount: maxByteCount)
    }

    /// The blocks that a read needs, or the first of them. It waits for peers that are busy, because a response that has begun can
    /// only break off.
    func blocks(of body: StoredBody, covering offset: UInt64, maxByteCount: Int) async throws(BodyFailure) -> BodyBytes {
        let (block, pieceMax) = (UInt64(BodyFormat.blockByteCount), BodyMessage.readByteCountMax)
        let start = offset / block * block
        let end = min(body.length, BodyFormat.blockCount(length: offset + UInt64(min(maxByteCount, pieceMax))) * block)
        let byteCount = min(Int(end - start), pieceMax)
        let exchange = keeper.exchange
        let deadline = BootClock.now.adding(milliseconds: exchange.settings.readMilliseconds)
        let preferred = lastPeer.withLock { $0 }
        while true {
            do throws(BodyFailure) {
                let (answer, peer) = try await exchange.fetch(body.id, at: start, byteCount: byteCount, preferring: preferred)
                guard answer.length == body.length else { throw .damaged }
                lastPeer.withLock { $0 = peer }
                return answer
            } catch {
                guard error == .busy, BootClock.now < deadline, !Task.isCancelled else { throw error }
                try? await Task.sleep(for: .milliseconds(exchange.settings.tickMilliseconds))
            }
        }
    }
}

extension BodyBytes {
    /// - Parameter start: an offset in the body that these bytes cover.
    func slice(at start: UInt64, maxByteCount: Int) -> ByteBuffer {
        var rest = bytes
        rest.moveReaderIndex(forwardBy: Int(start - offset))
        return rest.readSlice(length: min(maxByteCount, rest.readableBytes)) ?? ByteBuffer()
    }
}
