import AdminAPI
import AdminDocuments
import ArgumentParser
import Backup
import Engines
import FileAccess
import Foundation
import Raft
import ReplicaCore
import Replication
import RustFSMetadata
import ServerSettings
import Telemetry

/// `rustfs-metadata snapshot create`. Unlike a copy of the directory, a single node's file has a claim on its outside bodies.
struct CreateSnapshot: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Write the state of a stopped node, or one that was set aside, to a snapshot file.",
        discussion: """
            Run it as the server's user. It serves nothing and deletes nothing from outside stores. The file of a \
            cluster's member includes its whole log and has no claim: see docs/troubleshooting/lost-writes.md. To back up a running \
            server, use `rustfs-admin metadata snapshot create`.

            Exit codes: 0 written, 1 failed, 3 written but incomplete, 64 invalid command line, 78 invalid configuration.
            """)

    private static let incomplete = ExitCode(3)

    @Option(help: ArgumentHelp("The new file. It must not exist.", valueName: "file.snap"))
    var path: String

    @Option(help: ArgumentHelp("The node's data_dir.", valueName: "dir"))
    var dataDir: String

    @Option(help: ArgumentHelp("Configuration file (YAML) of the node.", valueName: "file"))
    var config: String?

    @Flag(help: "Include the bodies of objects above 128 KiB, except those in outside stores. This is the default.")
    var withData = false

    @Flag(help: "Leave those bodies out.")
    var withoutData = false

    @Flag(help: "For a single node: include all bodies, also those in outside stores.")
    var selfContained = false

    @Flag(help: "Take no claim, so that outside stores may be down. The file may become unusable after keep_days.")
    var withoutClaim = false

    @Flag(help: "For a nearly full disk: save the store's files as they are, with any deleted content that is still in them.")
    var withoutCopy = false

    @Flag(help: "Exit with 0 although objects are left out because they cannot be read.")
    var skipLost = false

    @Option(
        help: ArgumentHelp(
            "Save this state, which a promotion or `rejoin` has set aside. The node may be running.", valueName: "superseded-…")
    )
    var setAside: String?

    func validate() throws {
        if withoutData, withData || selfContained || skipLost {
            throw ValidationError("--without-data cannot be combined with --with-data, --self-contained or --skip-lost.")
        }
    }

    private var program: String { "rustfs-metadata \(Version.ofBuild)" }

    private var request: BackupRequest {
        var request = BackupRequest(path: AbsolutePath.of(path), withData: !withoutData)
        request.isSelfContained = selfContained
        (request.skipsClaim, request.skipsCopy, request.skipsLost) = (withoutClaim, withoutCopy, skipLost)
        // A running node shares the disks.
        if setAside == nil { request.bytesPerSecond = .max }
        return request
    }

    mutating func run() async throws {
        var settings = try ServerConfiguration.offline(file: config, dataDirectory: dataDir)
        settings.admin.token = settings.admin.token ?? .init(in: ProcessInfo.processInfo.environment)
        let shortfall: String?
        do {
            let (file, notes) = try await write(settings)
            OfflineAudit.write("create-snapshot", directory: dataDir, target: "path=\(AbsolutePath.of(path))")
            for line in BackupReport(file, isVerified: true).lines { print(line) }
            for object in file.lost { print(LostObjectDocument(object).line) }
            for note in notes { print(note) }
            shortfall = file.shortfall
        } catch {
            LineWriter.standardError.write("rustfs-metadata: \(error)")
            throw ExitCode.cannotRun
        }
        guard let shortfall else { return }
        LineWriter.standardError.write("rustfs-metadata: \(shortfall)")
        throw Self.incomplete
    }

    private func write(_ settings: ServerConfiguration) async throws -> (file: BackupFile, notes: [String]) {
        let configuration = EngineConfiguration.offline(settings)
        let (directory, paths) = (configuration.directory, configuration.paths)
        let masterKey = MasterSecrets.carried((try? MasterSecrets.load(settings)) ?? [], settings)
        if let member = try NodeIdentityFile(dataDirectory: directory, fileSystem: POSIXFileSystem()).load() {
            if selfContained { throw ValidationError("--self-contained needs a single node or a running cluster.") }
            let node = RaftNodeConfiguration(
                nodeID: member.identity.node, nodes: [], listenHost: "", listenPort: 0, dataDirectory: directory,
                logDirectory: paths.log, statePaths: StateStorage.Paths(keyValue: paths.keyValue, snapshots: paths.snapshots),
                logger: configuration.logger)
            // `rejoin` prints whole paths.
            let shelf = setAside.map { String($0.split(separator: "/").last ?? "") }
            return try await FormerStateExport(node, bodiesPath: paths.objectData, masterKey: masterKey)
                .run(request, shelf: shelf, program: program)
        }
        // Opening would create an empty state, and a mistyped path would yield an empty backup.
        let isSingle = settings.metadata.engineType == .local && setAside == nil
        guard isSingle, FileManager.default.fileExists(atPath: "\(paths.keyValue)/CURRENT") else {
            throw ValidationError("\(directory) is not the data directory of a \(isSingle ? "single" : "cluster") node.")
        }
        return (try await write(single: configuration, masterKey), [])
    }

    private func write(
        single configuration: EngineConfiguration, _ masterKey: @escaping BackupSource.MasterKey
    ) async throws -> BackupFile {
        let lock = try EngineOpening.lock(configuration)
        defer { withExtendedLifetime(lock) {} }
        let engine = try await EngineOpening.local(configuration)
        var source = engine.backupSource
        source.masterKey = masterKey
        let exporter = BackupExporter(source, program: program, logger: configuration.logger)
        let result: Result<BackupFile, BackupError>
        do throws(BackupError) { result = .success(try await exporter.create(request)) } catch { result = .failure(error) }
        await engine.close()
        return try result.get()
    }
}
