import Addresses
import Crypto
package import Logging
import TextFormats
import WebRequests

/// Has a provider sign people in: the authorization code flow (OpenID Connect Core 1.0, section 3.1) with PKCE (RFC 7636).
package struct OpenIDClient: Sendable {
    /// What is kept while somebody is at the provider.
    package struct Attempt: Codable, Sendable {
        var redirect: String
        /// The provider sends it back with the browser.
        package var state = Self.random()
        var verifier = Self.random()

        /// - Parameter redirect: where the provider is to send the browser.
        package init(redirect: String) { self.redirect = redirect }

        private static func random() -> String { Base64URL.encode((0..<32).map { _ in .random(in: .min ... .max) }) }
    }

    package let provider: OpenIDProvider
    private let id: String
    private let secret: String?
    private let scopes: [String]
    private let keys: ProviderKeys

    /// - Parameter secret: nil for a public client.
    package init(_ provider: OpenIDProvider, id: String, secret: String?, scopes: [String], logger: Logger) {
        (self.provider, self.id, self.secret, self.scopes) = (provider, id, secret, scopes)
        keys = ProviderKeys(provider, HTTPDocuments(), uptime: { .now }, logger: logger)
    }

    /// Where the browser goes.
    package func authorizationURL(_ attempt: Attempt) async throws(OpenIDError) -> String {
        let endpoint = try await keys.endpoint("authorization_endpoint").description
        let query = Self.form([
            "response_type": "code", "client_id": id, "redirect_uri": attempt.redirect, "state": attempt.state,
            "scope": (["openid"] + scopes).joined(separator: " "), "code_challenge_method": "S256",
            "code_challenge": Base64URL.encode(Array(SHA256.hash(data: Array(attempt.verifier.utf8)))),
        ])
        return endpoint + (endpoint.contains("?") ? "&" : "?") + query
    }

    /// - Parameter code: with which the browser has come back.
    /// - Returns: an ID token, which is not verified yet, and what it calls its user.
    package func token(for code: String, _ attempt: Attempt) async throws(OpenIDError) -> (text: String, user: String) {
        var request = WebRequest(try await keys.endpoint("token_endpoint"))
        request.authorityFile = provider.authorityFile
        request.headers = [("Content-Type", "application/x-www-form-urlencoded"), ("Accept", "application/json")]
        let form = Self.form([
            "grant_type": "authorization_code", "code": code, "redirect_uri": attempt.redirect, "client_id": id,
            "client_secret": secret, "code_verifier": attempt.verifier,
        ])
        request.body = Array(form.utf8)
        let answer: WebRequest.Answer
        do throws(WebFailure) { answer = try await request.send() } catch { throw .noToken(error.description) }
        let document = JSONObject(answer.body)
        guard answer.status == 200, let text = document?.text("id_token") else {
            throw .noToken(document?.text("error") ?? "status \(answer.status)")
        }
        let claims = try IDToken(text).claims
        return (text, claims.text("preferred_username") ?? claims.text("email") ?? claims.text("sub") ?? "")
    }

    private static func form(_ fields: KeyValuePairs<String, String?>) -> String {
        fields.compactMap { name, value in value.map { "\(name)=\($0.utf8.map(escaped).joined())" } }.joined(separator: "&")
    }

    private static func escaped(_ byte: UInt8) -> String {
        Base64URL.alphabet.digits.contains(byte)
            ? String(UnicodeScalar(byte)) : (byte < 16 ? "%0" : "%") + String(byte, radix: 16)
    }
}
