import AdminDocuments
import ArgumentParser
import NIOHTTP1

struct ChangeAddress: AdminCommand {
    static let configuration = CommandConfiguration(
        abstract: "Change the address of a member. It stays the same node with the same disk.")

    @OptionGroup var connection: ConnectionOptions

    @Option(help: ArgumentHelp("The node.", valueName: "number"))
    var id: NodeNumber

    @Option(help: ArgumentHelp("The address where the other nodes reach it.", valueName: "host:port"))
    var address: NodeAddress

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        try await command(
            client, .PUT, "/metadata/nodes/\(id.rawValue)/address",
            body: AdminJSON.encode(AddressRequest(address: address.text)), seconds: seconds(),
            sentence:
                "The others now look for node \(id.rawValue) at \(address.text). Restart it there, if it has not moved yet.")
    }
}
