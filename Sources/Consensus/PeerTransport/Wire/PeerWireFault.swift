/// What is wrong with bytes of a peer. The connection they came on is closed; nothing else happens.
package enum PeerWireFault: Error, Sendable, Hashable {
    /// They do not begin as a handshake does.
    case notHandshake
    /// A handshake with a length, checksum, flag or code that cannot be.
    case malformedHandshake
    case emptyFrame
    case frameTooLong(byteCount: UInt32, max: Int)
    case wrongChecksum
    /// A sealed frame that was altered, repeated or moved.
    case notAuthentic
    /// A body that the receiver cannot read.
    case unreadableBody
    /// Bytes where none may come: an acceptor sends nothing after its answer.
    case unexpectedBytes

    /// Without the numbers in it.
    package var name: String { String("\(self)".prefix { $0 != "(" }) }
}
