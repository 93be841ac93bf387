import ArgumentParser
import RustFSMetadata
import Telemetry

/// `rustfs-metadata reinstate`: gives up a promotion on one node of the old cluster.
struct Reinstate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Give up a promotion on a stopped node of the old cluster.",
        discussion: """
            Start the server as before when it is done. See docs/troubleshooting/promotion.md.

            Exit codes: 0 reinstated, 1 refused or failed, 64 invalid command line.
            """
    )

    @Option(help: ArgumentHelp("The node's data_dir.", valueName: "dir"))
    var dataDir: String

    @Option(
        help: ArgumentHelp(
            "The id of the cluster to stop and give up, with all its writes. Only a frozen node can do without it. Use 0 if the id is lost.",
            valueName: "cluster"))
    var abandon: UInt64?

    mutating func run() async throws {
        do { try await ReplicatedMetadataEngine.reinstate(directory: dataDir, abandoning: abandon) } catch {
            LineWriter.standardError.write("rustfs-metadata: \(error.message)")
            throw ExitCode.cannotRun
        }
        OfflineAudit.write("reinstate", directory: dataDir, target: abandon.map { "abandon=\($0)" })
        print("The node is reinstated. Start the server as before.")
        if abandon == nil {
            print(
                "If the promotion went on without this node, the new cluster will still stop it. To give that up, first repeat "
                    + "this command with --abandon.")
        }
    }
}
