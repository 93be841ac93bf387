package import BodyIdentity
package import Raft
package import ReplicaCore

/// The nodes that keep bodies, as one node sees them. It decides who is sent a body and who is asked for one, so that a body enters
/// each site about once.
package struct BodyPeers: Sendable {
    /// A window for each 8 ms of the round trip carries 130 MB a second.
    private static let millisecondsPerWindow: UInt64 = 8
    /// With the spare ones, it stays below the 16 MiB that release 1.0.0 tolerates.
    private static let windowCountMax = 12

    package let node: NodeID
    /// Without the readers.
    package let configuration: Configuration
    package let isReader: Bool
    private let sites: [NodeID: String]
    private let roundTripMilliseconds: [NodeID: UInt64]

    package init(
        of node: NodeID, in configuration: Configuration = Configuration(), readers: Set<NodeID> = [],
        sites: [NodeID: String] = [:], roundTripMilliseconds: [NodeID: UInt64] = [:]
    ) {
        var keepers = configuration
        keepers.learners.removeAll { readers.contains($0) }
        (self.node, self.configuration, isReader) = (node, keepers, readers.contains(node))
        (self.sites, self.roundTripMilliseconds) = (sites, roundTripMilliseconds)
    }

    package init(_ local: LocalNode) {
        let configuration = local.core.configuration
        var (readers, sites, trips) = (Set<NodeID>(), [NodeID: String](), [NodeID: UInt64]())
        for member in configuration.members {
            let profile = local.topology.profile(of: member)
            if profile.role == .reader { readers.insert(member) }
            sites[member] = profile.site
            trips[member] = local.roundTripMilliseconds(to: member)
        }
        self.init(of: local.identity.node, in: configuration, readers: readers, sites: sites, roundTripMilliseconds: trips)
    }

    /// False for a reader, and for a new node that does not know its role yet.
    package var keepsBodies: Bool { configuration.members.contains(node) }

    package func isNear(_ peer: NodeID) -> Bool { sites[peer] == sites[node] }

    /// How many windows of an upload, or pieces of a fetch, keep the link to a peer busy.
    package func windowCount(to peer: NodeID) -> Int {
        min(Self.windowCountMax, 1 + Int((roundTripMilliseconds[peer] ?? 0) / Self.millisecondsPerWindow))
    }

    // MARK: Sending

    /// Who is sent a new body, each with its number of windows: this node's site, the importer of each other site, and as many more
    /// voters as it takes to reach a quorum if any one fails.
    package func receivers(of id: BodyID, includingAllVoters: Bool, isConnected: (NodeID) -> Bool) -> [NodeID: Int] {
        var chosen = configuration.members.filter { isNear($0) || importer(of: id, near: $0, isConnected) == $0 }
        for voter in rotated(configuration.members, for: id) where configuration.hasVoter(voter) && !chosen.contains(voter) {
            let alive = chosen.filter { $0 == node || isConnected($0) }
            let hasSpare =
                !alive.isEmpty
                && alive.allSatisfy { failing in configuration.isQuorum(holders: alive.filter { $0 != failing }) }
            if includingAllVoters || !hasSpare { chosen.append(voter) }
        }
        var windows: [NodeID: Int] = [:]
        // Nothing waits for a learner, so it gets all the slack there is.
        for member in chosen {
            windows[member] = configuration.hasVoter(member) ? windowCount(to: member) : Self.windowCountMax
        }
        return windows
    }

    // MARK: Fetching

    /// The peers to ask for a body, those of this node's site first.
    package func sources(isNearOnly: Bool, shuffle: ([NodeID]) -> [NodeID]) -> [NodeID] {
        let peers = shuffle(configuration.members.filter { $0 != node })
        return peers.filter { isNear($0) } + peers.filter { !isNearOnly && !isNear($0) }
    }

    /// Whether another node of this site is the one to get the body from other sites.
    package func leavesImport(of id: BodyID, isConnected: (NodeID) -> Bool) -> Bool {
        configuration.members.contains { !isNear($0) } && importer(of: id, near: node, isConnected) != node
    }

    /// The node through which a body enters a member's site. All nodes that reach the same members choose the same one.
    private func importer(of id: BodyID, near member: NodeID, _ isConnected: (NodeID) -> Bool) -> NodeID? {
        let site = configuration.members.filter { sites[$0] == sites[member] }
        let alive = rotated(site, for: id).filter { $0 == node || isConnected($0) }
        return alive.first { configuration.hasVoter($0) } ?? alive.first
    }

    private func rotated(_ nodes: [NodeID], for id: BodyID) -> [NodeID] {
        let start = Int(id.sequence % UInt64(max(1, nodes.count)))
        return Array(nodes[start...] + nodes[..<start])
    }
}
