import AdminDocuments
import ArgumentParser
import NIOHTTP1

struct ChangeAddress: AdminCommand {
    static let configuration = CommandConfiguration(
        abstract: "Change the address of a member. It keeps its id and its disk.")

    @OptionGroup var connection: ConnectionOptions

    @Option(help: ArgumentHelp("The id of the node.", valueName: "number"))
    var id: NodeNumber

    @Option(help: ArgumentHelp("The address where the other nodes reach it.", valueName: "host:port"))
    var address: NodeAddress

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        try await command(
            client, .PUT, "/metadata/nodes/\(id.rawValue)/address",
            body: AdminJSON.encode(AddressRequest(address: address.text)), seconds: seconds(),
            sentence:
                "The other nodes now connect to node \(id.rawValue) at \(address.text). Restart it at that address if it has not moved yet."
        )
    }
}
