import OpenID
import Testing

@Suite("The keys of a provider are fetched when they are needed, and seldom")
struct ProviderKeysTests {
    private let old = TestKey.new("old")
    private let new = TestKey.new("new")

    private func token(_ key: TestKey) throws -> String { try key.token(TestProvider.claims()) }

    @Test("Many tokens at the same time need one fetch, and those after them none")
    func singleFlight() async throws {
        let provider = TestProvider(try old.published())
        let (verifier, token) = (try provider.verifier(), try token(old))
        await withTaskGroup { group in
            for _ in 0..<50 { group.addTask { #expect(await verifier.refusal(token) == nil) } }
        }
        provider.advance(.seconds(3599))
        #expect(await verifier.refusal(token) == nil)
        #expect(provider.fetchCount == 1)
    }

    @Test("A new key is found, however often strangers ask for keys that do not exist")
    func rotation() async throws {
        let provider = TestProvider(try old.published())
        let verifier = try provider.verifier()
        #expect(await verifier.refusal(try token(old)) == nil)
        for number in 0..<100 { #expect(await verifier.refusal(try token(.new("\(number)"))) == .unknownKey("\(number)")) }
        #expect(provider.fetchCount == 1)
        provider.publish([try old.published(), try new.published()])
        #expect(await verifier.refusal(try token(new)) == .unknownKey("new"))
        provider.advance(.seconds(10))
        #expect(await verifier.refusal(try token(new)) == nil)
        #expect(await verifier.refusal(try token(old)) == nil)
        #expect(provider.fetchCount == 2)
    }

    @Test("A key that was withdrawn ends within an hour")
    func withdrawal() async throws {
        let provider = TestProvider(try old.published())
        let verifier = try provider.verifier()
        #expect(await verifier.refusal(try token(old)) == nil)
        provider.publish([try new.published()])
        provider.advance(.seconds(3600))
        #expect(await verifier.refusal(try token(old)) == .unknownKey("old"))
    }

    @Test("While the provider is down, known keys go on")
    func outage() async throws {
        let provider = TestProvider(try old.published())
        let verifier = try provider.verifier()
        let keys = provider["/keys"]
        let failure = OpenIDError.unreachableProvider(issuer: TestProvider.issuer, reason: "down")
        provider["/keys"] = nil
        for _ in 0..<3 { #expect(await verifier.refusal(try token(old)) == failure) }
        #expect(provider.fetchCount == 1)
        provider["/keys"] = keys
        provider.advance(.seconds(10))
        #expect(await verifier.refusal(try token(old)) == nil)
        provider["/keys"] = nil
        provider.advance(.seconds(86_400))
        for _ in 0..<3 { #expect(await verifier.refusal(try token(old)) == nil) }
        #expect(provider.fetchCount == 3)
        #expect(await verifier.refusal(try token(new)) == failure)
    }

    /// The provider's configuration and set of keys, and the reason for the operator.
    static let unusable: [(String, String, String)] = [
        ("{}", "{}", "its configuration has a missing or different issuer"),
        (#"{"issuer":"https://login.example.com"}"#, "{}", "its configuration has a missing or different issuer"),
        (#"{"issuer":"\#(TestProvider.issuer)"}"#, "{}", "its configuration has no jwks_uri"),
        (#"{"issuer":"\#(TestProvider.issuer)","jwks_uri":"http://127.0.0.1/k"}"#, "{}", "http://127.0.0.1/k is not encrypted"),
        (#"{"issuer":"\#(TestProvider.issuer)","jwks_uri":"file:///k"}"#, "{}", "file:///k does not begin with https://"),
        (
            #"{"issuer":"\#(TestProvider.issuer)","jwks_uri":"\#(TestProvider.issuer)/keys"}"#,
            "{\"keys\":[\(Array(repeating: "{}", count: 101).joined(separator: ","))]}",
            "\(TestProvider.issuer)/keys returned no key set, or one that is too large"
        ),
    ]

    @Test("Documents that cannot be used are told", arguments: unusable)
    func unusableDocuments(configuration: String, keys: String, reason: String) async throws {
        let provider = TestProvider()
        provider["/.well-known/openid-configuration"] = configuration
        provider["/keys"] = keys
        #expect(
            try await provider.verifier().refusal(try token(old))
                == .unreachableProvider(issuer: TestProvider.issuer, reason: reason))
    }
}
