package import IAM

/// Verifies tokens of identity providers. This module asks nobody on the network itself.
package protocol WebIdentityVerifier: Sendable {
    /// Of the providers, as `WebIdentity.provider` has them.
    var issuers: [String] { get }
    /// - Parameter token: as it came, from anybody.
    /// - Throws: `InvalidIdentityToken`, `ExpiredTokenException` or `IDPCommunicationError`.
    func identity(token: String, nowMilliseconds: UInt64) async throws(IAMError) -> WebIdentity
}
