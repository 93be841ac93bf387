import Addresses
import ArgumentParser
package import Backup
import FileAccess
import Foundation
import KeyManagement
import KeyValueStore
import MetadataState
import ServerSettings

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

    @Flag(help: "Test whether the keys in the environment open the snapshot. --config and --key-file imply this.")
    var testKeys = false

    @Option(help: ArgumentHelp("Test the keys of this server configuration (YAML).", valueName: "file"))
    var config: String?

    @OptionGroup var keys: KeyOptions

    @OptionGroup var s3: S3Options

    package init() {}

    /// - Throws: `TransferError`, `BackupError`.
    package func makeReport() async throws -> BackupReport {
        if source == "-", base == "-" { throw TransferError.twoPipes }
        let trial = try makeTrial()
        let meter = TransferMeter()
        defer { meter.clear() }
        let file = try await input(source, meter)
        var full: OpenedBackup?
        if let base { full = try await input(base, meter) }
        var (report, needed) = try await Descriptor.blocking { [full] in
            var needed: NeededKeys?
            let report = try BackupReport(inspecting: file, base: full, isQuick: quick, temporaryDirectory: tempDir) {
                state throws(MetadataReadError) in
                if trial != nil { needed = try NeededKeys(of: state) }
            }
            return (report, needed)
        }
        guard let trial, let needed else { return report }
        report.keys = await needed.test(with: trial, carried: file.header.masterKey).map {
            BackupReport.Key(name: $0.key, use: $0.use, problem: $0.problem)
        }
        return report
    }

    private func makeTrial() throws(TransferError) -> KeyTrial? {
        guard testKeys || config != nil || !keys.keyFile.isEmpty else { return nil }
        if quick { throw TransferError(.usage, "--quick reads too little to test keys. Omit it.") }
        let configuration = try KeyOptions.configuration(in: config)
        // For an S3 location and for Vault. An inspection asks no node.
        OutboundPolicy.current = configuration.outbound
        return try keys.makeTrial(configuration)
    }

    private func input(_ text: String, _ meter: TransferMeter) async throws -> OpenedBackup {
        var location = try SnapshotLocation(text)
        if case .file(let path) = location { location = .file(URL(fileURLWithPath: path).standardizedFileURL.path) }
        let opened = try await SnapshotInput(location, s3: s3, meter: meter).opened
        if quick, opened.isFeed { throw TransferError(.usage, "--quick needs a local file. Omit it to check \(opened.path).") }
        return opened
    }
}
