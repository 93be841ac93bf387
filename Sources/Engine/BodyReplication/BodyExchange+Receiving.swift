import BodyCore
import BodyIdentity
import Engines
import Logging
import NIOCore
import ObjectDataStore
import Raft
import ReplicaCore
import Synchronization

/// Receiving: each batch goes to the store's pool as it is. The sender's credit bounds what waits there.
extension BodyExchange {
    /// - Parameter tableChecksum: with the last bytes.
    func take(_ bytes: ByteBuffer, at offset: UInt64, of id: BodyID?, tableChecksum: UInt32?, _ key: BodyReceiver.Key) {
        // Otherwise each upload would wait for this node, and leave its bytes in this node's memory.
        if writers[key] == nil, store.diskHealth.isStuck { return carryOut(.refused(.storage), key) }
        let isLast = tableChecksum != nil
        let verdict = receiver.take(byteCount: bytes.readableBytes, at: offset, isLast: isLast, of: id, key, now: BootClock.now)
        carryOut(verdict, key)
        switch verdict {
        case .opened, .taken:
            if isLast || bytes.readableBytes > 0 { writers[key]?.submit(bytes, isLast: isLast, tableChecksum: tableChecksum) }
        case .broken, .refused, .ignored: break
        }
    }

    func carryOut(_ verdict: BodyReceiver.Verdict, _ key: BodyReceiver.Key) {
        switch verdict {
        case .opened(let id):
            ledger.receptionBegan(id)
            writers[key] = store.makeLazyWriter(for: id, lackOfSpace: reserve.lackOfSpaceForBody) { [self] event in
                loop.execute { [self] in handle(event, key) }
            }
        case .broken: writers[key]?.cancel()
        case .refused(let failure): answer(.failed(key.stream, failure), key)
        case .taken, .ignored: break
        }
    }

    private func handle(_ event: ObjectDataWriter.Event, _ key: BodyReceiver.Key) {
        switch event {
        case .wrote(let byteCount):
            if receiver.wrote(byteCount, key) { answer(.accepted(key.stream, byteCount: byteCount), key) }
        case .ended(let error):
            writers[key] = nil
            guard let (id, failure) = receiver.ended(key, error.map { BodyFailure($0) }) else { return }
            ledger.receptionEnded(id, isStored: failure == nil)
            answer(failure.map { .failed(key.stream, $0) } ?? .durable(key.stream), key)
        }
    }

    /// The sender says that the stream goes on.
    /// - Parameter isInOrder: the word has come behind the stream's batches. If they or an answer were lost, the sender is told now.
    func confirm(_ key: BodyReceiver.Key, isInOrder: Bool) {
        let written = receiver.confirm(key, at: BootClock.now)
        if isInOrder { answer(written.map { .accepted(key.stream, byteCount: $0) } ?? .failed(key.stream, .missing), key) }
    }

    /// Grants credit, and gives up the bodies of silent senders.
    func tendReceptions(at now: ClockReading) {
        for sender in arrivals.withLock({ exchange(&$0, with: []) }) { receiver.arriving(from: sender) }
        for (sender, byteCount) in receiver.takeGrants() where takesBatches(sender) {
            send(.credit(byteCount: byteCount), to: sender)
        }
        for key in receiver.forsaken(at: now) {
            logger.info("discarding a body whose sender is gone", metadata: ["node": "\(key.sender.rawValue)"])
            carryOut(receiver.abort(key), key)
        }
    }

    private func answer(_ message: BodyMessage, _ key: BodyReceiver.Key) {
        send(message, to: key.sender)
        flushSoon()
    }
}
