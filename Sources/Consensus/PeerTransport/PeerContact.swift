/// A node to keep connections with.
package struct PeerContact: Sendable, Hashable {
    package var node: UInt64
    /// Nil: not known yet; whichever disk answers is taken.
    package var incarnation: UInt64?
    /// `host:port`, with a name, an IPv4 address, or an IPv6 address in brackets. Looked up at each dial.
    package var address: String
    /// Which version the lane that leads has found, for a transport that carries others.
    var version: UInt16?
    /// By which of `PeerTransportTLS`' ways that lane speaks with it.
    var way = 0
    /// What the peer has sent on that lane.
    var laneKey: [UInt8]?

    package init(node: UInt64, incarnation: UInt64?, address: String) {
        self.node = node
        self.incarnation = incarnation
        self.address = address
    }
}
