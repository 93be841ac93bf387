import Addresses
import TextFormats

// The keys, section by section: each call names one, with its type, range and default.

extension ServerConfiguration {
    init(reading root: ConfigurationSection, reader: ConfigurationReader) {
        let data = root.value(
            "data_dir", .path, default: DefaultDataDirectory.choose(root), documentedDefault: DefaultDataDirectory.relative,
            environment: "RUSTFS_DATA_DIR", flag: "--data")
        let directory = data.value
        let s3 = root.section("s3") { S3Keys(reading: $0) }
        let admin = root.section("admin") { AdminKeys(reading: $0) }
        let console = root.section("console") { ConsoleKeys(reading: $0) }
        var advertising = GRPC.Advertising.automatic
        let grpc = root.section("grpc") { section in
            let address = section.value(
                "address", .optionalListenAddress, default: NetworkAddress(host: "127.0.0.1", port: 9200),
                environment: "RUSTFS_GRPC_ADDRESS", flag: "--grpc-address")
            advertising =
                section.value(
                    "advertise_address", .advertising, default: GRPC.Advertising.automatic,
                    environment: "RUSTFS_GRPC_ADVERTISE_ADDRESS"
                ).value
            return address
        }
        let tls = root.section("tls") { section in
            (
                certificate: section.optional("certificate_file", .path, environment: "RUSTFS_TLS_CERTIFICATE_FILE"),
                privateKey: section.optional("private_key_file", .path, environment: "RUSTFS_TLS_PRIVATE_KEY_FILE")
            )
        }
        let encryption = root.section("encryption") { Encryption(reading: $0, reader) }
        let lifecycle = root.section("lifecycle") { Lifecycle(reading: $0, reader) }
        let log = root.section("log") { Log(reading: $0, reader) }
        let storage = root.section("storage") { section in
            Storage(
                blockCacheBytes: section.value(
                    "block_cache_bytes", .integer(1 << 20...1 << 40), default: 128 << 20,
                    environment: "RUSTFS_BLOCK_CACHE_BYTES"
                ).value,
                reservedBytes: section.value("reserved_bytes", .integer(0...1 << 40), default: 256 << 20).value,
                cacheBytes: section.value("cache_bytes", .integer(0...1 << 44), default: 1 << 30).value,
                cachePath: section.value(
                    "cache_path", .path, default: "\(directory)/cache", documentedDefault: "<data_dir>/cache"
                ).value,
                uploadBufferBytes: section.value("upload_buffer_bytes", .integer(32 << 20...1 << 40), default: 256 << 20).value
            )
        }
        let stores = (root.list("stores") { Store(reading: $0, reader) }?.elements ?? []).compactMap { $0 }
        let metadata = root.section("metadata") { MetadataKeys(reading: $0, dataDirectory: directory) }
        let openID = root.section("openid") { OpenIDKeys(reading: $0) }
        let notifications = root.section("notifications") { NotificationKeys(reading: $0) }
        let readThrough = root.optionalSection("read_through") { ReadThrough(reading: $0, reader) } ?? nil
        let mirrors = Mirror.all(in: root, reader)
        let outbound = root.section("outbound") { OutboundPolicy(reading: $0) }
        let bootstrap = root.section("bootstrap") { BootstrapKeys(reading: $0, reader) }

        s3.check(reader)
        reader.checkDifferent(s3.address, admin.address)
        var taken = [s3.address, admin.address]
        var grpcAddress = grpc.value
        if !grpc.isGiven, let other = (taken + [console.address].compactMap { $0 }).first(where: { $0.value == grpc.value }) {
            reader.report(
                .warning, about: other,
                "is \(other.value), the default of grpc.address: gRPC is disabled until you set grpc.address")
            grpcAddress = nil
        }
        for case let address? in [grpcAddress.map { Located(value: $0, key: grpc.key, origin: grpc.origin) }, console.address] {
            for other in taken { reader.checkDifferent(other, address) }
            taken.append(address)
        }
        let validTLS = reader.checkTLS(certificate: tls.certificate, privateKey: tls.privateKey)
        let cache = Located(
            value: storage.cachePath, key: "storage.cache_path", origin: reader.origin(of: "storage.cache_path"))
        let mayCache = !stores.isEmpty || metadata.replication?.join.isUsed == true
        metadata.check(reader, otherPaths: mayCache ? [cache] : [])
        admin.check(reader)
        openID.check(reader)
        console.check(reader, providers: openID.value.providers)
        notifications.check(reader)
        bootstrap.check(reader, accounts: [s3.root] + s3.users)

        self.init(
            dataDirectory: directory, s3: s3.value, admin: admin.value, console: console.value,
            grpc: GRPC(address: grpcAddress, isDefault: !grpc.isGiven, advertising: advertising),
            tls: validTLS, encryption: encryption, lifecycle: lifecycle, openID: openID.value,
            notifications: notifications.value, log: log,
            storage: storage, stores: stores, metadata: metadata.value,
            bootstrap: bootstrap.value)
        self.readThrough = readThrough
        self.mirrors = mirrors
        self.outbound = outbound
        if !data.isGiven { startNote = DefaultDataDirectory.startNote(for: directory) }
    }
}

/// The `s3` section as read, before the checks that need several keys at once.
struct S3Keys {
    var address: Located<NetworkAddress>
    var region: String?
    var corsOrigins: [String]
    var trustedProxies: [AddressRange]
    var domains: [Located<String>]
    var acceptsSignatureVersion2: Bool
    var iamBytesPerAccount: Int
    var objectOwnership: ServerConfiguration.S3.ObjectOwnership
    var root: AccountKeys
    var users: [AccountKeys]
    var limits: ServerConfiguration.HTTPLimits

    init(reading section: ConfigurationSection) {
        address = section.value(
            "address", .listenAddress, default: NetworkAddress(host: "127.0.0.1", port: 9000), environment: "RUSTFS_S3_ADDRESS",
            flag: "--s3-address")
        region = section.optional("region", .region, environment: "RUSTFS_REGION")?.value
        corsOrigins = section.values("cors_origins", .originPattern, environment: "RUSTFS_S3_CORS_ORIGINS").map(\.value)
        trustedProxies = section.values("trusted_proxies", .network, environment: "RUSTFS_S3_TRUSTED_PROXIES").map(\.value)
        domains = section.values("domains", .domain, environment: "RUSTFS_S3_DOMAINS", flag: "--s3-domain")
        acceptsSignatureVersion2 = section.value("signature_v2", .truth, default: true).value
        iamBytesPerAccount = section.value("iam_bytes_per_account", .integer(64 << 10...128 << 20), default: 16 << 20).value
        objectOwnership = section.value("object_ownership", .choice(), default: .bucketOwnerEnforced).value
        root = AccountKeys(readingRoot: section)
        users = section.list("users") { AccountKeys(readingUser: $0) }?.elements ?? []
        limits = section.section("limits") { section in
            ServerConfiguration.HTTPLimits(
                requestLineBytesMax: section.value("max_request_line_bytes", .integer(1024...1 << 20), default: 16 << 10).value,
                headerBytesMax: section.value("max_header_bytes", .integer(1024...1 << 24), default: 64 << 10).value,
                headerCountMax: section.value("max_header_count", .integer(16...10_000), default: 200).value,
                connectionCountMax: section.value("max_connections", .integer(1...1_000_000), default: 4096).value,
                connectionCountMaxPerAddress: section.value(
                    "max_connections_per_address", .integer(1...1_000_000), default: 1024
                ).value,
                bufferBytesMax: section.value("max_buffer_bytes", .integer(16 << 20...1 << 40), default: 256 << 20).value,
                headTimeoutSeconds: section.value("head_timeout_seconds", .duration(1...3600, in: .seconds), default: 30).value,
                idleTimeoutSeconds: section.value("idle_timeout_seconds", .duration(1...86_400, in: .seconds), default: 75)
                    .value,
                readTimeoutSeconds: section.value("read_timeout_seconds", .duration(1...3600, in: .seconds), default: 60).value,
                shutdownTimeoutSeconds: section.value(
                    "shutdown_timeout_seconds", .duration(0...3600, in: .seconds), default: 20
                ).value,
                drainSeconds: section.value("drain_seconds", .duration(0...3600, in: .seconds), default: 0).value,
                overloadDelayMilliseconds: section.value(
                    "overload_delay_ms", .duration(0...60_000, in: .milliseconds), default: 25
                ).value,
                overloadWaitMilliseconds: section.value(
                    "overload_wait_ms", .duration(0...60_000, in: .milliseconds), default: 10_000
                ).value
            )
        }
    }

    var value: ServerConfiguration.S3 {
        ServerConfiguration.S3(
            address: address.value, requiredRegion: region, corsOrigins: corsOrigins, trustedProxies: trustedProxies,
            domains: domains.map(\.value),
            acceptsSignatureVersion2: acceptsSignatureVersion2, iamBytesPerAccount: iamBytesPerAccount,
            objectOwnership: objectOwnership, root: root.value,
            users: users.map(\.value), limits: limits)
    }
}

/// One account as read.
struct AccountKeys {
    var accessKey: Located<String>
    var secretKey: Located<String>
    var secretKeyFile: Located<CredentialFile>?
    var canonicalID: Located<String>
    var displayName: String

    init(readingRoot section: ConfigurationSection) {
        let defaultKey = ServerConfiguration.Account.defaultKey
        accessKey = section.value("access_key", .accessKey, default: defaultKey, environment: "RUSTFS_ACCESS_KEY")
        secretKey = section.value("secret_key", .secretKey, default: defaultKey, environment: "RUSTFS_SECRET_KEY")
        secretKeyFile = section.optional(
            "secret_key_file", .file(CredentialFile.secretKey), environment: "RUSTFS_SECRET_KEY_FILE")
        canonicalID = section.value("canonical_id", .canonicalID, default: defaultKey)
        displayName = section.value("display_name", .text("text"), default: defaultKey).value
    }

    /// After a reported problem the fields are placeholders: the configuration is refused as a whole.
    init(readingUser section: ConfigurationSection) {
        let placeholder = { Located(value: "", key: "", origin: .builtIn) }
        accessKey = section.required("access_key", .accessKey) ?? placeholder()
        let (key, file) = section.secretKey()
        (secretKey, secretKeyFile) = (key ?? placeholder(), file)
        canonicalID = section.required("canonical_id", .canonicalID) ?? placeholder()
        displayName = section.required("display_name", .text("text"))?.value ?? ""
    }

    var value: ServerConfiguration.Account {
        ServerConfiguration.Account(
            accessKey: accessKey.value, secretKey: secretKeyFile?.value.secret ?? secretKey.value,
            secretKeyFile: secretKeyFile?.value.path, canonicalID: canonicalID.value, displayName: displayName)
    }
}

extension ValueType<String> {
    static var accessKey: Self { key("access key", lengths: 3...128) }
    static var secretKey: Self { key("secret key", lengths: 8...128).refusingPlaceholders }
    static var sessionToken: Self { key("token", lengths: 1...16384) }
    static var canonicalID: Self { key("id", lengths: 1...128) }
    /// Of DNS (RFC 1123, section 2.1), in lower case, without a port. Not an address: nothing lies below one.
    static var domain: Self {
        text("domain name").then { (text) throws(ValueProblem) in
            let labels = text.utf8.split(separator: UInt8(ascii: "."), omittingEmptySubsequences: false)
            let areValid = labels.allSatisfy { label in
                (1...63).contains(label.count) && label.first != UInt8(ascii: "-") && label.last != UInt8(ascii: "-")
                    && label.allSatisfy { $0.isLetterOrDigit(or: "-") }
            }
            guard areValid, text.utf8.count <= 253, labels.last?.allSatisfy(\.isDigit) == false else {
                throw ValueProblem("is '\(text)', which is not a domain name (without a port)")
            }
            return text.lowercased()
        }
    }

    static var region: Self { shortName("region name", called: "a region") }

    /// - Parameter noun: what messages call the value.
    static func shortName(_ name: String, called noun: String) -> Self {
        text(name) { (text) throws(ValueProblem) in
            guard text.utf8.allSatisfy({ $0.isLetterOrDigit(or: "-_") }), text.utf8.count <= 64 else {
                throw ValueProblem("is '\(text)'; \(noun) is up to 64 letters, digits, '-' and '_'")
            }
        }
    }
}
