import BodyCore
import BodyIdentity
import BodyReplication
import Raft
import ReplicaCore

/// A client's body on its way from the node that it was given to.
extension SimulatedBodies {
    /// - Returns: false if the node takes none now.
    func beginUpload(_ action: Action, of client: Int, _ node: SimulatedNode) -> Bool {
        guard let process = node.process, process.bodies != nil else { return false }
        let peers = BodyPeers(process.replica.local)
        guard !peers.configuration.voters.isEmpty else { return false }
        process.bodies?.bodyCount += 1
        guard let count = process.bodies?.bodyCount, let stream = process.bodies?.nextNumber() else { return false }
        let id = BodyID(origin: UInt64(node.number) << 48 | node.bodyStartCount, sequence: count)
        let needsAll = random.chance(1, in: 16)
        let windows = peers.receivers(of: id, includingAllVoters: needsAll) { reaches($0, from: node) }
        let upload = BodyUpload(
            id, by: node.id, in: peers.configuration, requirement: needsAll ? .all : .majority,
            settings: times.upload, windows: windows, at: node.clockReading(at: now))
        process.bodies?.uploads[stream] = SimulatedUpload(
            upload: upload, client: client, action: action,
            length: BodyTimes.pieceByteCount * UInt64(random.next(in: 1...5)))
        clients.workload.clients[client] = .uploads(node.reference, stream)
        simulation.statistics.uploadCount += 1
        sendToReceivers(of: stream, .open(stream, id), node, process)
        writeNext(stream, node, process)
        return true
    }

    /// Whether the node would have a connection to the peer.
    func reaches(_ peer: NodeID, from node: SimulatedNode) -> Bool {
        let number = Int(peer.rawValue)
        return nodes.indices.contains(number - 1) && nodes[number - 1].process != nil
            && !simulation.network.isCut(from: node.number, to: number)
    }

    // MARK: The writer

    /// The next piece, or the end.
    private func writeNext(_ stream: BodyMessage.Stream, _ node: SimulatedNode, _ process: NodeProcess) {
        guard let upload = process.bodies?.uploads[stream] else { return }
        let clock = node.clockReading(at: now)
        let offset = upload.upload.sent
        let count = min(BodyTimes.pieceByteCount, upload.length - offset)
        if count == 0 {
            process.bodies?.uploads[stream]?.upload.finish(at: clock)
            sendToReceivers(of: stream, .finish(stream, length: offset, tableChecksum: 0), node, process)
        } else {
            process.bodies?.uploads[stream]?.upload.send(byteCount: Int(count), at: clock)
            sendToReceivers(of: stream, .data(stream, offset: offset, BodyMessage.content(byteCount: count)), node, process)
        }
        let delay = upload.isLocal ? simulation.diskDelay(node, count == 0 ? 100...2_000 : 20...300) : 20
        simulation.schedule(.body(.took(stream)), on: node, after: delay)
    }

    /// Where its own disk has failed the others go on.
    func ownStoreTook(_ stream: BodyMessage.Stream, _ node: SimulatedNode, _ process: NodeProcess) {
        guard let upload = process.bodies?.uploads[stream] else { return }
        let state = upload.upload
        if node.isDiskFull { process.bodies?.uploads[stream]?.isLocal = false }
        let isTaken = upload.isLocal && !node.isDiskFull
        if isTaken, state.isFinishing, !BodyPeers(process.replica.local).isReader {
            put(StoredBody(id: state.id, length: state.sent), node)
        }
        change(stream, node, process) { upload in
            if !isTaken {
                upload.failed(on: node.id, .noSpace)
            } else if state.isFinishing {
                upload.durable(on: node.id)
            } else {
                upload.accepted(state.sent, by: node.id, at: node.clockReading(at: now))
            }
            upload.wait(for: state.isFinishing ? .quorum : .room)
        }
    }

    /// The writer goes on.
    private func resume(
        _ stream: BodyMessage.Stream, _ upload: SimulatedUpload, holders: [NodeID], _ node: SimulatedNode,
        _ process: NodeProcess
    ) {
        guard upload.upload.isFinishing else {
            // Now and then a client goes away in the middle.
            return random.chance(1, in: 100) ? giveUp(stream, upload, node, process) : writeNext(stream, node, process)
        }
        // A node may stand still for longer than an orphan is kept.
        let grace = Int(times.ledger.graceMilliseconds) * 1000
        let delay =
            random.chance(1, in: 12) && !isHealing
            ? random.next(in: grace / 2...4 * grace) : random.next(in: 20...500)
        simulation.schedule(.body(.refer(upload, holders: holders)), on: node, after: UInt64(delay))
    }

    private func giveUp(
        _ stream: BodyMessage.Stream, _ upload: SimulatedUpload, _ node: SimulatedNode, _ process: NodeProcess
    ) {
        simulation.statistics.lostUploadCount += 1
        change(stream, node, process) { $0.cancel() }
        simulation.schedule(.body(.delete([upload.upload.id])), on: node, after: simulation.diskDelay(node, 20...200))
        clients.clientIsFree(upload.client)
    }

    /// As the engine does it where it is certain that an operation was not taken, unless something refers to the body after all.
    func discard(_ body: StoredBody, _ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) {
        guard try lengths(of: [body.id], on: node)[0] == nil else { return }
        for (stream, upload) in process.bodies?.uploads ?? [:] where upload.upload.id == body.id {
            change(stream, node, process) { $0.cancel() }
        }
        for peer in process.replica.local.core.configuration.members where peer != node.id {
            _ = send(.discard([body.id]), to: peer, from: node)
        }
        simulation.schedule(.body(.delete([body.id])), on: node, after: simulation.diskDelay(node, 20...200))
    }

    // MARK: The replicas

    private func sendToReceivers(
        of stream: BodyMessage.Stream, _ message: BodyMessage, _ node: SimulatedNode, _ process: NodeProcess
    ) {
        for peer in process.bodies?.uploads[stream]?.upload.receivers ?? [] where !send(message, to: peer, from: node) {
            change(stream, node, process) { $0.failed(on: peer, .unreachable) }
        }
    }

    /// Tells an upload what has happened, and does what comes of it.
    func change(
        _ stream: BodyMessage.Stream, _ node: SimulatedNode, _ process: NodeProcess, _ change: (inout BodyUpload) -> Void
    ) {
        guard var upload = process.bodies?.uploads[stream] else { return }
        change(&upload.upload)
        let actions = upload.upload.takeActions()
        process.bodies?.uploads[stream] = upload
        for action in actions {
            switch action {
            case .gaveUp: break
            case .abort(let peer): _ = send(.abort(stream), to: peer, from: node)
            case .discard(let peer): _ = send(.discard([upload.upload.id]), to: peer, from: node)
            case .resume(.success(let holders)): resume(stream, upload, holders: holders, node, process)
            case .resume(.failure): giveUp(stream, upload, node, process)
            case .end: process.bodies?.uploads[stream] = nil
            }
        }
    }
}
