import BodyCore
import BodyIdentity
import Logging
package import NIOCore
package import PeerTransport
package import Raft
import ReplicaCore
import Synchronization

/// Which lane a message takes, and who gets one that arrives.
///
/// The bytes of bodies take the batch lane, and so does whatever must not overtake them. Everything else takes the body lane, as all
/// messages to and from release 1.0.0 do.
extension BodyExchange: BatchLaneDelegate {
    // MARK: Sending

    func takesBatches(_ peer: NodeID) -> Bool { transport.version(of: peer.rawValue) ?? 0 >= BatchLane.versionMin }

    package func isConnected(to peer: NodeID) -> Bool {
        transport.isConnected(to: peer.rawValue, lane: .body)
            && (!takesBatches(peer) || batchLane?.isConnected(to: peer.rawValue) == true)
    }

    /// On the body lane. - Returns: false if it is lost for certain.
    @discardableResult
    func send(_ message: BodyMessage, to peer: NodeID) -> Bool {
        loop.preconditionInEventLoop()
        guard !isClosed else { return false }
        let (head, rest) = message.encoded()
        return transport.send(head, rest, to: peer.rawValue, lane: .body)
    }

    /// Behind the earlier messages of that stripe. The upload of a batch that is lost for certain is told later.
    func send(_ message: BodyMessage, to peers: [NodeID], stripe: Int) {
        guard !isClosed else { return }
        var dropped: (@Sendable (UInt64) -> Void)?
        if case .batch(let stream, _) = message {
            dropped = { [self] peer in
                loop.execute { [self] in withSender { $0.ended(stream, on: NodeID(peer), .unreachable, at: $1) } }
            }
        } else if case .bytes = message {
            // A stripe may still be connecting, and the asker would take this node for silent.
            dropped = { [self] peer in
                loop.execute { [self] in if send(message, to: NodeID(peer)) { flush() } }
            }
        }
        var current: [UInt64] = []
        for peer in peers {
            if takesBatches(peer) {
                current.append(peer.rawValue)
            } else {
                if !message.formerParts.allSatisfy({ send($0, to: peer) }) { dropped?(peer.rawValue) }
                flushSoon()
            }
        }
        guard !current.isEmpty else { return }
        let (head, rest) = message.encoded()
        batchLane?.send(head, payload: rest, to: current, stripe: stripe, dropped: dropped)
    }

    // MARK: Receiving

    /// A frame of the body lane. - Returns: false if no peer says such a thing.
    package func received(_ body: ByteBuffer, from peer: PeerIdentity) -> Bool {
        guard let message = decode(body, ByteBuffer(), from: peer) else { return false }
        handle(message, from: peer, isOnBatchLane: false)
        return true
    }

    package func received(_ head: ByteBuffer, payload: ByteBuffer, from peer: PeerIdentity) -> Bool {
        guard let message = decode(head, payload, from: peer) else { return false }
        loop.execute { [self] in handle(message, from: peer, isOnBatchLane: true) }
        return true
    }

    package func receivingPayload(from node: UInt64) { arrivals.withLock { _ = $0.insert(NodeID(node)) } }

    private func decode(_ head: ByteBuffer, _ rest: ByteBuffer, from peer: PeerIdentity) -> BodyMessage? {
        do throws(DecodingFault) { return try BodyMessage(decoding: head, rest: rest) } catch {
            logger.debug(
                "a peer's message about bodies cannot be read", metadata: ["peer": "\(peer.node)", "error": "\(error)"])
            return nil
        }
    }

    private func handle(_ message: BodyMessage, from peer: PeerIdentity, isOnBatchLane: Bool) {
        guard !isClosed else { return }
        let node = NodeID(peer.node)
        func key(_ stream: BodyStream) -> BodyReceiver.Key { BodyReceiver.Key(node, incarnation: peer.incarnation, stream) }
        silentPeers.remove(node)
        if !peers.isNear(node) { importedByteCount.add(UInt64(message.contentByteCount), ordering: .relaxed) }
        switch message {
        case .batch(let stream, let batch):
            take(batch.bytes, at: batch.offset, of: batch.id, tableChecksum: batch.tableChecksum, key(stream))
        case .open(let stream, let id): take(ByteBuffer(), at: 0, of: id, tableChecksum: nil, key(stream))
        case .data(let stream, let offset, let bytes): take(bytes, at: offset, of: nil, tableChecksum: nil, key(stream))
        case .finish(let stream, let length, let checksum):
            take(ByteBuffer(), at: length, of: nil, tableChecksum: checksum, key(stream))
        case .abort(let stream): carryOut(receiver.abort(key(stream)), key(stream))
        case .streams(let streams): for stream in streams { confirm(key(stream), isInOrder: isOnBatchLane) }
        case .discard(let ids): ledger.discarded(ids)
        case .accepted(let stream, let byteCount): withSender { $0.accepted(byteCount, on: stream, by: node, at: $1) }
        case .durable(let stream): withSender { $0.ended(stream, on: node, nil, at: $1) }
        case .failed(let stream, let failure): withSender { $0.ended(stream, on: node, failure, at: $1) }
        case .credit(let byteCount): withSender { $0.granted(byteCount, by: node, at: $1) }
        case .read(let request, let id, let offset, let byteCount): serve(request, id, offset, byteCount, to: node)
        case .bytes(let answer): answered(answer, by: node)
        case .readFailed(let request, let failure): failed(request, by: node, failure)
        case .holds(let request, let restore, let ids): serve(request, .restore(restore), ids, to: node)
        case .keeps(let request, let index, let ids): serve(request, .applied(index), ids, to: node)
        case .held(let request, let answers): answered(request, by: node, answers)
        case .askRoom(let request): serveRoom(request, to: node)
        case .room(let request, let room): answered(request, by: node, room)
        }
    }
}

extension BodyID {
    /// The stripe of all messages about its upload.
    var stripe: Int { BatchLane.stripe(for: sequence) }
}

extension BodyMessage {
    fileprivate var contentByteCount: Int {
        switch self {
        case .batch(_, let batch): batch.bytes.readableBytes
        case .data(_, _, let bytes): bytes.readableBytes
        case .bytes(let answer): answer.bytes.readableBytes
        default: 0
        }
    }

    /// The same for release 1.0.0.
    fileprivate var formerParts: [BodyMessage] {
        guard case .batch(let stream, let batch) = self else { return [self] }
        var parts: [BodyMessage] = batch.offset == 0 ? [.open(stream, batch.id)] : []
        if batch.bytes.readableBytes > 0 { parts.append(.data(stream, offset: batch.offset, batch.bytes)) }
        if let checksum = batch.tableChecksum {
            parts.append(.finish(stream, length: batch.offset + UInt64(batch.bytes.readableBytes), tableChecksum: checksum))
        }
        return parts
    }
}
