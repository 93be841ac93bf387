import AdminDocuments
import ArgumentParser
import NIOHTTP1

struct ReplaceNode: AdminCommand {
    static let configuration = CommandConfiguration(
        abstract: "Replace a node with a new one in a single joint change.",
        discussion:
            "Start the new node first, with an empty data directory, the keys of the members and metadata.replication.join: true. While the old node responds, a new one that lacks a key is refused."
    )

    @OptionGroup var connection: ConnectionOptions

    @Option(help: ArgumentHelp("The node to replace.", valueName: "number"))
    var id: NodeNumber

    @Option(help: ArgumentHelp("The id of the new node. It must never have been used in this cluster.", valueName: "number"))
    var newId: NodeNumber

    @Option(help: ArgumentHelp("The address where the other nodes reach the new node.", valueName: "host:port"))
    var address: NodeAddress

    @Flag(help: "Do not ask for confirmation.")
    var yes = false

    func validate() throws {
        if id.rawValue == newId.rawValue {
            throw ValidationError("--new-id must differ from --id: an id is permanently bound to its disk.")
        }
    }

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        try Console.confirm(
            "Replace node \(id.rawValue) with node \(newId.rawValue)? The data directory of node \(id.rawValue) cannot be used in this cluster again.",
            isGiven: yes)
        try await showingProgress(of: newId.rawValue, client) { () async throws(AdminFailure) in
            try await command(
                client, .POST, "/metadata/nodes/\(id.rawValue)/replace",
                body: AdminJSON.encode(NewNodeRequest(id: newId.rawValue, address: address.text)),
                seconds: seconds(otherwise: 3600),
                sentence: "Node \(newId.rawValue) has replaced node \(id.rawValue).")
        }
    }
}
