/// Refusals of a replica that clients are told apart from an ordinary timeout.
extension EngineError {
    package static let overloaded = EngineError(.timeout, "the node is overloaded: too many requests are waiting")
    package static let cutOff = EngineError(.timeout, "this node cannot reach a quorum or apply writes")
    package static let supersededNode = EngineError(
        .unavailable, "this node's cluster was superseded by another one; the node's log says what to do")
}
