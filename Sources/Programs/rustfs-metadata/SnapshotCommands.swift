import AdminDocuments
import ArgumentParser
import Backup
import SnapshotLocations
import Telemetry

/// `rustfs-metadata snapshot`: what can be done with snapshot files without a server.
struct SnapshotCommands: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "snapshot", abstract: "Create and inspect snapshot files.",
        subcommands: [CreateSnapshot.self, Inspect.self])

    enum Output: String, ExpressibleByArgument {
        case text, json
    }

    /// `snapshot inspect`.
    struct Inspect: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Show what a snapshot file contains, and check it as a restore would.",
            discussion: """
                The command changes nothing and needs no server. docs/reference/backup.md describes snapshot files.

                Exit codes: 0 the file is intact, 1 it could not be read or a tested key is missing, 64 invalid command line, \
                65 it is damaged or not a snapshot file.
                """
        )

        @OptionGroup var inspection: InspectionOptions

        @Option(help: ArgumentHelp("Output format: text or json.", valueName: "format"))
        var output = Output.text

        mutating func run() async throws {
            let report: BackupReport
            do {
                report = try await inspection.makeReport()
                switch output {
                case .text: for line in report.lines { print(line) }
                case .json: print(String(decoding: AdminJSON.encode(report, isPretty: true), as: UTF8.self), terminator: "")
                }
            } catch {
                LineWriter.standardError.write("rustfs-metadata: \(error)")
                if (error as? TransferError)?.kind == .usage { throw ExitCode.validationFailure }
                throw (error as? BackupError)?.isOfFile == true ? ExitCode.badData : ExitCode.cannotRun
            }
            if report.lacksKey { throw ExitCode.cannotRun }
        }
    }
}
