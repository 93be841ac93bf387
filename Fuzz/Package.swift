// swift-tools-version: 6.2
import PackageDescription

// Fuzz targets for what reads bytes from disks and networks. A package of its own, because everything in it is compiled with libFuzzer's
// instrumentation (`swift build --sanitize=fuzzer`): the modules are links to the sources of the package above, of `Backup`,
// `GRPCServer`, `HTTPServer`, `KeyValueStore`, `Metadata`, `ObjectDataStore`, `PeerTransport`, `ReplicaCore` and `S3API` only to those that decoders need,
// so that little else has to be compiled. `script/fuzz` builds and runs it.
let package = Package(
    name: "fuzz",
    dependencies: [.package(url: "https://github.com/apple/swift-nio", .upToNextMinor(from: "2.101.2"))],
    targets: [
        .systemLibrary(name: "CLibXML2", providers: [.apt(["libxml2-dev"])]),
        .target(name: "AccessPolicy", dependencies: ["TextFormats"]),
        .target(name: "Addresses", dependencies: [.product(name: "NIOCore", package: "swift-nio")]),
        .target(name: "Crypto"),
        .target(name: "CChecksum"),
        .target(name: "CInputTime"),
        .target(name: "Checksum", dependencies: ["CChecksum"]),
        .target(name: "FileSystem"),
        .target(name: "FileSystemTestKit", dependencies: ["FileSystem"]),
        .target(name: "GRPCServer", dependencies: [.product(name: "NIOCore", package: "swift-nio")]),
        .target(name: "IAM", dependencies: ["AccessPolicy"]),
        .target(name: "Raft"),
        .target(name: "RaftStorage", dependencies: ["Checksum", "FileSystem", "Raft"]),
        .target(name: "KeyValueStore"),
        .target(name: "StoredBodies", dependencies: ["Checksum"]),
        .target(name: "TextFormats"),
        .target(name: "ObjectDataStore", dependencies: ["Checksum", "FileSystem", "StoredBodies"]),
        .target(
            name: "Metadata",
            dependencies: ["KeyValueStore", "StoredBodies", .product(name: "NIOCore", package: "swift-nio")],
            swiftSettings: [.enableExperimentalFeature("Lifetimes")]),
        .target(
            name: "Backup",
            dependencies: ["Checksum", "FileSystem", "KeyValueStore", "Metadata", "ObjectDataStore", "StoredBodies"]),
        .target(name: "ReplicaCore", dependencies: ["Checksum", "KeyValueStore", "Metadata", "Raft", "StoredBodies"]),
        .target(name: "PeerTransport", dependencies: ["Checksum", .product(name: "NIOCore", package: "swift-nio")]),
        .target(
            name: "HTTPServer",
            dependencies: [.product(name: "NIOCore", package: "swift-nio"), .product(name: "NIOHTTP1", package: "swift-nio")]),
        .target(
            name: "S3API",
            dependencies: [
                "AccessPolicy", "Checksum", "Crypto", "HTTPServer", "IAM", "Metadata", "TextFormats",
                .product(name: "NIOCore", package: "swift-nio"), .product(name: "NIOHTTP1", package: "swift-nio"),
            ]),
        .target(name: "AdminDocuments"),
        .executableTarget(name: "fuzz-admin-request", dependencies: ["Addresses", "AdminDocuments"]),
        .executableTarget(
            name: "fuzz-grpc-messages", dependencies: ["GRPCServer", .product(name: "NIOCore", package: "swift-nio")]),
        .executableTarget(name: "fuzz-iam", dependencies: ["AccessPolicy", "IAM"]),
        .executableTarget(name: "fuzz-log-reader", dependencies: ["FileSystem", "FileSystemTestKit", "Raft", "RaftStorage"]),
        .executableTarget(name: "fuzz-policy", dependencies: ["AccessPolicy"]),
        .executableTarget(name: "fuzz-record", dependencies: ["Raft", "RaftStorage"]),
        .executableTarget(name: "fuzz-configuration-change", dependencies: ["Raft"]),
        .executableTarget(name: "fuzz-peer-message", dependencies: ["ReplicaCore"]),
        .executableTarget(name: "fuzz-command", dependencies: ["Raft", "ReplicaCore"]),
        .executableTarget(name: "fuzz-replication-record", dependencies: ["ReplicaCore"]),
        .executableTarget(
            name: "fuzz-backup-file",
            dependencies: [
                "Backup", "Checksum", "FileSystem", "FileSystemTestKit", "Metadata", "ObjectDataStore", "StoredBodies",
            ]),
        .executableTarget(
            name: "fuzz-peer-frames", dependencies: ["PeerTransport", .product(name: "NIOCore", package: "swift-nio")]),
        .executableTarget(
            name: "fuzz-s3-request",
            dependencies: [
                "Crypto", "HTTPServer", "Metadata", "S3API", .product(name: "NIOCore", package: "swift-nio"),
                .product(name: "NIOEmbedded", package: "swift-nio"), .product(name: "NIOHTTP1", package: "swift-nio"),
            ]),
        .executableTarget(name: "fuzz-aws-chunked", dependencies: ["S3API", .product(name: "NIOCore", package: "swift-nio")]),
        .executableTarget(name: "fuzz-form", dependencies: ["S3API", .product(name: "NIOCore", package: "swift-nio")]),
        .executableTarget(
            name: "fuzz-ranges", dependencies: ["Metadata", "S3API", .product(name: "NIOHTTP1", package: "swift-nio")]),
        .executableTarget(
            name: "fuzz-migration-source",
            dependencies: ["Crypto", "Metadata", "S3API", .product(name: "NIOHTTP1", package: "swift-nio")]),
        .executableTarget(
            name: "fuzz-xml", dependencies: ["CLibXML2", "S3API"],
            swiftSettings: [.unsafeFlags(["-Xcc", "-I/usr/include/libxml2"])]),
        .executableTarget(
            name: "fuzz-peer-session",
            dependencies: ["PeerTransport", "Raft", "ReplicaCore", .product(name: "NIOCore", package: "swift-nio")]),
    ],
    swiftLanguageModes: [.v6]
)

for target in package.targets where target.type == .executable {
    target.dependencies.append("CInputTime")
    target.linkerSettings = [.unsafeFlags(["-Xlinker", "--wrap=LLVMFuzzerTestOneInput"])]
}

for target in package.targets where target.type != .system && !["CChecksum", "CInputTime"].contains(target.name) {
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
