import OpenID
import Testing

@Suite("An ID token is accepted if its provider has made it, for one of our clients, for this time")
struct TokenTests {
    private static let now = TestProvider.now

    @Test("RS256 and ES256 tokens tell who somebody is")
    func good() async throws {
        let keys = [try TestKey.rsa.get(), .new("ec")]
        let provider = TestProvider(try keys[0].published(#""use":"sig","alg":"RS256","#), try keys[1].published())
        let verifier = try provider.verifier()
        for key in keys {
            let claims = TestProvider.claims(["groups": #"["dev","ops"]"#, "admin": "true", "level": "3", "address": "{}"])
            let identity = try await verifier.verify(key.token(claims))
            #expect(identity.provider == "login.example.com/realms/staff")
            #expect(identity.subject == "alice" && identity.audience == "s3")
            #expect(identity.claims["groups"] == ["dev", "ops"] && identity.claims["admin"] == ["true"])
            #expect(identity.claims["level"] == ["3"] && identity.claims["address"] == nil)
        }
    }

    /// Changed claims, and why they are refused; nil: they are not.
    static let refusals: [([String: String], OpenIDError?)] = [
        (["iss": ""], .missingClaim("iss")), (["sub": ""], .missingClaim("sub")), (["sub": "7"], .missingClaim("sub")),
        (["sub": "\"\(String(repeating: "a", count: 256))\""], .missingClaim("sub")),
        (["iss": #""https://login.example.com""#], .unknownIssuer("https://login.example.com")),
        (["aud": ""], .missingClaim("aud")), (["aud": #""other""#], .wrongAudience), (["aud": "[]"], .wrongAudience),
        (["aud": #"["backup"]"#], nil), (["aud": #"["s3","other"]"#], .wrongAudience),
        (["aud": #"["other","s3"]"#, "azp": #""s3""#], nil), (["aud": #"["other","s3"]"#, "azp": #""other""#], .wrongAudience),
        (["aud": #"["other","s3"]"#, "azp": #""backup""#], .wrongAudience),
        (["exp": ""], .missingClaim("exp")), (["exp": #""soon""#], .missingClaim("exp")),
        (["exp": "1e400"], .missingClaim("exp")),
        (["exp": "\(now - 59)"], nil), (["exp": "\(now - 60).5"], .expired(at: now - 60, now: now)),
        (["iat": ""], .missingClaim("iat")), (["iat": "\(now + 60)"], nil), (["iat": "\(now + 61)"], .notYetValid),
        (["nbf": "\(now + 61)"], .notYetValid), (["nbf": "null"], .missingClaim("nbf")), (["nbf": "\(now)"], nil),
    ]

    @Test("Each claim is looked at", arguments: refusals)
    func claims(changes: [String: String], expected: OpenIDError?) async throws {
        let key = TestKey.new("ec")
        let provider = TestProvider(try key.published())
        #expect(try await provider.verifier().refusal(key.token(TestProvider.claims(changes))) == expected)
        // What is wrong in any case costs the provider nothing.
        #expect(provider.fetchCount == (expected == nil ? 1 : 0))
    }

    @Test(
        "Headers that are not understood are refused",
        arguments: [
            (#"{"alg":"none","kid":"ec"}"#, "its algorithm"), (#"{"alg":"HS256","kid":"ec"}"#, "its algorithm"),
            (#"{"kid":"ec"}"#, "its algorithm"), (#"{"alg":"ES256"}"#, "its header has no key ID"),
            (#"{"alg":"ES256","kid":"ec","crit":["b64"],"b64":false}"#, "its header has critical"),
            (#"{"alg":"none","alg":"ES256","kid":"ec"}"#, "its header cannot be read"), ("[]", "its header cannot be read"),
            (#"{"alg":"ES256","kid":"ec","x":"\#(String(repeating: "x", count: 8192))"}"#, "its header cannot be read"),
        ])
    func headers(header: String, reason: String) async throws {
        let key = TestKey.new("ec")
        let token = try key.token(TestProvider.claims(), header: header)
        guard case .malformed(let found)? = try await TestProvider(key.published()).verifier().refusal(token) else {
            Issue.record("accepted, or refused by something else")
            return
        }
        #expect(found.hasPrefix(reason))
    }

    @Test("A token that is cut, longer or changed anywhere is refused")
    func damage() async throws {
        let key = TestKey.new("ec")
        let verifier = try TestProvider(key.published()).verifier()
        let token = Array(try key.token(TestProvider.claims()).utf8)
        func refusal(_ bytes: some Sequence<UInt8>) async -> OpenIDError? {
            await verifier.refusal(String(decoding: Array(bytes), as: UTF8.self))
        }
        #expect(await refusal(token) == nil)
        for index in token.indices {
            #expect(await refusal(token[..<index]) != nil, "cut at \(index)")
            var changed = token
            changed[index] = token[index] == UInt8(ascii: "A") ? UInt8(ascii: "B") : UInt8(ascii: "A")
            #expect(await refusal(changed) != nil, "changed at \(index)")
        }
        for more in ["A", "=", ".", " ", "\n"] { #expect(await refusal(token + more.utf8) != nil) }
        #expect(
            await refusal([UInt8](repeating: UInt8(ascii: "."), count: 20_001)) == .malformed("it is larger than 20000 bytes"))
    }

    @Test("Only keys that are for signatures, strong enough and of the token's algorithm count")
    func keys() async throws {
        let (key, rsa) = (TestKey.new("ec"), try TestKey.rsa.get())
        let token = try key.token(TestProvider.claims())
        for published in [
            try key.published(#""use":"enc","#), try key.published(#""alg":"ES512","#), try TestKey.new("other").published(),
            try rsa.published().replacing("\"rsa\"", with: "\"ec\""),
        ] {
            #expect(try await TestProvider(published).verifier().refusal(token) == .unknownKey("ec"))
        }
        #expect(try await TestProvider(TestKey.new("ec").published()).verifier().refusal(token) == .wrongSignature)

        // 1,024 bits: as many as the text of half the modulus has.
        let strong = try rsa.published()
        let start = try #require(strong.firstRange(of: "\"n\":\"")).upperBound
        let end = try #require(strong[start...].firstIndex(of: "\""))
        let weak = "\(strong[..<start])\(strong[start...].prefix(170))E\(strong[end...])"
        #expect(try await TestProvider(weak).verifier().refusal(rsa.token(TestProvider.claims())) == .unknownKey("rsa"))
    }
}
