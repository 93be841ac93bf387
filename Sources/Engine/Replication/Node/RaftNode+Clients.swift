import BodyReplication
package import Engines
import Logging
import NIOCore
import Raft
import ReplicaCore

/// What clients need to choose a node: whether this one has a quorum, and which others there are.
extension RaftNode {
    /// Ends the waits that the replica does not hold itself. Called on the loop when its verdict has changed.
    @inline(never)
    func publishQuorum() {
        guard stopReason == nil else { return }
        let isCutOff = replica.isCutOff
        publication.setCutOff(isCutOff)
        bodies.setCutOff(isCutOff)
        if isCutOff { endLeaseCalls() }
        // A stall is logged as a problem of the member.
        guard replica.local.isMember, !replica.local.core.isApplyStalled else { return }
        logger.notice(
            isCutOff ? "The node cannot reach a quorum, and refuses the requests that need one" : "The node accepts requests")
    }

    /// Called on the loop when an input of `epochForClients` has changed.
    @inline(never)
    func publishEpoch() { publication.setClusterEpoch(RaftNode.epochForClients(of: replica.local)) }

    /// The fields have a fixed width, so that clients can compare epochs as text.
    static func epochForClients(of local: LocalNode) -> String? {
        if local.isTentative || local.awaitsEpoch { return nil }
        // A node that has joined knows neither of these, nor the epoch, before its first snapshot.
        if local.cluster != nil, local.genesis == nil { return nil }
        let epoch = local.topology.epoch
        if epoch == .zero { return "" }
        var text = ""
        for number in [epoch.milliseconds, epoch.revision, epoch.random] {
            let digits = String(number)
            text += String(repeating: "0", count: 20 - digits.count)
            text += digits
        }
        return text
    }

    /// - Parameter endpoint: nil withdraws that of an earlier process.
    package func announce(endpoint: String?, usesTLS: Bool) {
        post(.event(.observed(.ownEndpoint(ClientEndpoint(address: Array((endpoint ?? "").utf8), usesTLS: usesTLS)))))
    }

    /// Where the peers reach this node, by its own configuration.
    package var ownAddress: String? { configuration.nodes.first { $0.id == identity.node }?.address }

    package func directory() async -> MemberDirectory? {
        if isClosed { return nil }
        return try? await loop.submit { [self] in makeDirectory() }.get()
    }

    private func makeDirectory() -> MemberDirectory {
        let local = replica.local
        var directory = MemberDirectory(cluster: local.cluster?.rawValue, node: identity.node.rawValue)
        // A client that had failed over to another site would keep writing there after its own site was promoted.
        let site = local.topology.profile(of: identity.node).site
        for node in local.core.configuration.members where local.topology.profile(of: node).site == site {
            guard let endpoint = local.endpoint(of: node), let address = String(validating: endpoint.address, as: UTF8.self),
                !address.isEmpty
            else { continue }
            directory.members.append((node.rawValue, address, endpoint.usesTLS, local.core.configuration.hasVoter(node)))
        }
        return directory
    }
}
