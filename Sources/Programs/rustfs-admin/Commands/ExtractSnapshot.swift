import AdminDocuments
import ArgumentParser
import Extraction
import SnapshotLocations
import TextFormats

struct ExtractSnapshot: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "extract", abstract: "Copy objects out of a snapshot file, into a bucket or a directory.",
        discussion: """
            Without --yes, the command only shows what it would do. It deletes nothing, and replaces an object or a file only \
            with --overwrite. A missing bucket is created with the settings in the snapshot. If the command is interrupted, run \
            it again to copy the rest.

            Encrypted objects stay encrypted in a bucket. In a directory they are decrypted, which needs the keys from the \
            time of the snapshot: see --key-file and --config.

            The exit code is 1 if an object could not be extracted.
            """)

    @OptionGroup var browsing: BrowsingOptions

    @Option(help: "The bucket in the snapshot: its name, or s3://name/prefix.")
    var bucket: BucketArgument

    @OptionGroup var choice: KeyChoice

    @Option(help: ArgumentHelp("Copy into this bucket of the running cluster.", valueName: "name"))
    var toBucket: BucketArgument?

    @Option(help: ArgumentHelp("Copy into this directory, with the whole keys as paths.", valueName: "dir"))
    var toDir: String?

    @Option(
        help: ArgumentHelp(
            "The account that owns --to-bucket. (default: the bucket's owner in the snapshot)", valueName: "name"))
    var account: String?

    @Flag(help: "Replace objects and files that differ from those in the snapshot.")
    var overwrite = false

    @Flag(help: "Copy the objects.")
    var yes = false

    @Flag(help: "Name every key on standard error, instead of showing a sample of each kind.")
    var allKeys = false

    @Option(help: ArgumentHelp("A server configuration (YAML) with the keys of the snapshot.", valueName: "file"))
    var config: String?

    @OptionGroup var keys: KeyOptions

    @OptionGroup var connection: ConnectionOptions

    func validate() throws {
        guard (toBucket == nil) != (toDir == nil), toDir != "" else {
            throw ValidationError("Specify either --to-bucket or --to-dir.")
        }
        if account != nil, toBucket == nil { throw ValidationError("--account needs --to-bucket.") }
        if let toDir, toDir.lowercased().hasPrefix("s3:") || toDir.contains("://") {
            throw ValidationError("--to-dir takes a local directory. To copy into a bucket of the cluster, use --to-bucket.")
        }
    }

    func run() async throws {
        do {
            let report = try await extract()
            connection.output.show(json: AdminJSON.encode(report), lines: lines(of: report))
            if report[.failed].keys > 0 { throw AdminFailure.verdict(.refused) }
        } catch { throw AdminFailure(ofExtraction: error).show(as: connection.output) }
    }

    private func extract() async throws -> ExtractionReport {
        let target = try toBucket?.whole(because: "Keys keep their names, so --to-bucket takes only a bucket")
        let (selection, client) = (try choice.selection(in: bucket), try connection.client())
        let trial = try keys.makeTrial(KeyOptions.configuration(in: config), token: client.token)
        let node = ExtractionConnection(client)
        return try await interruptible(seconds: connection.timeout) {
            // The metadata of a large backup takes a while, so a wrong endpoint or token is reported first.
            if target != nil { try await node.check() }
            return try await browsing.browse { backup in
                let source = try await SavedBucket(
                    bucket.name, in: backup, selection: selection, allVersions: choice.allVersions)
                let extraction = Extraction(
                    of: source, options: .init(performs: yes, overwrites: overwrite), node: { try await node.send($0) },
                    keys: SavedKeys(of: backup, trial: trial), notice: notice)
                let progress = Task { await Self.showProgress(of: extraction) }
                defer {
                    progress.cancel()
                    Console.redraw("")
                }
                do {
                    if let target { try await extraction.run(toBucket: target, owner: account) }
                    if let toDir { try await extraction.run(toDirectory: toDir) }
                } catch {
                    let report = extraction.report
                    if yes, report.keyCount > 0 || extraction.stoppedInHistory {
                        Console.warn("Stopped after \(Self.summary(of: report)). Run the command again to resume.")
                    }
                    if extraction.stoppedInHistory {
                        Console.warn("Until then, some keys may have an older version as the current one.")
                    }
                    throw error
                }
                return extraction.report
            }
        }
    }

    @Sendable private func notice(_ key: ExtractionReport.Key) {
        guard allKeys || key.outcome == .failed else { return }
        Console.redraw("")
        Console.warn("\(key.outcome.text(isDone: yes)): \(key.key)\(key.reason.map { ": \($0)" } ?? "")".printable)
    }

    /// Until it is cancelled. Without a terminal it is a line for a log now and then.
    private static func showProgress(of extraction: Extraction) async {
        while (try? await Task.sleep(for: .seconds(Console.showsProgress ? 1 : 30))) != nil {
            (Console.showsProgress ? Console.redraw : Console.warn)(summary(of: extraction.report))
        }
    }

    private static func summary(of report: ExtractionReport) -> String {
        "\(Amount.count(report.keyCount, "key")), \(Amount.bytes(report[.bringBack].bytes &+ report[.replace].bytes))"
    }

    private func lines(of report: ExtractionReport) -> [String] {
        var amounts = TextTable([("WHAT", .left), ("KEYS", .right), ("BYTES", .right)])
        var shown = TextTable([("WHAT", .left), ("BYTES", .right), ("KEY", .left)])
        for outcome in ExtractionOutcome.allCases where report[outcome].keys > 0 || outcome == .bringBack {
            amounts.add([outcome.text(isDone: yes), "\(report[outcome].keys)", Amount.bytes(report[outcome].bytes)])
            for key in report.keys.filter({ $0.outcome == outcome }).sorted(by: { $0.key < $1.key }) {
                shown.add([outcome.text(isDone: yes), Amount.bytes(key.bytes), key.key])
            }
        }
        let showsKeys = !allKeys && !report.keys.isEmpty
        var lines = showsKeys && report.keyCount == 1 ? [] : amounts.lines
        if showsKeys {
            lines += (lines.isEmpty ? [] : [""]) + shown.lines
            let moreCount = report.keyCount - report.keys.count
            if moreCount > 0 { lines.append("… and \(moreCount) more: --all-keys shows them.") }
        }
        lines += [""] + report.remarks.map(\.printable)
        if report[.kept].keys > 0, !overwrite { lines.append("Add --overwrite to replace those that differ.") }
        guard yes else { return lines + ["Nothing was changed. Add --yes to copy the objects."] }
        let failedCount = report[.failed].keys
        return lines + [
            failedCount == 0 ? "The extraction is complete." : "\(Amount.count(failedCount, "key")) could not be extracted."
        ]
    }
}

extension ExtractionOutcome {
    fileprivate func text(isDone: Bool) -> String {
        switch self {
        case .bringBack: isDone ? "brought back" : "bring back"
        case .replace: isDone ? "replaced" : "replace"
        case .present: "already there"
        case .kept: "differs, kept"
        case .failed: "cannot extract"
        }
    }
}
