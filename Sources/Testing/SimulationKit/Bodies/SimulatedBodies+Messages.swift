import BodyCore
import BodyReplication
import NIOCore
import Raft
import ReplicaCore

/// Messages about bodies: on a connection of their own they are lost with it, and never overtake one another.
extension SimulatedBodies {
    func send(_ message: BodyMessage, to receiver: NodeID, from node: SimulatedNode) -> Bool {
        let number = Int(receiver.rawValue)
        guard nodes.indices.contains(number - 1), !simulation.network.isCut(from: node.number, to: number) else { return false }
        guard let delay = simulation.network.delays(&random).first else { return true }
        let link = Link(from: node.number, to: number)
        let arrival = max(now + delay + simulation.distance(node.number, number), arrivals[link] ?? 0)
        arrivals[link] = arrival
        let delivery = BodyDelivery(
            from: node.number, to: number, epoch: simulation.network.epoch(node.number, number), isOfHealedNetwork: isHealing,
            incarnation: node.incarnation, message: message)
        simulation.queue.schedule(.deliverBody(delivery), at: arrival)
        return true
    }

    func deliver(_ delivery: BodyDelivery) {
        let node = nodes[delivery.to - 1]
        guard delivery.isOfHealedNetwork || !isHealing, let process = node.process else { return }
        guard node.pausedUntil <= now else {
            simulation.queue.schedule(.deliverBody(delivery), at: node.pausedUntil)
            return
        }
        let isOfThisConnection = delivery.epoch == simulation.network.epoch(delivery.from, delivery.to)
        guard isOfThisConnection || settings.faults.contains(.lateness) else { return }
        guard !simulation.network.isCut(from: delivery.from, to: delivery.to) else { return }
        simulation.begin(9, node)
        simulation.trace.note(.receivedBody(delivery), node: node.number, at: now)
        take(delivery, node, process)
        simulation.end(node)
    }

    private func take(_ delivery: BodyDelivery, _ node: SimulatedNode, _ process: NodeProcess) {
        let sender = NodeID(UInt64(delivery.from))
        process.bodies?.silentPeers.remove(sender)
        func key(_ stream: BodyStream) -> BodyReceiver.Key {
            BodyReceiver.Key(sender, incarnation: delivery.incarnation.rawValue, stream)
        }
        switch delivery.message {
        case .batch(let stream, let batch): take(batch, key(stream), node, process)
        // All simulated nodes send batches.
        case .open, .data, .finish: break
        case .abort(let stream): carryOut(process.bodies?.receiver.abort(key(stream)), key(stream), node, process)
        case .streams(let streams):
            for stream in streams {
                let written = process.bodies?.receiver.confirm(key(stream), at: node.clockReading(at: now))
                _ = send(written.map { .accepted(stream, byteCount: $0) } ?? .failed(stream, .missing), to: sender, from: node)
            }
        case .discard(let ids): process.bodies?.ledger.discard(ids)
        // Simulated restores and moves look at the members' disks directly.
        case .holds, .keeps, .held, .askRoom, .room: break
        case .accepted(let stream, let count): withSender(node, process) { $0.accepted(count, on: stream, by: sender, at: $1) }
        case .durable(let stream): withSender(node, process) { $0.ended(stream, on: sender, nil, at: $1) }
        case .failed(let stream, let failure): withSender(node, process) { $0.ended(stream, on: sender, failure, at: $1) }
        case .credit(let byteCount): withSender(node, process) { $0.granted(byteCount, by: sender, at: $1) }
        case .read:
            simulation.schedule(
                .body(.serve(delivery.message, to: sender)), on: node, after: simulation.diskDelay(node, 50...500))
        case .bytes(let answer): fetched(answer, node, process)
        case .readFailed(let request, _): fetchFailed(request, node, process)
        }
    }

    /// The peer's process is gone, as far as can be told.
    func lostBodies(of peer: NodeID, _ node: SimulatedNode, _ process: NodeProcess) {
        guard let bodies = process.bodies else { return }
        withSender(node, process) { $0.lost(peer, at: $1) }
        for key in bodies.receiver.forsaken(by: peer, at: node.clockReading(at: now)) {
            carryOut(process.bodies?.receiver.abort(key), key, node, process)
        }
        if let request = bodies.fetch?.request, request.peer == peer { fetchFailed(request.number, node, process) }
    }

    func tickExchange(_ node: SimulatedNode) throws(InvariantViolation) {
        guard let process = node.process, process.bodies != nil else { return }
        process.bodies?.tickCount += 1
        guard let bodies = process.bodies, bodies.tickCount % times.ticksOfNode == 0 else { return }
        let clock = node.clockReading(at: now)
        withSender(node, process) { $0.tick(after: times.tickMilliseconds, at: $1) }
        if let request = bodies.fetch?.request, request.deadline <= clock {
            process.bodies?.silentPeers.insert(request.peer)
            fetchFailed(request.number, node, process)
        }
        if clock.milliseconds(since: bodies.saidStreamsAt) >= times.streamsMilliseconds {
            process.bodies?.saidStreamsAt = clock
            for (peer, streams) in process.bodies?.sender.remind() ?? [] where !streams.isEmpty {
                _ = send(.streams(streams.map(\.stream)), to: peer, from: node)
            }
            withSender(node, process) { _, _ in }
            for (sender, byteCount) in process.bodies?.receiver.takeGrants() ?? [] {
                _ = send(.credit(byteCount: byteCount), to: sender, from: node)
            }
            for key in bodies.receiver.forsaken(at: clock) { carryOut(process.bodies?.receiver.abort(key), key, node, process) }
        }
        try wakeKeeper(node, process)
    }
}
