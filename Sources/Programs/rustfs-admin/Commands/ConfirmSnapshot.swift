import AdminDocuments
import ArgumentParser
import NIOHTTP1

struct ConfirmSnapshot: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "confirm", abstract: "Record a snapshot that went into a pipe as the last good backup.",
        discussion: """
            Run it after `create --to -` and the pipe's reader have both succeeded, against the same node. Snapshots in \
            files and in S3 need no confirmation.
            """)

    @OptionGroup var connection: ConnectionOptions

    @Option(help: ArgumentHelp("The snapshot's id. (default: the node's latest download)", valueName: "id"))
    var id: String?

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        if let id, id.utf8.count != 32 || !id.allSatisfy(\.isHexDigit) { throw .usage("--id must be 32 hexadecimal digits.") }
        try await command(
            client, .POST, "/metadata/snapshots/confirm", query: id.map { "id=\($0.lowercased())" } ?? "", seconds: seconds(),
            sentence: "The snapshot was recorded as a good backup.")
    }
}
