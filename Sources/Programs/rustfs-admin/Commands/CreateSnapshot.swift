import AdminDocuments
import ArgumentParser
import NIOHTTP1

struct CreateSnapshot: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Write the state of a node to a snapshot file.",
        discussion: """
            The server writes the file on the machine of the first --endpoint, as the user it runs as. The file gets its final \
            name only after it passes the same checks as in a restore. It does not contain the master key.

            The snapshot includes every write that was acknowledged before the command. A cluster without a leader cannot \
            guarantee that and rejects the request. With --consistency eventual, the node writes its local state, which may \
            lack the latest writes.
            """)

    @OptionGroup var connection: ConnectionOptions

    @Option(help: ArgumentHelp("Absolute path of the new file. It must not exist.", valueName: "file.snap"))
    var path: String

    @Flag(help: "Include the bodies of objects above 128 KiB, except those in outside stores.")
    var withData = false

    @Flag(help: "Take no claim, so that outside stores may be down. The file may become unusable after keep_days.")
    var withoutClaim = false

    @Flag(help: "With --with-data: leave out the objects whose bodies are missing or damaged, and list them.")
    var skipLost = false

    @Option(help: ArgumentHelp("Limit the write rate to this many MiB per second.", valueName: "MiB"))
    var rateMib: UInt64?

    @Option(help: ArgumentHelp("Consistency of the state: linearizable or eventual.", valueName: "level"))
    var consistency = SnapshotFileRequest.Consistency.linearizable

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        if skipLost, !withData { throw .usage("--skip-lost needs --with-data, because no bodies are read without it.") }
        let node = client.firstNode
        var request = SnapshotFileRequest(
            path: path, withData: withData, rateMib: rateMib, consistency: consistency, skipLost: skipLost ? true : nil)
        if withoutClaim { request.withoutClaim = true }
        _ = try await node.ask(.POST, "/metadata/snapshots", body: AdminJSON.encode(request), seconds: 60)
        let (export, bytes) = try await follow("writing the snapshot", at: "/metadata/snapshots") {
            (target) throws(AdminFailure) in
            let bytes = try await node.ask(.GET, target, seconds: 60)
            let export = try AdminClient.decode(SnapshotExportDocument.self, bytes)
            guard export.path == path else {
                throw .unknown("The node is now writing another snapshot (\(export.path)). Check whether \(path) exists.")
            }
            return ((export, bytes), export.state == .running ? Progress.line(export.bytesDone, of: export.bytesTotal) : nil)
        }
        guard export.lostCount != nil else { return try show(export, bytes) }
        let whole = try await withAllLost(export, node)
        try show(whole, AdminJSON.encode(whole))
    }

    private func withAllLost(
        _ export: SnapshotExportDocument, _ node: AdminClient
    ) async throws(AdminFailure) -> SnapshotExportDocument {
        var lost = export.lost ?? []
        while lost.count < export.lostCount ?? 0 {
            let bytes = try await node.ask(.GET, "/metadata/snapshots?lost_from=\(lost.count)", seconds: 60)
            let page = try AdminClient.decode(SnapshotExportDocument.self, bytes)
            guard page.id == export.id, let more = page.lost, !more.isEmpty else {
                throw .unknown(
                    "\(path) was written, but the node has started another snapshot and no longer lists the lost objects.")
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
        if let claim = export.claim {
            Console.write("Bodies in outside stores are not in the file. The claim \(claim) keeps them there.")
            Console.write("Remove the file with `rustfs-admin metadata snapshot delete`, which also drops the claim.")
        }
        Console.write("The master key is not in the file. Keep a copy of it elsewhere: users' keys do not work without it.")
        Console.write("Encrypted objects cannot be read without their keys either: the master key, the keyring or Vault.")
    }

    private func warn(about export: SnapshotExportDocument) {
        if let count = export.bodiesOmitted {
            let objects = export.claim == nil && !withoutClaim ? "all objects" : "the local objects"
            Console.warn(
                "rustfs-admin: warning: the file lacks the bodies of \(objects) above 128 KiB (\(count) in all), so it cannot restore them. Add --with-data for a full backup."
            )
        }
        if withoutClaim {
            Console.warn(
                "rustfs-admin: warning: no claim keeps the file's outside bodies, so it may become unusable after keep_days.")
        }
        if let count = export.lostCount {
            Console.warn(
                "rustfs-admin: warning: the file lacks the listed objects (\(count) in all), whose bodies are missing or damaged."
            )
        }
    }
}

extension SnapshotFileRequest.Consistency: ExpressibleByArgument {}
