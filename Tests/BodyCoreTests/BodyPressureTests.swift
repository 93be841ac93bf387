import BodyCore
import BodyIdentity
import Raft
import ReplicaCore
import Testing

/// Three voters with the server's limits, in virtual time. Links and disks take one batch after another, and answers take no time.
private struct SlowCluster {
    private static let ids = [NodeID(1), NodeID(2), NodeID(3)]
    private static let tickMilliseconds: UInt64 = 500
    static let batchByteCount: UInt64 = 1 << 20
    private static let bodyByteCount = 3 * batchByteCount

    private struct Batch {
        let key: BodyReceiver.Key
        let end: UInt64
        var isLast: Bool { end == bodyByteCount }
    }

    private struct Queue {
        var batches: [Batch] = []
        var movedByteCount: UInt64 = 0

        /// - Returns: the batches that get through in one tick.
        mutating func advance(bytesPerSecond: UInt64) -> [Batch] {
            movedByteCount += bytesPerSecond * tickMilliseconds / 1_000
            let done = Array(batches.prefix(Int(movedByteCount / batchByteCount)))
            batches.removeFirst(done.count)
            movedByteCount = batches.isEmpty ? 0 : movedByteCount % batchByteCount
            return done
        }
    }

    private final class Node {
        var sender = BodySender(BodyUploadSettings())
        var receiver = BodyReceiver(BodyReceiverSettings())
        /// By sender.
        var links: [NodeID: Queue] = [:]
        var disk = Queue()
        var offered: [BodyStream: UInt64] = [:]
    }

    private let nodes = ids.map { _ in Node() }
    private var now = ClockReading.zero
    private(set) var (storedCount, failedCount, refusedCount, waitingCountMax, heldByteCountMax) = (0, 0, 0, 0, UInt64(0))

    private subscript(id: NodeID) -> Node { nodes[Int(id.rawValue) - 1] }

    /// Starts so many uploads on each node at once, and runs until all have their answer, or for two hours.
    mutating func run(uploadCount: Int, linkRate: UInt64, diskRates: [UInt64]) {
        for id in Self.ids {
            for stream in 1...BodyStream(uploadCount) {
                let upload = BodyUpload(
                    BodyID(origin: id.rawValue, sequence: stream), by: id, in: Configuration(voters: Self.ids),
                    requirement: .majority, settings: BodyUploadSettings())
                self[id].sender.begin(upload, as: stream)
                writeNext(stream, on: id)
            }
        }
        for tick in 1...7_200_000 / Self.tickMilliseconds where storedCount + failedCount < uploadCount * nodes.count {
            now = now.adding(milliseconds: Self.tickMilliseconds)
            for (id, diskRate) in zip(Self.ids, diskRates) {
                self[id].sender.tick(after: Self.tickMilliseconds, at: now)
                takeSteps(on: id)
                receive(on: id, linkRate: linkRate, diskRate: diskRate)
                guard tick * Self.tickMilliseconds % 1_000 == 0 else { continue }
                for (peer, count) in self[id].receiver.takeGrants() { self[peer].sender.granted(count, by: id, at: now) }
            }
        }
    }

    /// A node's own copy takes no time.
    private func writeNext(_ stream: BodyStream, on id: NodeID) {
        self[id].offered[stream, default: 0] += Self.batchByteCount
        let isLast = self[id].offered[stream] == Self.bodyByteCount
        self[id].sender.offer(byteCount: Int(Self.batchByteCount), isLast: isLast, on: stream, at: now)
        self[id].sender.change(stream, at: now) { upload in
            if isLast { upload.durable(on: id) }
            upload.wait(for: isLast ? .quorum : .room)
        }
    }

    private mutating func takeSteps(on id: NodeID) {
        for step in self[id].sender.takeSteps() {
            let batch = Batch(key: BodyReceiver.Key(id, incarnation: 1, step.stream), end: self[id].offered[step.stream] ?? 0)
            switch step.action {
            case .send(let peers): for peer in peers { self[peer].links[id, default: Queue()].batches.append(batch) }
            case .resume(.success): if batch.isLast { storedCount += 1 } else { writeNext(step.stream, on: id) }
            case .resume(.failure): failedCount += 1
            // A peer that is given up writes what it was sent all the same, which is the worst case for its memory.
            case .gaveUp, .abort, .discard, .end: break
            }
        }
        waitingCountMax = max(waitingCountMax, self[id].sender.waitingCount)
    }

    private mutating func receive(on id: NodeID, linkRate: UInt64, diskRate: UInt64) {
        let node = self[id]
        for peer in Self.ids where node.links[peer]?.batches.isEmpty == false {
            node.receiver.arriving(from: peer)
            for batch in node.links[peer]?.advance(bytesPerSecond: linkRate) ?? [] {
                let body = BodyID(origin: peer.rawValue, sequence: batch.key.stream)
                let verdict = node.receiver.take(
                    byteCount: Int(Self.batchByteCount), at: batch.end - Self.batchByteCount, isLast: batch.isLast, of: body,
                    batch.key, now: now)
                if verdict == .opened(body) || verdict == .taken { node.disk.batches.append(batch) } else { refusedCount += 1 }
            }
        }
        heldByteCountMax = max(heldByteCountMax, node.receiver.heldByteCount)
        for batch in node.disk.advance(bytesPerSecond: diskRate) {
            let (peer, stream) = (self[batch.key.sender], batch.key.stream)
            if batch.isLast {
                _ = node.receiver.ended(batch.key, nil)
                peer.sender.ended(stream, on: id, nil, at: now)
            } else if node.receiver.wrote(batch.end, batch.key) {
                peer.sender.accepted(batch.end, on: stream, by: id, at: now)
            }
        }
    }
}

@Suite("Uploads over slow links and disks")
struct BodyPressureTests {
    private static let fast: UInt64 = 20 << 20

    @Test(
        "They wait and succeed, and a receiver holds no more than the credit that it shares",
        arguments: [
            // One batch takes twice as long to arrive as an upload waits without progress.
            (50_000, [fast, fast, fast]),
            // The batches of one sender keep a disk from those of the other for longer than that.
            (fast, [300_000, 300_000, 300_000]),
            (fast, [fast, fast, 300_000]),
        ] as [(UInt64, [UInt64])])
    func pressure(linkRate: UInt64, diskRates: [UInt64]) {
        var cluster = SlowCluster()
        cluster.run(uploadCount: 30, linkRate: linkRate, diskRates: diskRates)
        #expect(cluster.storedCount == 90 && cluster.refusedCount == 0)
        #expect(cluster.waitingCountMax > 0)
        // The last batch of each of the two senders may exceed its grant.
        #expect(cluster.heldByteCountMax <= BodyReceiverSettings().sharedCreditByteCount + 2 * SlowCluster.batchByteCount)
    }
}
