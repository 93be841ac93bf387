import NIOCore
import PeerTransport
import Raft
import ReplicaCore
import Synchronization

/// Members ask each other about their encryption keys. See "Calls" in docs/formats/peer-frames.md.
extension ReplicatedEngine {
    private static let keyCallMilliseconds: Int64 = 2000

    /// - Parameter hasKey: gets a fingerprint. Nil: it cannot tell.
    package func answerKeyCalls(_ hasKey: @escaping @Sendable (String) async -> Bool?) { node.hasKey.withLock { $0 = hasKey } }

    /// Whether the cluster has a spare or a second site, and this node is no reader. Nil: it does not know the members yet.
    package func needsKeyCheck() async -> Bool? {
        try? await node.loop.submit { [node] () -> Bool? in
            let (configuration, topology) = (node.replica.local.core.configuration, node.replica.local.topology)
            guard configuration.members.contains(node.identity.node) else { return nil }
            let own = topology.profile(of: node.identity.node)
            return own.role == .member
                && node.replica.local.fullMembers.contains {
                    !configuration.hasVoter($0) || topology.profile(of: $0).site != own.site
                }
        }.get()
    }

    /// Sets this node's answer to `leadersKeySamples`. Nil: it gives none.
    package func offer(keySamples: [UInt8]?) { node.keySamples.withLock { $0 = keySamples } }

    /// Nil: there is no answer.
    package func leadersKeySamples() async -> [UInt8]? {
        let known = node.loop.submit { [node] in node.replica.local.members.first { $0.node == node.replica.local.core.leader }
        }
        guard let leader = try? await known.get() else { return nil }
        let caller = node.configuration.caller(node.identity, in: nil, on: node.loop)
        return await caller.call(
            PeerContact(leader), MemberCall.keySamples.encoded(), timeoutMilliseconds: Self.keyCallMilliseconds)
    }

    /// Why objects must not come to depend on a key that this node has. Nil: a quorum has it, and no member denies having it.
    package func doubt(aboutKey fingerprint: String) async -> String? {
        let known = node.loop.submit { [node] in (node.replica.local.members, node.replica.local.core.configuration) }
        guard let (members, configuration) = try? await known.get() else { return "this node is stopping" }
        let caller = node.configuration.caller(node.identity, in: nil, on: node.loop)
        let question = MemberCall.hasKey(fingerprint: fingerprint).encoded()
        let answers = await withTaskGroup(of: (NodeID, [UInt8]?).self) { group in
            for member in members where member.node != node.identity.node {
                group.addTask {
                    (
                        member.node,
                        await caller.call(PeerContact(member), question, timeoutMilliseconds: Self.keyCallMilliseconds)
                    )
                }
            }
            var answers: [NodeID: KeyAnswer] = [node.identity.node: .has]
            for await (member, answer) in group { answers[member] = answer.flatMap { try? KeyAnswer(decoding: $0) } }
            return answers
        }
        if let lacking = configuration.members.first(where: { answers[$0] == .lacks }) {
            return "node \(lacking.rawValue) lacks it. Add it to the keyring of every node"
        }
        func isMajority(of voters: [NodeID]) -> Bool { voters.count { answers[$0] == .has } > voters.count / 2 }
        if isMajority(of: configuration.voters), !configuration.isJoint || isMajority(of: configuration.outgoingVoters) {
            return nil
        }
        let silent = configuration.members.filter { answers[$0] != .has }.map { "node \($0.rawValue)" }.joined(separator: ", ")
        return "too few voters confirm that they have it. Start or upgrade \(silent)"
    }
}
