import Addresses

/// Whom a provider vouches for.
package struct VerifiedIdentity: Equatable, Sendable {
    /// The issuer's URL without `https://`.
    package var provider: String
    /// 1 to 255 bytes.
    package var subject: String
    /// The client that the token was made for: one of those in the configuration.
    package var audience: String
    /// All claims that are texts, numbers, truth values or lists of them.
    package var claims: [String: [String]]
}

extension IDToken {
    /// So far the provider's clock may be from ours.
    private static let clockSkewSecondsMax = 60

    /// Checks the claims as OpenID Connect Core 1.0 asks in section 3.1.3.7. The signature is not looked at.
    func identity(at provider: OpenIDProvider, secondsSince1970 now: Int) throws(OpenIDError) -> VerifiedIdentity {
        guard let subject = claims.text("sub"), (1...255).contains(subject.utf8.count) else { throw .missingClaim("sub") }
        guard let audiences = claims.texts("aud") else { throw .missingClaim("aud") }
        // Of several audiences, the client that asked for the token is the one that `azp` names.
        guard let audience = audiences.count == 1 ? audiences[0] : claims.text("azp"), provider.clientIDs.contains(audience),
            audiences.contains(audience)
        else { throw .wrongAudience }
        guard let end = claims.time("exp") else { throw .missingClaim("exp") }
        guard now < end + Self.clockSkewSecondsMax else { throw .expired(at: end, now: now) }
        guard let issuedAt = claims.time("iat") else { throw .missingClaim("iat") }
        guard let start = claims.has("nbf") ? claims.time("nbf") : issuedAt else { throw .missingClaim("nbf") }
        guard max(start, issuedAt) <= now + Self.clockSkewSecondsMax else { throw .notYetValid }
        let texts = claims.keys.compactMap { key in claims.texts(key).map { (key, $0) } }
        return VerifiedIdentity(
            provider: provider.issuer.name, subject: subject, audience: audience,
            claims: Dictionary(texts, uniquingKeysWith: { first, _ in first }))
    }
}
