import AccessPolicy

/// What an identity provider vouches for, in a token whose signature, audience and times somebody has verified.
package struct WebIdentity: Sendable {
    /// The issuer's URL without `https://`, as in the keys of conditions: `login.example.com/realms/staff`.
    package var provider: String
    package var subject: String
    package var audience: String
    /// All claims that conditions may ask for, with `sub` and `aud`.
    package var claims: [String: [String]]

    package init(provider: String, subject: String, audience: String, claims: [String: [String]] = [:]) {
        self.provider = provider
        self.subject = subject
        self.audience = audience
        self.claims = claims.merging(["sub": [subject], "aud": [audience]]) { _, verified in verified }
    }

    static func arn(ofProvider provider: some StringProtocol, in account: some StringProtocol) -> String {
        "arn:aws:iam::\(account):oidc-provider/\(provider)"
    }

    /// No tag that a client can give has this character.
    static let tagPrefix = "#"

    /// The claims that a session keeps. As tags they need no new layout of the token, so nodes of earlier releases can read it.
    var sessionTags: [Tag] {
        [("sub", subject), ("aud", audience)].map { Tag(key: "\(Self.tagPrefix)\(provider):\($0)", value: $1) }
    }

    /// - Parameter key: of a condition, like `login.example.com/realms/staff:sub`.
    func value(of key: String?) -> ContextValue? {
        guard let key, key.lowercased().hasPrefix("\(provider.lowercased()):") else { return nil }
        guard let values = claims[String(Substring(key.utf8.dropFirst(provider.utf8.count + 1)))] else { return nil }
        return values.count == 1 ? .text(values[0]) : .list(values)
    }
}
