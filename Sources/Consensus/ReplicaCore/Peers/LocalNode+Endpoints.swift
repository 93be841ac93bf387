import MetadataState
package import Raft

/// Where clients reach a member's gRPC service.
package struct ClientEndpoint: Hashable, Sendable {
    /// `host:port` in UTF-8. Empty: the member has none to announce.
    package var address: [UInt8]
    package var usesTLS: Bool

    package init(address: [UInt8], usesTLS: Bool) { (self.address, self.usesTLS) = (address, usesTLS) }
}

/// An endpoint belongs to a process and may change with each start, so members announce it instead of recording it in the log.
extension LocalNode {
    /// The last one that the node has announced, even if it is down now.
    package func endpoint(of node: NodeID) -> ClientEndpoint? { node == id ? peers.own.endpoint : peers[node]?.endpoint }

    mutating func reportEndpoint() {
        guard let endpoint = peers.own.endpoint else { return }
        for member in core.configuration.members where member != id { send(.endpoint(endpoint), to: member) }
    }
}
