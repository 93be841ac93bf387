import AdminDocuments
import ArgumentParser
import Backup
import RustFSMetadata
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
                The command changes nothing and needs no server. docs/operations/backup.md describes snapshot files.

                Exit codes: 0 the file is intact, 1 it could not be read, 64 invalid command line, 65 it is damaged or not a \
                snapshot file.
                """
        )

        @Option(help: ArgumentHelp("The snapshot file.", valueName: "file"))
        var path: String

        @Option(help: ArgumentHelp("Output format: text or json.", valueName: "format"))
        var output = Output.text

        @Flag(help: "Read only the beginning and the end of the file.")
        var quick = false

        @Option(
            help: ArgumentHelp(
                "Unpack the file's metadata here for the check. Default: $TMPDIR or /tmp, or else next to the file.",
                valueName: "dir"))
        var tempDir: String?

        mutating func run() async throws {
            do throws(BackupError) {
                let report = try BackupReport(inspecting: AbsolutePath.of(path), isQuick: quick, temporaryDirectory: tempDir)
                switch output {
                case .text: for line in report.lines { print(line) }
                case .json: print(String(decoding: AdminJSON.encode(report, isPretty: true), as: UTF8.self), terminator: "")
                }
            } catch {
                LineWriter.standardError.write("rustfs-metadata: \(error)")
                throw error.isOfFile ? ExitCode.badData : ExitCode.cannotRun
            }
        }
    }
}
