import Addresses
import TextFormats

/// How the nodes of a cluster tell each other from strangers: the keys of `metadata.replication` for it, as read.
struct PeerSecurityKeys {
    typealias Replication = ServerConfiguration.Replication

    private var path: String
    /// One was given, usable or not: what is wrong with it has been reported.
    private var hasProof: Bool
    private var secret: Located<String>?
    private var secretFile: Located<SecretFile>?
    private var allowsInsecure: Located<Bool>
    private var tls: (certificate: Located<String>?, key: Located<String>?, authority: Located<String>?)?

    init(reading section: ConfigurationSection) {
        path = section.path
        hasProof =
            ["secret", "secret_file", "tls"].contains(where: section.has)
            || ["RUSTFS_CLUSTER_SECRET", "RUSTFS_CLUSTER_SECRET_FILE"].contains {
                !section.overrides(environment: $0, flag: nil).isEmpty
            }
        secret = section.optional("secret", .clusterSecret, environment: "RUSTFS_CLUSTER_SECRET")
        secretFile = section.optional("secret_file", .file(SecretFile.init), environment: "RUSTFS_CLUSTER_SECRET_FILE")
        allowsInsecure = section.value("insecure_peers", .truth, default: false)
        tls = section.optionalSection("tls") { tls in
            (tls.required("certificate_file", .path), tls.required("private_key_file", .path), tls.required("ca_file", .path))
        }
    }

    var value: Replication.PeerSecurity {
        Replication.PeerSecurity(
            secrets: secretFile?.value.secrets ?? secret.map { [$0.value] } ?? [], secretFile: secretFile?.value.path,
            tls: tls.flatMap { files in
                guard let certificate = files.certificate, let key = files.key, let authority = files.authority else {
                    return nil
                }
                return Replication.TLS(
                    certificateFile: certificate.value, privateKeyFile: key.value, authorityFile: authority.value)
            }, allowsInsecure: allowsInsecure.value)
    }

    /// - Parameter addresses: where peers connect to this node, and it to them; empty: it has none.
    func check(_ reader: ConfigurationReader, addresses: [Located<NetworkAddress>]) {
        for file in [tls?.certificate, tls?.key, tls?.authority].compactMap({ $0 }) { reader.checkReadable(file) }
        reader.checkOnce(secret, secretFile, what: "secret")
        reader.warnOfPlaceholder(in: secretFile)
        if tls != nil, let origin = secretFile?.origin ?? secret?.origin {
            let message = "is set together with \(path).tls; use only one of the two to authenticate peers"
            reader.report(at: origin, key: secretFile?.key ?? secret?.key, message)
        }
        checkExposure(reader, addresses)
    }

    private func checkExposure(_ reader: ConfigurationReader, _ addresses: [Located<NetworkAddress>]) {
        guard !hasProof, !allowsInsecure.value, let exposed = addresses.first(where: { !$0.value.isLoopback }) else { return }
        reader.report(
            about: exposed,
            "is \(exposed.value), which other machines can reach, and peers are not authenticated: give all nodes the same "
                + "\(path).secret (openssl rand -hex 32 generates one), or set \(path).insecure_peers: true if only the "
                + "nodes can reach that port"
        )
    }
}

/// A secret that nodes have in common, and those that they had before: one a line.
package struct SecretFile {
    package var path: String
    package var secrets: [String]

    /// Two are enough to go over from one to the next; four leave room for a change that was broken off.
    static let countMax = 4

    package init(_ path: String) throws(ValueProblem) {
        let lines = try CredentialFile.text(of: path).utf8.split(separator: 0x0A, omittingEmptySubsequences: false)
        self.path = path
        secrets = []
        for (index, line) in lines.enumerated() {
            // A carriage return alone ends no line: keys have been made of files that were read like this.
            let text = String(decoding: line.filter { $0 != 0x0D }, as: UTF8.self).withoutSurroundingSpace
            guard !text.isEmpty else { continue }
            do throws(ValueProblem) {
                secrets.append(try ValueType.clusterSecret.parse(RawScalar(text: text, isPlain: true)))
            } catch {
                throw ValueProblem("'\(path)': line \(index + 1) \(error.message)")
            }
        }
        guard (1...Self.countMax).contains(secrets.count) else {
            throw ValueProblem(
                "'\(path)' contains \(secrets.count) secrets; it must contain one per line, at most \(Self.countMax)")
        }
    }
}

extension ConfigurationReader {
    /// No error: a node that has run with such a secret needs it to reach its peers and to open the secret keys of users.
    func warnOfPlaceholder(in file: Located<SecretFile>?) {
        guard let file, file.value.secrets.contains(where: Placeholder.isLikely) else { return }
        report(
            .warning, about: file,
            "'\(file.value.path)' seems to contain a placeholder, but \(Placeholder.advice): it is used literally as the secret"
        )
    }
}

extension ValueType<String> {
    static var clusterSecret: Self { key("secret", lengths: 16...256) }
}
