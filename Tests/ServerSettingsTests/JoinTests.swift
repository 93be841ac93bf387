import Addresses
import Foundation
import ServerSettings
import Testing

@Suite("The keys for joining by token")
struct JoinTests {
    private static let flags = [
        "--join": "http://127.0.0.1:9100", "--token-file": #filePath, "--advertise-address": "127.0.0.1:7004",
    ]

    @Test("Options alone make a node of a cluster")
    func options() throws {
        let loaded = try ServerConfiguration.load(file: nil, environment: ["RUSTFS_ZONE": "b"], flags: Self.flags)
        let replication = try #require(loaded.configuration.metadata.replication)
        #expect(loaded.configuration.metadata.engineType == .replicated)
        #expect(replication.nodeID == 0 && replication.zone == "b" && replication.site == nil)
        #expect(replication.invitation?.url.address.port == 9100)
        #expect(replication.listenAddress?.port == 7004)
    }

    /// An empty value removes the option.
    @Test(
        "A mistake is named",
        arguments: [
            ("", "--token-file", "", "requires metadata.replication.join_token_file"),
            ("", "--token-file", "/no/such/token", "cannot be read"),
            ("", "--join", "", "requires metadata.replication.join_url"),
            ("", "--join", "127.0.0.1:9100", "does not begin with https://"),
            ("", "--join-ca-file", "ca.pem", "requires an https:// URL"),
            ("", "--advertise-address", "0.0.0.0:7000", "0.0.0.0"),
            ("", "--advertise-address", "node-4:7000", "peers are not authenticated"),
            ("", "--site", "east,west", "1 to 63 letters"),
            ("metadata: {replication: {listen_address: ':7000'}}", "--advertise-address", "", "(--advertise-address)"),
            ("metadata: {replication: {node_id: 4}}", "--zone", "b", "node_id: must be left out"),
            ("metadata: {engine_type: local}", "--zone", "b", "metadata.engine_type is 'local'"),
        ] as [(String, String, String, String)])
    func mistake(yaml: String, flag: String, value: String, words: String) {
        var flags = Self.flags
        flags[flag] = value.isEmpty ? nil : value
        let error = #expect(throws: InvalidConfiguration.self) {
            try ServerConfiguration.parse(yaml: yaml, file: "t.yaml", flags: flags)
        }
        #expect(error?.description.contains(words) == true, "\(String(describing: error))")
    }

    @Test("A single node has no site")
    func siteWithoutCluster() {
        #expect(throws: InvalidConfiguration.self) { try ServerConfiguration.load(file: nil, flags: ["--site": "east"]) }
    }
}
