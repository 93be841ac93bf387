import Addresses
import Foundation
import ServerSettings
import Testing

@Suite("A configuration is loaded")
struct LoadTests {
    private func parse(
        _ yaml: String, environment: [String: String] = [:], flags: [String: String] = [:]
    ) throws -> LoadedConfiguration {
        try ServerConfiguration.parse(yaml: yaml, file: "test.yaml", environment: environment, flags: flags)
    }

    @Test(
        "Nothing, an empty file, comments alone and empty sections leave every default",
        arguments: [
            "", "\n", "# nothing\n", "---\n", "s3:\nadmin:\nmetadata:\n  local:\n", "{}",
        ])
    func defaults(yaml: String) throws {
        let loaded = try parse(yaml)
        let configuration = loaded.configuration
        #expect(loaded.remarks.allSatisfy { $0.hardening != nil })
        #expect(configuration.dataDirectory == "./data")
        #expect(configuration.s3.address == NetworkAddress(host: "127.0.0.1", port: 9000))
        #expect(configuration.s3.region == "us-east-1")
        #expect(configuration.s3.root.accessKey == "rustfsadmin")
        #expect(configuration.s3.root.secretKey == "rustfsadmin")
        #expect(configuration.s3.root.usesPublicCredentials)
        #expect(configuration.s3.users == [])
        #expect(configuration.s3.domains == [])
        #expect(configuration.admin.address == NetworkAddress(host: "127.0.0.1", port: 9100))
        #expect(configuration.tls == nil)
        #expect(configuration.log.level == .info)
        #expect(configuration.log.format == .logfmt)
        #expect(configuration.metadata.engineType == .local)
        #expect(configuration.metadata.replication == nil)
        #expect(configuration.metadata.local.kvPath == "./data/metadata/kv")
        #expect(configuration.metadata.local.mxPath == "./data/metadata/mx")
    }

    @Test("An endpoint on gRPC's default address keeps it, with a warning", arguments: ["s3", "admin", "console"])
    func defaultOfGRPCTaken(section: String) throws {
        let loaded = try parse("\(section): {address: '127.0.0.1:9200'}")
        #expect(loaded.configuration.grpc.address == nil)
        #expect(loaded.remarks.contains { $0.severity == .warning && $0.message.contains("gRPC is disabled") })
    }

    @Test("gRPC is switched off, and on again, by the file, the environment and an option")
    func grpc() throws {
        let (variable, flag) = ("RUSTFS_GRPC_ADDRESS", "--grpc-address")
        let (off, other) = ("grpc: {address: off}", NetworkAddress(host: "127.0.0.1", port: 1))
        #expect(try parse("").configuration.grpc.address == NetworkAddress(host: "127.0.0.1", port: 9200))
        #expect(try parse(off).configuration.grpc.address == nil)
        #expect(try parse(off, environment: [variable: "\(other)"]).configuration.grpc.address == other)
        #expect(try parse("", environment: [variable: "off"]).configuration.grpc.address == nil)
        #expect(try parse("", environment: [variable: "\(other)"], flags: [flag: "off"]).configuration.grpc.address == nil)
        // Its default address is free for others then.
        #expect(try parse(off + "\ns3: {address: '127.0.0.1:9200'}").configuration.grpc.address == nil)
    }

    @Test(
        "A node advertises only a gRPC endpoint that leads to it",
        arguments: [
            ["auto", "0.0.0.0:1", "node:7", "node:1"], ["auto", "[::]:1", "[fd00::1]:7", "[fd00::1]:1"],
            ["auto", "0.0.0.0:1", "[fd00::1]:7", ""], ["auto", "front:1", "node:7", "front:1"],
            ["auto", "127.0.0.1:1", "node:7", ""], ["auto", "127.0.0.1:1", "localhost:7", "127.0.0.1:1"],
            ["off", "front:1", "node:7", ""], ["proxy:443", "127.0.0.1:1", "node:7", "proxy:443"],
        ])
    func advertising(row: [String]) throws {
        let setting = try parse("grpc: {advertise_address: '\(row[0])'}").configuration.grpc.advertising
        let endpoint = try setting.endpoint(bound: NetworkAddress(ofPeer: row[1]), peer: NetworkAddress(ofPeer: row[2]))
        let text = endpoint?.description ?? ""
        #expect(text == row[3])
    }

    @Test("An address that no client can dial is not advertised", arguments: ["0.0.0.0:1", "[::]:1", ":1", "node:0", "node"])
    func wrongAdvertising(address: String) {
        #expect(throws: (any Error).self) { _ = try parse("grpc: {advertise_address: '\(address)'}") }
    }

    /// An example as it is shipped, with files where it names some.
    private func example(_ name: String) throws -> LoadedConfiguration {
        let directory = FileManager.default.temporaryDirectory.appending(path: "example-\(UUID())").path
        try FileManager.default.createDirectory(atPath: directory, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(atPath: directory) }
        let yaml = try String(contentsOfFile: RepositoryFiles.path("ops/examples/\(name).yaml"), encoding: .utf8)
        for file in yaml.matches(of: /\/etc\/rustfs-metadata\/([a-z0-9.-]+)/) {
            let isMade = FileManager.default.createFile(
                atPath: "\(directory)/\(file.1)", contents: Data("a-secret-of-this-test\n".utf8),
                attributes: [.posixPermissions: 0o600])
            try #require(isMade)
        }
        return try ServerConfiguration.parse(
            yaml: yaml.replacing("/etc/rustfs-metadata", with: directory), file: "\(name).yaml")
    }

    @Test("The example of a cluster needs its files and no other change, and nothing in it is unsafe or unused")
    func clusterExample() throws {
        let loaded = try example("three-nodes")
        #expect(loaded.remarks == [])
        let configuration = loaded.configuration
        #expect(configuration.metadata.engineType == .replicated)
        #expect(configuration.metadata.replication?.security.secrets == ["a-secret-of-this-test"])
        #expect(configuration.s3.root.secretKey == "a-secret-of-this-test")
        #expect(configuration.tls != nil && configuration.admin.tls != nil)
    }

    @Test("The specification's keys are read, and the unused index_path is noted with its line")
    func specification() throws {
        let yaml = """
            metadata:
              engine_type: replicated            # or "local"
              replication:
                nodes:
                  - id: 1
                    address: "192.168.1.101:7000"
                  - id: 2
                    address: "192.168.1.102:7000"
                  - id: 3
                    address: "192.168.1.103:7000"
                node_id: 1
                raft:
                  election_timeout_ms: 1000
                  heartbeat_interval_ms: 100
                  snapshot_interval: 3600        # seconds
                  max_log_entries: 10000
                  log_dir: "/var/lib/rustfs-metadata/raft/log"
                  snapshot_dir: "/var/lib/rustfs-metadata/raft/snapshot"
                read_consistency: linearizable   # or "eventual", or "bounded_staleness"
                write_quorum: majority           # or "all"
                max_batch_size: 100
                batch_timeout_ms: 10
              local:
                kv_path: "/var/lib/rustfs-metadata/metadata/kv"
                index_path: "/var/lib/rustfs-metadata/metadata/index"
                mx_path: "/var/lib/rustfs-metadata/metadata/mx"
            """
        let loaded = try parse(yaml, environment: ["RUSTFS_CLUSTER_SECRET": "a-secret-of-the-cluster"])
        let replication = try #require(loaded.configuration.metadata.replication)
        #expect(loaded.configuration.metadata.engineType == .replicated)
        #expect(replication.nodes.map(\.id) == [1, 2, 3])
        #expect(
            replication.nodes.map(\.address.description) == ["192.168.1.101:7000", "192.168.1.102:7000", "192.168.1.103:7000"])
        #expect(replication.nodeID == 1)
        #expect(replication.raft.electionTimeoutMilliseconds == 1000)
        #expect(replication.raft.heartbeatIntervalMilliseconds == 100)
        #expect(replication.raft.snapshotIntervalSeconds == 3600)
        #expect(replication.raft.logEntriesMax == 10_000)
        #expect(replication.raft.logDirectory == "/var/lib/rustfs-metadata/raft/log")
        #expect(replication.raft.snapshotDirectory == "/var/lib/rustfs-metadata/raft/snapshot")
        #expect(replication.readConsistency == .linearizable)
        #expect(replication.writeQuorum == .majority)
        #expect(replication.batchSizeMax == 100)
        #expect(replication.batchTimeoutMilliseconds == 10)
        #expect(loaded.configuration.metadata.local.kvPath == "/var/lib/rustfs-metadata/metadata/kv")
        #expect(loaded.configuration.metadata.local.indexPath == "/var/lib/rustfs-metadata/metadata/index")
        #expect(loaded.configuration.metadata.local.mxPath == "/var/lib/rustfs-metadata/metadata/mx")
        let remarks = loaded.remarks.filter { $0.hardening == nil }
        #expect(remarks.map(\.severity) == [.note])
        #expect(
            remarks.first?.description.contains("test.yaml:25: note: metadata.local.index_path: has no effect") == true)
    }

    @Test("The examples keep everything where the systemd unit lets a server write")
    func writablePaths() throws {
        let unit = try String(contentsOfFile: RepositoryFiles.path("ops/systemd/rustfs-metadata.service"), encoding: .utf8)
        #expect(
            unit.contains("\nStateDirectory=rustfs-metadata\n")
                && unit.contains("\nWorkingDirectory=/var/lib/rustfs-metadata\n"))
        for example in ["single-node", "three-nodes"] {
            let configuration = try self.example(example).configuration
            let (local, raft) = (configuration.metadata.local, configuration.metadata.replication?.raft)
            for path in [configuration.dataDirectory, local.kvPath, local.mxPath, raft?.logDirectory, raft?.snapshotDirectory] {
                let isWritable = path.map { !$0.hasPrefix("/") || $0.hasPrefix("/var/lib/rustfs-metadata") } ?? true
                #expect(isWritable, "\(example): \(path ?? "")")
            }
        }
    }

    @Test("The single-node example sets what it shows, and its keys bring warnings until they are changed")
    func singleNodeExample() throws {
        let loaded = try ServerConfiguration.load(file: RepositoryFiles.path("ops/examples/single-node.yaml"))
        #expect(loaded.remarks.compactMap(\.key) == ["s3.address", "s3.secret_key", "s3.users[0].secret_key"])
        #expect(loaded.configuration.s3.users.map(\.displayName) == ["Example Reader"])
        #expect(loaded.configuration.metadata.local.kvPath == "/var/lib/rustfs-metadata/metadata/kv")
    }

    @Test("Domains are a list in the file, and words between commas elsewhere")
    func domains() throws {
        let yaml = "s3:\n  domains:\n    - S3.Example.com\n    - localhost\n"
        let environment = ["RUSTFS_S3_DOMAINS": "one.example, two.example,"]
        #expect(try parse(yaml).configuration.s3.domains == ["s3.example.com", "localhost"])
        #expect(try parse("s3: {domains: [a.b, 1.c]}").configuration.s3.domains == ["a.b", "1.c"])
        #expect(try parse("s3:\n  domains:\n").configuration.s3.domains == [])
        #expect(try parse("s3: {domains: []}").configuration.s3.domains == [])
        #expect(try parse(yaml, environment: environment).configuration.s3.domains == ["one.example", "two.example"])
        #expect(
            try parse(yaml, environment: environment, flags: ["--s3-domain": "three.example"]).configuration.s3.domains
                == ["three.example"])
        #expect(try parse(yaml, environment: ["RUSTFS_S3_DOMAINS": ""]).configuration.s3.domains == [])
    }

    @Test("A flag wins over the environment, the environment over the file, the file over the default")
    func precedence() throws {
        let yaml = "s3:\n  address: 'file:1'\n"
        let environment = ["RUSTFS_S3_ADDRESS": "environment:2"]
        let flags = ["--s3-address": "flag:3"]
        #expect(try parse(yaml).configuration.s3.address.host == "file")
        #expect(try parse(yaml, environment: environment).configuration.s3.address.host == "environment")
        #expect(try parse(yaml, environment: environment, flags: flags).configuration.s3.address.host == "flag")
        #expect(try parse(yaml, flags: flags).configuration.s3.address.host == "flag")
    }

    @Test("Paths without a value of their own follow data_dir, wherever that came from")
    func dataDirectory() throws {
        let loaded = try parse("data_dir: /file", flags: ["--data": "/flag"])
        #expect(loaded.configuration.dataDirectory == "/flag")
        #expect(loaded.configuration.metadata.local.kvPath == "/flag/metadata/kv")
        #expect(loaded.configuration.metadata.local.mxPath == "/flag/metadata/mx")
    }

    @Test("Each environment variable reaches its field")
    func environment() throws {
        let configuration = try parse(
            "",
            environment: [
                "RUSTFS_ACCESS_KEY": "operator", "RUSTFS_SECRET_KEY": "a-long-secret", "RUSTFS_S3_ADDRESS": ":0",
                "RUSTFS_ADMIN_ADDRESS": "[::1]:9101", "RUSTFS_DATA_DIR": "/srv/data", "RUSTFS_REGION": "eu-west-1",
                "RUSTFS_LOG_LEVEL": "debug", "RUSTFS_LOG_FORMAT": "json", "RUSTFS_BLOCK_CACHE_BYTES": "2097152",
                "HOME": "/root",
            ]
        ).configuration
        #expect(configuration.s3.root.accessKey == "operator")
        #expect(configuration.s3.root.secretKey == "a-long-secret")
        #expect(!configuration.s3.root.usesPublicCredentials)
        #expect(configuration.s3.address == NetworkAddress(host: "0.0.0.0", port: 0))
        #expect(configuration.admin.address == NetworkAddress(host: "::1", port: 9101))
        #expect(configuration.dataDirectory == "/srv/data")
        #expect(configuration.s3.region == "eu-west-1")
        #expect(configuration.log.level == .debug)
        #expect(configuration.log.format == .json)
        #expect(configuration.storage.blockCacheBytes == 2_097_152)
    }

    @Test(
        "Text is taken as it is written, also where YAML would see a number or a truth value",
        arguments: [
            ("access_key: 0123", "0123"), ("access_key: yes", "yes"), ("access_key: 'two words'", nil),
            ("access_key: 1e5", "1e5"),
        ])
    func textIsLiteral(line: String, expected: String?) throws {
        let accessKey = try? parse("s3:\n  \(line)\n").configuration.s3.root.accessKey
        #expect(accessKey == expected)
    }

    @Test("Administrators have a token, in the configuration, a variable or a file, and certificates of an authority")
    func administrators() throws {
        #expect(try parse("").configuration.admin.token == nil)
        #expect(try parse("admin:\n  token: a-token-of-sixteen").configuration.admin.token == .text("a-token-of-sixteen"))
        let variables = ["RUSTFS_ADMIN_TOKEN": "another-token-of-sixteen"]
        #expect(try parse("", environment: variables).configuration.admin.token == .text("another-token-of-sixteen"))
        let tls = "admin:\n  tls: {certificate_file: /dev/null, private_key_file: /dev/zero, client_ca_file: /dev/null}"
        let files = try #require(try parse(tls).configuration.admin.tls)
        #expect(files.certificateFile == "/dev/null" && files.privateKeyFile == "/dev/zero")
        #expect(files.clientAuthorityFile == "/dev/null")
    }

    @Test("A node that joins needs a member to answer, however many others there are")
    func joining() throws {
        let text = "metadata:\n  replication:\n    node_id: 4\n    join: true\n    nodes:\n      - {id: 4, address: 'd:7000'}\n"
        #expect(throws: InvalidConfiguration.self) { try parse(text) }
        let loaded = try parse(text + "      - {id: 1, address: 'a:7000'}\n")
        #expect(loaded.configuration.metadata.replication?.joins == true)
        #expect(loaded.remarks.allSatisfy { $0.hardening != nil })
    }

    @Test("Several access keys may share an owner")
    func sharedOwner() throws {
        let user = { (key: String) in
            "    - {access_key: \(key), secret_key: 12345678, canonical_id: owner, display_name: Owner}\n"
        }
        let configuration = try parse("s3:\n  users:\n" + user("first") + user("second")).configuration
        #expect(configuration.s3.users.map(\.accessKey) == ["first", "second"])
    }

    @Test("A replicated engine needs its whole section, a local one may have it beside")
    func localWithReplication() throws {
        let yaml =
            "metadata:\n  replication:\n    node_id: 1\n    nodes:\n      - {id: 1, address: 'a:1'}\n      - {id: 2, address: 'b:1'}\n      - {id: 3, address: 'c:1'}\n"
        let loaded = try parse(yaml)
        #expect(loaded.configuration.metadata.engineType == .local)
        #expect(loaded.configuration.metadata.replication?.nodes.count == 3)
        #expect(loaded.remarks.allSatisfy { $0.hardening != nil })
    }

    @Test(
        "What deserves a warning starts all the same",
        arguments: [
            (2, "an even number tolerates no more failures than 1"), (4, "an even number tolerates no more failures than 3"),
            (1, "clusters are designed for 3 to 5"), (7, "clusters are designed for 3 to 5"),
        ])
    func nodeCounts(count: Int, message: String) throws {
        let nodes = (1...count).map { "      - {id: \($0), address: 'host\($0):7000'}\n" }.joined()
        let loaded = try parse("metadata:\n  replication:\n    node_id: 1\n    nodes:\n" + nodes)
        let remarks = loaded.remarks.filter { $0.hardening == nil }
        #expect(remarks.map(\.severity) == [.warning])
        #expect(
            remarks.first?.description.contains("test.yaml:4: warning: metadata.replication.nodes: has \(count) node") == true)
        #expect(remarks.first?.message.contains(message) == true)
    }

    @Test("A misspelled variable of ours is pointed out, others are nobody's business")
    func misspelledVariable() throws {
        let remarks = try parse("", environment: ["RUSTFS_ACESS_KEY": "x", "RUSTFS_SOMETHING_ELSE": "y", "PATH": "z"]).remarks
        #expect(
            remarks.filter { $0.hardening == nil }.map(\.description) == [
                "environment variable RUSTFS_ACESS_KEY: warning: unknown variable; did you mean RUSTFS_ACCESS_KEY?"
            ])
        let ofMinIO = try parse("", environment: ["MINIO_ROOT_USER": "x"]).remarks.filter { $0.hardening == nil }
        #expect(ofMinIO.map(\.message) == ["is ignored; this server reads RUSTFS_ACCESS_KEY"])
    }
}
