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
            settings: times.upload, windows: windows)
        process.bodies?.sender.begin(upload, as: stream)
        process.bodies?.uploads[stream] = SimulatedUpload(
            id: id, client: client, action: action,
            length: BodyTimes.pieceByteCount * UInt64(random.next(in: 1...5)))
        clients.workload.clients[client] = .uploads(node.reference, stream)
        simulation.statistics.uploadCount += 1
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

    /// Offers the next batch, and gives it to the node's own disk.
    private func writeNext(_ stream: BodyStream, _ node: SimulatedNode, _ process: NodeProcess) {
        guard let upload = process.bodies?.uploads[stream] else { return }
        let batch = upload.batch.upperBound..<upload.batch.upperBound + BodyTimes.pieceByteCount
        let isLast = batch.upperBound == upload.length
        process.bodies?.uploads[stream]?.batch = batch
        withSender(node, process) { $0.offer(byteCount: batch.count, isLast: isLast, on: stream, at: $1) }
        let delay = upload.isLocal ? simulation.diskDelay(node, isLast ? 100...2_000 : 20...300) : 20
        simulation.schedule(.body(.took(stream)), on: node, after: delay)
    }

    /// Where its own disk has failed the others go on.
    func ownStoreTook(_ stream: BodyStream, _ node: SimulatedNode, _ process: NodeProcess) {
        guard let upload = process.bodies?.uploads[stream] else { return }
        if node.isDiskFull { process.bodies?.uploads[stream]?.isLocal = false }
        let (isTaken, isLast) = (upload.isLocal && !node.isDiskFull, upload.batch.upperBound == upload.length)
        if isTaken, isLast, !BodyPeers(process.replica.local).isReader {
            put(StoredBody(id: upload.id, length: upload.length), node)
        }
        change(stream, node, process) { upload in
            if !isTaken { upload.failed(on: node.id, .noSpace) }
            if isLast { upload.durable(on: node.id) }
            upload.wait(for: isLast ? .quorum : .room)
        }
    }

    /// The writer goes on.
    private func resume(
        _ stream: BodyStream, _ upload: SimulatedUpload, holders: [NodeID], _ node: SimulatedNode,
        _ process: NodeProcess
    ) {
        guard upload.batch.upperBound == upload.length else {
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
        _ stream: BodyStream, _ upload: SimulatedUpload, _ node: SimulatedNode, _ process: NodeProcess
    ) {
        simulation.statistics.lostUploadCount += 1
        change(stream, node, process) { $0.cancel() }
        simulation.schedule(.body(.delete([upload.id])), on: node, after: simulation.diskDelay(node, 20...200))
        clients.clientIsFree(upload.client)
    }

    /// As the engine does it where it is certain that an operation was not taken, unless something refers to the body after all.
    func discard(_ body: StoredBody, _ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) {
        guard try lengths(of: [body.id], on: node)[0] == nil else { return }
        for (stream, upload) in process.bodies?.uploads ?? [:] where upload.id == body.id {
            change(stream, node, process) { $0.cancel() }
        }
        for peer in process.replica.local.core.configuration.members where peer != node.id {
            _ = send(.discard([body.id]), to: peer, from: node)
        }
        simulation.schedule(.body(.delete([body.id])), on: node, after: simulation.diskDelay(node, 20...200))
    }

    // MARK: The replicas

    private func change(
        _ stream: BodyStream, _ node: SimulatedNode, _ process: NodeProcess, _ change: (inout BodyUpload) -> Void
    ) {
        withSender(node, process) { $0.change(stream, at: $1, change) }
    }

    /// Tells the sender what has happened, and does what comes of it.
    func withSender(_ node: SimulatedNode, _ process: NodeProcess, _ change: (inout BodySender, ClockReading) -> Void) {
        guard var sender = process.bodies?.sender else { return }
        change(&sender, node.clockReading(at: now))
        let steps = sender.takeSteps()
        process.bodies?.sender = sender
        var dropped: [(stream: BodyStream, peer: NodeID)] = []
        for step in steps {
            let stream = step.stream
            switch (step.action, process.bodies?.uploads[stream]) {
            case (.send(let peers), let upload?):
                let batch = BodyBatch(
                    step.id, offset: upload.batch.lowerBound, BodyMessage.content(byteCount: UInt64(upload.batch.count)),
                    tableChecksum: upload.batch.upperBound == upload.length ? 0 : nil)
                for peer in peers where !send(.batch(stream, batch), to: peer, from: node) { dropped.append((stream, peer)) }
            case (.abort(let peer), _): _ = send(.abort(stream), to: peer, from: node)
            case (.discard(let peer), _): _ = send(.discard([step.id]), to: peer, from: node)
            case (.resume(.success(let holders)), let upload?): resume(stream, upload, holders: holders, node, process)
            case (.resume(.failure), let upload?): giveUp(stream, upload, node, process)
            case (.end, _): process.bodies?.uploads[stream] = nil
            case (.gaveUp, _), (.send, nil), (.resume, nil): break
            }
        }
        for (stream, peer) in dropped { withSender(node, process) { $0.ended(stream, on: peer, .unreachable, at: $1) } }
    }
}
