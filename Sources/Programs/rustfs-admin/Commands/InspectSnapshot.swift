import AdminDocuments
import ArgumentParser
import Backup
import Foundation

/// Asks no node: the file is on the operator's machine.
struct InspectSnapshot: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "inspect", abstract: "Show what a snapshot file contains, and check it as a restore would.",
        discussion: """
            The command reads the file on this machine. It changes nothing and contacts no node.

            The exit code is 1 if the file is damaged, truncated or not a snapshot file, and 66 if it cannot be read.
            """)

    @Option(help: ArgumentHelp("The snapshot file.", valueName: "file.snap"))
    var path: String

    @Option(help: ArgumentHelp("Output format: table or json.", valueName: "format"))
    var output = ConnectionOptions.Output.table

    @Flag(help: "Read only the beginning and the end of the file.")
    var quick = false

    @Option(
        help: ArgumentHelp(
            "Unpack the file's metadata here for the check. Default: $TMPDIR or /tmp, or else next to the file.",
            valueName: "dir"))
    var tempDir: String?

    func run() throws {
        do throws(BackupError) {
            let file = URL(fileURLWithPath: path).standardizedFileURL.path
            let report = try BackupReport(inspecting: file, isQuick: quick, temporaryDirectory: tempDir)
            output.show(json: AdminJSON.encode(report, isPretty: true), lines: report.lines)
        } catch {
            let failure: AdminFailure = error.isOfFile ? .badSnapshotFile("\(error)") : .unreadableFile("\(error)")
            throw failure.show(as: output)
        }
    }

}
