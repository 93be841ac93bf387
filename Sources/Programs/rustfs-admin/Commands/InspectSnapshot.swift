import AdminDocuments
import ArgumentParser
import Backup
import SnapshotLocations

struct InspectSnapshot: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "inspect", abstract: "Show what a snapshot file contains, and check it as a restore would.",
        discussion: """
            The command changes nothing and contacts no node.

            The exit code is 1 if the file is damaged, truncated or not a snapshot file, or if a tested key is missing. \
            It is 66 if the file cannot be read.
            """)

    @OptionGroup var inspection: InspectionOptions

    @Option(help: ArgumentHelp("Output format: table or json.", valueName: "format"))
    var output = ConnectionOptions.Output.table

    func run() async throws {
        do {
            let report = try await inspection.makeReport()
            output.show(json: AdminJSON.encode(report, isPretty: true), lines: report.lines)
            if report.lacksKey { throw AdminFailure.verdict(.refused) }
        } catch let error as BackupError where !error.isOfFile {
            throw AdminFailure.unreadableFile("\(error)").show(as: output)
        } catch { throw AdminFailure(ofTransfer: error).show(as: output) }
    }
}
