import ArgumentParser
import RustFSMetadata
import Telemetry

/// `rustfs-metadata rejoin`: brings a node of a superseded site into the promoted cluster.
struct Rejoin: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Make a stopped node of a superseded cluster a learner of the promoted one.",
        discussion: """
            Lists the changes that the promotion lost, sets the old metadata aside, and joins with the same node id. Nothing is \
            deleted. Start the server as before when it is done. See docs/troubleshooting/promotion.md.

            Exit codes: 0 rejoined, 1 refused or failed, 64 invalid command line, 78 invalid configuration.
            """
    )

    @Option(help: ArgumentHelp("The node's configuration file (YAML).", valueName: "file"))
    var config: String?

    @Option(help: ArgumentHelp("The node's data_dir.", valueName: "dir"))
    var dataDir: String

    @Option(help: ArgumentHelp("The admin endpoint of a node of the promoted cluster.", valueName: "url"))
    var join: String

    @Option(help: ArgumentHelp("A file with a member token of the promoted cluster.", valueName: "file"))
    var tokenFile: String

    @Option(help: ArgumentHelp("CA certificates (PEM) for verifying that endpoint.", valueName: "file"))
    var caFile: String?

    @Option(help: ArgumentHelp("The node's site, if it differs from the one that it had.", valueName: "name"))
    var site: String?

    mutating func run() async throws {
        var engine = try EngineConfiguration.offline(file: config, dataDirectory: dataDir)
        if let site { engine.cluster?.site = site }
        let invitation = ClusterConfiguration.Invitation(url: join, tokenFile: tokenFile, authorityFile: caFile)
        let done: Rejoining
        do { done = try await Rejoining.run(engine, invitation) } catch {
            LineWriter.standardError.write("rustfs-metadata: \((error as? MetadataError)?.message ?? "\(error)")")
            throw ExitCode.cannotRun
        }
        OfflineAudit.write("rejoin", directory: dataDir, target: "node=\(done.node) cluster=\(done.cluster)")
        if let lost = done.lost {
            print("Lost changes: \(lost.count), listed in \(lost.path)")
            for line in lost.firstLines { print("  \(line)") }
            if lost.count > lost.firstLines.count { print("  and \(lost.count - lost.firstLines.count) more") }
            for doubt in lost.doubts { print(doubt) }
            if lost.count > 0 { print("Their version ids and details are in \(lost.detailsPath)") }
            print("The old metadata is in:")
            for folder in done.setAside { print("  \(folder)") }
            if lost.count > 0, let name = done.setAside.first?.split(separator: "/").last {
                let node = (config.map { "--config \($0) " } ?? "") + "--data-dir \(dataDir)"
                print("To fetch the lost writes, save them with this command, and see docs/troubleshooting/lost-writes.md:")
                print("  rustfs-metadata snapshot create \(node) --with-data --set-aside \(name) --path lost.snap")
            }
        } else {
            // The run that moved the node may have died before it printed the list.
            print("The node had moved already. Any lost changes are listed in \(dataDir)/lost-changes-*.")
        }
        print("Node \(done.node) has joined cluster \(done.cluster) in site \(done.site). Start the server as before.")
    }
}
