import BodyIdentity
import BodyReplication
import Engines
import MetadataState
import Raft
package import ReplicaCore

/// Keeps bodies on a quorum while the members change.
extension ReplicatedEngine {
    private static let offerMilliseconds: UInt64 = 50
    private static let resendCountMax = 3

    /// Proposes a write together with the nodes that hold all of its bodies.
    func proposeWithHolders(
        _ payload: MetadataOperation.Payload, _ level: WriteLevel, milliseconds: UInt64,
        completion: @escaping @Sendable (Result<MetadataOutcome?, EngineError>) -> Void
    ) {
        let receipts = payload.changes.compactMap { $0.receipt }.filter { !$0.body.id.isBornOutside }
        let named = receipts.map(\.body)
        let holders = (receipts.first?.holders ?? []).filter { node in receipts.allSatisfy { $0.holders.contains(node) } }
        let deadline = BootClock.now.adding(milliseconds: milliseconds)
        let finish: @Sendable (Result<MetadataOutcome?, EngineError>) -> Void = { [replicatedBodies] result in
            replicatedBodies.settle(named.map(\.id))
            completion(result)
        }
        propose(payload, level, holders: holders, milliseconds: milliseconds) { [self] result in
            guard result.isMissingHolders else { return finish(result) }
            Task { finish(await offer(payload, naming: named, level, until: deadline)) }
        }
    }

    /// Brings the bodies to a quorum of the current voters, and then proposes the write. No node would fetch them by itself,
    /// because nothing refers to them yet.
    ///
    /// - Returns: `tooFewHolders` if there was no quorum until the deadline.
    private func offer(
        _ payload: MetadataOperation.Payload, naming named: [StoredBody], _ level: WriteLevel, until deadline: ClockReading
    ) async -> Result<MetadataOutcome?, EngineError> {
        var (deadline, resendCount) = (deadline, 0)
        while case let left = deadline.milliseconds(since: BootClock.now), left > 0 {
            if let holders = await replicatedBodies.findHolders(of: named) {
                let result = await withCheckedContinuation { caller in
                    propose(payload, level, holders: holders, milliseconds: left) { caller.resume(returning: $0) }
                }
                guard result.isMissingHolders else { return result }
            } else if resendCount < Self.resendCountMax {
                resendCount += 1
                // Like the first transfer, this one may take longer than the timeout.
                if await replicatedBodies.resend(named) { deadline = BootClock.now.adding(milliseconds: left) }
            }
            try? await Task.sleep(for: .milliseconds(Self.offerMilliseconds))
        }
        return .failure(.tooFewHolders)
    }

    /// As `RaftNode.ask`, but keeps a node that has bodies which are marked as lost. The leader does not count those. Only a
    /// promotion adds marks, so the answer still holds when the command is carried out.
    package func ask(_ command: OperatorCommand, timeoutMilliseconds: UInt64) async -> CommandOutcome {
        switch command {
        case .remove(let leaver, isForced: false), .replace(let leaver, _, _), .leave(let leaver):
            let hasSome = await keeper.hasLostBodies(on: leaver)
            // A replacement cannot be forced, and must stay possible for a dead node.
            guard hasSome ?? (command == .remove(leaver, isForced: false)) else { break }
            let reason =
                hasSome == nil
                ? "node \(leaver) does not answer, and may have bodies that are marked as lost; start it, or keep its mx_path and force its removal (docs/troubleshooting/lost-bodies.md)"
                : "node \(leaver) has bodies that are marked as lost; wait until it has passed them on, or force its removal"
            return .refused(.topology(TopologyRefusal(.conflict, reason)))
        default: break
        }
        return await node.ask(command, timeoutMilliseconds: timeoutMilliseconds)
    }
}

extension Result<MetadataOutcome?, EngineError> {
    /// The write was refused for want of holders.
    fileprivate var isMissingHolders: Bool {
        switch self {
        case .success(.change(.failure(.tooFewHolders))?): true
        case .success(.batch(let results)?): if case .failure(.tooFewHolders)? = results.first { true } else { false }
        default: false
        }
    }
}
