import TextFormats

/// An ID token of OpenID Connect: a JWT (RFC 7519) in its compact form (RFC 7515, section 3.1). Reading one proves nothing.
struct IDToken {
    enum Algorithm: String {
        case rs256 = "RS256"
        case es256 = "ES256"
    }

    /// As on AWS.
    private static let byteCountMax = 20_000
    /// It has an algorithm, a key's id, and perhaps that key's certificates.
    private static let headerByteCountMax = 8192

    let algorithm: Algorithm
    let keyID: String
    let issuer: String
    let claims: JSONObject
    /// What the signature is about.
    let signedBytes: ArraySlice<UInt8>
    let signature: [UInt8]

    init(_ text: String) throws(OpenIDError) {
        guard text.utf8.count <= Self.byteCountMax else { throw .malformed("it is larger than \(Self.byteCountMax) bytes") }
        let bytes = Array(text.utf8)
        let parts = bytes.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
        guard parts.count == 3 else { throw .malformed("it must have three parts") }
        guard parts[0].count <= Self.headerByteCountMax, let header = JSONObject(Base64URL.decode(parts[0])) else {
            throw .malformed("its header cannot be read")
        }
        guard let algorithm = header.text("alg").flatMap(Algorithm.init) else {
            throw .malformed("its algorithm must be RS256 or ES256")
        }
        // Whoever does not know an extension that is critical must refuse the token (RFC 7515, section 4.1.11).
        guard !header.has("crit") else { throw .malformed("its header has critical extensions") }
        guard let keyID = header.text("kid") else { throw .malformed("its header has no key ID (kid)") }
        guard let claims = JSONObject(Base64URL.decode(parts[1])) else { throw .malformed("its claims cannot be read") }
        guard let signature = Base64URL.decode(parts[2]), !signature.isEmpty else {
            throw .malformed("its signature cannot be read")
        }
        guard let issuer = claims.text("iss") else { throw .missingClaim("iss") }
        self.algorithm = algorithm
        self.keyID = keyID
        self.issuer = issuer
        self.claims = claims
        self.signature = signature
        signedBytes = bytes[..<parts[1].endIndex]
    }
}
