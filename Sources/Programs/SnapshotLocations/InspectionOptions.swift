import ArgumentParser
package import Backup
import FileAccess
import Foundation

/// What `snapshot inspect` takes and does in both programs.
package struct InspectionOptions: ParsableArguments, Sendable {
    @Option(
        name: [.customLong("from"), .customLong("path")],
        help: ArgumentHelp("The snapshot: a file, s3://bucket/key, or - for standard input.", valueName: "location"))
    var source: String

    @Option(help: ArgumentHelp("Also check the full snapshot that a differential one needs.", valueName: "location"))
    var base: String?

    @Flag(help: "Read only the beginning and the end of a local file.")
    var quick = false

    @Option(
        help: ArgumentHelp(
            "Unpack the file's metadata here for the check. Default: $TMPDIR or /tmp, or else next to the file.",
            valueName: "dir"))
    var tempDir: String?

    @OptionGroup var s3: S3Options

    package init() {}

    /// - Throws: `TransferError`, `BackupError`.
    package func makeReport() async throws -> BackupReport {
        if source == "-", base == "-" { throw TransferError.twoPipes }
        let meter = TransferMeter()
        defer { meter.clear() }
        let file = try await input(source, meter)
        var full: OpenedBackup?
        if let base { full = try await input(base, meter) }
        return try await Descriptor.blocking { [full] in
            try BackupReport(inspecting: file, base: full, isQuick: quick, temporaryDirectory: tempDir)
        }
    }

    private func input(_ text: String, _ meter: TransferMeter) async throws -> OpenedBackup {
        var location = try SnapshotLocation(text)
        if case .file(let path) = location { location = .file(URL(fileURLWithPath: path).standardizedFileURL.path) }
        let opened = try await SnapshotInput(location, s3: s3, meter: meter).opened
        if quick, opened.isFeed { throw TransferError(.usage, "--quick needs a local file. Omit it to check \(opened.path).") }
        return opened
    }
}
