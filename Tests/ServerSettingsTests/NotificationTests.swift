import Addresses
import ServerSettings
import Testing

@Suite("Webhooks stand in the configuration")
struct NotificationTests {
    private func load(_ webhooks: String) throws -> LoadedConfiguration {
        try ServerConfiguration.parse(yaml: "notifications:\n  webhooks:\n\(webhooks)", file: "t.yaml")
    }

    @Test("Each has a name and a URL, and perhaps a secret")
    func good() throws {
        let webhooks = try load(
            """
                - {name: a-1, url: 'https://hooks.example.com/events?a=b', secret: long-enough, ca_file: /dev/null}
                - {name: b, url: 'http://127.0.0.1:8080', timeout_seconds: 60, batch_size: 100, concurrency: 1}
            """
        ).configuration.notifications.webhooks
        #expect(webhooks.map(\.name) == ["a-1", "b"])
        #expect(webhooks.map(\.secret) == ["long-enough", nil])
        #expect(webhooks.map(\.timeoutSeconds) == [10, 60])
        #expect(webhooks.map(\.batchSize) == [1, 100])
        #expect(webhooks.map(\.concurrency) == [32, 1])
        #expect(webhooks[0].url.target == "/events?a=b")
    }

    @Test(
        "What cannot work is an error",
        arguments: [
            ("{url: 'https://a.example'}", "name: is missing"), ("{name: a}", "url: is missing"),
            ("{name: 'a:b', url: 'https://a.example'}", "name: is 'a:b'"),
            ("{name: a, url: 'http://a.example'}", "url: is 'http://a.example', which is not encrypted"),
            ("{name: a, url: 'https://a.example', secret: short}", "secret: "),
            ("{name: a, url: 'https://a.example', ca_file: /no/such}", "ca_file: '/no/such' cannot be read"),
        ])
    func wrong(webhook: String, problem: String) {
        let error = #expect(throws: InvalidConfiguration.self) { try load("    - \(webhook)") }
        let errors = error?.diagnostics.filter { $0.severity == .error }.map(\.description) ?? []
        #expect(errors.count == 1 && errors[0].hasPrefix("t.yaml:3: notifications.webhooks[0].\(problem)"), "\(errors)")
    }
}
