import AdminDocuments
import ArgumentParser
import Foundation
import ProgramMain

/// The operator's command line: most subcommands are requests to the administration interface of a node.
@main
struct RustFSAdmin: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "rustfs-admin",
        abstract: "Administer a rustfs-metadata cluster.",
        discussion: """
            Exit codes: 0 success, 1 request rejected, failed check or bad snapshot file, 2 outcome unknown, \
            3 incomplete snapshot or migration, 64 invalid command line or request, 66 unreadable file, 69 no node available, \
            70 invalid response, 77 permission denied.

            docs/reference/admin.md shows how to use each command.
            """,
        version: Version.ofBuild,
        subcommands: [
            MetadataCommands.self, AutopilotCommands.self, SiteCommands.self, TenantCommands.self, WorkerCommands.self,
            BucketCommands.self, QuotaCommands.self, LifecycleCommands.self, EncryptionCommands.self,
            StoreCommands.self, LeaseCommands.self, ReleasedCommands.self, UserCommands.self, GroupCommands.self,
            KeyCommands.self, PolicyCommands.self, RoleCommands.self, IAMCommands.self, Watch.self, Migrate.self,
            MirrorCommands.self, DoctorCommand.self, Trace.self,
        ]
    )

    /// A node that goes away is an error of one request, not the end of the process.
    static func main() async {
        signal(SIGPIPE, SIG_IGN)
        if let unknown = UnknownCommand(Array(CommandLine.arguments.dropFirst()), of: Self.self) {
            Console.warn("rustfs-admin: \(unknown.message.hidingCredentialsOfArguments)")
            exit(withError: ExitCode.usage)
        }
        await runAndExit()
    }
}

struct MetadataCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "metadata", abstract: "Inspect and manage the members of the cluster and their state.",
        subcommands: [
            Status.self, Lag.self, Verify.self, AddNode.self, RemoveNode.self, ReplaceNode.self, ChangeAddress.self,
            TransferLeadership.self, Drain.self, SnapshotCommands.self,
        ])
}

/// After sysexits.h, where that has a name for it.
extension ExitCode {
    static let refused = ExitCode(1)
    static let unknownOutcome = ExitCode(2)
    static let usage = ExitCode(64)
    static let unreadableFile = ExitCode(66)
    static let unavailable = ExitCode(69)
    static let badAnswer = ExitCode(70)
    static let notPermitted = ExitCode(77)
}
