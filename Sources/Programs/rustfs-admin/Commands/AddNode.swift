import AdminDocuments
import ArgumentParser
import NIOHTTP1

struct AddNode: AdminCommand {
    static let configuration = CommandConfiguration(
        abstract: "Add a node. It catches up as a learner, and then becomes a voter.",
        discussion:
            "Start the node first, with an empty data directory and metadata.replication.join: true. A node that does not catch up in time is removed again."
    )

    @OptionGroup var connection: ConnectionOptions

    @Option(help: ArgumentHelp("An id that has never been used in this cluster.", valueName: "number"))
    var id: NodeNumber

    @Option(help: ArgumentHelp("The address where the other nodes reach it.", valueName: "host:port"))
    var address: NodeAddress

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        try await showingProgress(of: id.rawValue, client) { () async throws(AdminFailure) in
            try await command(
                client, .POST, "/metadata/nodes",
                body: AdminJSON.encode(NewNodeRequest(id: id.rawValue, address: address.text)),
                seconds: seconds(otherwise: 3600), sentence: "Node \(id.rawValue) is now a voting member.")
        }
    }
}
