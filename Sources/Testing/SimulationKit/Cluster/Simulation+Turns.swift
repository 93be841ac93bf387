import ReplicaCore

/// A node's event loop, as `RaftNode` runs it: the replica handles all events that have come in, and only then are its effects taken.
extension Simulation {
    /// Gives a node's replica an event. If the node's loop is busy, the event waits for the next turn, together with those that follow it.
    func feed(_ event: ReplicaEvent, to node: SimulatedNode) throws(InvariantViolation) {
        guard let process = node.process else { return }
        process.inbox.append(event)
        // Nothing more may be asked of a log that has failed.
        if case .logFailed = event { return try takeTurn(node, process) }
        guard process.inbox.count == 1 else { return }
        guard settings.hasSharedTurns, turnRandom.chance(1, in: 2) else { return try takeTurn(node, process) }
        let delayMax = turnRandom.pick([50, 300, 300, 2_000])
        schedule(.turn(node.reference), after: UInt64(turnRandom.next(in: 0...delayMax)))
    }

    func takeTurn(_ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) {
        let events = exchange(&process.inbox, with: [])
        guard !events.isEmpty else { return }
        if events.count > 1 {
            statistics.sharedTurnCount += 1
            trace.note(.turn(eventCount: events.count), node: node.number, at: now)
        }
        for event in events {
            if case .propose = event { process.callerCount += 1 }
            if case .tick = event {
                for envelope in process.deferred.takeAll() {
                    statistics.deferredCount += 1
                    send(envelope, from: node)
                }
                let wallClock = node.clock.wallMilliseconds(at: now)
                process.replica.handle(.wallClock(milliseconds: wallClock), at: node.clockReading(at: now))
                checker?.view(node.id).tick(process.replica.local.core, at: node.clockReading(at: now))
            }
            for feature in features { try feature.willHandle(event, node, process) }
            process.replica.handle(event, at: node.clockReading(at: now))
        }
        try perform(process.replica.takeEffects(), of: node, process)
    }

    /// A message of the replica goes to the network, unless it may wait for the next one or for a tick.
    func sendOrDefer(_ envelope: PeerEnvelope, _ node: SimulatedNode, _ process: NodeProcess) {
        let (isAwaited, last) = (process.callerCount > 0, process.replica.lastIndex)
        process.deferred.pass(envelope, isAwaited: isAwaited, last: last) { send($0, from: node) }
    }
}
