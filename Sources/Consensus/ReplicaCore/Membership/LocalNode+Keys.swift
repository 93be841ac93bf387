import MetadataState
import Raft

/// Keeps a change of members from leaving the cluster without a key.
extension LocalNode {
    private static let everyKey: Lacks = Lacks.keys.union(.masterKey)

    /// The keys that the new node of an operator's command must get first, or `.check` or `.contact` while that is not known.
    /// What all responding voters lack does not count, so an outage of Vault keeps no dead voter in its place.
    func keysLacked(by node: NodeID, in operation: MembershipOperation) -> Lacks {
        // A node of the configuration that is turned away could never join under its id.
        guard operation.caller != nil else { return [] }
        let own = obstacles(for: node, at: now).intersection(Self.everyKey.union([.check, .contact]))
        guard case .replace(let old, _) = operation.goal else { return own }
        return own.subtracting(lacks(of: old, at: now).intersection(Self.everyKey))
    }

    /// Refuses to remove the only voter that is known to have a key.
    func objection(toRemoving node: NodeID) -> CommandRefusal? {
        let own = lacks(of: node, at: now)
        let rest = core.configuration.voters.filter { $0 != node }
        guard core.configuration.hasVoter(node), own != .contact, !rest.isEmpty else { return nil }
        let lost = rest.reduce(Self.everyKey.subtracting(own)) { $0.intersection(lacks(of: $1, at: now)) }
        return lost.all.first.map {
            .because(.conflict, "node \(node) was not removed, because every other voter \($0.words); give them its keys first")
        }
    }
}
