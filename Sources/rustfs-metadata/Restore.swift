import AdminDocuments
import ArgumentParser
import Backup
import ServerSettings
import Foundation
import Logging
import RustFSMetadata
import Telemetry

/// `rustfs-metadata restore`: the data directory of a new node out of a snapshot file.
struct Restore: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Create the data directory of a new node from a snapshot file.",
        discussion: """
            The directory must be empty or missing. A server on it serves what the file has: alone, or as the first node of a new cluster. \
            The other nodes of that cluster start with empty directories. Where the configuration moves the store or the bodies elsewhere, give it.

            Exit codes: 0 restored, 1 could not be done, 64 wrong command line, 65 the file is damaged, incomplete or no snapshot file, \
            78 wrong configuration.
            """
    )

    @Option(help: ArgumentHelp("The snapshot file.", valueName: "file"))
    var path: String

    @Option(help: ArgumentHelp("The directory to make: the new node's data_dir.", valueName: "dir"))
    var dataDir: String

    @Option(help: ArgumentHelp("Configuration file (YAML) of the new node.", valueName: "file"))
    var config: String?

    @Flag(help: "Give up the objects whose bodies are damaged in the file or not in it, list them, and restore the rest.")
    var skipLost = false

    mutating func run() async throws {
        let configuration = try load()
        // As the server has it.
        umask(0o077)
        let writer = LogWriter()
        let logger = Logger(label: "rustfs-metadata") { label in
            LineLogHandler(label: label, level: .warning, format: .logfmt, writer: writer)
        }
        let engine = EngineConfiguration(configuration, logger: logger)
        do throws(BackupError) {
            let file = try await engine.restoring.run(AbsolutePath.of(path), skipsLost: skipLost)
            var lines = BackupReport(file, isVerified: true).lines
            if !file.lost.isEmpty { lines[lines.count - 1] = "checked   everything is whole, except for these objects" }
            for line in lines { print(line) }
            for object in file.lost { print(LostObjectDocument(object).line) }
            print("restored  \(engine.directory); start a server on it")
            print(
                "          For a cluster, restore on this node only: the others start with empty directories and copy from it.")
        } catch {
            StandardError.write("rustfs-metadata: \(error)")
            throw error.isOfFile ? ExitCode.badData : ExitCode.cannotRun
        }
    }

    private func load() throws -> ServerConfiguration {
        do throws(ConfigurationError) {
            return try ServerConfiguration.load(
                file: config, environment: ProcessInfo.processInfo.environment, flags: ["--data": dataDir]
            ).configuration
        } catch {
            StandardError.write(error.description)
            throw ExitCode.badConfiguration
        }
    }
}
