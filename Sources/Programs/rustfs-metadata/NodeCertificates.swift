import HTTP1Server
import Logging
import NIOPosix
import NIOSSL
import ServerSettings
import TLSCertificates
import UnixSignals

/// The certificates of all ports of a running server, and the authorities of the services that it calls.
struct NodeCertificates: Sendable {
    let s3: CertificateWatch?
    let admin: CertificateWatch?
    let all: [any WatchedCertificates]
    private let ports: [CertificateWatch]

    init(_ configuration: ServerConfiguration, peers: [CertificateWatch]) throws {
        s3 = try configuration.tlsFiles(.s3).map { try CertificateWatch($0) }
        admin = try configuration.tlsFiles(.admin).map { try CertificateWatch($0) }
        ports = [s3, admin].compactMap { $0 } + peers
        all = (ports as [any WatchedCertificates]) + configuration.authorityWatches()
    }

    func reload(at hangups: UnixSignalsSequence, logger: Logger) async {
        for await _ in hangups {
            if ports.isEmpty { logger.notice("SIGHUP: there are no certificates to reload") }
            try? await NIOThreadPool.singleton.runIfActive {
                for watch in ports { watch.reload(on: "SIGHUP", at: Validity.now, logger: logger) }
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
    /// Blocks.
    fileprivate func authorityWatches() -> [any WatchedCertificates] {
        var watches: [any WatchedCertificates] = []
        func add(_ name: String, _ section: String, _ path: String?) {
            if let path { watches.append(AuthorityWatch(name: name, setting: "\(section).ca_file", path: path)) }
        }
        add("vault_ca", "encryption.vault", encryption.vault?.authorityFile)
        add("read_through_ca", "read_through", readThrough?.server.authorityFile)
        for mirror in mirrors { add("mirror_ca/\(mirror.name)", "mirrors[\(mirror.name)]", mirror.server.authorityFile) }
        add("access_log_ca", "log.access", log.access.authorityFile)
        for store in stores { add("store_ca/\(store.name)", "stores[\(store.name)]", store.authorityFile) }
        for hook in notifications.webhooks {
            add("webhook_ca/\(hook.name)", "notifications.webhooks[\(hook.name)]", hook.authorityFile)
        }
        for (index, provider) in openID.providers.enumerated() {
            add("openid_ca/\(index)", "openid.providers[\(index)]", provider.authorityFile)
        }
        return watches
    }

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
