import AdminDocuments
import ArgumentParser
import Foundation
import Logging
import Metrics
import RequestLog
import RustFSMetadata
import ServerSettings
import Telemetry

/// `rustfs-metadata [serve]`: reads the configuration, sets up log and metrics, and runs the server until it is told to stop.
struct Serve: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Run a node until SIGTERM or SIGINT.",
        discussion: """
            Options override environment variables (RUSTFS_…), which override the configuration file, which overrides the \
            defaults. docs/reference/configuration.md describes every key.

            Exit codes: 0 stopped on request, 1 could not start or continue, 64 invalid command line, 78 invalid configuration.
            """
    )

    @Option(help: ArgumentHelp("Configuration file (YAML).", valueName: "file"))
    var config: String?

    @Option(help: ArgumentHelp("Data directory.", valueName: "dir"))
    var data: String?

    @Option(help: ArgumentHelp("Listen address for S3; port 0 picks a free port.", valueName: "host:port"))
    var s3Address: String?

    @Option(help: ArgumentHelp("Base domain for virtual-hosted-style bucket names. May be repeated.", valueName: "domain"))
    var s3Domain: [String] = []

    @Option(help: ArgumentHelp("Listen address for the admin API, metrics and health checks.", valueName: "host:port"))
    var adminAddress: String?

    @Option(help: ArgumentHelp("Listen address for the console, if it differs from the admin address.", valueName: "host:port"))
    var consoleAddress: String?

    @Option(help: ArgumentHelp("Listen address for gRPC, or off to disable it.", valueName: "host:port"))
    var grpcAddress: String?

    @Option(help: ArgumentHelp("Join a cluster through the admin address of any of its nodes.", valueName: "url"))
    var join: String?

    @Option(help: ArgumentHelp("File with the token from `rustfs-admin autopilot token`.", valueName: "file"))
    var tokenFile: String?

    @Option(help: ArgumentHelp("Certificate authorities (PEM) to trust for --join.", valueName: "file"))
    var joinCaFile: String?

    @Option(help: ArgumentHelp("Address at which the other nodes reach a node that joins.", valueName: "host:port"))
    var advertiseAddress: String?

    @Option(help: ArgumentHelp("The site of this node, such as its data center.", valueName: "name"))
    var site: String?

    @Option(help: ArgumentHelp("The zone of this node within its site, such as its rack.", valueName: "name"))
    var zone: String?

    @Option(help: ArgumentHelp("trace, debug, info, notice, warning, error or critical.", valueName: "level"))
    var logLevel: String?

    @Flag(help: "Check the configuration and exit.")
    var checkConfig = false

    mutating func run() async throws {
        // Swift reads the arguments from /proc. Without it, any command would start a node with the default keys and directory.
        guard FileManager.default.fileExists(atPath: "/proc/self/cmdline") else {
            LineWriter.standardError.write("The server cannot read its arguments, because /proc is not mounted.")
            throw ExitCode.cannotRun
        }
        let loaded = try load()
        guard !checkConfig else {
            for remark in loaded.remarks { print("\(remark)") }
            print("The configuration is valid.")
            return
        }
        let restart = SelfRestart()
        DescriptorLimit.raise()
        Allocator.configure()
        Crash.endsAtOnce()
        // The store's library makes files that every user may read.
        umask(0o077)
        // A client, or the reader of the log, that goes away is an error of one write, not the end of the process.
        signal(SIGPIPE, SIG_IGN)
        // Until the server waits for it, to read its certificates again.
        signal(SIGHUP, SIG_IGN)
        let trail = AuditTrail()
        let logger = bootstrapLogging(loaded.configuration.log, trail)
        defer { LogBacklog.standardError.flush() }
        let metrics = bootstrapMetrics(restartCount: restart.count)
        let requests = RequestHub(slowThreshold: loaded.configuration.log.slowRequestThreshold)
        SlowRequestLog.start(for: requests, metrics: metrics, logger: logger)
        report(loaded, to: logger)
        do {
            try await Server(
                loaded: loaded, metrics: metrics, trail: trail, requests: requests, logger: logger, restart: restart,
                configurationFault: { [self] in faultOfReading(again: loaded.configuration) }
            ).run()
        } catch {
            logger.critical("The server is exiting with an error", metadata: ["error": "\(error)"])
            let reason = (error as? MetadataError)?.message ?? "\(error)"
            LogBacklog.standardError.write(line: Array("rustfs-metadata: \(reason)\n".utf8))
            throw ExitCode.cannotRun
        }
    }

    private func load() throws -> LoadedConfiguration {
        do throws(InvalidConfiguration) { return try read() } catch {
            LineWriter.standardError.write(error.description)
            throw ExitCode.badConfiguration
        }
    }

    /// Why a restart would not bring the same node back; nil: it would.
    private func faultOfReading(again running: ServerConfiguration) -> String? {
        // A pipe would be empty the second time, and the server would start with the defaults.
        var file = stat()
        if let config, unsafe stat(config, &file) != 0 || file.st_mode & S_IFMT != S_IFREG {
            return "the configuration is not a regular file and cannot be read again"
        }
        guard let next = try? read().configuration else { return "the configuration is no longer valid (see --check-config)" }
        let isSameNode = next.dataDirectory == running.dataDirectory && next.metadata.local == running.metadata.local
        return isSameNode ? nil : "the configuration now specifies different directories"
    }

    private func read() throws(InvalidConfiguration) -> LoadedConfiguration {
        let flags: [String: String?] = [
            "--data": data, "--s3-address": s3Address, "--s3-domain": s3Domain.isEmpty ? nil : s3Domain.joined(separator: ","),
            "--admin-address": adminAddress, "--console-address": consoleAddress, "--grpc-address": grpcAddress,
            "--log-level": logLevel, "--join": join, "--token-file": tokenFile, "--join-ca-file": joinCaFile,
            "--advertise-address": advertiseAddress, "--site": site, "--zone": zone,
        ]
        return try ServerConfiguration.load(
            file: config, environment: ProcessInfo.processInfo.environment, flags: flags.compactMapValues { $0 }, listens: true,
            check: { configuration, report in
                if let refusal = DefaultDataDirectory.refusal(configuration) { report(.error, "data_dir", refusal) }
                TLSFileCheck.run(configuration, report)
                NodeAccessLog.check(configuration, report)
                BootstrapCheck.run(configuration, report)
                OutsideStoreConfiguration.check(configuration, report)
            })
    }

    private func report(_ loaded: LoadedConfiguration, to logger: Logger) {
        for remark in loaded.remarks {
            let level: Logger.Level = remark.severity == .note ? .notice : .warning
            logger.log(level: level, "Configuration diagnostic", metadata: ["remark": "\(remark)"])
        }
    }
}

extension Serve {
    private func bootstrapLogging(_ log: ServerConfiguration.Log, _ trail: AuditTrail) -> Logger {
        let level = Logger.Level(rawValue: log.level.rawValue) ?? .info
        let format: LogLineFormat = log.format == .json ? .json : .logfmt
        LoggingSystem.bootstrap { label in
            trail.handler(
                with: LineLogHandler(label: label, level: level, format: format, write: LogBacklog.standardError.write))
        }
        return Logger(label: "rustfs-metadata")
    }

    private func bootstrapMetrics(restartCount: Int) -> PrometheusMetricsFactory {
        let metrics = PrometheusMetricsFactory()
        MetricsSystem.bootstrap(metrics)
        let process = ProcessMetrics()
        metrics.registerCollector { process.samples() }
        metrics.registerCollector {
            [
                .gauge("build_info", "The version and the commit, as a label.", 1, labels: [("version", Version.ofBuild)]),
                .counter(
                    "self_restarts",
                    "Number of times that the process restarted itself, for example after running out of space.",
                    restartCount),
                .counter(
                    "log_dropped_lines", "Lines that standard error has not taken.", LogBacklog.standardError.droppedCount),
            ]
        }
        return metrics
    }
}
