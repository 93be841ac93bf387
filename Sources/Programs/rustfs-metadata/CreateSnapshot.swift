import AdminDocuments
import ArgumentParser
import Backup
import Engines
import Foundation
import RustFSMetadata
import Telemetry

/// `rustfs-metadata snapshot create`. Unlike a copy of the directory, the file has a claim on its outside bodies.
struct CreateSnapshot: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Write the state of a stopped single node to a snapshot file.",
        discussion: """
            Run it as the server's user. It opens the directory as a server would, but serves nothing and deletes nothing from \
            outside stores. For a running server or a member of a cluster, use `rustfs-admin metadata snapshot create`.

            Exit codes: 0 written, 1 failed, 64 invalid command line, 78 invalid configuration.
            """)

    @Option(help: ArgumentHelp("The new file. It must not exist.", valueName: "file.snap"))
    var path: String

    @Option(help: ArgumentHelp("The node's data_dir.", valueName: "dir"))
    var dataDir: String

    @Option(help: ArgumentHelp("Configuration file (YAML) of the node.", valueName: "file"))
    var config: String?

    @Flag(help: "Include the bodies of objects above 128 KiB, except those in outside stores.")
    var withData = false

    @Flag(help: "Take no claim, so that outside stores may be down. The file may become unusable after keep_days.")
    var withoutClaim = false

    mutating func run() async throws {
        let configuration = try EngineConfiguration.offline(file: config, dataDirectory: dataDir)
        // Opening would create an empty state, and a mistyped path would yield an empty backup.
        guard configuration.cluster == nil, FileManager.default.fileExists(atPath: "\(configuration.paths.keyValue)/CURRENT")
        else {
            throw refusal(of: configuration)
        }
        do {
            for line in BackupReport(try await write(configuration), isVerified: true).lines { print(line) }
        } catch EngineOpeningError.belongsToCluster {
            throw refusal(of: configuration)
        } catch {
            LineWriter.standardError.write("rustfs-metadata: \(error)")
            throw ExitCode.cannotRun
        }
    }

    private func refusal(of configuration: EngineConfiguration) -> ExitCode {
        LineWriter.standardError.write(
            "rustfs-metadata: \(configuration.directory) is not the data directory of a single node. For a member of a cluster, start it and run `rustfs-admin metadata snapshot create`."
        )
        return .cannotRun
    }

    private func write(_ configuration: EngineConfiguration) async throws -> BackupFile {
        let lock = try EngineOpening.lock(configuration)
        defer { withExtendedLifetime(lock) {} }
        let engine = try await EngineOpening.local(configuration)
        let exporter = BackupExporter(
            engine.backupSource, program: "rustfs-metadata \(Version.ofBuild)", logger: configuration.logger)
        var request = BackupRequest(path: AbsolutePath.of(path), withData: withData)
        request.skipsClaim = withoutClaim
        request.bytesPerSecond = .max
        let result: Result<BackupFile, BackupError>
        do throws(BackupError) { result = .success(try await exporter.create(request)) } catch { result = .failure(error) }
        await engine.close()
        return try result.get()
    }
}
