import AdminDocuments
import ArgumentParser
import NIOHTTP1

struct Verify: AdminCommand {
    static let configuration = CommandConfiguration(
        abstract: "Compare the states of all members at one index of the log.",
        discussion: "Exit code 1 if they differ or a store is damaged, 2 if a member did not answer.")

    @Flag(help: "Also have every member read all its records and compute its digest anew. A damaged member rebuilds itself.")
    var deep = false

    @OptionGroup var connection: ConnectionOptions

    mutating func run() async throws {
        var verdict = VerificationDocument.Verdict.equal
        do throws(AdminFailure) { verdict = try await compare(with: try connection.client()) } catch {
            throw error.show(as: connection.output)
        }
        switch verdict {
        case .equal: break
        case .incomplete: throw ExitCode.unknownOutcome
        case .different: throw ExitCode.refused
        }
    }

    func carryOut(with client: AdminClient) async throws(AdminFailure) { _ = try await compare(with: client) }

    private func compare(with client: AdminClient) async throws(AdminFailure) -> VerificationDocument.Verdict {
        let seconds = deep ? seconds(otherwise: 3600) : seconds()
        let body = deep ? #"{"deep":true}"# : "{}"
        let bytes = try await client.ask(
            .POST, "/metadata/verify?timeout_ms=\(seconds * 1000)", body: Array(body.utf8), seconds: seconds)
        let document = try AdminClient.decode(VerificationDocument.self, bytes)
        guard connection.output == .table else {
            Console.write(bytes: bytes)
            return document.verdict
        }
        let sentence =
            switch document.verdict {
            case .equal where deep: "all members have the same state, and their records are sound"
            case .equal: "all members have the same state"
            case .incomplete where deep: "not every member has finished its check; those that have are the same, and sound"
            case .different where document.nodes.contains { $0.records == .damaged }:
                "A STORE IS DAMAGED. Its node rebuilds it if another has a sound one: see the status, and verify again"
            case .incomplete: "not every member has told its digest; those that have are the same"
            case .different: "THE MEMBERS HAVE DIFFERENT STATES"
            }
        Console.write("At index \(document.index): \(sentence)")
        Console.write("")
        var table = TextTable([("ID", .right), ("DIGEST", .left), ("AGREES", .left)] + (deep ? [("RECORDS", .left)] : []))
        for node in document.nodes {
            let row = ["\(node.id)", Amount.orUnknown(node.digest), Amount.orUnknown(node.agrees.map { $0 ? "yes" : "NO" })]
            table.add(deep ? row + [Amount.orUnknown(node.records?.rawValue)] : row)
        }
        for line in table.lines { Console.write(line) }
        return document.verdict
    }
}
