package import Raft

/// How a node that has data but no cluster (it was a single node, or was restored from a backup) founds one as its only voter.
///
/// The same data may be on other nodes too, or the others may be a cluster already. If the node founded at once, two clusters would
/// take writes. So it founds only when *every* other configured node has said that it is empty and belongs to no cluster. A node with
/// data never says that, so of two such nodes neither founds, whenever they start. A majority would not do: an empty node makes no
/// promise, and could be counted by two.
///
/// Until then it reports the genesis that it proposes. That does not name the others, so the empty ones wait to be added.
struct SoleFounder: Sendable {
    enum Holding: Sendable {
        case nothing
        /// Data, and no cluster.
        case data
        case cluster
    }

    let genesis: Genesis
    /// The other configured nodes, sorted, and what each has said last; nil: it was not heard from.
    private var others: [(node: NodeID, holding: Holding?)]

    init(_ genesis: Genesis, others: [NodeID]) {
        self.genesis = genesis
        self.others = others.map { ($0, nil) }
    }

    mutating func heard(_ holding: Holding, of node: NodeID) {
        guard let place = others.firstIndex(where: { $0.node == node }) else { return }
        others[place].holding = holding
    }

    var mayFound: Bool { others.allSatisfy { $0.holding == .nothing } }

    var state: BootstrapState {
        func nodes(with holding: Holding?) -> [NodeID] { others.filter { $0.holding == holding }.map(\.node) }
        if !nodes(with: .cluster).isEmpty { return .withData(.clusterExists(nodes(with: .cluster))) }
        if !nodes(with: .data).isEmpty { return .withData(.othersHaveData(nodes(with: .data))) }
        return .withData(.unheard(nodes(with: nil)))
    }
}

/// Why a node with data has not founded its cluster. The description tells the operator the way out.
package enum FoundingObstacle: Hashable, Sendable, CustomStringConvertible {
    case unheard([NodeID])
    case othersHaveData([NodeID])
    case clusterExists([NodeID])

    /// It passes without an operator when the other nodes start.
    package var isPassing: Bool { if case .unheard = self { true } else { false } }

    package var description: String {
        func list(_ nodes: [NodeID]) -> String {
            (nodes.count == 1 ? "node " : "nodes ") + nodes.map { "\($0.rawValue)" }.joined(separator: ", ")
        }
        switch self {
        case .unheard(let nodes):
            return
                "this node has data, and will bootstrap a cluster from it once all other nodes are known to be empty. Start \(list(nodes)) with an empty directory, or list only this node in metadata.replication.nodes"
        case .othersHaveData(let nodes):
            return
                "there is data on this node and on \(list(nodes)), but a cluster can bootstrap from only one node's data. Keep it on one node; stop the others, empty their directories and restart them, and they will copy it"
        case .clusterExists(let nodes):
            return
                "this node has its own data, but a cluster already exists on \(list(nodes)). To join it, empty this node's directories and see docs/troubleshooting/backups.md; to restore a backup into it, use `rustfs-admin metadata snapshot restore`"
        }
    }
}
