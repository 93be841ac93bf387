import BodyCore
package import BodyIdentity
import Engines
import Logging
import MetadataState
import NIOCore
import ObjectDataStore
import Raft
import ReplicaCore
import RequestLog

/// A body that this node sends. Confined to the exchange's loop.
struct OutgoingBody {
    /// Its task waits for one thing at a time.
    typealias Writer = CheckedContinuation<Result<[NodeID], EngineError>, Never>

    var writer: Writer?
    /// The batch that waits for credit.
    var offered: BodyBatch?
}

/// Sending: the client's bytes go to all receivers at once, at the pace of the slowest of a quorum.
extension BodyExchange {
    // MARK: For the writer, from its task

    /// Has a batch sent as soon as the peers have room. The first one opens the stream. The writer waits before it offers the next.
    func offer(_ batch: BodyBatch, on stream: BodyStream, _ requirement: BodyUpload.Requirement, isRepeat: Bool = false) {
        loop.execute { [self] in
            if batch.offset == 0, !isClosed, !configuration.voters.isEmpty {
                let windows = peers.receivers(
                    of: batch.id, includingAllVoters: isRepeat || requirement == .all, isConnected: isConnected
                )
                .filter { laggards[$0.key] == nil || configuration.hasVoter($0.key) }
                let upload = BodyUpload(
                    batch.id, by: node, in: configuration, requirement: requirement, settings: settings.upload, windows: windows
                )
                sender.begin(upload, as: stream)
                uploads[stream] = OutgoingBody()
            }
            uploads[stream]?.offered = batch
            withSender { $0.offer(byteCount: batch.bytes.readableBytes, isLast: batch.isLast, on: stream, at: $1) }
        }
    }

    func failedHere(_ stream: BodyStream, _ failure: BodyFailure) {
        loop.execute { [self] in change(stream) { $0.failed(on: node, failure) } }
    }

    /// Returns when the writer may go on. It waits for a quorum only once its own file is durable, or has failed.
    /// - Returns: which nodes hold the body durably, if it has waited for a quorum of them.
    private func wait(for condition: BodyUpload.Condition, _ stream: BodyStream) async throws(EngineError) -> [NodeID] {
        let result = await withCheckedContinuation { (writer: OutgoingBody.Writer) in
            loop.execute { [self] in
                guard uploads[stream] != nil else {
                    let error = EngineError(.unavailable, "this node is not in a cluster yet, or is stopping")
                    return writer.resume(returning: .failure(error))
                }
                uploads[stream]?.writer = writer
                change(stream) { upload in
                    if condition == .quorum { upload.durable(on: node) }
                    upload.wait(for: condition)
                }
            }
        }
        return try result.get()
    }

    /// As `wait`, but returns nil and ends the stream if it has lost its quorum and a new stream would find one.
    func waitOrWithdraw(for condition: BodyUpload.Condition, _ stream: BodyStream) async throws(EngineError)
        -> [NodeID]?
    {
        let waiting = Phase.replication.enter()
        defer { waiting.end() }
        do { return try await wait(for: condition, stream) } catch {
            let deadline = BootClock.now.adding(milliseconds: Self.unreachableMilliseconds)
            while true {
                if isCutOff { throw error }
                let chance = try? await loop.submit { [self] in
                    let chance = sender.uploads[stream]?.chanceOfResending(isConnected: isConnected)
                    if chance == .won { change(stream) { $0.withdraw() } }
                    return chance
                }.get()
                if chance == .won { return nil }
                guard chance == .pending, BootClock.now < deadline, !Task.isCancelled else { throw error }
                try? await Task.sleep(for: .milliseconds(settings.tickMilliseconds))
            }
        }
    }

    /// Sends a body from this node's file. - Returns: the holders, or nil if it has to be sent yet again.
    func sendFile(of body: StoredBody, _ requirement: BodyUpload.Requirement) async throws(EngineError) -> [NodeID]? {
        let reader: ObjectDataReader
        do { reader = try await store.openReader(body) } catch { throw EngineError(error) }
        let stream = nextNumber()
        do throws(EngineError) {
            var offset: UInt64 = 0
            while true {
                let batch: ByteBuffer
                do { batch = try await reader.read(at: offset, maxByteCount: ObjectDataWriter.batchByteCount) } catch {
                    throw EngineError(error)
                }
                let end = offset + UInt64(batch.readableBytes)
                let tableChecksum = end == body.length ? reader.tableChecksum : nil
                offer(
                    BodyBatch(body.id, offset: offset, batch, tableChecksum: tableChecksum), on: stream, requirement,
                    isRepeat: true)
                if end == body.length { return try await waitOrWithdraw(for: .quorum, stream) }
                guard try await waitOrWithdraw(for: .room, stream) != nil else { return nil }
                offset = end
            }
        } catch {
            loop.execute { [self] in change(stream) { $0.withdraw() } }
            throw error
        }
    }

    /// Nothing will refer to the body: all nodes forget what they have taken of it.
    func abort(_ stream: BodyStream, _ id: BodyID) {
        loop.execute { [self] in
            if uploads[stream] == nil { discardEverywhere([id]) } else { change(stream) { $0.cancel() } }
        }
    }

    /// As `abort`, for bodies whose upload is over.
    package func discardEverywhere(_ ids: [BodyID]) {
        loop.execute { [self] in
            for (stream, upload) in sender.uploads where ids.contains(upload.id) { change(stream) { $0.cancel() } }
            for (stripe, ids) in Dictionary(grouping: ids, by: \.stripe) {
                for start in stride(from: 0, to: ids.count, by: BodyMessage.discardCountMax) {
                    let some = Array(ids[start..<min(start + BodyMessage.discardCountMax, ids.count)])
                    send(.discard(some), to: configuration.members.filter { $0 != node }, stripe: stripe)
                }
            }
        }
    }

    /// Waits for up to 200 ms until a new body would find only a few windows ahead of it on the way to the peers.
    func awaitShortBacklog() async {
        for _ in 0..<40 {
            let backlog: UInt64 = await withCheckedContinuation { caller in
                loop.execute { [self] in caller.resume(returning: sender.uploads.values.reduce(0) { $0 + $1.backlog }) }
            }
            if backlog <= UInt64(4 * settings.upload.windowByteCount) { return }
            try? await Task.sleep(for: .milliseconds(5))
        }
    }

    // MARK: On the loop

    /// Tells the peers which streams go on: on the body lane, where the word is never late, and behind the batches, where it shows losses.
    func remindPeers() {
        var reminders: [(peer: NodeID, streams: [(stream: BodyStream, id: BodyID)])] = []
        withSender { sender, _ in reminders = sender.remind() }
        for (peer, streams) in reminders where !streams.isEmpty {
            send(.streams(streams.map(\.stream)), to: peer)
            guard takesBatches(peer) else { continue }
            for (stripe, some) in Dictionary(grouping: streams, by: \.id.stripe) {
                send(.streams(some.map(\.stream)), to: [peer], stripe: stripe)
            }
        }
    }

    private func change(_ stream: BodyStream, _ change: (inout BodyUpload) -> Void) {
        withSender { $0.change(stream, at: $1, change) }
    }

    /// Tells the sender what has happened, and does what comes of it.
    func withSender(_ change: (inout BodySender, ClockReading) -> Void) {
        change(&sender, BootClock.now)
        for step in sender.takeSteps() {
            let (stream, stripe) = (step.stream, step.id.stripe)
            switch step.action {
            case .send(let peers):
                if let batch = uploads[stream]?.offered.take() { send(.batch(stream, batch), to: peers, stripe: stripe) }
            case .gaveUp(let replica, let failure):
                if !peers.isNear(replica), !configuration.hasVoter(replica) {
                    laggards[replica] = BootClock.now.adding(milliseconds: settings.laggardMilliseconds)
                }
                logger.info(
                    "failed to send a body to a node",
                    metadata: [
                        "node": "\(replica.rawValue)", "body": "\(step.id)",
                        "reason": "\(failure?.description ?? "it is too slow and will fetch the body later")",
                    ])
            case .abort(let peer): send(.abort(stream), to: [peer], stripe: stripe)
            case .discard(let peer): send(.discard([step.id]), to: [peer], stripe: stripe)
            case .resume(let result): uploads[stream]?.writer.take()?.resume(returning: result)
            case .end: uploads[stream] = nil
            }
        }
    }
}
