/// Refusals of a replica that clients are told apart from a missing quorum.
extension EngineError {
    package static let overloaded = EngineError(.timeout, "the node is overloaded: too many requests are waiting")
    package static let supersededNode = EngineError(
        .unavailable, "this node's cluster was superseded by another one; the node's log says what to do")
}
