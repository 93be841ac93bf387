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
        func key(_ stream: BodyMessage.Stream) -> BodyStreamKey {
            BodyStreamKey(sender: sender, incarnation: delivery.incarnation, stream: stream)
        }
        switch delivery.message {
        case .open(let stream, let id): openReception(key(stream), id, node, process)
        case .data(let stream, let offset, let bytes):
            receive(key(stream), node, process) { reception in
                let count = bytes.readableBytes
                switch reception.incoming.take(byteCount: count, at: offset, now: node.clockReading(at: now)) {
                case .taken: return .data(UInt64(count))
                case .broken: return .abort
                case .ignored: return nil
                }
            }
        case .finish(let stream, let length, _):
            receive(key(stream), node, process) { reception in
                switch reception.incoming.finish(length: length) {
                case .taken: return .finish
                case .broken: return .abort
                case .ignored: return nil
                }
            }
        case .abort(let stream):
            receive(key(stream), node, process) { $0.incoming.abort() == .broken ? .abort : nil }
        case .streams(let streams):
            let clock = node.clockReading(at: now)
            for stream in streams { process.bodies?.receptions[key(stream)]?.incoming.confirm(at: clock) }
        case .discard(let ids): process.bodies?.ledger.discard(ids)
        // Simulated restores and moves look at the members' disks directly.
        case .holds, .keeps, .held, .askRoom, .room: break
        case .accepted(let stream, let byteCount):
            change(stream, node, process) { $0.accepted(byteCount, by: sender, at: node.clockReading(at: now)) }
        case .durable(let stream): change(stream, node, process) { $0.durable(on: sender) }
        case .failed(let stream, let failure): change(stream, node, process) { $0.failed(on: sender, failure) }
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
        for stream in bodies.uploads.keys.sorted() { change(stream, node, process) { $0.failed(on: peer, .unreachable) } }
        for key in bodies.receptions.keys.filter({ $0.sender == peer }).sorted(by: { $0.stream < $1.stream }) {
            receive(key, node, process) { $0.incoming.abort() == .broken ? .abort : nil }
        }
        if let request = bodies.fetch?.request, request.peer == peer { fetchFailed(request.number, node, process) }
    }

    func tickExchange(_ node: SimulatedNode) throws(InvariantViolation) {
        guard let process = node.process, process.bodies != nil else { return }
        process.bodies?.tickCount += 1
        guard let bodies = process.bodies, bodies.tickCount % times.ticksOfNode == 0 else { return }
        let clock = node.clockReading(at: now)
        for stream in bodies.uploads.keys.sorted() {
            change(stream, node, process) { $0.tick(after: times.tickMilliseconds, at: clock) }
        }
        if let request = bodies.fetch?.request, request.deadline <= clock {
            process.bodies?.silentPeers.insert(request.peer)
            fetchFailed(request.number, node, process)
        }
        if clock.milliseconds(since: bodies.saidStreamsAt) >= times.streamsMilliseconds {
            process.bodies?.saidStreamsAt = clock
            sayStreams(node, process)
            let silent = bodies.receptions.filter {
                $0.value.incoming.isGivenUp(after: times.receptionMilliseconds, at: clock)
            }
            for key in silent.keys.sorted(by: { ($0.sender, $0.stream) < ($1.sender, $1.stream) }) {
                receive(key, node, process) { $0.incoming.abort() == .broken ? .abort : nil }
            }
        }
        try wakeKeeper(node, process)
    }

    private func sayStreams(_ node: SimulatedNode, _ process: NodeProcess) {
        guard let uploads = process.bodies?.uploads, !uploads.isEmpty else { return }
        for peer in process.replica.local.core.configuration.members where peer != node.id {
            let streams = uploads.filter { $0.value.upload.receivers.contains(peer) }.keys.sorted()
            if !streams.isEmpty { _ = send(.streams(streams), to: peer, from: node) }
        }
    }
}
