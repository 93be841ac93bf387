package import NIOCore
import NIOSSL

extension TLSProtocolVersion {
    /// Nil: the connection is not encrypted.
    /// - Precondition: it is called on the connection's event loop, after the handshake.
    package init?(of pipeline: ChannelPipeline?) {
        guard let version = try? pipeline?.syncOperations.nioSSL_tlsVersion() else { return nil }
        self = version == .tlsv13 ? .v13 : .v12
    }
}
