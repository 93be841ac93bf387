import Testing

/// The drawing in ARCHITECTURE.md as a table: arrows point down only.
@Suite("Modules know only what lies below them")
struct ModuleTests {
    /// The modules of ours that a module may import.
    static let allowed: [String: Set<String>] = [
        "AccessPolicy": ["TextFormats"],
        "Addresses": [],
        "CChecksum": [],
        "CConsolePages": [],
        "CJemalloc": [],
        "CRocksDB": [],
        "CRocksDBLogger": [],
        "Checksum": ["CChecksum"],
        "ConnectionFailures": [],
        "FileSystem": [],
        // A lock is no thread: `PolicyCache` has one.
        "IAM": ["AccessPolicy", "Synchronization"],
        "NameLookup": [],
        "OpenID": ["Addresses", "TextFormats", "WebRequests"],
        "Raft": [],
        "SavedFiles": ["TextFormats"],
        "StoredBodies": ["Checksum"],
        "Telemetry": [],
        "TextFormats": [],
        "WebRequests": ["Addresses", "ConnectionFailures", "NameLookup", "SavedFiles"],
        "ServerSettings": ["Addresses", "SavedFiles", "TextFormats"],
        "GRPCServer": ["HTTPServer"],
        "HTTPServer": ["Addresses", "SavedFiles"],
        "KeyValueStore": ["CRocksDB", "CRocksDBLogger"],
        "ObjectDataStore": ["Checksum", "FileSystem", "StoredBodies"],
        "Metadata": ["Checksum", "FileSystem", "KeyValueStore", "ObjectDataStore", "StoredBodies"],
        "S3API": [
            "AccessPolicy", "Addresses", "Checksum", "HTTPServer", "IAM", "Metadata", "StoredBodies", "Telemetry",
            "TextFormats",
        ],
        "MetadataAPI": ["GRPCServer", "HTTPServer", "Metadata", "S3API"],
        "Migration": ["Addresses", "Metadata", "S3API", "StoredBodies", "WebRequests"],
        "Notifications": ["Addresses", "Metadata", "S3API", "WebRequests"],
        "AdminDocuments": [],
        // Of Metadata only the digest, which replication compares.
        "AdminAPI": ["Addresses", "AdminDocuments", "HTTPServer", "IAM", "Metadata", "Raft", "ReplicaCore", "Telemetry"],
        "WebConsole": [
            "AccessPolicy", "Addresses", "AdminAPI", "AdminDocuments", "CConsolePages", "HTTPServer", "IAM", "Metadata",
            "OpenID", "S3API", "Telemetry", "TextFormats",
        ],
        "rustfs-admin": [
            "Addresses", "AdminDocuments", "Backup", "ConnectionFailures", "Migration", "WebRequests", "SavedFiles",
            "TextFormats",
        ],
        "RaftStorage": ["Checksum", "FileSystem", "Raft"],
        "PeerTransport": ["Addresses", "Checksum", "ConnectionFailures", "NameLookup", "SavedFiles", "Telemetry"],
        "Backup": ["Checksum", "FileSystem", "KeyValueStore", "Metadata", "ObjectDataStore", "StoredBodies"],
        "ReplicaCore": ["Checksum", "KeyValueStore", "Metadata", "Raft", "StoredBodies"],
        "BodyReplication": [
            "KeyValueStore", "Metadata", "ObjectDataStore", "PeerTransport", "Raft", "ReplicaCore", "StoredBodies",
        ],
        "Replication": [
            "Backup", "BodyReplication", "Checksum", "FileSystem", "KeyValueStore", "Metadata", "ObjectDataStore",
            "PeerTransport", "Raft", "RaftStorage", "ReplicaCore", "StoredBodies",
        ],
        "RustFSMetadata": [
            "Addresses", "Backup", "BodyReplication", "Checksum", "FileSystem", "KeyValueStore", "Metadata", "PeerTransport",
            "Raft", "ReplicaCore", "Replication", "TextFormats",
        ],
        "FileSystemTestKit": ["FileSystem"],
        "SimulationKit": [
            "BodyReplication", "Checksum", "FileSystem", "FileSystemTestKit", "KeyValueStore", "Metadata", "Raft",
            "RaftStorage", "ReplicaCore", "StoredBodies",
        ],
        "rustfs-simulate": ["SimulationKit"],
        "rustfs-metadata": [
            "AccessPolicy", "Addresses", "AdminAPI", "AdminDocuments", "Backup", "BodyReplication", "CJemalloc",
            "SavedFiles", "ServerSettings",
            "FileSystem", "GRPCServer", "HTTPServer", "IAM", "KeyValueStore", "Metadata", "MetadataAPI", "Notifications",
            "Migration", "OpenID", "PeerTransport", "Raft", "ReplicaCore", "Replication", "RustFSMetadata", "S3API",
            "Telemetry",
            "WebConsole",
        ],
    ]

    /// The module that an import line names.
    private func imported(_ line: Substring) -> String? {
        let words = line.split(separator: " ").map(String.init)
        guard let position = words.firstIndex(of: "import"), position <= 2, !line.isComment else { return nil }
        return words.last.map { String($0.split(separator: ".")[0]) }
    }

    @Test("The table names every module, and every module has a target and a place in ARCHITECTURE.md")
    func everyModule() throws {
        #expect(Repository.modules == Self.allowed.keys.sorted())
        let manifest = try Repository.text("Package.swift")
        let architecture = try Repository.text("ARCHITECTURE.md")
        for module in Repository.modules {
            #expect(manifest.contains("name: \"\(module)\""), "\(module)")
            #expect(architecture.contains("`\(module)`"), "\(module)")
        }
    }

    @Test("No import points up or sideways")
    func imports() throws {
        let ours = Set(Repository.modules)
        for file in Repository.sources {
            let module = String(file.split(separator: "/")[1])
            let allowed = Self.allowed[module] ?? []
            for line in try Repository.lines(file) {
                guard let name = imported(line), ours.contains(name) else { continue }
                #expect(allowed.contains(name), "\(file) imports \(name)")
            }
        }
    }

    /// The build cannot refuse it: a target may import what comes with the toolchain, and whatever its dependencies depend on.
    @Test(
        "The cores have no files, sockets, clocks, threads or chance",
        arguments: ["AccessPolicy", "IAM", "Raft", "ReplicaCore", "TextFormats"])
    func cores(module: String) throws {
        let acting =
            /\b(await|Task|ContinuousClock|SuspendingClock|SystemRandomNumberGenerator|RocksDB\w*|GroupWriter)\b|\.(random|randomElement|shuffled)\(/
        let allowed = Self.allowed[module] ?? []
        for file in Repository.sources where file.hasPrefix("Sources/\(module)/") {
            for line in try Repository.lines(file) where !line.isComment {
                if let name = imported(line) { #expect(allowed.contains(name), "\(file) imports \(name)") }
                #expect(!line.contains(acting), "\(file): \(line)")
            }
        }
    }

    @Test("Every package is held to one minor series, the same in both manifests")
    func packages() throws {
        var series: [Substring: Set<Substring>] = [:]
        for manifest in ["Package.swift", "Fuzz/Package.swift"] {
            for line in try Repository.lines(manifest) {
                guard let call = line.firstRange(of: ".package(url: \"") else { continue }
                let texts = line[call.lowerBound...].split(separator: "\"")
                #expect(texts.count > 3 && texts[2] == ", .upToNextMinor(from: ", "\(manifest): \(line)")
                series[texts[1], default: []].insert(texts[3])
            }
        }
        #expect(series.count > 5)
        for (package, versions) in series { #expect(versions.count == 1, "\(package)") }
    }

    @Test("The table itself has no circle")
    func noCircle() {
        var rest = Self.allowed
        while let leaf = rest.first(where: { $0.value.isDisjoint(with: rest.keys) }) { rest[leaf.key] = nil }
        #expect(rest.isEmpty)
    }

    @Test("Every module of Swift has tests beside it, in a folder of its name")
    func tests() {
        // The test kit has its tests in FileSystemTests, which hold it to what POSIX does; StoredBodies in ObjectDataStoreTests, where
        // the ids are names of files.
        let untested: Set = [
            "CChecksum", "CConsolePages", "CJemalloc", "CRocksDB", "CRocksDBLogger", "FileSystemTestKit", "StoredBodies",
            "rustfs-admin",
            "rustfs-metadata", "rustfs-simulate",
        ]
        let folders = Set(Repository.files(in: ["Tests"], extensions: ["swift"]).map { $0.split(separator: "/")[1] })
        for module in Repository.modules where !untested.contains(module) {
            #expect(folders.contains("\(module)Tests"), "\(module)")
        }
    }
}
