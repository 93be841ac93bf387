import AdminDocuments
import ArgumentParser
import NIOHTTP1

struct TransferLeadership: AdminCommand {
    static let configuration = CommandConfiguration(abstract: "Transfer leadership to another node.")

    @OptionGroup var connection: ConnectionOptions

    @Option(help: ArgumentHelp("The id of the new leader.", valueName: "number"))
    var to: NodeNumber

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        try await command(
            client, .POST, "/metadata/leadership", body: AdminJSON.encode(LeadershipRequest(to: to.rawValue)),
            seconds: seconds(), sentence: "Node \(to.rawValue) is now the leader.")
    }
}
