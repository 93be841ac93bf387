import NIOSSL
import SavedFiles

/// The files of one TLS section of the configuration. Reading them blocks.
package struct TLSFiles: Sendable {
    package enum Port: String, Sendable {
        /// Also gRPC.
        case s3
        /// Also the console.
        case admin
        case peer

        package var section: String {
            switch self {
            case .s3: "tls"
            case .admin: "admin.tls"
            case .peer: "metadata.replication.tls"
            }
        }
    }

    package struct File: Sendable, Equatable {
        /// The configuration key.
        package let setting: String
        package let path: String
    }

    package struct Problem: Error, Equatable, CustomStringConvertible {
        package let file: File
        private let predicate: String
        private let other: File?

        /// - Parameters:
        ///   - predicate: continues a sentence that begins with the file.
        ///   - other: ends that sentence.
        package init(_ file: File, _ predicate: String, _ other: File? = nil) {
            (self.file, self.predicate, self.other) = (file, predicate, other)
        }

        package var reason: String { "it \(predicate)" + (other.map { " \($0.path)" } ?? "") }
        package var description: String { "'\(file.path)' cannot be used: \(reason)" }
        /// For the status page, which needs no credentials.
        package var withoutPaths: String { "\(file.setting) \(predicate)" + (other.map { " \($0.setting)" } ?? "") }
    }

    package let port: Port
    package let certificate: File
    package let key: File
    package let authority: File?

    package init(_ port: Port, certificate: String, key: String, authority: String? = nil) {
        let authoritySetting = port == .peer ? "ca_file" : "client_ca_file"
        self.port = port
        self.certificate = File(setting: "\(port.section).certificate_file", path: certificate)
        self.key = File(setting: "\(port.section).private_key_file", path: key)
        self.authority = authority.map { File(setting: "\(port.section).\(authoritySetting)", path: $0) }
    }

    package func load() throws(Problem) -> TLSIdentity {
        let chain = try Self.read(certificate, PEMFile.certificates)
        var identity = TLSIdentity(chain: chain, key: try Self.read(key, PEMFile.privateKey))
        if let authority { identity.authorities = try Self.read(authority, PEMFile.certificates) }
        guard (try? NIOSSLContext(configuration: identity.serverConfiguration)) != nil else {
            throw Problem(key, "does not match the certificate in", certificate)
        }
        return identity
    }

    private static func read<Value>(_ file: File, _ parse: (String) throws -> Value) throws(Problem) -> Value {
        do { return try parse(file.path) } catch { throw Problem(file, "\(error)") }
    }

    func stamp() -> [Int] { [certificate.path, key.path, authority?.path].compactMap { $0 }.flatMap { SavedFile.stamp($0) } }
}
