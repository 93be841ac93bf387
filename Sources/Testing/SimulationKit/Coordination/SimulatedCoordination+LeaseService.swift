import KeyValueStore
import Maintenance
import MetadataState
import Raft
import ReplicaCore

/// Does what `LeaseService` does on each node, with the real `LeaseKeeper`.
extension SimulatedCoordination {
    private func milliseconds(on node: SimulatedNode) -> UInt64 { node.clock.local(at: now) / 1000 }

    /// A node may notice late that it no longer leads.
    private func isInCharge(_ node: SimulatedNode) -> Bool {
        node.process?.replica.local.core.role == .leader
            || !isHealing && node.process?.leaseKeeper != nil && simulation.taskRandom.chance(7, in: 8)
    }

    func awaitCharge(_ node: SimulatedNode) {
        node.process?.leaseKeeper = nil
        simulation.after(100...100, on: node) { [self] in
            guard isInCharge(node), let state = try node.reader.coordination() else { return awaitCharge(node) }
            if !state.censusKey.isEmpty { clients.propose(.change(CountExternalBodies().change), on: node) { _ in } }
            guard state.leaseCount > 0 else { return awaitCharge(node) }
            clients.propose(.change(ClaimLeases().change), on: node) { [self] result in
                guard case .success(.number(let epoch)) = result else { return awaitCharge(node) }
                node.process?.leaseKeeper = LeaseKeeper(epoch: epoch, now: milliseconds(on: node))
                try keepLeases(node)
            }
        }
    }

    private func keepLeases(_ node: SimulatedNode) throws {
        guard isInCharge(node) else { return awaitCharge(node) }
        let (reader, time, rest) = (node.reader, milliseconds(on: node), Int(LeaseKeeper.slotMilliseconds))
        switch try node.process?.leaseKeeper?.step(reader, now: time) ?? .deposed {
        case .rest: simulation.after(rest...rest, on: node) { try self.keepLeases(node) }
        case .again: simulation.soon(on: node) { try self.keepLeases(node) }
        case .deposed: awaitCharge(node)
        case .write(let request):
            simulation.soon(on: node) { [self] in
                clients.propose(.change(request.change), on: node) { [self] result in
                    if case .success = result { try keepLeases(node) } else { awaitCharge(node) }
                }
            }
        }
    }

    /// Asks any node that has a keeper. - Parameter then: not called if there is no answer.
    func keepAlive(_ lease: UInt64, then: @escaping (LeaseTime) throws -> Void) {
        guard let node = nodes.filter({ $0.process?.leaseKeeper != nil }).randomElement(using: &simulation.taskRandom) else {
            return
        }
        let question = LeaseQuestion(renews: true, leases: [CoordinationWorkload.lease(lease)])
        clients.awaitRead(on: node) { [self] reader in
            simulation.soon(on: node) { [self] in
                let time = milliseconds(on: node)
                guard let found = try node.process?.leaseKeeper?.answer(question, reader, now: time) else { return }
                let answer = found.answer.times[0]
                if answer.ttlMilliseconds > 0 {
                    oracle.count(found.confirmation == nil ? .renewedInMemory : .renewedInLog)
                }
                guard let confirmation = found.confirmation else { return try then(answer) }
                clients.propose(.change(confirmation.change), on: node) { if case .success = $0 { try then(answer) } }
            }
        }
    }
}
