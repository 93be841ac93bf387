import AdminDocuments
import ArgumentParser
import NIOHTTP1

struct RemoveNode: AdminCommand {
    static let configuration = CommandConfiguration(
        abstract: "Remove a node permanently. Its data directory cannot be used again.",
        discussion:
            "The command is rejected if the remaining nodes would have no live majority, or if a majority of them would not hold every large object."
    )

    @OptionGroup var connection: ConnectionOptions

    @Option(help: ArgumentHelp("The id of the node.", valueName: "number"))
    var id: NodeNumber

    @Flag(help: "Remove it even if large objects or the live majority may be lost. The risk is shown first.")
    var force = false

    @Flag(help: "Do not ask for confirmation.")
    var yes = false

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        if force, case let status = try await client.status(seconds: seconds()).document, status.singleNode != true {
            Console.warn("Without node \(id.rawValue):")
            for line in RemovalRisk(removing: id.rawValue, from: status).warnings { Console.warn("  \(line)") }
        }
        try Console.confirm(
            "Remove node \(id.rawValue)? Its data directory cannot be used in this cluster again, unless it rejoins from another one.",
            isGiven: yes)
        try await command(
            client, .DELETE, "/metadata/nodes/\(id.rawValue)", query: force ? "force=true" : "", seconds: seconds(),
            sentence: "Node \(id.rawValue) is no longer a member. If it still exists, stop it and remove its data directory.\n"
                + "But if it took part in a promotion, keep the directory: `rejoin` needs it, and it may hold lost writes.")
    }
}
