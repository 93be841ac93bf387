import AdminDocuments
import ArgumentParser
import NIOHTTP1
import SnapshotLocations

struct RestoreSnapshot: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "restore", abstract: "Replace the state of the running cluster or single node with a snapshot file.",
        discussion:
            "With --from, the snapshot is uploaded to the first --endpoint, which needs room for a temporary copy, and always requires the admin token or a client certificate. Everything written after the snapshot is lost, including new users and keys, but access that was revoked since stays revoked and is listed. The members and their addresses do not change. The restore is rejected if an object would be unreadable, or if it would remove a locked version or weaken its lock. Restored lifecycle rules are paused."
    )

    @OptionGroup var connection: ConnectionOptions

    @Option(help: ArgumentHelp("A file on this machine, s3://bucket/key, or - for standard input.", valueName: "location"))
    var from: String?

    @Option(help: ArgumentHelp("Absolute path of a file on the machine of the first --endpoint.", valueName: "file.snap"))
    var path: String?

    @Option(
        help: ArgumentHelp(
            "The full snapshot that a differential one needs. With --path, it is a file on the node too.", valueName: "location"
        ))
    var base: String?

    @Flag(help: "List the objects whose bodies or keys are missing everywhere, and restore the rest.")
    var skipLost = false

    @Flag(help: "Do not ask for confirmation.")
    var yes = false

    @OptionGroup var s3: S3Options

    func validate() throws {
        guard (from == nil) != (path == nil) else { throw ValidationError("Specify either --from or --path.") }
    }

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        let node = client.firstNode
        if let from { try await upload(from, to: node) }
        guard let path else { return }
        try await confirm(path, on: node)
        var request = RestoreRequest(path: path)
        request.base = base
        if skipLost { request.skipLost = true }
        _ = try await node.ask(.POST, "/metadata/restores", body: AdminJSON.encode(request), seconds: 60)
        let (restore, bytes) = try await outcome(of: path, on: node)
        try show(restore, bytes)
    }

    private func upload(_ source: String, to node: AdminClient) async throws(AdminFailure) {
        let meter = TransferMeter()
        defer { meter.clear() }
        let upload: SnapshotUpload
        do {
            let pair = try await SnapshotInput.pair(source, base: base, s3: s3, meter: meter)
            upload = SnapshotUpload(file: pair.file, base: pair.base)
        } catch { throw AdminFailure(ofTransfer: error) }
        meter.clear()
        try await confirm(upload.file.name, on: node)
        let begun = try await upload.send(to: node, skipsLost: skipLost, seconds: seconds(otherwise: 600))
        let restore = upload.renaming(try await outcome(of: begun.path, on: node).0)
        try show(restore, AdminJSON.encode(restore))
    }

    private func confirm(_ name: String, on node: AdminClient) async throws(AdminFailure) {
        // The node that takes the restore decides what stays revoked.
        let release = try await node.status(seconds: 60).document.programVersion ?? "0."
        if release.hasPrefix("0.") || release.hasPrefix("1.0.") {
            let message =
                "The node runs a release before 1.1.0, whose restores give revoked keys and rights back. Upgrade it, or name an upgraded node with --endpoint."
            throw .answered(status: 409, AdminErrorDocument(code: "NotUpgraded", message: message))
        }
        try Console.confirm(
            "Replace all buckets, objects, users and keys of the cluster with those in \(name)? Everything written since the snapshot will be lost. Access that was revoked since then stays revoked.",
            isGiven: yes)
    }

    private func outcome(of path: String, on node: AdminClient) async throws(AdminFailure) -> (RestoreDocument, [UInt8]) {
        var (restore, bytes) = try await follow("restoring the snapshot", at: "/metadata/restores") {
            (target) throws(AdminFailure) in
            let bytes: [UInt8]
            do throws(AdminFailure) { bytes = try await node.ask(.GET, target, seconds: 60) } catch {
                throw .unknown("The node no longer reports its progress: \(error.message)")
            }
            let restore = try AdminClient.decode(RestoreDocument.self, bytes)
            guard restore.path == path else {
                throw .unknown("The node is now restoring another snapshot (\(restore.path)). Check its log for \(path).")
            }
            let progress = "\(restore.phase ?? "") \(Progress.line(restore.bytesDone, of: restore.bytesTotal))"
            return ((restore, bytes), restore.state == .running ? progress : nil)
        }
        func readRest<Item>(
            of list: WritableKeyPath<RestoreDocument, [Item]?>, _ name: String, count: Int?
        ) async throws(AdminFailure) {
            while let known = restore[keyPath: list]?.count, known < count ?? 0 {
                let answer = try await node.ask(.GET, "/metadata/restores?\(name)_from=\(known)", seconds: 60)
                let page = try AdminClient.decode(RestoreDocument.self, answer)
                guard page.entry == restore.entry, let more = page[keyPath: list], !more.isEmpty else {
                    throw .unknown(
                        "\(path) was restored, but the node has started another restore and no longer lists what is \(name).")
                }
                restore[keyPath: list]?.append(contentsOf: more)
            }
        }
        try await readRest(of: \.lost, "lost", count: restore.lostCount)
        try await readRest(of: \.revoked, "revoked", count: restore.revokedCount)
        if restore.lost != nil || restore.revoked != nil { bytes = AdminJSON.encode(restore) }
        return (restore, bytes)
    }

    private func show(_ restore: RestoreDocument, _ bytes: [UInt8]) throws(AdminFailure) {
        if let error = restore.error {
            throw .answered(
                status: 409,
                AdminErrorDocument(
                    code: restore.errorCode ?? "Failed", message: "The snapshot was not restored: \(error)"))
        }
        guard connection.output == .table else { return Console.write(bytes: bytes) }
        Console.write(
            "The cluster was restored from \(restore.path) (snapshot \(Amount.orUnknown(restore.id))) at log entry "
                + "\(Amount.orUnknown(restore.entry)).")
        if let count = restore.bodiesRescued { Console.write(RestoreDocument.rescueNotice(count)) }
        for object in restore.lost ?? [] { Console.write(object.line) }
        for item in restore.revoked ?? [] { Console.write(item.line) }
        if restore.revoked?.contains(where: { $0.outcome == "disabled" }) == true {
            Console.write(
                "What was deleted or disabled since the snapshot is disabled. If that was a mistake, run `rustfs-admin key enable`, `user enable` or `role enable`."
            )
        }
        for store in restore.unmarkedStores ?? [] { Console.write(RestoreDocument.unmarkedNotice(store)) }
        if let count = restore.lockedKeys { Console.write(RestoreDocument.lockedNotice(count)) }
        for line in restore.storeNotices ?? [] { Console.write(line) }
        if let claim = restore.lossClaim {
            Console.write(
                "No outside body from before this restore is deleted, in case the missing ones come back. Once you have restored them, or know that they are gone for good, run `rustfs-admin store drop-claim \(claim)`."
            )
        }
        if restore.lifecyclePaused == true { Console.write(RestoreDocument.pauseNotice) }
    }
}
