import ArgumentParser
import RustFSMetadata
import Telemetry

/// `rustfs-metadata reinstate`: gives up a promotion on one node of the old cluster.
struct Reinstate: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        abstract: "Return a stopped node that a promotion has frozen or superseded to its old cluster.",
        discussion: """
            Start the server as before when it is done. See docs/operations/sites.md.

            Exit codes: 0 reinstated, 1 refused or failed, 64 invalid command line.
            """
    )

    @Option(help: ArgumentHelp("The node's data_dir.", valueName: "dir"))
    var dataDir: String

    @Option(
        help: ArgumentHelp(
            "The id of the cluster to stop and give up, with all its writes. A superseded node requires it.",
            valueName: "cluster"))
    var abandon: UInt64?

    mutating func run() async throws {
        do { try await ReplicatedMetadataEngine.reinstate(directory: dataDir, abandoning: abandon) } catch {
            LineWriter.standardError.write("rustfs-metadata: \(error.message)")
            throw ExitCode.cannotRun
        }
        OfflineAudit.write("reinstate", directory: dataDir, target: abandon.map { "abandon=\($0)" })
        print("The node is reinstated. Start the server as before.")
    }
}
