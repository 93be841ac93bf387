import AdminDocuments
import ArgumentParser
import NIOHTTP1

struct Drain: AdminCommand {
    static let configuration = CommandConfiguration(
        abstract: "Move clients away from a node before you stop it.",
        discussion: "The node reports that it is not ready, but still answers requests. Its next start ends the drain.")

    @OptionGroup var connection: ConnectionOptions

    @Option(help: ArgumentHelp("The id of the node.", valueName: "number"))
    var id: NodeNumber

    @Flag(help: "End the drain without a restart.")
    var undo = false

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        try await command(
            client, undo ? .DELETE : .POST, "/metadata/nodes/\(id.rawValue)/drain", body: undo ? nil : Array("{}".utf8),
            seconds: seconds(),
            sentence: undo
                ? "Node \(id.rawValue) is no longer draining."
                : "Node \(id.rawValue) is draining. Stop it once your load balancer has noticed.")
        guard !undo, let (_, status) = try? await client.status(seconds: seconds()),
            let site = status.node(id.rawValue)?.site
        else { return }
        if !status.nodes.contains(where: { $0.site == site && $0.isAlive && $0.draining != true }) {
            Console.warn("Warning: all running nodes in site \(site) are draining, so its load balancer has none left.")
        }
    }
}
