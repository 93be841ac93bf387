package import NIOSSL

/// A certificate with its matching key, and the authorities whose certificates the other side may present.
package struct TLSIdentity: Sendable {
    /// Never empty. The node's own certificate comes first.
    let chain: [NIOSSLCertificate]
    let key: NIOSSLPrivateKey
    package internal(set) var authorities: [NIOSSLCertificate] = []

    /// It does not ask clients for certificates.
    package var serverConfiguration: TLSConfiguration {
        var configuration = TLSConfiguration.makeServerConfiguration(
            certificateChain: chain.map { .certificate($0) }, privateKey: .privateKey(key))
        configuration.trustRoots = .certificates(authorities)
        return configuration
    }

    package var clientConfiguration: TLSConfiguration {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.certificateChain = chain.map { .certificate($0) }
        configuration.privateKey = .privateKey(key)
        configuration.trustRoots = .certificates(authorities)
        return configuration
    }

    /// That of the chain's first certificate to expire.
    package var validity: Validity { Validity(chain.min(by: Self.expiresEarlier) ?? chain[0]) }

    /// Why clients that accept `old` would reject this. Nil if they would not, or if `old` does not work either.
    func regression(from old: TLSIdentity, in files: TLSFiles, at now: Int) -> TLSFiles.Problem? {
        guard Validity(old.chain[0]).contains(now) else { return nil }
        let own = Validity(chain[0])
        guard own.contains(now) else {
            let when = now < own.start ? "is not valid until \(own.startText)" : "expired at \(own.endText)"
            return TLSFiles.Problem(files.certificate, "contains a certificate that \(when)")
        }
        // A file that breaks off between two certificates is still valid PEM. Peers may get the rest from their authorities.
        let issuer = chain[0].issuerName
        let hadIntermediate = old.chain.dropFirst().contains { $0.subjectName == issuer && $0.issuerName != issuer }
        guard files.port != .peer, chain.count == 1, hadIntermediate else { return nil }
        return TLSFiles.Problem(files.certificate, "lacks the intermediate certificate that it had before")
    }

    /// The authority whose expiry matters next. A bundle may also hold renewed and long-expired ones, which do not.
    func decisiveAuthority(for port: TLSFiles.Port, at now: Int) -> NIOSSLCertificate? {
        var newest = Dictionary(authorities.map { ($0.subjectName, $0) }) { Self.expiresEarlier($0, $1) ? $1 : $0 }
        var (names, issuers) = (port == .peer ? chain.map(\.issuerName) : [], [NIOSSLCertificate]())
        while let name = names.popLast() {
            guard let issuer = newest.removeValue(forKey: name) else { continue }
            issuers.append(issuer)
            names.append(issuer.issuerName)
        }
        if let first = issuers.min(by: Self.expiresEarlier) { return first }
        let others = authorities.filter { newest[$0.subjectName] === $0 }
        return others.filter { $0.notValidAfter >= now }.min(by: Self.expiresEarlier) ?? others.max(by: Self.expiresEarlier)
    }

    private static func expiresEarlier(_ one: NIOSSLCertificate, _ other: NIOSSLCertificate) -> Bool {
        one.notValidAfter < other.notValidAfter
    }
}
