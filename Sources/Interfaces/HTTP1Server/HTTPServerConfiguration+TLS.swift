import NIOCore
package import NIOSSL
import SavedFiles

extension HTTPServerConfiguration {
    /// The TLS configuration of a server with a PEM certificate chain (the server's own certificate first) and its PEM key.
    ///
    /// - Parameter clientAuthorityFile: PEM. Clients are asked for a certificate then; they need not show one, but one that they show must
    ///     be of one of these authorities.
    /// - Throws: `HTTPServerError.unusableTLSFile`, naming the file that could not be read or parsed, or the key that does not
    ///   belong to the certificate.
    package static func tls(
        certificateFile: String, keyFile: String, clientAuthorityFile: String? = nil
    ) throws(HTTPServerError) -> TLSConfiguration {
        let certificates = try Self.certificates(in: certificateFile)
        let key: NIOSSLPrivateKey
        do {
            key = try PEMFile.privateKey(keyFile)
        } catch {
            throw .unusableTLSFile(path: keyFile, reason: "it \(error)")
        }
        var configuration = TLSConfiguration.makeServerConfiguration(
            certificateChain: certificates.map { .certificate($0) }, privateKey: .privateKey(key))
        configuration.minimumTLSVersion = .tlsv12
        // A client that does not take leave keeps its place for no longer.
        configuration.shutdownTimeout = .seconds(1)
        if let clientAuthorityFile {
            configuration.trustRoots = .certificates(try Self.certificates(in: clientAuthorityFile))
            configuration.certificateVerification = .optionalVerification
        }
        do {
            _ = try NIOSSLContext(configuration: configuration)
        } catch {
            throw .unusableTLSFile(path: keyFile, reason: "it does not match the certificate in \(certificateFile)")
        }
        return configuration
    }

    /// At least one, of a PEM file.
    package static func certificates(in file: String) throws(HTTPServerError) -> [NIOSSLCertificate] {
        do { return try PEMFile.certificates(file) } catch { throw .unusableTLSFile(path: file, reason: "it \(error)") }
    }
}
