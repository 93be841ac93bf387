import NIOCore
package import NIOSSL
package import TLSCertificates

extension HTTPServerConfiguration {
    /// If the identity has authorities, clients are asked for a certificate. They need not present one, but one that they present
    /// must come from those authorities.
    package static func tls(_ identity: TLSIdentity) -> TLSConfiguration {
        var configuration = identity.serverConfiguration
        configuration.minimumTLSVersion = .tlsv12
        // A client that does not take leave keeps its place for no longer.
        configuration.shutdownTimeout = .seconds(1)
        if !identity.authorities.isEmpty { configuration.certificateVerification = .optionalVerification }
        return configuration
    }
}
