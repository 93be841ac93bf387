import Foundation
import HTTP1Server
import NIOSSL
import PeerTransport
import SavedFiles
import ServerSettings

// The files of certificates and keys, loaded as the server needs them.

extension ServerConfiguration.TLS {
    func load() throws(HTTPServerError) -> TLSConfiguration {
        try HTTPServerConfiguration.tls(certificateFile: certificateFile, keyFile: privateKeyFile)
    }
}

extension ServerConfiguration.Admin.TLS {
    func load() throws(HTTPServerError) -> TLSConfiguration {
        try HTTPServerConfiguration.tls(
            certificateFile: certificateFile, keyFile: privateKeyFile, clientAuthorityFile: clientAuthorityFile)
    }
}

extension ServerConfiguration.Replication.TLS {
    func load() throws(PeerTransportError) -> PeerTransportTLS {
        try PeerTransportTLS(certificateFile: certificateFile, keyFile: privateKeyFile, trustRootsFile: authorityFile)
    }
}

/// Finds out whether the files of a configuration can serve before anything starts with them.
enum TLSFileCheck {
    private struct Section {
        var path: String
        /// The first one is the certificate's, if there is one.
        var files: [(key: String, path: String?)]
        var load: () throws -> Void
    }

    /// Enough to get a new certificate.
    private static let remainingSecondsMin = 14.0 * 86_400

    /// Blocks on the file system.
    static func run(_ configuration: ServerConfiguration, _ report: ServerConfiguration.CheckReport) {
        for section in sections(configuration) {
            do {
                try section.load()
                checkExpiry(section, report)
            } catch {
                let (path, reason) =
                    switch error {
                    case HTTPServerError.unusableTLSFile(let path, let reason): (path, reason)
                    case PeerTransportError.unusableTLSFile(let path, let reason): (path, reason)
                    default: (section.files[0].path ?? "", "\(error)")
                    }
                let key = section.files.first { $0.path == path }?.key ?? section.files[0].key
                report(.error, "\(section.path).\(key)", "'\(path)' cannot be used: \(reason)")
            }
        }
        // Warnings only: all else works without these.
        let ofWebhooks = configuration.notifications.webhooks.enumerated().map {
            ("notifications.webhooks[\($0.offset)]", $0.element.authorityFile)
        }
        for case (let section, let path?) in ofWebhooks + [("read_through", configuration.readThrough?.authorityFile)] {
            do { _ = try PEMFile.certificates(path) } catch {
                report(.warning, "\(section).ca_file", "'\(path)' cannot be used: it \(error)")
            }
        }
    }

    private static func sections(_ configuration: ServerConfiguration) -> [Section] {
        var sections: [Section] = []
        if let tls = configuration.tls {
            let files: [(String, String?)] = [
                ("certificate_file", tls.certificateFile), ("private_key_file", tls.privateKeyFile),
            ]
            sections.append(Section(path: "tls", files: files) { _ = try tls.load() })
        }
        if let tls = configuration.admin.tls {
            let files = [
                ("certificate_file", tls.certificateFile), ("private_key_file", tls.privateKeyFile),
                ("client_ca_file", tls.clientAuthorityFile),
            ]
            sections.append(Section(path: "admin.tls", files: files) { _ = try tls.load() })
        }
        if configuration.metadata.engineType == .replicated, let tls = configuration.metadata.replication?.security.tls {
            let files: [(String, String?)] = [
                ("certificate_file", tls.certificateFile), ("private_key_file", tls.privateKeyFile),
                ("ca_file", tls.authorityFile),
            ]
            sections.append(Section(path: "metadata.replication.tls", files: files) { _ = try tls.load() })
        }
        for (index, provider) in configuration.openID.providers.enumerated() {
            guard let file = provider.authorityFile else { continue }
            sections.append(
                Section(path: "openid.providers[\(index)]", files: [("ca_file", file)]) {
                    _ = try HTTPServerConfiguration.certificates(in: file)
                })
        }
        return sections
    }

    /// Of a chain, the certificate that expires first counts. A file of authorities may well have some that are past.
    private static func checkExpiry(_ section: Section, _ report: ServerConfiguration.CheckReport) {
        let (key, path) = section.files[0]
        guard key == "certificate_file", let path, let chain = try? PEMFile.certificates(path),
            let end = chain.map(\.notValidAfter).min()
        else { return }
        let date = Date(timeIntervalSince1970: Double(end))
        guard date.timeIntervalSinceNow < remainingSecondsMin else { return }
        let day = date.formatted(.iso8601.year().month().day())
        let message = date.timeIntervalSinceNow < 0 ? "has expired (\(day)) and will be rejected" : "expires soon (\(day))"
        report(.warning, "\(section.path).\(key)", "the certificate in '\(path)' \(message): renew it")
    }
}
