import AdminDocuments
import ArgumentParser
import Backup
import Foundation
import NIOHTTP1
import SnapshotLocations

struct CreateSnapshot: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Write the state of a node to a snapshot file.",
        discussion: """
            With --to, this program downloads the snapshot, which always needs the admin token or a client certificate. With \
            --path, the server of the first --endpoint writes it on its own machine. With neither, that server writes it to \
            its data directory. The file gets its final name only when it is whole and checked, and never replaces another.

            The snapshot includes every write that was acknowledged before the command. A cluster without a leader cannot \
            guarantee that and rejects the request. With --consistency eventual, the node writes its local state, which may \
            lack the latest writes.

            Objects that cannot be read are listed and left out. The exit code is 3 if the file was written without them, or \
            without the claim that an outside store has refused.
            """)

    private static let incomplete = ExitCode(3)

    @OptionGroup var connection: ConnectionOptions

    @Option(
        help: ArgumentHelp(
            "A new file on this machine, s3://bucket/key, or - for standard output. In a directory, or after a prefix that ends with /, the file is named by the time.",
            valueName: "location"))
    var to: String?

    @Option(help: ArgumentHelp("Absolute path of a new file on the node's machine.", valueName: "file.snap"))
    var path: String?

    @Flag(help: "Include the bodies of objects above 128 KiB, except those in outside stores. This is the default.")
    var withData = false

    @Flag(help: "Leave those bodies out.")
    var withoutData = false

    @Flag(help: "Include all bodies, also those in outside stores.")
    var selfContained = false

    @Option(help: ArgumentHelp("With --to: leave out the bodies that this full snapshot has.", valueName: "location"))
    var base: String?

    @Flag(inversion: .prefixedNo, help: "Read all of the base first, and fail if it is damaged. This is the default.")
    var verifyBase: Bool?

    @Flag(help: "Take no claim, so that outside stores may be down. The file may become unusable after keep_days.")
    var withoutClaim = false

    @Flag(help: "For a nearly full disk: save the store's files as they are, with any deleted content that is still in them.")
    var withoutCopy = false

    @Flag(help: "Exit with 0 although objects are left out because they cannot be read.")
    var skipLost = false

    @Option(help: ArgumentHelp("Limit the write rate to this many MiB per second.", valueName: "MiB"))
    var rateMib: UInt64?

    @Option(help: ArgumentHelp("Consistency of the state: linearizable or eventual.", valueName: "level"))
    var consistency = SnapshotFileRequest.Consistency.linearizable

    @OptionGroup var s3: S3Options

    @Option(
        name: .customLong("s3-part-mib"),
        help: ArgumentHelp("Minimum size of an upload's parts. Above 8, they are buffered in $TMPDIR.", valueName: "MiB"))
    var partMib = 8

    private var hasData: Bool { !withoutData }

    func validate() throws {
        guard to == nil || path == nil else { throw ValidationError("Specify either --to or --path, not both.") }
        if base != nil, to == nil { throw ValidationError("--base needs --to.") }
        if verifyBase == true, base == nil { throw ValidationError("--verify-base needs --base.") }
        if withoutData, withData || selfContained || base != nil {
            throw ValidationError("--without-data cannot be combined with --with-data, --self-contained or --base.")
        }
        guard (5...5120).contains(partMib) else { throw ValidationError("--s3-part-mib must be between 5 and 5120.") }
    }

    mutating func run() async throws {
        if to == "-" { Console.leaveStandardOutput() }
        do throws(AdminFailure) { try await carryOut(with: try connection.client()) } catch {
            throw error.show(as: connection.output)
        }
    }

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        if skipLost, !hasData { throw .usage("--skip-lost cannot be combined with --without-data, which reads no bodies.") }
        guard let to else { return try await write(on: client.firstNode) }
        do {
            try await interruptible(seconds: connection.timeout) { try await download(to, from: client) }
        } catch { throw AdminFailure(ofTransfer: error) }
    }

    private func download(_ target: String, from client: AdminClient) async throws {
        let location = try SnapshotLocation(target).naming(atSeconds: Date().timeIntervalSince1970, isDifferential: base != nil)
        var known: [UInt8]?
        if let base {
            let meter = TransferMeter()
            defer { meter.clear() }
            let input = try await SnapshotInput(SnapshotLocation(base), s3: s3, meter: meter)
            known = try await input.readAsBase(verifying: verifyBase ?? true).encode()
        }
        var query = "with_data=\(hasData)&self_contained=\(selfContained)"
        query += "&without_claim=\(withoutClaim)&consistency=\(consistency.rawValue)"
        if withoutCopy { query += "&without_copy=true" }
        if let rateMib { query += "&rate_mib=\(rateMib)" }
        // A pipe cannot start again, so the node must find the unreadable bodies first.
        let surveys = skipLost || hasData && location == .standard
        if surveys { query += "&skip_lost=true" }
        let (file, download) = try await receive(query, base: known, from: client, at: location, mayRepeat: !surveys)
        let (header, node) = (file.header, download.node)
        var export = SnapshotExportDocument(
            path: "\(location)", withData: hasData, state: .done, index: header.index, bytesDone: header.fileByteCount,
            bytesTotal: header.fileByteCount, id: file.end.id, error: nil)
        (export.claim, export.carriesMasterKey) = (header.outside?.claim, header.carriesMasterKey)
        if !hasData, header.figures.bodies > 0 { export.bodiesOmitted = header.figures.bodies }
        export.exportId = download.exportID
        // A node of release 1.0.0 does not mark an incomplete download.
        if download.isIncomplete || surveys && download.exportID == nil {
            await addShortfall(
                to: &export, from: NodeExport(node: node, id: download.exportID, location: export.path) { $0.id == file.end.id }
            )
        }
        if export.error != nil { export.state = .failed }
        try show(export)
        // The reader of a pipe can still fail.
        guard location != .standard else { return }
        do throws(AdminFailure) {
            _ = try await node.ask(.POST, "/metadata/snapshots/confirm?id=\(file.end.id)", seconds: 60)
        } catch { Console.warn("rustfs-admin: warning: it is not recorded as the last good backup. \(error.message)") }
    }

    /// Asks the node what a download lacks. The file is stored by now, so a failure to find out makes it only incomplete.
    private func addShortfall(to export: inout SnapshotExportDocument, from source: NodeExport) async {
        do throws(AdminFailure) {
            let report = try await source.withAllLost(source.progress())
            (export.lostCount, export.lost, export.error) = (report.lostCount, report.lost, report.error)
        } catch { export.error = "The snapshot was written, but what it lacks is not known. \(error.message)" }
        if let count = export.lostCount, !skipLost, export.error == nil {
            export.error =
                "The snapshot was written, but is incomplete. It lacks the objects that cannot be read (\(count) in all)."
        }
    }

    private func receive(
        _ query: String, base: [UInt8]?, from client: AdminClient, at location: SnapshotLocation, mayRepeat: Bool
    ) async throws -> (BackupFile, SnapshotDownload) {
        let output = try await location.makeOutput(s3: s3, partByteCount: partMib << 20)
        let mark: String = output.uploadMark.map { "&upload_mark=\($0)" } ?? ""
        var download = SnapshotDownload(from: client, to: output)
        do {
            let file = try await download.run(query: query + mark, base: base)
            return (file, download)
        } catch {
            guard mayRepeat, download.isRepeatable, location != .standard, !Task.isCancelled else { throw error }
            Console.warn("rustfs-admin: warning: a body cannot be read. Starting again, to save everything else.")
            return try await receive(query, base: base, from: download.node, at: location, mayRepeat: false)
        }
    }

    private func write(on node: AdminClient) async throws(AdminFailure) {
        var request = SnapshotFileRequest(
            path: path, withData: hasData, rateMib: rateMib, consistency: consistency, skipLost: skipLost ? true : nil)
        (request.withoutClaim, request.selfContained) = (withoutClaim, selfContained)
        // Release 1.0.0 refuses this field.
        if withoutCopy { request.withoutCopy = true }
        let answer = try await node.ask(.POST, "/metadata/snapshots", body: AdminJSON.encode(request), seconds: 60)
        let begun = try AdminClient.decode(SnapshotExportDocument.self, answer)
        let source = NodeExport(node: node, id: begun.exportId, location: begun.path) { $0.path == begun.path }
        let export = try await follow("writing the snapshot", at: source.target) { (_) throws(AdminFailure) in
            let export = try await source.progress()
            return (export, export.state == .running ? Progress.line(export.bytesDone, of: export.bytesTotal) : nil)
        }
        try show(await source.withAllLost(export))
    }

    private func show(_ export: SnapshotExportDocument) throws(AdminFailure) {
        if let error = export.error, export.id == nil {
            throw .answered(
                status: 409, AdminErrorDocument(code: "SnapshotFailed", message: "The snapshot was not written: \(error)"))
        }
        if connection.output == .table { describe(export) } else { Console.write(bytes: AdminJSON.encode(export)) }
        warn(about: export)
        guard let shortfall = export.error else { return }
        Console.warn("rustfs-admin: \(shortfall)")
        throw .verdict(Self.incomplete)
    }

    private func describe(_ export: SnapshotExportDocument) {
        Console.write(
            "\(export.path): snapshot \(Amount.orUnknown(export.id)), \(Amount.bytes(export.bytesTotal)), contains the log up to entry "
                + "\(Amount.orUnknown(export.index))")
        for object in export.lost ?? [] { Console.write(object.line) }
        if let claim = export.claim {
            Console.write("Bodies in outside stores are not in the file. The claim \(claim) keeps them there.")
            Console.write(
                export.path == "-" || export.path.hasPrefix("s3://")
                    ? "When you delete the snapshot, run `rustfs-admin store drop-claim \(claim)`."
                    : "Remove the file with `rustfs-admin metadata snapshot delete`, which also drops the claim.")
        }
        if let base { Console.write("It is differential: a restore also needs its base (\(base)).") }
        if to == nil, path == nil {
            Console.write("The file is in the node's data directory. Move it elsewhere to keep it safe.")
        }
        if to == "-", export.error == nil {
            Console.write("Once it is stored, record it with `rustfs-admin metadata snapshot confirm`.")
        }
        if export.carriesMasterKey == true {
            Console.write("The file has the master key, sealed under the node's credentials.")
        }
        Console.write("Keep the configuration too. A restore needs its credentials, and any cluster secret or key file.")
    }

    private func warn(about export: SnapshotExportDocument) {
        if export.carriesMasterKey == false {
            Console.warn("rustfs-admin: warning: \(BackupReport.masterKeyNotice(seals: nil)).")
        }
        if let count = export.bodiesOmitted {
            let objects = export.claim == nil && !withoutClaim ? "all objects" : "the local objects"
            Console.warn(
                "rustfs-admin: warning: the file lacks the bodies of \(objects) above 128 KiB (\(count) in all), so it cannot restore them. Omit --without-data for a full backup."
            )
        }
        if withoutClaim, !selfContained {
            Console.warn(
                "rustfs-admin: warning: no claim keeps the file's outside bodies, so it may become unusable after keep_days.")
        }
        if skipLost, let count = export.lostCount {
            Console.warn(
                "rustfs-admin: warning: the file lacks the listed objects (\(count) in all), whose bodies are missing or damaged."
            )
        }
    }
}

extension SnapshotFileRequest.Consistency: ExpressibleByArgument {}
