import AdminDocuments
import ArgumentParser
import ProgramMain

/// The program: its subcommands, of which `serve` needs no name.
@main
struct ServerCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rustfs-metadata",
        abstract: "A Raft-replicated metadata service with an S3 object store and a gRPC API.",
        version: Version.ofBuild,
        subcommands: [Serve.self, SnapshotCommands.self, Restore.self, Rejoin.self, Reinstate.self],
        defaultSubcommand: Serve.self
    )

    static func main() async { await runAndExit() }
}

/// Exit codes after sysexits.h; each command's help lists them. Usage errors (64) are swift-argument-parser's own.
extension ExitCode {
    /// The configuration cannot be used: EX_CONFIG.
    static let badConfiguration = ExitCode(78)
    /// A file that was given is not what it should be: EX_DATAERR.
    static let badData = ExitCode(65)
    /// Something failed that a restart or an operator may mend.
    static let cannotRun = ExitCode(1)
}
