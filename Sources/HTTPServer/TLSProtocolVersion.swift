package import NIOCore
import NIOSSL

/// The versions that our servers accept, as policies write them.
package enum TLSProtocolVersion: String, Sendable {
    case v12 = "1.2"
    case v13 = "1.3"

    /// Nil: the connection is not encrypted.
    /// - Precondition: it is called on the connection's event loop, after the handshake.
    package init?(of pipeline: ChannelPipeline?) {
        guard let version = try? pipeline?.syncOperations.nioSSL_tlsVersion() else { return nil }
        self = version == .tlsv13 ? .v13 : .v12
    }
}
