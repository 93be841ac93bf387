// swift-tools-version: 6.2
import Foundation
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
        // Only for the tests of `GRPCServer`, as an independent client.
        .package(url: "https://github.com/apple/swift-nio-http2", .upToNextMinor(from: "1.46.0")),
        .package(url: "https://github.com/apple/swift-nio-ssl", .upToNextMinor(from: "2.37.6")),
        .package(url: "https://github.com/apple/swift-protobuf", .upToNextMinor(from: "1.39.0"), traits: []),
        .package(url: "https://github.com/jpsim/Yams", .upToNextMinor(from: "6.2.2")),
        .package(url: "https://github.com/swift-server/async-http-client", .upToNextMinor(from: "1.37.0")),
        .package(url: "https://github.com/swift-server/swift-service-lifecycle", .upToNextMinor(from: "2.13.0")),
    ],
    targets: [
        // The folders of Sources are the layers of ARCHITECTURE.md, from the bottom up. The benchmarks are in this package, and not in
        // their own, so that they share its build.
        .plugin(name: "CommitStamp", capability: .buildTool(), exclude: ["stamp.sh"]),

        module("Sources/Base/AccessLog", ["Addresses", "RequestLog", "SavedFiles", "WebRequests", "NIOCore", "NIOHTTP1"]),
        module("Sources/Base/AESGCM", ["Crypto", "NIOCore"]),
        module("Sources/Base/AlignedBuffers", ["NIOCore"]),
        module("Sources/Base/Addresses", ["NIOCore"]),
        module("Sources/Base/CChecksum"),
        .systemLibrary(name: "CMemoryFile", path: "Sources/Base/CMemoryFile"),
        module("Sources/Base/Checksum", ["CChecksum"]),
        module("Sources/Base/ConnectionFailures", ["NIOCore", "NIOPosix"]),
        module("Sources/Base/Fairness", ["RequestLog", "NIOCore"]),
        module("Sources/Base/FileAccess"),
        module("Sources/Base/NameLookup", ["NIOCore", "NIOPosix"]),
        module("Sources/Base/RequestLog", ["Telemetry", "TextFormats", "Logging", "NIOCore"]),
        module("Sources/Base/SavedFiles", ["CMemoryFile", "TextFormats", "NIOSSL"]),
        module("Sources/Base/ServerSettings", ["Addresses", "SavedFiles", "TextFormats", "Yams"]),
        module("Sources/Base/TLSCertificates", ["SavedFiles", "TextFormats", "Logging", "NIOSSL"]),
        module("Sources/Base/Telemetry", ["TextFormats", "CoreMetrics", "Logging"]),
        module("Sources/Base/TextFormats"),
        module(
            "Sources/Base/WebRequests",
            [
                "Addresses", "ConnectionFailures", "NameLookup", "SavedFiles", "AsyncHTTPClient", "NIOCore", "NIOHTTP1",
                "NIOPosix", "NIOSSL",
            ]),

        module("Sources/Storage/BodyIdentity", ["Checksum"]),
        .systemLibrary(name: "CRocksDB", path: "Sources/Storage/CRocksDB", providers: [.apt(["librocksdb-dev"])]),
        module("Sources/Storage/CRocksDBExtensions", ["CChecksum"]),
        module("Sources/Storage/KeyValueStore", ["CRocksDB", "CRocksDBExtensions"]),
        module("Sources/Storage/Maintenance", ["BodyIdentity", "Checksum", "KeyValueStore", "MetadataState"]),
        module("Sources/Storage/MetadataState", ["BodyIdentity", "Checksum", "KeyValueStore", "Crypto", "NIOCore"]),
        module(
            "Sources/Storage/ObjectDataStore",
            ["AlignedBuffers", "BodyIdentity", "Checksum", "FileAccess", "Logging", "NIOCore", "NIOPosix"]),

        module("Sources/Consensus/BodyCore", ["BodyIdentity", "MetadataState", "Raft", "ReplicaCore"]),
        module(
            "Sources/Consensus/PeerTransport",
            [
                "AESGCM", "Addresses", "AlignedBuffers", "Checksum", "ConnectionFailures", "NameLookup", "TLSCertificates",
                "Telemetry", "Crypto",
                "Logging",
                "NIOCore", "NIOEmbedded", "NIOPosix", "NIOSSL",
            ]),
        module("Sources/Consensus/PromotionCore", ["BodyIdentity", "KeyValueStore", "MetadataState", "Raft", "ReplicaCore"]),
        module("Sources/Consensus/Raft"),
        module("Sources/Consensus/RaftStorage", ["Checksum", "FileAccess", "Raft"]),
        module(
            "Sources/Consensus/ReplicaCore",
            ["BodyIdentity", "Checksum", "KeyValueStore", "MetadataState", "Raft", "TextFormats"]),

        module(
            "Sources/Engine/Backup",
            [
                "BodyIdentity", "Checksum", "Engines", "FileAccess", "KeyValueStore", "Maintenance", "MetadataState",
                "ObjectDataStore", "TextFormats", "Logging", "NIOCore", "NIOPosix",
            ]),
        module(
            "Sources/Engine/BodyReplication",
            [
                "BodyCore", "BodyIdentity", "Engines", "KeyValueStore", "MetadataState", "ObjectDataStore", "PeerTransport",
                "Raft", "ReplicaCore", "RequestLog", "Logging", "NIOCore", "NIOPosix",
            ]),
        module("Sources/Engine/Encryption", ["AESGCM", "BodyIdentity", "Engines", "MetadataState", "Crypto", "NIOCore"]),
        module(
            "Sources/Engine/Engines",
            [
                "BodyIdentity", "Checksum", "Fairness", "FileAccess", "KeyValueStore", "Maintenance", "MetadataState",
                "ObjectDataStore", "RequestLog", "Logging", "Metrics", "NIOCore", "NIOPosix",
            ]),
        module(
            "Sources/Engine/Replication",
            [
                "Backup", "BodyCore", "BodyIdentity", "BodyReplication", "Checksum", "Engines", "FileAccess", "KeyValueStore",
                "MetadataState", "ObjectDataStore", "PeerTransport", "PromotionCore", "Raft", "RaftStorage", "ReplicaCore",
                "RequestLog", "TextFormats", "Crypto", "Logging", "Metrics", "NIOCore", "NIOPosix",
            ]),
        module(
            "Sources/Engine/RustFSMetadata",
            [
                "Addresses", "Backup", "BodyReplication", "Checksum", "ConnectionFailures", "Engines", "FileAccess",
                "KeyValueStore", "MetadataState", "PeerTransport", "PromotionCore", "Raft", "ReplicaCore", "Replication",
                "S3Requests", "SavedFiles", "TLSCertificates", "TextFormats", "WebRequests", "Crypto", "Logging", "NIOCore",
                "NIOPosix",
            ]),
        module(
            "Sources/Engine/S3Requests",
            [
                "Addresses", "Checksum", "Engines", "MetadataState", "SavedFiles", "TextFormats", "WebRequests", "Crypto",
                "NIOCore", "NIOHTTP1", "NIOPosix",
            ]),

        module("Sources/Access/AccessPolicy", ["TextFormats"]),
        module(
            "Sources/Access/Authorization",
            [
                "AccessPolicy", "Addresses", "Engines", "Fairness", "IAM", "MetadataState", "RequestLog", "Telemetry",
                "TextFormats",
                "Crypto", "Logging", "NIOCore",
            ]),
        module("Sources/Access/IAM", ["AccessPolicy", "TextFormats"]),
        module(
            "Sources/Access/KeyManagement",
            [
                "Addresses", "Authorization", "ConnectionFailures", "Encryption", "Engines", "IAM", "KeyValueStore",
                "Maintenance", "MetadataState", "RequestLog", "ServerSettings", "TextFormats", "WebRequests", "Crypto",
                "CryptoExtras", "Logging", "NIOCore", "NIOHTTP1", "NIOPosix",
            ]),
        module("Sources/Access/OpenID", ["Addresses", "TextFormats", "WebRequests", "Crypto", "CryptoExtras", "Logging"]),

        module(
            "Sources/Interfaces/AdminAPI",
            [
                "Addresses", "AdminDocuments", "Authorization", "Backup", "BodyReplication", "Encryption", "Engines",
                "Extraction", "Fairness", "FileAccess", "HTTP1Server", "IAM", "KeyManagement", "KeyValueStore", "MetadataState",
                "Mirroring",
                "PromotionCore", "Raft", "ReplicaCore", "Replication", "RequestLog", "S3API", "ServerSettings",
                "SharedOperations",
                "TLSCertificates", "Telemetry", "TextFormats", "Crypto", "Logging", "NIOCore", "NIOHTTP1", "NIOPosix",
            ]),
        module("Sources/Interfaces/AdminDocuments"),
        module("Sources/Interfaces/CConsolePages"),
        module("Sources/Interfaces/CInflate"),
        .systemLibrary(name: "CNGHTTP2", path: "Sources/Interfaces/CNGHTTP2", providers: [.apt(["libnghttp2-dev"])]),
        module("Sources/Interfaces/Doctor", ["AdminDocuments"]),
        module("Sources/Interfaces/FeedDelivery", ["Checksum", "Engines", "MetadataState", "Crypto"]),
        module(
            "Sources/Interfaces/Extraction",
            [
                "AccessPolicy", "AdminDocuments", "Authorization", "Backup", "BodyIdentity", "Checksum", "Encryption",
                "Engines", "FileAccess", "KeyManagement", "KeyValueStore", "MetadataState", "Migration", "SharedOperations",
                "TextFormats", "Crypto", "NIOCore", "NIOPosix",
            ]),
        module(
            "Sources/Interfaces/GRPCAPI",
            [
                "AccessPolicy", "Authorization", "Checksum", "Encryption", "Engines", "Fairness", "GRPCServer", "HTTP1Server",
                "MetadataState", "RequestLog", "SharedOperations", "Telemetry", "TextFormats", "Crypto", "Logging", "Metrics",
                "NIOCore",
                "SwiftProtobuf",
            ]),
        module(
            "Sources/Interfaces/GRPCServer",
            [
                "CNGHTTP2", "Fairness", "HTTP1Server", "RequestLog", "TextFormats", "Logging", "NIOCore", "NIOSSL",
                "SwiftProtobuf",
            ]),
        module(
            "Sources/Interfaces/HTTP1Server",
            [
                "Addresses", "Fairness", "RequestLog", "TLSCertificates", "TextFormats", "Logging", "NIOCore", "NIOHTTP1",
                "NIOPosix", "NIOSSL",
            ]),
        module(
            "Sources/Interfaces/Migration",
            [
                "Authorization", "BodyIdentity", "Encryption", "Engines", "HTTP1Server", "MetadataState", "RequestLog", "S3API",
                "S3Requests", "SharedOperations", "TextFormats", "Crypto", "Logging", "NIOCore", "NIOHTTP1",
            ]),
        module(
            "Sources/Interfaces/MigrationCopy",
            [
                "Authorization", "CInflate", "Checksum", "IAM", "MetadataState", "Migration", "S3API", "S3Requests",
                "SavedFiles", "SharedOperations", "TextFormats", "Crypto", "NIOCore", "NIOHTTP1",
            ]),
        module(
            "Sources/Interfaces/Mirroring",
            [
                "Encryption", "Engines", "FeedDelivery", "MetadataState", "Migration", "S3Requests", "TextFormats",
                "Crypto",
                "Logging", "NIOCore", "NIOHTTP1",
            ]),
        module(
            "Sources/Interfaces/Notifications",
            [
                "Addresses", "Authorization", "Checksum", "Engines", "FeedDelivery", "IAM", "MetadataState", "S3API",
                "SharedOperations",
                "TextFormats", "WebRequests", "Crypto", "Logging",
            ]),
        module(
            "Sources/Interfaces/S3API",
            [
                "AccessPolicy", "Addresses", "Authorization", "BodyIdentity", "Checksum", "Encryption", "Engines", "Fairness",
                "HTTP1Server",
                "IAM", "MetadataState", "RequestLog", "SharedOperations", "Telemetry", "TextFormats", "Crypto", "Logging",
                "Metrics",
                "NIOCore", "NIOHTTP1",
            ]),
        module(
            "Sources/Interfaces/SharedOperations",
            [
                "AccessPolicy", "Authorization", "BodyIdentity", "Checksum", "Encryption", "Engines", "Fairness",
                "MetadataState", "RequestLog", "TextFormats", "Crypto", "NIOCore", "NIOPosix",
            ]),
        module(
            "Sources/Interfaces/WebConsole",
            [
                "AccessPolicy", "Addresses", "AdminAPI", "AdminDocuments", "Authorization", "CConsolePages", "Checksum",
                "Engines", "HTTP1Server", "IAM", "MetadataState", "OpenID", "RequestLog", "S3API", "S3Requests",
                "SharedOperations", "Telemetry",
                "TextFormats", "Crypto", "Logging", "NIOCore", "NIOHTTP1",
            ]),

        module("Sources/Programs/CDispatchGuard"),
        .systemLibrary(name: "CJemalloc", path: "Sources/Programs/CJemalloc", providers: [.apt(["libjemalloc-dev"])]),
        module("Sources/Programs/ProgramMain", ["Addresses", "KeyValueStore", "ArgumentParser"]),
        module(
            "Sources/Programs/SnapshotLocations",
            [
                "Addresses", "Backup", "ConnectionFailures", "Engines", "FileAccess", "KeyManagement", "KeyValueStore",
                "MetadataState", "S3Requests", "ServerSettings", "Telemetry", "TextFormats", "ArgumentParser", "Crypto",
                "NIOCore",
            ]),
        program(
            "Sources/Programs/rustfs-admin",
            [
                "AccessPolicy", "Addresses", "AdminDocuments", "Authorization", "Backup", "ConnectionFailures", "Doctor",
                "Engines", "Extraction", "MetadataState", "Migration", "SharedOperations",
                "MigrationCopy", "ProgramMain", "S3Requests", "SavedFiles",
                "SnapshotLocations", "Telemetry", "TextFormats", "WebRequests", "ArgumentParser", "NIOCore", "NIOHTTP1",
                "NIOSSL",
            ]),
        program(
            "Sources/Programs/rustfs-metadata",
            [
                "AccessLog", "AccessPolicy", "Addresses", "AdminAPI", "AdminDocuments", "Authorization", "Backup", "BodyCore",
                "BodyReplication", "CJemalloc", "Encryption", "Engines", "Fairness", "FeedDelivery", "FileAccess", "GRPCAPI",
                "GRPCServer",
                "HTTP1Server", "IAM", "KeyManagement", "KeyValueStore", "MetadataState", "Migration", "Mirroring",
                "Notifications", "OpenID",
                "PeerTransport", "ProgramMain", "Raft", "ReplicaCore", "Replication", "RequestLog", "RustFSMetadata", "S3API",
                "S3Requests", "SavedFiles",
                "ServerSettings", "SharedOperations", "SnapshotLocations", "TLSCertificates", "Telemetry", "TextFormats",
                "WebConsole",
                "ArgumentParser", "Logging",
                "Metrics", "NIOCore", "NIOHTTP1", "NIOPosix", "NIOSSL", "UnixSignals",
            ]),
        program("Sources/Programs/rustfs-simulate", ["SimulationKit", "ArgumentParser"]),

        module("Sources/Testing/FileAccessTestKit", ["FileAccess"]),
        module("Sources/Testing/InMemoryStorage", ["KeyValueStore"]),
        module(
            "Sources/Testing/SimulationKit",
            [
                "BodyCore", "BodyIdentity", "BodyReplication", "Checksum", "Fairness", "FileAccess", "FileAccessTestKit",
                "InMemoryStorage", "KeyValueStore", "Maintenance", "MetadataState", "PromotionCore", "Raft", "RaftStorage",
                "ReplicaCore", "Crypto", "NIOCore",
            ]),

        program("Benchmarks/http-baseline", ["ArgumentParser", "NIOCore", "NIOHTTP1", "NIOPosix"]),
        program("Benchmarks/library-calls", ["RustFSMetadata", "ArgumentParser", "Logging"]),
        program("Benchmarks/raft-core", ["Raft", "ArgumentParser"]),
        program("Benchmarks/raft-log", ["FileAccess", "Raft", "RaftStorage", "ArgumentParser"]),
        program("Benchmarks/s3-load", ["ArgumentParser", "Crypto", "NIOCore", "NIOPosix", "NIOSSL"]),

        module("Tests/KeyValueStoreTestKit", ["KeyValueStore", "RandomTestKit"]),
        module("Tests/LogTestKit", ["Logging"]),
        module("Tests/RandomTestKit"),
        module(
            "Tests/ReplicaTestKit", ["InMemoryStorage", "KeyValueStore", "MetadataState", "Raft", "ReplicaCore", "NIOCore"]),
        module("Tests/ServerTestKit", ["NIOCore", "NIOHTTP1", "NIOPosix"]),

        tests("Tests/AccessLogTests", ["AccessLog", "RequestLog"]),
        tests("Tests/AccessPolicyTests", ["AccessPolicy", "RandomTestKit"]),
        tests("Tests/AddressesTests", ["Addresses", "NIOCore"]),
        tests(
            "Tests/AdminAPITests",
            [
                "AdminAPI", "AdminDocuments", "HTTP1Server", "LogTestKit", "MetadataState", "Raft", "ReplicaCore",
                "RequestLog", "Telemetry", "Logging", "Metrics", "NIOCore", "NIOHTTP1", "NIOPosix", "Yams",
            ]),
        tests("Tests/AdminDocumentsTests", ["AdminDocuments"]),
        tests("Tests/AlignedBuffersTests", ["AlignedBuffers", "NIOCore"]),
        tests("Tests/AuthorizationTests", ["AccessPolicy", "Authorization", "Fairness", "MetadataState"]),
        tests(
            "Tests/BackupTests",
            [
                "Backup", "BodyIdentity", "Checksum", "Engines", "FileAccess", "FileAccessTestKit", "KeyValueStore",
                "MetadataState", "ObjectDataStore", "Raft", "RaftStorage", "ReplicaCore", "Replication", "Logging", "NIOCore",
            ]),
        tests("Tests/BodyCoreTests", ["BodyCore", "BodyIdentity", "MetadataState", "Raft", "ReplicaCore"]),
        tests(
            "Tests/BodyReplicationTests",
            [
                "BodyCore", "BodyIdentity", "BodyReplication", "Engines", "FileAccess", "FileAccessTestKit", "MetadataState",
                "ObjectDataStore", "PeerTransport", "Raft", "ReplicaCore", "Logging", "NIOCore", "NIOPosix",
            ]),
        tests("Tests/ChecksumTests", ["Checksum", "RandomTestKit", "Crypto"]),
        tests("Tests/ConnectionFailuresTests", ["ConnectionFailures", "NIOCore"]),
        tests("Tests/DoctorTests", ["AdminDocuments", "Doctor"]),
        tests("Tests/EncryptionTests", ["BodyIdentity", "Encryption", "Engines", "MetadataState", "Crypto", "NIOCore"]),
        tests(
            "Tests/EnginesTests",
            [
                "BodyIdentity", "Checksum", "Engines", "Fairness", "FileAccess", "FileAccessTestKit", "KeyValueStore",
                "LogTestKit", "Maintenance", "MetadataState", "ObjectDataStore", "RandomTestKit", "Crypto", "Logging",
                "NIOCore", "NIOPosix",
            ]),
        tests("Tests/ExtractionTests", ["Authorization", "Extraction", "MetadataState"]),
        tests("Tests/FairnessTests", ["Fairness", "NIOCore", "NIOPosix"]),
        tests("Tests/FeedDeliveryTests", ["FeedDelivery", "MetadataState"]),
        tests("Tests/FileAccessTests", ["FileAccess", "FileAccessTestKit"]),
        tests(
            "Tests/GRPCAPITests",
            [
                "Authorization", "Engines", "GRPCAPI", "GRPCServer", "MetadataState", "NIOCore", "SharedOperations",
                "RandomTestKit", "SwiftProtobuf",
            ]),
        tests(
            "Tests/GRPCServerTests",
            [
                "GRPCServer", "HTTP1Server", "RequestLog", "ServerTestKit", "Logging", "NIOCore", "NIOHPACK", "NIOHTTP2",
                "NIOPosix",
                "NIOSSL", "SwiftProtobuf",
            ]),
        tests(
            "Tests/HTTP1ServerTests",
            [
                "Addresses", "Fairness", "HTTP1Server", "RequestLog", "ServerTestKit", "TLSCertificates", "Logging", "NIOCore",
                "NIOEmbedded", "NIOHTTP1", "NIOPosix", "NIOSSL",
            ]),
        tests("Tests/IAMTests", ["AccessPolicy", "IAM"]),
        tests(
            "Tests/KeyManagementTests",
            ["Authorization", "Encryption", "KeyManagement", "MetadataState", "ServerSettings", "Crypto", "Logging"]),
        tests("Tests/KeyValueStoreTests", ["InMemoryStorage", "KeyValueStore", "KeyValueStoreTestKit"]),
        tests(
            "Tests/MaintenanceTests",
            ["BodyIdentity", "InMemoryStorage", "KeyValueStore", "Maintenance", "MetadataState", "RandomTestKit", "NIOCore"]),
        tests(
            "Tests/MetadataStateTests",
            [
                "BodyIdentity", "Checksum", "InMemoryStorage", "KeyValueStore", "Maintenance", "MetadataState", "RandomTestKit",
                "Crypto", "NIOCore",
            ]),
        tests("Tests/MigrationCopyTests", ["AccessPolicy", "MetadataState", "Migration", "MigrationCopy", "TextFormats"]),
        tests("Tests/MigrationTests", ["MetadataState", "Migration", "S3Requests", "TextFormats", "NIOHTTP1"]),
        tests("Tests/NameLookupTests", ["NameLookup", "NIOCore", "NIOPosix"]),
        tests("Tests/MirroringTests", ["FeedDelivery", "MetadataState", "Mirroring"]),
        tests(
            "Tests/NotificationsTests",
            ["Engines", "FeedDelivery", "MetadataState", "Notifications", "S3API", "TextFormats", "Logging", "NIOCore"]),
        tests(
            "Tests/ObjectDataStoreTests",
            [
                "BodyIdentity", "Checksum", "FileAccess", "FileAccessTestKit", "ObjectDataStore", "RandomTestKit", "Logging",
                "NIOCore", "NIOPosix",
            ]),
        tests(
            "Tests/OpenIDTests",
            ["Addresses", "OpenID", "Crypto", "CryptoExtras", "Logging", "NIOCore", "NIOHTTP1", "NIOPosix"]),
        tests(
            "Tests/PeerTransportTests",
            [
                "Addresses", "LogTestKit", "PeerTransport", "RandomTestKit", "Crypto", "Logging", "NIOCore", "NIOEmbedded",
                "NIOPosix", "NIOSSL",
            ]),
        tests("Tests/ProgramMainTests", ["KeyValueStore", "ProgramMain", "ArgumentParser"]),
        tests(
            "Tests/PromotionCoreTests",
            ["InMemoryStorage", "KeyValueStore", "MetadataState", "PromotionCore", "Raft", "ReplicaCore", "ReplicaTestKit"]),
        tests(
            "Tests/RaftStorageTests", ["Checksum", "FileAccess", "FileAccessTestKit", "Raft", "RaftStorage", "RandomTestKit"]),
        tests("Tests/RaftTests", ["Raft"]),
        tests(
            "Tests/ReplicaCoreTests",
            [
                "BodyIdentity", "InMemoryStorage", "KeyValueStore", "MetadataState", "PromotionCore", "Raft", "RandomTestKit",
                "ReplicaCore", "ReplicaTestKit", "NIOCore",
            ]),
        tests(
            "Tests/ReplicationTests",
            [
                "Backup", "BodyCore", "BodyIdentity", "BodyReplication", "Checksum", "Engines", "FileAccess",
                "FileAccessTestKit",
                "KeyValueStore", "LogTestKit", "MetadataState", "PeerTransport", "PromotionCore", "Raft", "RaftStorage",
                "ReplicaCore", "ReplicaTestKit", "Replication", "Logging", "NIOCore", "NIOPosix",
            ]),
        tests("Tests/RequestLogTests", ["LogTestKit", "RequestLog", "Logging", "NIOCore"]),
        tests(
            "Tests/RustFSMetadataTests",
            ["Engines", "MetadataState", "RustFSMetadata", "ServerTestKit", "Logging", "NIOCore", "NIOHTTP1"]),
        tests(
            "Tests/S3APITests",
            [
                "Authorization", "BodyIdentity", "Checksum", "Engines", "FileAccess", "FileAccessTestKit", "HTTP1Server",
                "LogTestKit", "MetadataState", "ObjectDataStore", "RandomTestKit", "RequestLog", "S3API", "SharedOperations",
                "Telemetry",
                "TextFormats", "Crypto", "Logging", "NIOCore", "NIOHTTP1", "NIOPosix",
            ]),
        tests(
            "Tests/S3RequestsTests",
            ["Addresses", "Engines", "MetadataState", "S3Requests", "ServerTestKit", "NIOCore", "NIOHTTP1"]),
        tests("Tests/SavedFilesTests", ["SavedFiles", "NIOSSL"]),
        tests("Tests/ServerSettingsTests", ["Addresses", "ServerSettings"]),
        tests(
            "Tests/SharedOperationsTests",
            ["Authorization", "MetadataState", "RandomTestKit", "SharedOperations", "Crypto", "NIOCore", "NIOPosix"]),
        tests("Tests/SimulationKitTests", ["Raft", "SimulationKit"]),
        tests("Tests/TLSCertificatesTests", ["LogTestKit", "ServerTestKit", "TLSCertificates", "Logging"]),
        tests("Tests/SnapshotLocationsTests", ["Addresses", "SnapshotLocations"]),
        tests("Tests/TelemetryTests", ["Telemetry", "Logging", "Metrics"]),
        tests("Tests/TextFormatsTests", ["RandomTestKit", "TextFormats"]),
        tests("Tests/TidyTests"),
        tests("Tests/WebConsoleTests", ["AdminAPI", "S3API", "Telemetry", "WebConsole", "Metrics", "NIOCore"]),
        tests(
            "Tests/WebRequestsTests",
            ["Addresses", "ConnectionFailures", "NameLookup", "WebRequests", "NIOCore", "NIOHTTP1", "NIOPosix"]),
    ],
    swiftLanguageModes: [.v6],
    cxxLanguageStandard: .cxx20
)

/// The modules that we use of each package.
func products() -> [String: [String]] {
    [
        "Yams": ["Yams"],
        "async-http-client": ["AsyncHTTPClient"],
        "swift-argument-parser": ["ArgumentParser"],
        "swift-crypto": ["Crypto", "CryptoExtras"],
        "swift-log": ["Logging"],
        "swift-metrics": ["CoreMetrics", "Metrics"],
        "swift-nio": ["NIOConcurrencyHelpers", "NIOCore", "NIOEmbedded", "NIOHTTP1", "NIOPosix", "NIOTLS"],
        "swift-nio-http2": ["NIOHPACK", "NIOHTTP2"],
        "swift-nio-ssl": ["NIOSSL"],
        "swift-protobuf": ["SwiftProtobuf"],
        "swift-service-lifecycle": ["UnixSignals"],
    ]
}

func name(_ path: String) -> String { String(path.split(separator: "/").last ?? "") }

func dependencies(_ imports: [String]) -> [Target.Dependency] {
    imports.map { module in
        products().first { $0.value.contains(module) }.map { .product(name: module, package: $0.key) } ?? .byName(name: module)
    }
}

func module(_ path: String, _ imports: [String] = []) -> Target {
    .target(name: name(path), dependencies: dependencies(imports), path: path)
}

func program(_ path: String, _ imports: [String]) -> Target {
    .executableTarget(name: name(path), dependencies: dependencies(imports), path: path)
}

func tests(_ path: String, _ imports: [String] = []) -> Target {
    .testTarget(name: name(path), dependencies: dependencies(imports), path: path)
}

for target in package.targets {
    if target.name == "CConsolePages" { target.exclude = ["pages"] }
    if target.name == "CDispatchGuard" { target.linkerSettings = [.unsafeFlags(["-Xlinker", "--wrap=open"])] }
    if target.name == "CInflate" { target.linkerSettings = [.linkedLibrary("z")] }
    if target.name == "SimulationKitTests" { target.exclude = ["Tables", "Transcripts"] }
}

// Only CRocksDBExtensions reads RocksDB's headers, so a change of the prefix recompiles that target and relinks (docs/reference/build.md).
for target in package.targets where target.name == "CRocksDBExtensions" {
    let prefix = Context.environment["RUSTFS_ROCKSDB_PREFIX"] ?? ""
    let root = prefix.isEmpty ? "/usr" : prefix
    let folders = ["lib", "lib64", "lib/x86_64-linux-gnu", "lib/aarch64-linux-gnu"].map { "\(root)/\($0)" }
    let folder = folders.first { FileManager.default.fileExists(atPath: "\($0)/librocksdb.a") }
    // A static library does not list what it needs, and RocksDB's build uses liburing wherever it finds it.
    let archive =
        folder.flatMap { try? Data(contentsOf: URL(filePath: "\($0)/librocksdb.a"), options: .alwaysMapped) } ?? Data()
    let usesURing = archive.range(of: Data("io_uring_queue_init".utf8)) != nil
    target.linkerSettings = usesURing ? [.linkedLibrary("uring")] : []
    if root == "/usr" { continue }
    // Otherwise the system's headers or library would silently take the place of what is missing.
    guard prefix.hasPrefix("/"), let folder, FileManager.default.fileExists(atPath: "\(prefix)/include/rocksdb/c.h") else {
        print("error: RUSTFS_ROCKSDB_PREFIX must be an absolute path with include/rocksdb and lib/librocksdb.a: \(prefix)")
        exit(1)
    }
    target.cxxSettings = [.unsafeFlags(["-I", "\(prefix)/include"])]
    target.linkerSettings?.append(.unsafeFlags(["-L", folder, "-Xlinker", "-rpath=\(folder)"]))
}

// Both programs know their commit, and have the standard library inside: calls into it cost less, and they run where no toolchain is.
for target in package.targets where ["rustfs-metadata", "rustfs-admin"].contains(target.name) {
    target.plugins = ["CommitStamp"]
    target.dependencies.append("CDispatchGuard")
    target.linkerSettings = [
        .unsafeFlags([
            "-static-stdlib", "-lCoreFoundation", "-l_FoundationCShims", "-l_FoundationCollections", "-l_FoundationICU",
        ])
    ]
}

// The server is linked so that script/bolt can lay out its code (docs/decisions/0022-code-layout.md).
for target in package.targets where target.name == "rustfs-metadata" {
    target.exclude = ["profile.yaml.gz"]
    target.linkerSettings?.append(
        .unsafeFlags(["-use-ld=lld", "-ld-path=\(Context.packageDirectory)/script/link"], .when(configuration: .release)))
}

// One loop, so that no target can differ: Swift 6 mode, the upcoming features, and warnings as errors.
for target in package.targets
where ![.system, .plugin].contains(target.type)
    && !["CChecksum", "CConsolePages", "CDispatchGuard", "CInflate", "CRocksDBExtensions"].contains(target.name)
{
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
    if target.name == "MetadataState" { target.swiftSettings?.append(.enableExperimentalFeature("Lifetimes")) }
    // Marks do not get through the macros of Swift Testing. Tests run with the library's checks on instead (script/sanitize).
    if target.type != .test { target.swiftSettings?.append(.strictMemorySafety()) }
    // Optimizing most tests would take longer than it saves, and the code that they test is optimized anyway. These process many bytes.
    let optimized = ["KeyValueStoreTests", "ObjectDataStoreTests", "RaftStorageTests"]
    // No S3 or gRPC request runs their code. They must stay out of the library, whose users cannot take unsafe flags.
    let isCold = ["AdminDocuments", "Doctor", "ServerSettings"].contains(target.name)
    if isCold || target.type == .test && !optimized.contains(target.name) {
        // Without the second flag, another compiler process would check all declarations again to write the module's interface.
        target.swiftSettings?.append(.unsafeFlags(["-Onone", "-no-emit-module-separately-wmo"]))
    }
}

// `script/examples --quick` runs these without a second build of the library. They get only the settings and access that a user has.
for name in ["cluster", "photos"] {
    package.targets.append(
        .executableTarget(
            name: "example-\(name)", dependencies: ["RustFSMetadata"], path: "Examples/Sources/\(name)", packageAccess: false))
}

// SwiftPM links all tests into one program. The scripts set this variable to build only some targets and their dependencies.
if let names = Context.environment["RUSTFS_ONLY_TARGETS"] {
    var needed: Set<String> = []
    var pending = names.split(separator: " ").map(String.init)
    while let next = pending.popLast() {
        guard needed.insert(next).inserted, let target = package.targets.first(where: { $0.name == next }) else { continue }
        for case .byNameItem(let name, _) in target.dependencies { pending.append(name) }
    }
    package.targets.removeAll { !needed.contains($0.name) }
    package.products.removeAll()
}
