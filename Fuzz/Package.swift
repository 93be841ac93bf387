// swift-tools-version: 6.2
import PackageDescription

// Fuzz targets for what reads bytes from disks and networks. A package of its own, because everything in it is compiled with libFuzzer's
// instrumentation (`swift build --sanitize=fuzzer`): the modules are links to the sources of the package above, in the larger modules
// only to those that decoders need, so that little else has to be compiled.
// `script/fuzz` builds and runs it.
let package = Package(
    name: "fuzz",
    dependencies: [.package(url: "https://github.com/apple/swift-nio", .upToNextMinor(from: "2.101.2"))],
    targets: [
        .systemLibrary(name: "CLibXML2", providers: [.apt(["libxml2-dev"])]),
        .systemLibrary(name: "CNGHTTP2", providers: [.apt(["libnghttp2-dev"])]),
        .target(name: "AccessPolicy", dependencies: ["TextFormats"]),
        .target(name: "Addresses", dependencies: [.product(name: "NIOCore", package: "swift-nio")]),
        .target(name: "Crypto"),
        .target(name: "CCryptoBoringSSL", dependencies: ["Crypto"]),
        .target(name: "CChecksum"),
        .target(name: "CInflate", linkerSettings: [.linkedLibrary("z")]),
        .target(name: "CInputTime"),
        .target(name: "BodyCore"),
        .target(name: "Engines"),
        .target(name: "Logging"),
        .target(name: "SavedFiles"),
        .target(name: "Checksum", dependencies: ["CChecksum"]),
        .target(name: "Fairness", dependencies: ["RequestLog", .product(name: "NIOCore", package: "swift-nio")]),
        .target(name: "FileAccess"),
        .target(name: "FileAccessTestKit", dependencies: ["FileAccess"]),
        .target(name: "GRPCServer", dependencies: ["CNGHTTP2", .product(name: "NIOCore", package: "swift-nio")]),
        .target(name: "IAM", dependencies: ["AccessPolicy", "TextFormats"]),
        .target(name: "Raft"),
        .target(name: "RaftStorage", dependencies: ["Checksum", "FileAccess", "Raft"]),
        .target(name: "RequestLog", dependencies: [.product(name: "NIOCore", package: "swift-nio")]),
        .target(name: "KeyValueStore"),
        .target(name: "BodyIdentity", dependencies: ["Checksum"]),
        .target(name: "TextFormats"),
        .target(name: "ObjectDataStore", dependencies: ["Checksum", "FileAccess", "BodyIdentity"]),
        .target(
            name: "MetadataState",
            dependencies: [
                "KeyValueStore", "BodyIdentity", "Checksum", "Crypto", .product(name: "NIOCore", package: "swift-nio"),
            ],
            swiftSettings: [.enableExperimentalFeature("Lifetimes")]),
        .target(
            name: "Backup",
            dependencies: ["Checksum", "FileAccess", "KeyValueStore", "MetadataState", "ObjectDataStore", "BodyIdentity"]),
        .target(
            name: "ReplicaCore",
            dependencies: ["Checksum", "KeyValueStore", "MetadataState", "Raft", "BodyIdentity", "TextFormats"]),
        .target(name: "PromotionCore", dependencies: ["MetadataState", "Raft", "ReplicaCore"]),
        .target(name: "PeerTransport", dependencies: ["Checksum", .product(name: "NIOCore", package: "swift-nio")]),
        .target(
            name: "HTTP1Server",
            dependencies: [
                "TextFormats", .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
            ]),
        .target(
            name: "Authorization",
            dependencies: [
                "AccessPolicy", "Crypto", "Fairness", "IAM", "MetadataState", "TextFormats",
                .product(name: "NIOCore", package: "swift-nio"),
            ]),
        .target(
            name: "SharedOperations",
            dependencies: [
                "Authorization", "Checksum", "Crypto", "MetadataState", "TextFormats",
                .product(name: "NIOCore", package: "swift-nio"),
            ]),
        .target(
            name: "S3API",
            dependencies: [
                "AccessPolicy", "Authorization", "Checksum", "Crypto", "Fairness", "HTTP1Server", "IAM", "MetadataState",
                "SharedOperations", "TextFormats", "CCryptoBoringSSL",
                .product(name: "NIOCore", package: "swift-nio"), .product(name: "NIOHTTP1", package: "swift-nio"),
            ]),
        .target(
            name: "S3Requests", dependencies: ["Engines", "TextFormats", .product(name: "NIOHTTP1", package: "swift-nio")]),
        .target(
            name: "Migration",
            dependencies: [
                "Crypto", "MetadataState", "S3API", "S3Requests", "SharedOperations", "TextFormats",
                .product(name: "NIOHTTP1", package: "swift-nio"),
            ]),
        .target(name: "AdminDocuments"),
        .executableTarget(name: "fuzz-admin-request", dependencies: ["Addresses", "AdminDocuments"]),
        .executableTarget(
            name: "fuzz-grpc-messages", dependencies: ["GRPCServer", .product(name: "NIOCore", package: "swift-nio")]),
        .executableTarget(name: "fuzz-http2", dependencies: ["GRPCServer", .product(name: "NIOCore", package: "swift-nio")]),
        .executableTarget(name: "fuzz-iam", dependencies: ["AccessPolicy", "IAM"]),
        .executableTarget(name: "fuzz-log-reader", dependencies: ["FileAccess", "FileAccessTestKit", "Raft", "RaftStorage"]),
        .executableTarget(name: "fuzz-policy", dependencies: ["AccessPolicy"]),
        .executableTarget(name: "fuzz-record", dependencies: ["Raft", "RaftStorage"]),
        .executableTarget(name: "fuzz-configuration-change", dependencies: ["Raft"]),
        .executableTarget(
            name: "fuzz-peer-message",
            dependencies: [
                "BodyCore", "BodyIdentity", "ObjectDataStore", "PromotionCore", "ReplicaCore",
                .product(name: "NIOCore", package: "swift-nio"),
            ]),
        .executableTarget(name: "fuzz-state", dependencies: ["BodyIdentity", "MetadataState"]),
        .executableTarget(
            name: "fuzz-node-file",
            dependencies: [
                "BodyIdentity", "Checksum", "FileAccess", "FileAccessTestKit", "KeyValueStore", "Logging", "MetadataState",
                "ObjectDataStore", "PromotionCore", "Raft", "ReplicaCore", .product(name: "NIOCore", package: "swift-nio"),
            ]),
        .executableTarget(
            name: "fuzz-text",
            dependencies: [
                "Addresses", "Authorization", "Checksum", "Crypto", "IAM", "MetadataState", "ReplicaCore",
                "S3API", "TextFormats", .product(name: "NIOCore", package: "swift-nio"),
            ]),
        .executableTarget(name: "fuzz-command", dependencies: ["Raft", "ReplicaCore"]),
        .executableTarget(name: "fuzz-replication-record", dependencies: ["ReplicaCore"]),
        .executableTarget(
            name: "fuzz-backup-file",
            dependencies: [
                "Backup", "Checksum", "FileAccess", "FileAccessTestKit", "MetadataState", "ObjectDataStore", "BodyIdentity",
            ]),
        .executableTarget(
            name: "fuzz-peer-frames", dependencies: ["PeerTransport", .product(name: "NIOCore", package: "swift-nio")]),
        .executableTarget(
            name: "fuzz-s3-request",
            dependencies: [
                "Authorization", "SharedOperations", "Crypto", "HTTP1Server", "MetadataState", "S3API", "TextFormats",
                .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOEmbedded", package: "swift-nio"), .product(name: "NIOHTTP1", package: "swift-nio"),
            ]),
        .executableTarget(
            name: "fuzz-aws-chunked", dependencies: ["Authorization", "S3API", .product(name: "NIOCore", package: "swift-nio")]),
        .executableTarget(
            name: "fuzz-form", dependencies: ["Authorization", "S3API", .product(name: "NIOCore", package: "swift-nio")]),
        .executableTarget(
            name: "fuzz-ranges",
            dependencies: [
                "SharedOperations", "MetadataState", "S3API", "TextFormats", .product(name: "NIOHTTP1", package: "swift-nio"),
            ]),
        .executableTarget(
            name: "fuzz-migration-source",
            dependencies: [
                "Authorization", "CInflate", "Checksum", "Crypto", "MetadataState", "Migration", "S3API", "S3Requests",
                "SavedFiles", "SharedOperations", "TextFormats", .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOHTTP1", package: "swift-nio"),
            ]),
        .executableTarget(
            name: "fuzz-xml",
            dependencies: ["Authorization", "CLibXML2", "MetadataState", "S3API", "SharedOperations", "TextFormats"],
            swiftSettings: [.unsafeFlags(["-Xcc", "-I/usr/include/libxml2"])]),
        .executableTarget(
            name: "fuzz-peer-session",
            dependencies: [
                "MetadataState", "PeerTransport", "Raft", "ReplicaCore", .product(name: "NIOCore", package: "swift-nio"),
            ]),
    ],
    swiftLanguageModes: [.v6]
)

for target in package.targets where target.type == .executable {
    target.dependencies.append("CInputTime")
    target.linkerSettings = [.unsafeFlags(["-Xlinker", "--wrap=LLVMFuzzerTestOneInput"])]
}

for target in package.targets where target.type != .system && !["CChecksum", "CInflate", "CInputTime"].contains(target.name) {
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
}
