import Addresses
import ServerSettings
import Testing

@Suite("Identity providers stand in the configuration")
struct OpenIDTests {
    private func load(_ providers: String) throws -> LoadedConfiguration {
        try ServerConfiguration.parse(yaml: "openid:\n  providers:\n\(providers)", file: "t.yaml")
    }

    @Test("Each has an issuer, clients, and perhaps authorities")
    func good() throws {
        let loaded = try load(
            """
                - {issuer: 'https://login.example.com/realms/staff', client_ids: [s3, backup], ca_file: /dev/null}
                - {issuer: 'http://127.0.0.1:8080', client_ids: [s3]}
            """)
        let providers = loaded.configuration.openID.providers
        #expect(providers.map(\.issuer.description) == ["https://login.example.com/realms/staff", "http://127.0.0.1:8080"])
        #expect(providers.map(\.clientIDs) == [["s3", "backup"], ["s3"]])
        #expect(providers.map(\.authorityFile) == ["/dev/null", nil])
        #expect(try load("").configuration.openID.providers.isEmpty)
    }

    @Test("A provider whose claims no condition can name brings a warning")
    func hostWithoutDot() throws {
        let remarks = try load("    - {issuer: 'https://keycloak:8443/realms/staff', client_ids: [s3]}").remarks
        #expect(remarks.contains { $0.key == "openid.providers[0].issuer" && $0.message.contains("without a dot") })
    }

    /// Providers, and the beginning of the one error.
    static let wrong: [(String, String)] = [
        ("{client_ids: [s3]}", "issuer: is missing"),
        ("{issuer: login.example.com, client_ids: [s3]}", "issuer: is 'login.example.com', which does not begin with https://"),
        (
            "{issuer: 'http://login.example.com', client_ids: [s3]}",
            "issuer: is 'http://login.example.com', which is not encrypted"
        ),
        ("{issuer: 'https://a.example/?b', client_ids: [s3]}", "issuer: is 'https://a.example/?…', which has a query"),
        ("{issuer: 'https://a.example'}", "client_ids: is missing"),
        ("{issuer: 'https://a.example', client_ids: []}", "client_ids: is missing"),
        ("{issuer: 'https://a.example', client_ids: s3}", "client_ids: must be a list"),
        ("{issuer: 'https://a.example', client_ids: [s3], ca_file: /no/such}", "ca_file: '/no/such' cannot be read"),
        (
            "{issuer: 'https://a.example', client_ids: [s3], client_id: s3}",
            "client_id: unknown key; did you mean 'client_ids'?"
        ),
    ]

    @Test("One wrong thing is one error, with its line", arguments: wrong)
    func wrongKeys(provider: String, expected: String) {
        let error = #expect(throws: InvalidConfiguration.self) { try load("    - \(provider)") }
        let errors = error?.diagnostics.filter { $0.severity == .error }.map(\.description) ?? []
        #expect(errors.count == 1 && errors[0].hasPrefix("t.yaml:3: openid.providers[0].\(expected)"), "\(errors)")
    }

    @Test("No issuer stands there twice")
    func twice() {
        let provider = "    - {issuer: 'https://a.example', client_ids: [s3]}\n"
        let error = #expect(throws: InvalidConfiguration.self) { try load(provider + provider) }
        #expect(error?.diagnostics.first?.message.contains("is used twice") == true)
    }
}
