package import Addresses
package import Logging

/// Whose tokens are accepted, and for whom they must be made.
package struct OpenIDProvider: Sendable {
    package var issuer: ServiceURL
    package var clientIDs: Set<String>
    /// PEM: the authorities that its certificate may be from; nil: those of the system.
    package var authorityFile: String?

    package init(issuer: ServiceURL, clientIDs: Set<String>, authorityFile: String? = nil) {
        self.issuer = issuer
        self.clientIDs = clientIDs
        self.authorityFile = authorityFile
    }
}

/// Verifies ID tokens of OpenID Connect by the keys that their providers publish.
package struct OpenIDVerifier: Sendable {
    private let providers: [String: (provider: OpenIDProvider, keys: ProviderKeys)]

    /// - Parameters:
    ///   - providers: of two with the same issuer the first counts.
    ///   - uptime: by which keys grow old.
    package init(
        _ providers: [OpenIDProvider], documents: any DocumentSource = HTTPDocuments(), logger: Logger,
        uptime: @escaping @Sendable () -> ContinuousClock.Instant = { .now }
    ) {
        self.providers = Dictionary(
            providers.map { provider in
                (provider.issuer.description, (provider, ProviderKeys(provider, documents, uptime: uptime, logger: logger)))
            }, uniquingKeysWith: { first, _ in first })
    }

    /// Waits for the provider if its keys are not known.
    /// - Parameter text: of up to 20,000 bytes, whoever it is from.
    package func verify(_ text: String, secondsSince1970 now: Int) async throws(OpenIDError) -> VerifiedIdentity {
        let token = try IDToken(text)
        guard let (provider, keys) = providers[token.issuer] else { throw .unknownIssuer(token.issuer) }
        // First what needs no keys: an old token must not make us ask for them.
        let identity = try token.identity(at: provider, secondsSince1970: now)
        guard try await keys.key(of: token).hasSigned(token) else { throw .wrongSignature }
        return identity
    }
}
