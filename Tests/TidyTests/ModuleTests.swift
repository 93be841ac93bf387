import Testing

/// The map in ARCHITECTURE.md as rules. The build checks the imports against Package.swift; these tests check what it cannot.
@Suite("Modules know only what lies below them")
struct ModuleTests {
    /// From the bottom up. Only the simulator's program imports `Testing`.
    static let layers = ["Base", "Storage", "Consensus", "Engine", "Access", "Interfaces", "Testing", "Programs"]

    /// The modules that decide and do not act, with all that each may import besides the others.
    static let cores: [String: Set<String>] = [
        "AccessPolicy": [],
        "BodyCore": ["BodyIdentity"],
        "Doctor": ["AdminDocuments"],
        // `PolicyCache` has a lock.
        "IAM": ["Synchronization"],
        "Maintenance": ["BodyIdentity", "Checksum", "KeyValueStore"],
        // Hashes, `ByteBuffer`, `memcmp`, and a lock around a cache.
        "MetadataState": ["BodyIdentity", "Checksum", "Crypto", "Glibc", "KeyValueStore", "NIOCore", "Synchronization"],
        "PromotionCore": ["BodyIdentity", "KeyValueStore"],
        "Raft": [],
        "ReplicaCore": ["BodyIdentity", "Checksum", "KeyValueStore"],
        "TextFormats": [],
    ]

    private func imports(of module: String) throws -> Set<String> {
        var found: Set<String> = []
        for file in Repository.sources(of: module) {
            for line in try Repository.lines(file) where !line.isComment {
                let words = line.split(separator: " ")
                guard let position = words.firstIndex(of: "import"), position <= 2, let name = words.last else { continue }
                found.insert(String(name.split(separator: ".")[0]))
            }
        }
        return found
    }

    @Test("Every module lies in a layer, and has a target and a place in ARCHITECTURE.md")
    func everyModule() throws {
        let manifest = try Repository.text("Package.swift")
        let architecture = try Repository.text("ARCHITECTURE.md")
        for (module, layer) in Repository.layers {
            #expect(Self.layers.contains(layer), "\(module)")
            #expect(manifest.contains("\"Sources/\(layer)/\(module)\""), "\(module)")
            #expect(architecture.contains("`\(module)`"), "\(module)")
        }
    }

    @Test("No module imports a higher layer, and only the simulator imports the test kits")
    func importsPointDown() throws {
        for (module, layer) in Repository.layers {
            let reachable = Self.layers.prefix { $0 != layer } + [layer]
            for name in try imports(of: module) {
                guard let other = Repository.layers[name] else { continue }
                #expect(reachable.contains(other), "\(module) imports \(name)")
                #expect(other != "Testing" || layer == other || module == "rustfs-simulate", "\(module) imports \(name)")
            }
        }
    }

    @Test("Authorization knows no HTTP, and gRPC does not go through S3")
    func siblings() throws {
        #expect(try imports(of: "Authorization").contains("AccessPolicy"))
        #expect(try !imports(of: "Authorization").contains { $0.contains("HTTP") })
        #expect(try imports(of: "GRPCAPI").isDisjoint(with: ["S3API", "NIOHTTP1"]))
    }

    /// The build keeps the engines, files and sockets of this package away from them. It cannot refuse what comes with the toolchain.
    @Test("The cores have no files, sockets, clocks, threads or chance", arguments: cores.keys.sorted())
    func purity(module: String) throws {
        #expect(try imports(of: module).subtracting(Self.cores.keys).isSubset(of: Self.cores[module] ?? []))
        // These two are specialized for RocksDB's snapshots and transactions, but only use those that they are given.
        let given = ["Maintenance", "MetadataState"].contains(module) ? /RocksDB(?:Snapshot|Transaction)\b/ : /^$/
        let acting =
            /\b(await|Task|ContinuousClock|SuspendingClock|SystemRandomNumberGenerator|RocksDB\w*)\b|\.(random|randomElement|shuffled)\(/
        for file in Repository.sources(of: module) {
            for line in try Repository.lines(file) where !line.isComment {
                #expect(!line.replacing(given, with: "").contains(acting), "\(file): \(line)")
            }
        }
    }

    @Test("No other module has a top-level type with the name of a public one")
    func publicNames() throws {
        func types(in files: [String], _ access: Set<Substring>) throws -> Set<Substring> {
            let kinds: Set<Substring> = ["actor", "class", "enum", "protocol", "struct", "typealias"]
            let lines = try files.flatMap(Repository.lines).filter { $0.first?.isLetter == true }
            return Set(
                lines.compactMap { line in
                    let words = line.split { !$0.isLetter && !$0.isNumber }
                    guard let kind = words.firstIndex(where: kinds.contains), access.isSubset(of: words) else { return nil }
                    return words.dropFirst(kind + 1).first
                })
        }
        let library = Repository.sources(of: "RustFSMetadata")
        let offered = try types(in: library, ["public"])
        #expect(offered.contains("MetadataEngine"))
        #expect(try types(in: Repository.sources.filter { !library.contains($0) }, []).intersection(offered) == [])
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

    @Test("Every module of Swift has tests beside it, in a folder of its name")
    func tests() {
        // The test kit has its tests in FileAccessTests, which hold it to what POSIX does; BodyIdentity in ObjectDataStoreTests, where
        // the ids are names of files; InMemoryStorage in KeyValueStoreTests, where it must behave like RocksDB; AESGCM
        // in EncryptionTests and PeerTransportTests, with the formats that they serve.
        let untested: Set = [
            "CChecksum", "CConsolePages", "CDispatchGuard", "CInflate", "CJemalloc", "CMemoryFile", "CNGHTTP2", "CRocksDB",
            "CRocksDBExtensions",
            "AESGCM", "FileAccessTestKit", "BodyIdentity", "InMemoryStorage", "rustfs-admin",
            "rustfs-metadata", "rustfs-simulate",
        ]
        let folders = Set(Repository.files(in: ["Tests"], extensions: ["swift"]).map { $0.split(separator: "/")[1] })
        for module in Repository.modules where !untested.contains(module) {
            #expect(folders.contains("\(module)Tests"), "\(module)")
        }
    }
}
