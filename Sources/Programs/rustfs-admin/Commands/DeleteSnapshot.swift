import AdminDocuments
import ArgumentParser
import Backup
import Foundation
import NIOHTTP1

struct DeleteSnapshot: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete a snapshot file, and drop its claim on bodies in outside stores.",
        discussion: """
            The file must be on this machine. All copies of a file share one claim, so they may become unusable too. If the \
            claim cannot be dropped, the file stays, and you can repeat the command. For a file without a claim, no node is contacted.
            """)

    private struct Outcome: Encodable {
        var path: String
        var droppedClaim: String?
    }

    @OptionGroup var connection: ConnectionOptions

    @Option(help: ArgumentHelp("The snapshot file.", valueName: "file.snap"))
    var path: String

    @Flag(help: "Do not ask for confirmation.")
    var yes = false

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        if path.contains("://") {
            throw .usage(
                "This command deletes only local files. Delete the object with an S3 client. If `snapshot inspect` shows that it has a claim, also run `rustfs-admin store drop-claim`."
            )
        }
        let file = URL(fileURLWithPath: path).standardizedFileURL
        let claim: String?
        do throws(BackupError) { claim = try BackupReport(inspecting: file.path, isQuick: true).claim } catch {
            throw error.isOfFile ? .badSnapshotFile("\(error)") : .unreadableFile("\(error)")
        }
        // A file that outlived its claim would still look like a backup.
        guard FileManager.default.isWritableFile(atPath: file.deletingLastPathComponent().path) else {
            throw .unreadableFile("\(file.path) cannot be deleted, because its directory is not writable. Nothing was changed.")
        }
        let warning = claim == nil ? "" : " Its claim will be dropped, so copies of the file may become unusable too."
        try Console.confirm("Delete \(file.path)?\(warning)", isGiven: yes)
        var outcome = Outcome(path: file.path)
        if let claim, try await drop(claim, client) { outcome.droppedClaim = claim }
        let dropped = outcome.droppedClaim.map { " Its claim \($0) was dropped." } ?? ""
        do { try FileManager.default.removeItem(at: file) } catch {
            throw .unreadableFile("\(file.path) cannot be deleted: \(error.localizedDescription)\(dropped)")
        }
        connection.output.show(json: AdminJSON.encode(outcome), lines: ["\(file.path) was deleted.\(dropped)"])
    }

    /// - Returns: false if the cluster's stores have no such claim.
    private func drop(_ claim: String, _ client: AdminClient) async throws(AdminFailure) -> Bool {
        do throws(AdminFailure) {
            _ = try await client.ask(.POST, "/claims/drop", body: AdminJSON.encode(["name": claim]), seconds: seconds())
            return true
        } catch {
            guard error.document.code == "NoSuchClaim" else { throw error }
            Console.warn(
                "rustfs-admin: warning: the claim \(claim) was dropped earlier, or is in a store that this cluster does not use."
            )
            return false
        }
    }
}
