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
    package var validity: Validity { Validity(chain.firstToExpire ?? chain[0]) }

    /// The authority whose expiry matters next. For peers, that is one behind the node's own certificate.
    func decisiveAuthority(for port: TLSFiles.Port, at now: Int) -> NIOSSLCertificate? {
        var pending: [NIOSSLCertificate] = port == .peer ? chain : []
        var issuers: [NIOSSLCertificate] = []
        while let issued = pending.popLast() {
            let candidates = authorities.filter { issued.isIssued(by: $0) }
            guard let issuer = candidates.nextToExpire(at: now), !issuers.contains(issuer) else { continue }
            issuers.append(issuer)
            if issuer.issuerName != issuer.subjectName { pending.append(issuer) }
        }
        return issuers.firstToExpire ?? authorities.nextToExpire(at: now)
    }
}
