import AdminDocuments
import ArgumentParser
import NIOHTTP1

struct CreateSnapshot: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Write the state of a node to a snapshot file.",
        discussion: """
            The file is written on the machine of the first --endpoint, by the user that the server runs as. It gets its name only when it has passed \
            the checks that a restore makes. The master key is not in it.

            It has every write that was acknowledged before. A cluster without a leader cannot promise that, and refuses; with --consistency eventual \
            the node writes what it has, which may lack the newest writes.
            """)

    @OptionGroup var connection: ConnectionOptions

    @Option(help: ArgumentHelp("Absolute path of the new file. It must not exist.", valueName: "file.snap"))
    var path: String

    @Flag(help: "Include the bodies of objects above 128 KiB.")
    var withData = false

    @Flag(help: "With --with-data: leave out the objects whose bodies are missing or damaged, and list them.")
    var skipLost = false

    @Option(help: ArgumentHelp("Write at most this many MiB a second.", valueName: "MiB"))
    var rateMib: UInt64?

    @Option(help: ArgumentHelp("Consistency of the state: linearizable or eventual.", valueName: "level"))
    var consistency = SnapshotFileRequest.Consistency.linearizable

    private static let secondsDefault = 24 * 3600
    /// Between two looks at how far it is.
    private static let lookMilliseconds = 500

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        if skipLost, !withData { throw .usage("--skip-lost needs --with-data: without it no body is read.") }
        // The node that was asked is asked how far it is.
        let node = AdminClient(endpoints: Array(client.endpoints.prefix(1)), token: client.token, tls: client.tls)
        let request = SnapshotFileRequest(
            path: path, withData: withData, rateMib: rateMib, consistency: consistency, skipLost: skipLost ? true : nil)
        _ = try await node.ask(.POST, "/metadata/snapshots", body: AdminJSON.encode(request), seconds: 60)
        let clock = ContinuousClock()
        let end = clock.now + .seconds(seconds(otherwise: Self.secondsDefault))
        while true {
            let bytes = try await node.ask(.GET, "/metadata/snapshots", seconds: 60)
            let export = try AdminClient.decode(SnapshotExportDocument.self, bytes)
            guard export.path == path else {
                throw .unknown("The node writes another snapshot now (\(export.path)): look whether \(path) is there.")
            }
            if export.state == .running {
                guard clock.now < end else {
                    throw .unknown(
                        "The time is over, and the node goes on writing: GET /metadata/snapshots tells how far it is.")
                }
                if Console.showsProgress { Console.redraw(Progress.line(export.bytesDone, of: export.bytesTotal)) }
                try? await Task.sleep(for: .milliseconds(Self.lookMilliseconds))
                continue
            }
            if Console.showsProgress { Console.redraw("") }
            guard export.lostCount != nil else { return try show(export, bytes) }
            let whole = try await withAllLost(export, node)
            return try show(whole, AdminJSON.encode(whole))
        }
    }

    private func withAllLost(
        _ export: SnapshotExportDocument, _ node: AdminClient
    ) async throws(AdminFailure) -> SnapshotExportDocument {
        var lost = export.lost ?? []
        while lost.count < export.lostCount ?? 0 {
            let bytes = try await node.ask(.GET, "/metadata/snapshots?lost_from=\(lost.count)", seconds: 60)
            let page = try AdminClient.decode(SnapshotExportDocument.self, bytes)
            guard page.id == export.id, let more = page.lost, !more.isEmpty else {
                throw .unknown("\(path) is written, but the node has begun another snapshot and no longer lists what is lost.")
            }
            lost += more
        }
        var whole = export
        whole.lost = lost
        return whole
    }

    private func show(_ export: SnapshotExportDocument, _ bytes: [UInt8]) throws(AdminFailure) {
        if let error = export.error {
            throw .answered(
                status: 409, AdminErrorDocument(code: "SnapshotFailed", message: "The snapshot was not written: \(error)"))
        }
        defer { warn(about: export) }
        guard connection.output == .table else { return Console.write(bytes: bytes) }
        Console.write(
            "\(path): snapshot \(Amount.orUnknown(export.id)), \(Amount.bytes(export.bytesTotal)), contains the log up to entry "
                + "\(Amount.orUnknown(export.index))")
        for object in export.lost ?? [] { Console.write(object.line) }
        Console.write("The master key is not in the file. Keep a copy of it elsewhere: users' keys do not work without it.")
    }

    private func warn(about export: SnapshotExportDocument) {
        if let count = export.bodiesOmitted {
            Console.warn(
                "rustfs-admin: warning: the file lacks the bodies of all objects above 128 KiB (\(count) in all), so it cannot bring them back. Add --with-data for a full backup."
            )
        }
        if let count = export.lostCount {
            Console.warn(
                "rustfs-admin: warning: the file lacks the listed objects (\(count) in all), whose bodies are missing or damaged."
            )
        }
    }
}

extension SnapshotFileRequest.Consistency: ExpressibleByArgument {}
