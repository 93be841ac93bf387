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

    var upload: BodyUpload
    var writer: Writer?
}

/// Sending: the client's bytes go to all receivers at once, at the pace of the slowest of a quorum.
extension BodyExchange {
    // MARK: For the writer, from its task

    /// Opens the stream of a new body. - Throws: `.unavailable` while there is no cluster.
    func begin(_ id: BodyID, _ requirement: BodyUpload.Requirement, isRepeat: Bool = false) async throws(EngineError)
        -> BodyMessage.Stream
    {
        let stream: BodyMessage.Stream? = await withCheckedContinuation { caller in
            loop.execute { [self] in
                guard !isClosed, !configuration.voters.isEmpty else { return caller.resume(returning: nil) }
                let stream = nextNumber()
                let windows = peers.receivers(
                    of: id, includingAllVoters: isRepeat || requirement == .all, isConnected: isConnected
                )
                .filter { laggards[$0.key] == nil || configuration.hasVoter($0.key) }
                let upload = BodyUpload(
                    id, by: node, in: configuration, requirement: requirement, settings: settings.upload, windows: windows,
                    at: BootClock.now)
                uploads[stream] = OutgoingBody(upload: upload)
                sendToReceivers(of: stream, .open(stream, id))
                caller.resume(returning: stream)
            }
        }
        guard let stream else { throw EngineError(.unavailable, "this node is not in a cluster yet, or is stopping") }
        return stream
    }

    /// Sends bytes to all peers that still receive.
    func send(_ bytes: ByteBuffer, on stream: BodyMessage.Stream) {
        loop.execute { [self] in
            guard let offset = uploads[stream]?.upload.sent else { return }
            uploads[stream]?.upload.send(byteCount: bytes.readableBytes, at: BootClock.now)
            sendToReceivers(of: stream, .data(stream, offset: offset, bytes))
        }
    }

    /// All bytes were sent.
    func finish(_ stream: BodyMessage.Stream, tableChecksum: UInt32) {
        loop.execute { [self] in
            guard let length = uploads[stream]?.upload.sent else { return }
            uploads[stream]?.upload.finish(at: BootClock.now)
            sendToReceivers(of: stream, .finish(stream, length: length, tableChecksum: tableChecksum))
        }
    }

    /// This node's own store has taken all that was sent.
    func acceptedHere(_ stream: BodyMessage.Stream) {
        loop.execute { [self] in change(stream) { $0.accepted($0.sent, by: node, at: BootClock.now) } }
    }

    func durableHere(_ stream: BodyMessage.Stream) {
        loop.execute { [self] in change(stream) { $0.durable(on: node) } }
    }

    func failedHere(_ stream: BodyMessage.Stream, _ failure: BodyFailure) {
        loop.execute { [self] in change(stream) { $0.failed(on: node, failure) } }
    }

    /// Returns when the writer may go on. - Returns: which nodes hold the body durably, if it has waited for a quorum of them.
    private func wait(for condition: BodyUpload.Condition, _ stream: BodyMessage.Stream) async throws(EngineError) -> [NodeID] {
        let result = await withCheckedContinuation { (writer: OutgoingBody.Writer) in
            loop.execute { [self] in
                guard uploads[stream] != nil else {
                    return writer.resume(returning: .failure(EngineError(.unavailable, "the node is stopping")))
                }
                uploads[stream]?.writer = writer
                change(stream) { $0.wait(for: condition) }
            }
        }
        return try result.get()
    }

    /// As `wait`, but returns nil and ends the stream if it has lost its quorum and a new stream would find one.
    func waitOrWithdraw(for condition: BodyUpload.Condition, _ stream: BodyMessage.Stream) async throws(EngineError)
        -> [NodeID]?
    {
        let waiting = Phase.replication.enter()
        defer { waiting.end() }
        do { return try await wait(for: condition, stream) } catch {
            let deadline = BootClock.now.adding(milliseconds: Self.unreachableMilliseconds)
            while true {
                if isCutOff { throw error }
                let chance = try? await loop.submit { [self] in
                    let chance = uploads[stream]?.upload.chanceOfResending(isConnected: isConnected)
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
        let stream = try await begin(body.id, requirement, isRepeat: true)
        do throws(EngineError) {
            var offset: UInt64 = 0
            while offset < body.length {
                let batch: ByteBuffer
                do { batch = try await reader.read(at: offset, maxByteCount: ObjectDataWriter.batchByteCount) } catch {
                    throw EngineError(error)
                }
                offset += UInt64(batch.readableBytes)
                send(batch, on: stream)
                acceptedHere(stream)
                guard try await waitOrWithdraw(for: .room, stream) != nil else { return nil }
            }
            finish(stream, tableChecksum: reader.tableChecksum)
            durableHere(stream)
            return try await waitOrWithdraw(for: .quorum, stream)
        } catch {
            loop.execute { [self] in change(stream) { $0.withdraw() } }
            throw error
        }
    }

    /// Nothing will refer to the body: all nodes forget what they have taken of it.
    func abort(_ stream: BodyMessage.Stream, _ id: BodyID) {
        loop.execute { [self] in
            if uploads[stream] == nil { discardEverywhere([id]) } else { change(stream) { $0.cancel() } }
        }
    }

    /// As `abort`, for bodies whose upload is over.
    package func discardEverywhere(_ ids: [BodyID]) {
        loop.execute { [self] in
            for (stream, outgoing) in uploads where ids.contains(outgoing.upload.id) { change(stream) { $0.cancel() } }
            for peer in configuration.members where peer != node {
                for start in stride(from: 0, to: ids.count, by: BodyMessage.discardCountMax) {
                    send(.discard(Array(ids[start..<min(start + BodyMessage.discardCountMax, ids.count)])), to: peer)
                }
            }
            flush()
        }
    }

    /// Waits for up to 200 ms until a new body would find only a few windows ahead of it on the way to the peers.
    func awaitShortBacklog() async {
        for _ in 0..<40 {
            let backlog: UInt64 = await withCheckedContinuation { caller in
                loop.execute { [self] in caller.resume(returning: uploads.values.reduce(0) { $0 + $1.upload.backlog }) }
            }
            if backlog <= UInt64(4 * settings.upload.windowByteCount) { return }
            try? await Task.sleep(for: .milliseconds(5))
        }
    }

    // MARK: On the loop

    private func sendToReceivers(of stream: BodyMessage.Stream, _ message: BodyMessage) {
        for peer in uploads[stream]?.upload.receivers ?? [] where !send(message, to: peer) {
            change(stream) { $0.failed(on: peer, .unreachable) }
        }
        flushSoon()
    }

    /// Tells an upload what has happened, and does what comes of it.
    func change(_ stream: BodyMessage.Stream, _ change: (inout BodyUpload) -> Void) {
        guard var outgoing = uploads[stream] else { return }
        outgoing.upload.concurrentCount = uploads.count
        change(&outgoing.upload)
        let actions = outgoing.upload.takeActions()
        uploads[stream] = outgoing
        for action in actions {
            switch action {
            case .gaveUp(let replica, let failure):
                if !peers.isNear(replica), !configuration.hasVoter(replica) {
                    laggards[replica] = BootClock.now.adding(milliseconds: settings.laggardMilliseconds)
                }
                logger.info(
                    "failed to send a body to a node",
                    metadata: [
                        "node": "\(replica.rawValue)", "body": "\(outgoing.upload.id)",
                        "reason": "\(failure?.description ?? "it is too slow and will fetch the body later")",
                    ])
            case .abort(let peer): send(.abort(stream), to: peer)
            case .discard(let peer): send(.discard([outgoing.upload.id]), to: peer)
            case .resume(let result):
                uploads[stream]?.writer = nil
                outgoing.writer?.resume(returning: result)
            case .end: uploads[stream] = nil
            }
        }
        if !actions.isEmpty { flush() }
    }
}
