// swift-tools-version: 6.2
import PackageDescription

// This package uses the library the way yours would: by URL and version, next to other server-side packages. script/examples creates
// the repository below from your checkout. In your own package, use the URL that you cloned rustfs-metadata from.
let checkout = Context.packageDirectory.split(separator: "/").dropLast().joined(separator: "/")
let library = Target.Dependency.product(name: "RustFSMetadata", package: "rustfs-metadata")

let package = Package(
    name: "examples",
    dependencies: [
        .package(url: "file:///\(checkout)/.build/examples/rustfs-metadata.git", from: "1.0.0"),
        .package(url: "https://github.com/hummingbird-project/hummingbird", .upToNextMinor(from: "2.28.1")),
        .package(url: "https://github.com/swift-server/async-http-client", .upToNextMinor(from: "1.37.0")),
    ],
    targets: [
        .executableTarget(name: "cluster", dependencies: [library]),
        .executableTarget(
            name: "notes",
            dependencies: [
                library, .product(name: "AsyncHTTPClient", package: "async-http-client"),
                .product(name: "Hummingbird", package: "hummingbird"),
            ]),
        .executableTarget(name: "photos", dependencies: [library]),
    ]
)
