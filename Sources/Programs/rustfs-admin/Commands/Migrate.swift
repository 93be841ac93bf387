import Addresses
import AdminDocuments
import ArgumentParser
import Foundation
import Migration
import MigrationCopy
import S3Requests
import SavedFiles
import SnapshotLocations

struct Migrate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Copy buckets and users from MinIO or another S3 server, or buckets to one.",
        discussion: """
            Credentials come from the environment: RUSTFS_FROM_ACCESS_KEY and RUSTFS_FROM_SECRET_KEY for the source, \
            RUSTFS_ACCESS_KEY and RUSTFS_SECRET_KEY for the destination. Temporary keys also need RUSTFS_FROM_SESSION_TOKEN or \
            RUSTFS_SESSION_TOKEN. Append _FILE to a name to read the value from a file, which you can replace during the run.

            The source is never modified. You can stop the command at any time; the next run copies what is missing. The exit \
            code is 1 if something was not copied or is still here although the source has deleted it, and 3 if everything was \
            copied but a policy grants fewer rights than at the source. Runs into this service record their copies in a bucket \
            named rustfs-migrate-…, which you delete at the end. docs/reference/migrate.md describes the steps.
            """)

    /// Not 1, because running the command again does not change it.
    private static let rightsLost = ExitCode(3)

    @Option(help: ArgumentHelp("S3 endpoint of the source.", valueName: "url"))
    var from: String?

    @Option(
        help: ArgumentHelp(
            "S3 endpoint of the destination. RUSTFS_PROXY names an HTTP proxy for another store.", valueName: "url"))
    var to = "http://127.0.0.1:9000"

    @Option(help: ArgumentHelp("Copy only this bucket. May be repeated. (default: all)", valueName: "name"))
    var bucket: [String] = []

    @Option(help: ArgumentHelp("Copy only the keys that begin with this, and leave all others alone.", valueName: "text"))
    var prefix: [String] = []

    @Flag(help: "Write nothing, and show what a run would copy, replace and remove.")
    var dryRun = false

    @Option(
        help: ArgumentHelp(
            "Copy to another maker's store without versions, locks, tags or encryption. May be repeated.", valueName: "feature")
    )
    var without: [String] = []

    @Option(
        help: ArgumentHelp(
            "Also copy the keys in this file, which the source does not list. Write one bucket/key per line.", valueName: "file"
        ))
    var unlisted: String?

    @Flag(help: "Create the buckets with their settings, but copy no objects.")
    var noObjects = false

    @Option(
        help: ArgumentHelp(
            "Copy users, keys, groups and policies from the zip of `mc admin cluster iam export`, or its unpacked folder.",
            valueName: "path"))
    var minioIam: String?

    @Option(help: ArgumentHelp("Copy users, groups and policies from this IAM API endpoint.", valueName: "url"))
    var fromIam: String?

    @Option(
        help: ArgumentHelp(
            "How the source interprets bucket policies: minio (they are translated) or aws (they are copied). (default: detected)",
            valueName: "dialect"))
    var fromPolicies: String?

    @Flag(
        help:
            """
            For the final run: put the source's versions over objects that differ, remove unchanged copies of what it has \
            deleted, and lift legal holds that it has lifted.
            """
    )
    var overwrite = false

    @Flag(
        help: """
            Fetch only the current objects that are missing here, or that differ and are newer at the source, as from a \
            mirror's copy after a restore. Nothing is removed, and no bucket or setting is created or changed.
            """)
    var ifNewer = false

    @Flag(help: "Keep the objects, buckets and users that the source lacks, and do not fail because of them.")
    var keepExtra = false

    @Flag(
        help: """
            Copy nothing, and let nodes without the read_through section serve the buckets named by --bucket. Objects that \
            are still only at the source are given up.
            """)
    var endReadThrough = false

    @Flag(help: "Compare existing objects by content, metadata and tags instead of by ETag.")
    var verify = false

    @Option(help: ArgumentHelp("Number of keys to copy in parallel, 1 to 64.", valueName: "count"))
    var parallel = BucketCopy.Options().parallelCount

    @Option(help: ArgumentHelp("Region of the source.", valueName: "name"))
    var fromRegion = "us-east-1"

    @Option(help: ArgumentHelp("Region of the destination.", valueName: "name"))
    var region = "us-east-1"

    @Option(help: ArgumentHelp("CA certificates for the source (PEM). (default: the system's)", valueName: "file"))
    var fromCaCert: String?

    @Option(help: ArgumentHelp("HTTP proxy for the source. (default: RUSTFS_FROM_PROXY, or none)", valueName: "url"))
    var fromProxy: String?

    @Flag(help: "Allow TLS 1.0 and 1.1 for the source. They are not safe.")
    var fromLegacyTls = false

    @Option(help: ArgumentHelp("CA certificates for the destination (PEM). (default: the system's)", valueName: "file"))
    var caCert: String?

    @Option(help: ArgumentHelp("Output format: table or json.", valueName: "format"))
    var output = ConnectionOptions.Output.table

    func validate() throws {
        if endReadThrough {
            guard from == nil, !bucket.isEmpty else {
                throw ValidationError("--end-read-through needs --bucket, and takes no --from.")
            }
            guard prefix.isEmpty, !dryRun else {
                throw ValidationError(
                    "--end-read-through ends whole buckets at once, and takes neither --prefix nor --dry-run.")
            }
        } else if from == nil {
            throw ValidationError("Missing expected argument '--from <url>'")
        }
        if let name = bucket.first(where: { $0.isEmpty || $0.contains("/") || $0.contains(",") }) {
            throw ValidationError(
                "--bucket takes the name of one bucket, which \(name.debugDescription) is not. "
                    + "To copy a folder, add --prefix, as in --bucket photos --prefix tour/.")
        }
        if let from, let address = try? ServiceURL(s3Endpoint: from).address,
            address == (try? ServiceURL(s3Endpoint: to).address)
        {
            throw ValidationError("--from and --to both name \(address). Give the destination with --to.")
        }
        guard prefix.count <= 1 else {
            throw ValidationError("--prefix can be given only once. Run the command once for each prefix.")
        }
        let conflicts = [
            ("--overwrite", overwrite), ("--verify", verify), ("--no-objects", noObjects), ("--minio-iam", minioIam != nil),
            ("--from-iam", fromIam != nil), ("--end-read-through", endReadThrough),
        ]
        if ifNewer, let (option, _) = conflicts.first(where: { $0.1 }) {
            throw ValidationError("--if-newer cannot be combined with \(option).")
        }
        // An unset variable in a script must not widen the run to the whole bucket.
        guard (1...1024).contains(prefix.first?.utf8.count ?? 1) else {
            throw ValidationError("--prefix must have 1 to 1024 bytes.")
        }
        guard without.allSatisfy({ StoreFeature(rawValue: $0) != nil }) else {
            throw ValidationError("--without must be versions, locks, tags or encryption.")
        }
        guard (1...64).contains(parallel) else { throw ValidationError("--parallel must be between 1 and 64.") }
        guard minioIam == nil || fromIam == nil else { throw ValidationError("Specify --minio-iam or --from-iam, not both.") }
        if let fromPolicies, PolicyDialect(rawValue: fromPolicies) == nil {
            throw ValidationError("--from-policies must be minio or aws.")
        }
    }

    func run() async throws {
        let log = MigrationLog(isDryRun: dryRun, explain: { explain($0) }) { line in
            Console.redraw("")
            Console.warn(Self.printable(line))
        }
        let progress = Task { await MigrationText.showProgress(log) }
        let outcome = await Task { try await copy(log) }.result
        progress.cancel()
        await progress.value
        if case .failure(let error) = outcome { throw failure(error).show(as: output) }
        let report = log.report
        switch output {
        case .json: Console.write(bytes: AdminJSON.encode(report))
        case .table where endReadThrough: Console.write("Every node now serves \(bucket.joined(separator: ", ")).")
        case .table where dryRun: for line in MigrationText.plan(report) { Console.write(line) }
        case .table:
            Console.write(MigrationText.summary(report))
            if report.unchecked > 0 {
                Console.write(
                    "The source has no checksum for \(report.unchecked) of them. Run again with --verify to compare them.")
            }
        }
        if report.failed > 0 { throw ExitCode.refused }
        if !report.lostRights.isEmpty { throw Self.rightsLost }
    }

    private func copy(_ log: MigrationLog) async throws {
        guard let from else {
            let target = try await destination(policy: destinationPolicy())
            // The key need not be allowed to list buckets.
            guard (try? await target.maker()) ?? .ours == .ours else { throw needsOurs("--end-read-through") }
            for name in bucket { try await BucketCopy.endReadThrough(of: name, at: target) }
            return
        }
        var policy = OutboundPolicy()
        if let proxy = fromProxy ?? ProcessInfo.processInfo.environment["RUSTFS_FROM_PROXY"] {
            do { policy.proxy = try ProxyURL(proxy) } catch { throw AdminFailure.usage("The source's proxy \(error).") }
        }
        if fromLegacyTls { policy.legacyTLSHosts = [.all] }
        let source = try await Self.client(
            "--from", from, keys: "RUSTFS_FROM", region: fromRegion, authority: fromCaCert, policy: policy)
        let targetPolicy = try await destinationPolicy()
        let target = try await destination(policy: targetPolicy)
        let unlistedKeys: UnlistedKeys?
        do { unlistedKeys = try unlisted.map { try UnlistedKeys(file: $0) } } catch {
            throw AdminFailure.unreadableFile("\(error)")
        }
        let maker = try await endpoints.target.asking { try await target.maker() }
        if maker == .ours, !without.isEmpty {
            throw AdminFailure.usage(
                "--without is for another maker's store, but \(to) is this service, which keeps everything.")
        }
        if maker != .ours, minioIam != nil || fromIam != nil { throw needsOurs("Copying users") }
        if maker != .ours, ifNewer { throw needsOurs("--if-newer") }
        let signing: Identities.Signing = { [to, region, caCert] access, secret in
            try await S3Client(
                ServiceURL(s3Endpoint: to), hostedBucket: nil, region: region,
                keys: ClientKeys(access: .text(access), secret: .text(secret)), authorityFile: caCert, policy: targetPolicy)
        }
        // First, because policies of buckets name them.
        if let minioIam {
            let identities: Identities
            do { identities = try Identities(minIOExport: minioIam, log: log) } catch {
                throw AdminFailure.unreadableFile("\(error)")
            }
            try await identities.copy(to: target, keepsExtra: keepExtra, isDryRun: dryRun, signing: signing, log: log)
        } else if let fromIam {
            // IAM has no regions, and is signed for this one.
            let iam = try await Self.client(
                "--from-iam", fromIam, keys: "RUSTFS_FROM", region: "us-east-1", authority: fromCaCert, policy: policy)
            try await Identities(at: iam, log: log).copy(
                to: target, keepsExtra: keepExtra, isDryRun: dryRun, signing: signing, log: log)
        }
        var options = BucketCopy.Options()
        (options.unlisted, options.endpoints) = (unlistedKeys, endpoints)
        (options.parallelCount, options.copiesObjects) = (parallel, !noObjects)
        (options.overwrites, options.comparesBytes, options.fetchesNewer) = (overwrite, verify, ifNewer)
        (options.keepsExtra, options.sourceName) = (keepExtra, try ServiceURL(s3Endpoint: from).name)
        options.policyDialect = fromPolicies.flatMap { PolicyDialect(rawValue: $0) } ?? (minioIam == nil ? nil : .minio)
        (options.prefix, options.isDryRun, options.region) = (prefix.first ?? "", dryRun, region)
        options.omitted = Set(without.compactMap { StoreFeature(rawValue: $0) })
        // Only versions can be locked.
        if options.omitted.contains(.versions) { options.omitted.insert(.locks) }
        options.countingDelay = MigrationText.countingDelay
        var seen = Set<String>()
        try await BucketCopy.run(
            buckets: bucket.filter { seen.insert($0).inserted }, from: source, to: target, of: maker, options: options, log: log
        )
    }

    private func destination(policy: OutboundPolicy) async throws -> S3Client {
        try await Self.client("--to", to, keys: "RUSTFS", region: region, authority: caCert, policy: policy)
    }

    /// RUSTFS_PROXY is meant for other stores, so a node of this service that answers without it is reached directly.
    private func destinationPolicy() async throws -> OutboundPolicy {
        guard let address = try? ServiceURL(s3Endpoint: to).address, !address.isLoopback else { return .current }
        let policy: OutboundPolicy
        do { policy = try S3Environment.current.outboundPolicy() } catch { throw AdminFailure(ofTransfer: error) }
        guard policy.proxy(for: address) != nil else { return policy }
        let direct = try await destination(policy: .current)
        let asking = Task { try await direct.maker() }
        let limit = Task {
            try await Task.sleep(for: .seconds(5))
            asking.cancel()
        }
        defer { limit.cancel() }
        return (try? await asking.value) == .ours ? .current : policy
    }

    private var endpoints: (source: MigrationEndpoint, target: MigrationEndpoint) {
        (MigrationEndpoint(from: from ?? ""), MigrationEndpoint(to: to))
    }

    private func explain(_ failure: String) -> String {
        endpoints.target.explain(from == nil ? failure : endpoints.source.explain(failure))
    }

    private func needsOurs(_ what: String) -> AdminFailure {
        .usage("\(what) needs this service as the destination, but \(to) answers like another maker's store.")
    }

    private static func client(
        _ option: String, _ text: String, keys: String, region: String, authority: String?, policy: OutboundPolicy = .current
    ) async throws(AdminFailure) -> S3Client {
        let url: ServiceURL
        do { url = try ServiceURL(s3Endpoint: text) } catch {
            throw .usage("\(option) is not a valid endpoint: it \(error). Use http://host:port or https://host:port.")
        }
        let (access, secret) = (try requiredKey("\(keys)_ACCESS_KEY"), try requiredKey("\(keys)_SECRET_KEY"))
        let token = try key("\(keys)_SESSION_TOKEN")
        do {
            let keys = try await ClientKeys(access: access, secret: secret, token: token)
            return try await S3Client(
                url, hostedBucket: nil, region: region, keys: keys, authorityFile: authority, policy: policy)
        } catch {
            throw .unreadableFile("\(error)")
        }
    }

    private static func requiredKey(_ name: String) throws(AdminFailure) -> ClientKeys.Source {
        guard let key = try key(name) else { throw .usage("Set \(name) or \(name)_FILE in the environment.") }
        return key
    }

    private static func key(_ name: String) throws(AdminFailure) -> ClientKeys.Source? {
        let environment = ProcessInfo.processInfo.environment
        guard let file = environment["\(name)_FILE"] else { return environment[name].flatMap { $0.isEmpty ? nil : .text($0) } }
        let text = try LocalFile.text(file).trimmingCharacters(in: .whitespacesAndNewlines)
        // A password of MinIO may contain spaces, which `ClientKeys` takes for a damaged file.
        return SavedFile.canBeReadAgain(file) && ClientKeys.isKey(text) ? .file(file) : .text(text)
    }

    private func failure(_ error: any Error) -> AdminFailure {
        guard let error = error as? MigrationError, error.kind != .unusable else {
            return error as? AdminFailure ?? .badAnswer("\(error)")
        }
        let document = AdminErrorDocument(
            code: error.isTransient ? "Unavailable" : "Refused", message: Self.printable(explain(error.description)))
        return .answered(status: error.isTransient ? 503 : Int(error.status), document)
    }

    /// Keys and messages of the source must not steer the terminal.
    private static func printable(_ text: String) -> String {
        text.unicodeScalars.map { $0.properties.generalCategory == .control ? $0.escaped(asASCII: true) : String($0) }.joined()
    }
}
