// swift-tools-version: 6.2
import PackageDescription

let package = Package(
    name: "rustfs-metadata",
    products: [
        .library(name: "RustFSMetadata", targets: ["RustFSMetadata"]),
        .executable(name: "rustfs-metadata", targets: ["rustfs-metadata"]),
        .executable(name: "rustfs-admin", targets: ["rustfs-admin"]),
    ],
    dependencies: [
        .package(url: "https://github.com/apple/swift-argument-parser", .upToNextMinor(from: "1.8.2")),
        .package(url: "https://github.com/apple/swift-crypto", .upToNextMinor(from: "4.5.2")),
        .package(url: "https://github.com/apple/swift-log", .upToNextMinor(from: "1.16.2")),
        .package(url: "https://github.com/apple/swift-metrics", .upToNextMinor(from: "2.13.0")),
        .package(url: "https://github.com/apple/swift-nio", .upToNextMinor(from: "2.101.2")),
        .package(url: "https://github.com/apple/swift-nio-extras", .upToNextMinor(from: "1.35.2")),
        .package(url: "https://github.com/apple/swift-nio-http2", .upToNextMinor(from: "1.46.0")),
        .package(url: "https://github.com/apple/swift-nio-ssl", .upToNextMinor(from: "2.37.6")),
        .package(url: "https://github.com/apple/swift-protobuf", .upToNextMinor(from: "1.39.0"), traits: []),
        .package(url: "https://github.com/jpsim/Yams", .upToNextMinor(from: "6.2.2")),
        .package(url: "https://github.com/swift-server/async-http-client", .upToNextMinor(from: "1.37.0")),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", .upToNextMinor(from: "2.13.0")),
    ],
    targets: [
        // Ground floor: each is one sentence, none knows the protocol of S3 or the replicas.
        .target(name: "AccessPolicy", dependencies: ["TextFormats"]),
        .target(name: "Addresses", dependencies: [nioCore]),
        .target(name: "CChecksum"),
        .target(name: "CConsolePages", exclude: ["pages"]),
        .systemLibrary(name: "CJemalloc", providers: [.apt(["libjemalloc-dev"])]),
        .systemLibrary(name: "CRocksDB", providers: [.apt(["librocksdb-dev"])]),
        .target(name: "CRocksDBLogger"),
        .target(name: "Checksum", dependencies: ["CChecksum"]),
        .target(name: "ConnectionFailures", dependencies: [nioCore, .product(name: "NIOPosix", package: "swift-nio")]),
        .target(name: "FileSystem"),
        .target(name: "IAM", dependencies: ["AccessPolicy"]),
        .target(name: "NameLookup", dependencies: [nioCore, .product(name: "NIOPosix", package: "swift-nio")]),
        .target(
            name: "OpenID",
            dependencies: [
                "Addresses", "TextFormats", "WebRequests",
                .product(name: "Crypto", package: "swift-crypto"),
                .product(name: "CryptoExtras", package: "swift-crypto"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .target(name: "Raft"),
        .target(name: "SavedFiles", dependencies: ["TextFormats", .product(name: "NIOSSL", package: "swift-nio-ssl")]),
        .target(name: "StoredBodies", dependencies: ["Checksum"]),
        .target(
            name: "Telemetry",
            dependencies: [
                .product(name: "Metrics", package: "swift-metrics"),
                .product(name: "CoreMetrics", package: "swift-metrics"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .target(name: "TextFormats"),
        .target(
            name: "WebRequests",
            dependencies: [
                "Addresses", "ConnectionFailures", "NameLookup", "SavedFiles", nioCore,
                .product(name: "AsyncHTTPClient", package: "async-http-client"),
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
            ]
        ),
        .target(
            name: "ServerSettings",
            dependencies: ["Addresses", "SavedFiles", "TextFormats", .product(name: "Yams", package: "Yams")]),
        .target(
            name: "HTTPServer",
            dependencies: [
                "Addresses", "SavedFiles", nioCore,
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
                .product(name: "NIOExtras", package: "swift-nio-extras"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .target(
            name: "GRPCServer",
            dependencies: [
                "HTTPServer", nioCore,
                .product(name: "NIOHPACK", package: "swift-nio-http2"),
                .product(name: "NIOHTTP2", package: "swift-nio-http2"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "SwiftProtobuf", package: "swift-protobuf"),
            ]
        ),

        // Layer 1: storage backends.
        .target(name: "KeyValueStore", dependencies: ["CRocksDB", "CRocksDBLogger"]),
        .target(
            name: "ObjectDataStore",
            dependencies: [
                "Checksum", "FileSystem", "StoredBodies", nioCore, .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .target(name: "RaftStorage", dependencies: ["Checksum", "FileSystem", "Raft"]),

        // Layer 2: the metadata engine.
        .target(
            name: "Metadata",
            dependencies: [
                "Checksum", "FileSystem", "KeyValueStore", "ObjectDataStore", "StoredBodies", nioCore,
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "Crypto", package: "swift-crypto"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "Metrics", package: "swift-metrics"),
            ]
        ),

        // Snapshots of the engine's state as files.
        .target(
            name: "Backup",
            dependencies: [
                "Checksum", "FileSystem", "KeyValueStore", "Metadata", "ObjectDataStore", "StoredBodies", nioCore,
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),

        // Layer 3: replication. The core decides, and uses nothing that acts.
        .target(name: "ReplicaCore", dependencies: ["Checksum", "KeyValueStore", "Metadata", "Raft", "StoredBodies"]),
        .target(
            name: "PeerTransport",
            dependencies: [
                "Addresses", "Checksum", "ConnectionFailures", "NameLookup", "SavedFiles", "Telemetry", nioCore,
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
                .product(name: "Crypto", package: "swift-crypto"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .target(
            name: "BodyReplication",
            dependencies: [
                "KeyValueStore", "Metadata", "ObjectDataStore", "PeerTransport", "Raft", "ReplicaCore", "StoredBodies",
                nioCore, .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .target(
            name: "Replication",
            dependencies: [
                "Backup", "BodyReplication", "Checksum", "FileSystem", "KeyValueStore", "Metadata", "ObjectDataStore",
                "PeerTransport", "Raft", "RaftStorage", "ReplicaCore", "StoredBodies",
                nioCore, .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "Metrics", package: "swift-metrics"),
            ]
        ),

        // The engines as a library: what other packages import, and what the server opens them with.
        .target(
            name: "RustFSMetadata",
            dependencies: [
                "Addresses", "Backup", "BodyReplication", "Checksum", "FileSystem", "KeyValueStore", "Metadata",
                "PeerTransport",
                "Raft", "ReplicaCore", "Replication", "TextFormats", nioCore,
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "Crypto", package: "swift-crypto"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),

        // The proof: clusters in one thread and virtual time, on disks that fail on command.
        .target(name: "FileSystemTestKit", dependencies: ["FileSystem"]),
        .target(
            name: "SimulationKit",
            dependencies: [
                "BodyReplication", "Checksum", "FileSystem", "FileSystemTestKit", "KeyValueStore", "Metadata", "Raft",
                "RaftStorage", "ReplicaCore", "StoredBodies",
                nioCore, .product(name: "Crypto", package: "swift-crypto"),
            ]
        ),
        .executableTarget(
            name: "rustfs-simulate",
            dependencies: ["SimulationKit", .product(name: "ArgumentParser", package: "swift-argument-parser")]
        ),

        // Layer 4: what clients speak.
        .target(
            name: "S3API",
            dependencies: [
                "AccessPolicy", "Addresses", "Checksum", "HTTPServer", "IAM", "Metadata", "StoredBodies", "Telemetry",
                "TextFormats", nioCore,
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "Crypto", package: "swift-crypto"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "Metrics", package: "swift-metrics"),
            ]
        ),
        .target(
            name: "MetadataAPI",
            dependencies: [
                "GRPCServer", "HTTPServer", "Metadata", "S3API", nioCore,
                .product(name: "NIOHPACK", package: "swift-nio-http2"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "Crypto", package: "swift-crypto"),
                .product(name: "SwiftProtobuf", package: "swift-protobuf"),
            ]
        ),
        .target(
            name: "Migration",
            dependencies: [
                "Addresses", "Metadata", "S3API", "StoredBodies", "WebRequests", nioCore,
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "Crypto", package: "swift-crypto"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .target(
            name: "Notifications",
            dependencies: [
                "Addresses", "Metadata", "S3API", "WebRequests", .product(name: "Crypto", package: "swift-crypto"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .target(name: "AdminDocuments"),
        .target(
            name: "AdminAPI",
            dependencies: [
                "Addresses", "AdminDocuments", "HTTPServer", "IAM", "Metadata", "Raft", "ReplicaCore", "Telemetry", nioCore,
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .target(
            name: "WebConsole",
            dependencies: [
                "AccessPolicy", "Addresses", "AdminAPI", "AdminDocuments", "CConsolePages", "HTTPServer", "IAM", "Metadata",
                "OpenID", "S3API", "Telemetry", "TextFormats", nioCore,
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "Crypto", package: "swift-crypto"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .plugin(name: "CommitStamp", capability: .buildTool(), exclude: ["stamp.sh"]),
        .executableTarget(
            name: "rustfs-admin",
            dependencies: [
                "Addresses", "AdminDocuments", "Backup", "ConnectionFailures", "Migration", "SavedFiles", "TextFormats",
                "WebRequests", nioCore,
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ]
        ),
        .executableTarget(
            name: "rustfs-metadata",
            dependencies: [
                "AccessPolicy", "Addresses", "AdminAPI", "AdminDocuments", "Backup", "BodyReplication", "CJemalloc",
                "ServerSettings", "FileSystem", "GRPCServer", "HTTPServer", "IAM", "KeyValueStore", "Metadata", "MetadataAPI",
                "Migration", "Notifications", "OpenID", "SavedFiles",
                "PeerTransport", "Raft", "ReplicaCore", "Replication", "RustFSMetadata", "S3API", "Telemetry", "WebConsole",
                nioCore,
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "Metrics", package: "swift-metrics"),
                .product(name: "ServiceLifecycle", package: "swift-service-lifecycle"),
                .product(name: "UnixSignals", package: "swift-service-lifecycle"),
            ]
        ),

        // Load generators and what they are compared with; here, and not in a package of their own, so that they share the build.
        .executableTarget(
            name: "http-baseline",
            dependencies: [
                nioCore, .product(name: "NIOPosix", package: "swift-nio"), .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ],
            path: "Benchmarks/http-baseline"
        ),
        .executableTarget(
            name: "http-constant",
            dependencies: [
                "HTTPServer", nioCore, .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"), .product(name: "Logging", package: "swift-log"),
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ],
            path: "Benchmarks/http-constant"
        ),
        .executableTarget(
            name: "raft-log",
            dependencies: [
                "FileSystem", "Raft", "RaftStorage", .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ],
            path: "Benchmarks/raft-log"
        ),
        .executableTarget(
            name: "s3-load",
            dependencies: [
                nioCore, .product(name: "NIOPosix", package: "swift-nio"), .product(name: "Crypto", package: "swift-crypto"),
                .product(name: "ArgumentParser", package: "swift-argument-parser"),
            ],
            path: "Benchmarks/s3-load"
        ),
        .executableTarget(
            name: "raft-core",
            dependencies: ["Raft", .product(name: "ArgumentParser", package: "swift-argument-parser")],
            path: "Benchmarks/raft-core"
        ),

        // Suites that several targets share.
        .target(
            name: "LogTestKit", dependencies: [.product(name: "Logging", package: "swift-log")], path: "Tests/LogTestKit"),
        .target(name: "RandomTestKit", path: "Tests/RandomTestKit"),
        .target(name: "ServerTestKit", path: "Tests/ServerTestKit"),
        .target(
            name: "KeyValueStoreTestKit", dependencies: ["KeyValueStore", "RandomTestKit"], path: "Tests/KeyValueStoreTestKit"),
        .target(
            name: "ReplicaTestKit", dependencies: ["KeyValueStore", "Metadata", "Raft", "ReplicaCore", nioCore],
            path: "Tests/ReplicaTestKit"),

        .testTarget(name: "AccessPolicyTests", dependencies: ["AccessPolicy", "RandomTestKit"]),
        .testTarget(name: "AddressesTests", dependencies: ["Addresses", nioCore]),
        .testTarget(name: "ChecksumTests", dependencies: ["Checksum"]),
        .testTarget(name: "ConnectionFailuresTests", dependencies: ["ConnectionFailures", nioCore]),
        .testTarget(name: "FileSystemTests", dependencies: ["FileSystem", "FileSystemTestKit"]),
        .testTarget(name: "IAMTests", dependencies: ["AccessPolicy", "IAM"]),
        .testTarget(
            name: "NameLookupTests", dependencies: ["NameLookup", nioCore, .product(name: "NIOPosix", package: "swift-nio")]),
        .testTarget(
            name: "OpenIDTests",
            dependencies: [
                "Addresses", "OpenID", nioCore,
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "Crypto", package: "swift-crypto"),
                .product(name: "CryptoExtras", package: "swift-crypto"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .testTarget(name: "RaftTests", dependencies: ["Raft"]),
        .testTarget(
            name: "RaftStorageTests",
            dependencies: ["Checksum", "FileSystem", "FileSystemTestKit", "Raft", "RaftStorage", "RandomTestKit"]),
        .testTarget(name: "SimulationKitTests", dependencies: ["Raft", "SimulationKit"], exclude: ["Tables", "Transcripts"]),
        .testTarget(
            name: "ReplicaCoreTests",
            dependencies: [
                "KeyValueStore", "Metadata", "Raft", "RandomTestKit", "ReplicaCore", "ReplicaTestKit", "StoredBodies", nioCore,
            ]),
        .testTarget(name: "BodyReplicationTests", dependencies: ["BodyReplication", "ReplicaCore", "StoredBodies", nioCore]),
        .testTarget(
            name: "ReplicationTests",
            dependencies: [
                "Backup", "BodyReplication", "Checksum", "FileSystem", "FileSystemTestKit", "KeyValueStore", "LogTestKit",
                "Metadata", "PeerTransport", "Raft", "RaftStorage", "ReplicaCore", "ReplicaTestKit", "Replication",
                "StoredBodies", nioCore,
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .testTarget(
            name: "BackupTests",
            dependencies: [
                "Backup", "Checksum", "FileSystem", "FileSystemTestKit", "KeyValueStore", "Metadata", "ObjectDataStore", "Raft",
                "RaftStorage", "ReplicaCore", "Replication", "StoredBodies", nioCore,
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .testTarget(name: "RustFSMetadataTests", dependencies: ["RustFSMetadata"]),
        .testTarget(name: "KeyValueStoreTests", dependencies: ["KeyValueStore", "KeyValueStoreTestKit"]),
        .testTarget(
            name: "ObjectDataStoreTests",
            dependencies: [
                "Checksum", "FileSystem", "FileSystemTestKit", "ObjectDataStore", "RandomTestKit", "StoredBodies", nioCore,
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .testTarget(
            name: "MetadataTests",
            dependencies: [
                "Checksum", "FileSystem", "KeyValueStore", "LogTestKit", "Metadata", "RandomTestKit", "StoredBodies",
                nioCore,
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "Crypto", package: "swift-crypto"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .testTarget(
            name: "HTTPServerTests",
            dependencies: [
                "Addresses", "HTTPServer", "ServerTestKit", nioCore,
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
                .product(name: "NIOEmbedded", package: "swift-nio"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .testTarget(
            name: "PeerTransportTests",
            dependencies: [
                "Addresses", "LogTestKit", "PeerTransport", nioCore,
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOEmbedded", package: "swift-nio"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .testTarget(
            name: "S3APITests",
            dependencies: [
                "Checksum", "FileSystem", "HTTPServer", "KeyValueStore", "LogTestKit", "Metadata", "RandomTestKit", "S3API",
                "StoredBodies", "Telemetry", nioCore,
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "Crypto", package: "swift-crypto"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .testTarget(
            name: "NotificationsTests",
            dependencies: [
                "Addresses", "Metadata", "Notifications", "S3API", nioCore, .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .testTarget(
            name: "MigrationTests",
            dependencies: ["AccessPolicy", "Metadata", "Migration", "S3API", .product(name: "NIOHTTP1", package: "swift-nio")]),
        .testTarget(
            name: "WebRequestsTests",
            dependencies: [
                "Addresses", "ConnectionFailures", "NameLookup", "WebRequests", nioCore,
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
            ]
        ),
        .testTarget(
            name: "SavedFilesTests", dependencies: ["SavedFiles", .product(name: "NIOSSL", package: "swift-nio-ssl")]),
        .testTarget(name: "ServerSettingsTests", dependencies: ["Addresses", "ServerSettings"]),
        .testTarget(
            name: "TelemetryTests",
            dependencies: [
                "Telemetry", .product(name: "Metrics", package: "swift-metrics"),
                .product(name: "Logging", package: "swift-log"),
            ]
        ),
        .testTarget(name: "TextFormatsTests", dependencies: ["TextFormats"]),
        .testTarget(
            name: "AdminAPITests",
            dependencies: [
                "AdminAPI", "AdminDocuments", "HTTPServer", "LogTestKit", "Metadata", "Raft", "ReplicaCore", "Telemetry",
                nioCore,
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "Metrics", package: "swift-metrics"),
                .product(name: "Yams", package: "Yams"),
            ]
        ),
        .testTarget(
            name: "GRPCServerTests",
            dependencies: [
                "GRPCServer", "HTTPServer", "ServerTestKit", nioCore,
                .product(name: "NIOPosix", package: "swift-nio"),
                .product(name: "NIOHPACK", package: "swift-nio-http2"),
                .product(name: "NIOHTTP2", package: "swift-nio-http2"),
                .product(name: "NIOSSL", package: "swift-nio-ssl"),
                .product(name: "Logging", package: "swift-log"),
                .product(name: "SwiftProtobuf", package: "swift-protobuf"),
            ]
        ),
        .testTarget(
            name: "MetadataAPITests",
            dependencies: [
                "GRPCServer", "Metadata", "MetadataAPI", "S3API", .product(name: "SwiftProtobuf", package: "swift-protobuf"),
            ]
        ),
        .testTarget(name: "AdminDocumentsTests", dependencies: ["AdminDocuments"]),
        .testTarget(
            name: "WebConsoleTests",
            dependencies: [
                "S3API", "Telemetry", "WebConsole", .product(name: "Metrics", package: "swift-metrics"),
            ]),
        .testTarget(name: "TidyTests", dependencies: []),
    ],
    swiftLanguageModes: [.v6],
    cxxLanguageStandard: .cxx17
)

var nioCore: Target.Dependency { .product(name: "NIOCore", package: "swift-nio") }

// Both programs know their commit, and have the standard library inside: calls into it cost less, and they run where no toolchain is.
for target in package.targets where ["rustfs-metadata", "rustfs-admin"].contains(target.name) {
    target.plugins = ["CommitStamp"]
    target.linkerSettings = [
        .unsafeFlags([
            "-static-stdlib", "-lCoreFoundation", "-l_FoundationCShims", "-l_FoundationCollections", "-l_FoundationICU",
        ])
    ]
}

// The server's code is laid out by a profile (docs/decisions/0022-code-layout.md).
for target in package.targets where target.name == "rustfs-metadata" {
    target.exclude = ["profile.yaml.gz"]
    target.linkerSettings?.append(
        .unsafeFlags(["-use-ld=lld", "-ld-path=\(Context.packageDirectory)/script/link"], .when(configuration: .release)))
}

// One loop, so that no target can differ: Swift 6 mode, the upcoming features, and warnings as errors.
for target in package.targets
where ![.system, .plugin].contains(target.type) && !["CChecksum", "CConsolePages", "CRocksDBLogger"].contains(target.name) {
    target.swiftSettings =
        (target.swiftSettings ?? []) + [
            .enableUpcomingFeature("ExistentialAny"),
            .enableUpcomingFeature("InternalImportsByDefault"),
            .enableUpcomingFeature("MemberImportVisibility"),
            .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
            .enableUpcomingFeature("InferIsolatedConformances"),
            .enableUpcomingFeature("ImmutableWeakCaptures"),
            .treatAllWarnings(as: .error),
        ]
    // Its decoder holds a span, and a page lends its keys as spans.
    if target.name == "Metadata" { target.swiftSettings?.append(.enableExperimentalFeature("Lifetimes")) }
    // Marks do not get through the macros of Swift Testing. Tests run with the library's checks on instead (script/sanitize).
    if target.type != .test { target.swiftSettings?.append(.strictMemorySafety()) }
    // To optimize tests takes most of their compiler's time, and what they test is optimized. These compare it with models, and compute a lot.
    let models = ["KeyValueStoreTests", "MetadataTests", "ObjectDataStoreTests", "RaftStorageTests", "RaftTests"]
    if target.type == .test, !models.contains(target.name) { target.swiftSettings?.append(.unsafeFlags(["-Onone"])) }
}
