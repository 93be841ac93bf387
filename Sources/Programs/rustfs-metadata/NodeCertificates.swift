import HTTP1Server
import Logging
import NIOPosix
import NIOSSL
import ServerSettings
import TLSCertificates
import UnixSignals

/// The certificates of all ports of a running server.
struct NodeCertificates: Sendable {
    let s3: CertificateWatch?
    let admin: CertificateWatch?
    let all: [CertificateWatch]

    init(_ configuration: ServerConfiguration, peers: [CertificateWatch]) throws {
        s3 = try configuration.tlsFiles(.s3).map { try CertificateWatch($0) }
        admin = try configuration.tlsFiles(.admin).map { try CertificateWatch($0) }
        all = [s3, admin].compactMap { $0 } + peers
    }

    func reload(at hangups: UnixSignalsSequence, logger: Logger) async {
        for await _ in hangups {
            if all.isEmpty { logger.notice("SIGHUP: there are no certificates to reload") }
            try? await NIOThreadPool.singleton.runIfActive {
                for watch in all { watch.reload(on: "SIGHUP", at: Validity.now, logger: logger) }
            }
        }
    }
}

extension CertificateWatch {
    var serverTLS: TLSConfiguration { HTTPServerConfiguration.tls(identity) }

    func keepRenewed<Part: ServerPart>(_ server: TCPServer<Part>?) {
        // The administration's server holds this watch, for its status page.
        onRenewal { [weak server] identity in try server?.renewTLS(HTTPServerConfiguration.tls(identity)) }
    }
}

extension ServerConfiguration {
    /// Nil if the port uses no certificate.
    func tlsFiles(_ port: TLSFiles.Port) -> TLSFiles? {
        switch port {
        case .s3: return tls.map { TLSFiles(port, certificate: $0.certificateFile, key: $0.privateKeyFile) }
        case .admin:
            guard let tls = admin.tls else { return nil }
            return TLSFiles(port, certificate: tls.certificateFile, key: tls.privateKeyFile, authority: tls.clientAuthorityFile)
        case .peer:
            guard metadata.engineType == .replicated, let tls = metadata.replication?.security.tls else { return nil }
            return TLSFiles(port, certificate: tls.certificateFile, key: tls.privateKeyFile, authority: tls.authorityFile)
        }
    }
}
