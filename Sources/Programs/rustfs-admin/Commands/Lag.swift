import AdminDocuments
import ArgumentParser
import NIOHTTP1

struct Lag: AdminCommand {
    static let configuration = CommandConfiguration(abstract: "Show how far each member is behind.")

    @OptionGroup var connection: ConnectionOptions

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        let bytes = try await client.ask(.GET, "/metadata/lag", seconds: seconds())
        let document = try AdminClient.decode(LagDocument.self, bytes)
        var table = TextTable([
            ("ID", .right), ("ROLE", .left), ("STATUS", .left), ("APPLIED", .right), ("LAG", .right), ("LAG MS", .right),
        ])
        for node in document.nodes {
            table.add([
                "\(node.id)", node.role, node.status, Amount.orUnknown(node.appliedIndex), Amount.orUnknown(node.lagEntries),
                Amount.orUnknown(node.lagMs),
            ])
        }
        let heading = "Node \(document.nodeId) answers: committed \(document.commitIndex)"
        connection.output.show(json: bytes, lines: [heading, ""] + table.lines)
    }
}
