/// Why a replica does not go on. All but `shutdown` are for the operator.
package enum StopReason: Error, Hashable, Sendable, CustomStringConvertible {
    case shutdown
    /// A change of members has removed the node.
    case removed
    /// The log cannot be written. An fsync that failed is not repeated: what is on the disk is unknown.
    case logFailed(String)
    case applyFailed(String)
    /// Only a newer program can apply the next entry.
    case outdated(String)
    /// A snapshot could not be put in the place of the state.
    case installFailed(String)
    /// The node's history is not the cluster's. It may hold acknowledged writes that the others have lost, so nothing is repaired by itself.
    case diverged(String)
    /// The node has promised a promotion not to follow its cluster any further.
    case frozen
    case reopening
    /// The operator has chosen that cluster in the place of this node's.
    case superseded(ClusterID)

    package init(_ failure: ApplyFailure) {
        switch failure {
        case .unknownEntry, .unknownVersion: self = .outdated(failure.description)
        case .store, .replacement: self = .applyFailed(failure.description)
        }
    }

    /// The operator's next decision may change the reason.
    var awaitsDecision: Bool {
        if case .superseded = self { true } else { self == .frozen }
    }

    /// A node cannot know whether that cluster still exists, or which of the two has the writes that matter.
    package static func advice(supersededBy other: ClusterID) -> String {
        "The node has kept its data. To keep cluster \(other), stop the node and run `rustfs-metadata rejoin`, which sets its own "
            + "writes aside (a reader needs an empty directory instead). If that cluster is lost or was not your choice, run "
            + "`rustfs-metadata reinstate --abandon \(other)`, which stops it. "
            + "If this node's cluster was bootstrapped on reimaged machines, `reinstate` leaves both running and `rejoin` is "
            + "refused: save its writes with `rustfs-metadata snapshot create`, empty its directories and join with a token. "
            + "See docs/troubleshooting/promotion.md"
    }

    package var description: String {
        switch self {
        case .shutdown: "it is being shut down"
        case .removed: "it was removed from the cluster"
        case .logFailed(let detail): "its log failed: \(detail)"
        case .applyFailed(let detail), .outdated(let detail): "it cannot apply the log: \(detail)"
        case .installFailed(let detail): "it cannot install a snapshot: \(detail)"
        case .diverged(let detail): "it has diverged from the cluster: \(detail)"
        case .frozen:
            "it is frozen for a promotion: repeat `rustfs-admin site promote` to finish it, "
                + "or stop this node and run `rustfs-metadata reinstate` (docs/troubleshooting/promotion.md)"
        case .reopening: "it is restarting to continue a promotion"
        case .superseded(let id): "its cluster was superseded by cluster \(id). \(Self.advice(supersededBy: id))"
        }
    }
}
