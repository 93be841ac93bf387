import AdminDocuments
import ArgumentParser
import NIOHTTP1

struct Verify: AdminCommand {
    static let configuration = CommandConfiguration(
        abstract: "Compare the states of all members at the same log index, or check a single node for damage.",
        discussion: "The exit code is 1 if the states differ or data is damaged, and 2 if a member did not respond.")

    @Flag(
        help:
            "Also make every member read all its records and recompute its digest. A damaged member rebuilds itself. A single node also reads all its large bodies."
    )
    var deep = false

    @OptionGroup var connection: ConnectionOptions

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        let seconds = deep ? seconds(otherwise: 3600) : seconds()
        let body = deep ? #"{"deep":true}"# : "{}"
        let bytes = try await client.ask(
            .POST, "/metadata/verify?timeout_ms=\(seconds * 1000)", body: Array(body.utf8), seconds: seconds)
        let document = try AdminClient.decode(VerificationDocument.self, bytes)
        connection.output.show(json: bytes, lines: document.singleNode == true ? singleNodeLines(document) : lines(document))
        switch document.verdict {
        case .equal: break
        case .incomplete: throw .verdict(.unknownOutcome)
        case .different: throw .verdict(.refused)
        }
    }

    private func singleNodeLines(_ document: VerificationDocument) -> [String] {
        let sentence =
            switch document.verdict {
            case .equal: deep ? "all records and bodies are intact" : "no damage is known; use --deep to read everything"
            case .incomplete: "the check did not finish; raise --timeout, or see the node's log"
            case .different:
                "DATA IS DAMAGED, and there is no other copy. See docs/troubleshooting/damaged-store.md#a-single-node"
            }
        var table = TextTable([("DIGEST", .left), ("RECORDS", .left), ("BODIES", .left)])
        for node in document.nodes {
            table.add([node.digest, node.records?.rawValue, node.bodies?.rawValue].map { Amount.orUnknown($0) })
        }
        var lines = ["At index \(document.index): \(sentence)", ""] + table.lines
        if let objects = document.damagedObjects {
            lines += ["", "Damaged objects (up to \(LostObjectDocument.pageCountMax)):"] + objects.map(\.line)
        }
        return lines
    }

    private func lines(_ document: VerificationDocument) -> [String] {
        let sentence =
            switch document.verdict {
            case .equal where deep: "all members have the same state, and their records are intact"
            case .equal: "all members have the same state"
            case .incomplete where deep: "not every member has finished its check; those that have are identical and intact"
            case .different where document.nodes.contains { $0.records == .damaged }:
                "A STORE IS DAMAGED. Its node rebuilds it if another node has an intact one. Check the status, then verify again"
            case .incomplete: "not every member has reported its digest; those that have are identical"
            case .different: "THE MEMBERS HAVE DIFFERENT STATES"
            }
        var table = TextTable([("ID", .right), ("DIGEST", .left), ("AGREES", .left)] + (deep ? [("RECORDS", .left)] : []))
        for node in document.nodes {
            let row = ["\(node.id)", Amount.orUnknown(node.digest), Amount.orUnknown(node.agrees.map { $0 ? "yes" : "NO" })]
            table.add(deep ? row + [Amount.orUnknown(node.records?.rawValue)] : row)
        }
        return ["At index \(document.index): \(sentence)", ""] + table.lines
    }
}
