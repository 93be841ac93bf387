import AdminAPI
import AdminDocuments
import ArgumentParser
import Backup
import Foundation
import KeyManagement
import Logging
import RustFSMetadata
import ServerSettings
import SnapshotLocations
import Telemetry

/// `rustfs-metadata restore`: the data directory of a new node out of a snapshot file.
struct Restore: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Create the data directory of a new node from a snapshot file.",
        discussion: """
            The directory must be empty or must not exist. A server started on it serves the snapshot's contents, either alone \
            or as the first node of a new cluster. The other nodes of that cluster start with empty directories. Pass --config \
            so that it finds the keys, the outside stores, and the places of the store and the bodies. If a key is missing, the \
            restore fails and names it.

            Exit codes: 0 restored, 1 restore failed, 64 invalid command line, 65 the file is damaged, incomplete or not a \
            snapshot file, 78 invalid configuration.
            """
    )

    @Option(
        name: [.customLong("from"), .customLong("path")],
        help: ArgumentHelp("The snapshot: a file, s3://bucket/key, or - for standard input.", valueName: "location"))
    var source: String

    @Option(help: ArgumentHelp("The full snapshot that a differential one needs.", valueName: "location"))
    var base: String?

    @Option(help: ArgumentHelp("The directory to create: the new node's data_dir.", valueName: "dir"))
    var dataDir: String

    @Option(help: ArgumentHelp("Configuration file (YAML) of the new node.", valueName: "file"))
    var config: String?

    @Flag(help: "Accept that bodies or keys are missing everywhere: list what needs them, and restore the rest.")
    var skipLost = false

    @OptionGroup var keys: KeyOptions

    @OptionGroup var s3: S3Options

    mutating func run() async throws {
        let settings = try ServerConfiguration.offline(file: config, dataDirectory: dataDir)
        warnOfOtherDirectory()
        let engine = EngineConfiguration.offline(settings)
        let restoring: BackupRestore
        do { restoring = try await engine.makeRestore() } catch {
            LineWriter.standardError.write("rustfs-metadata: \(error)")
            throw ExitCode.badConfiguration
        }
        let meter = TransferMeter()
        do {
            let keys = try keys.makeTrial(settings)
            let pair = try await SnapshotInput.pair(source, base: base, s3: s3, meter: meter)
            let file = try await restoring.run(pair.file.opened, base: pair.base?.opened, skipsLost: skipLost, keys: keys)
            meter.clear()
            OfflineAudit.write(
                "restore", directory: dataDir, target: "from=\(source) lost=\(file.lost.count + file.findings.keyless.count)")
            var lines = BackupReport(file, isVerified: true).lines
            if file.findings.damagedCount > 0 {
                lines[lines.count - 1] =
                    "checked   the backup has damaged bodies (\(file.findings.damagedCount) in all), but no object is lost"
            }
            if !file.lost.isEmpty { lines[lines.count - 1] = "checked   everything is intact, except for these objects" }
            for line in lines { print(line) }
            for object in file.lost { print(LostObjectDocument(object).line) }
            for object in file.findings.keyless { print(LostObjectDocument(keyless: object).line) }
            for store in file.findings.unmarkedStores { print(RestoreDocument.unmarkedNotice(store)) }
            for line in file.findings.storeNotices { print(line) }
            if file.findings.rescuedCount > 0 { print(RestoreDocument.rescueNotice(file.findings.rescuedCount)) }
            if file.findings.lockedKeyCount > 0 { print(RestoreDocument.lockedNotice(file.findings.lockedKeyCount)) }
            print("restored  \(engine.directory); start a server on it")
            print(
                "          For a cluster, restore on this node only: the others start with empty directories and copy from it.")
            if let claim = file.restoredClaim {
                print("          Its claim on the outside bodies is \(claim). Drop it only if you discard this data.")
            }
            if file.hasPausedLifecycle { print("          \(RestoreDocument.pauseNotice)") }
        } catch {
            meter.clear()
            LineWriter.standardError.write("rustfs-metadata: \(error)")
            if (error as? TransferError)?.kind == .usage { throw ExitCode.validationFailure }
            throw (error as? BackupError)?.isOfFile == true ? ExitCode.badData : ExitCode.cannotRun
        }
    }

    /// No error: the directory may be moved or mounted there later.
    private func warnOfOtherDirectory() {
        guard let config,
            let loaded = try? ServerConfiguration.load(file: config, environment: KeyOptions.environment)
        else { return }
        func resolved(_ path: String) -> String { URL(fileURLWithPath: path).resolvingSymlinksInPath().path }
        let configured = loaded.configuration.dataDirectory
        guard resolved(configured) != resolved(dataDir) else { return }
        LineWriter.standardError.write(
            "rustfs-metadata: warning: with \(config), data_dir is \(configured). To serve the restored data, set it to \(dataDir)."
        )
    }
}

extension EngineConfiguration {
    /// For a command that works on a data directory without a server. It also sets the server's umask.
    static func offline(file: String?, dataDirectory: String) throws -> EngineConfiguration {
        offline(try ServerConfiguration.offline(file: file, dataDirectory: dataDirectory))
    }

    static func offline(_ settings: ServerConfiguration) -> EngineConfiguration {
        umask(0o077)
        let writer = LineWriter()
        let logger = Logger(label: "rustfs-metadata") { label in
            LineLogHandler(label: label, level: .warning, format: .logfmt, writer: writer)
        }
        return EngineConfiguration(settings, logger: logger)
    }
}

extension ServerConfiguration {
    static func offline(file: String?, dataDirectory: String) throws -> ServerConfiguration {
        do throws(InvalidConfiguration) {
            let loaded = try ServerConfiguration.load(
                file: file, environment: KeyOptions.environment, flags: ["--data": dataDirectory])
            return loaded.configuration
        } catch {
            LineWriter.standardError.write(error.description)
            throw ExitCode.badConfiguration
        }
    }
}
