/// Why a token is not accepted, in words for the one who sent it.
package enum OpenIDError: Error, Equatable, Sendable, CustomStringConvertible {
    /// It is no JWT, or one that is not read here.
    case malformed(String)
    case missingClaim(String)
    /// No provider has this issuer.
    case unknownIssuer(String)
    case wrongAudience
    case noToken(String)
    /// Times are in seconds since 1970.
    case expired(at: Int, now: Int)
    case notYetValid
    /// The provider has no such key, or none that fits the token's algorithm.
    case unknownKey(String)
    case wrongSignature
    /// - reason: for the operator. It may tell about the network.
    case unreachableProvider(issuer: String, reason: String)

    package var description: String {
        switch self {
        case .malformed(let reason): "The ID Token provided is not a valid JWT: \(reason)"
        case .missingClaim(let name): "A required claim is missing or unreadable: \(name)"
        case .unknownIssuer(let issuer): "No OpenIDConnect provider found in the configuration for \(issuer)"
        case .noToken(let reason): "The identity provider returned no ID token: \(reason)"
        case .wrongAudience: "Incorrect token audience"
        case .expired(let end, let now): "Token expired: the current time \(now) must be before the expiration time \(end)"
        case .notYetValid: "The token is not valid yet"
        case .unknownKey(let id): "The identity provider has no key '\(id)' for this token"
        case .wrongSignature: "The token was not signed by the identity provider"
        case .unreachableProvider(let issuer, _): "The keys of the identity provider \(issuer) cannot be fetched"
        }
    }
}
