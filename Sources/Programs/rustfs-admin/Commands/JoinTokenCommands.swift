import AdminDocuments
import ArgumentParser
import NIOHTTP1

extension AutopilotCommands {
    struct Token: AdminCommand {
        enum Role: String, ExpressibleByArgument, CaseIterable { case member, reader }

        static let configuration = CommandConfiguration(
            abstract: "Create a token with which nodes can join.",
            discussion: "Standard output has only the token, so you can redirect it to a file. It cannot be shown again.")

        @OptionGroup var connection: ConnectionOptions

        @Option(help: "A member holds all data and may become a voter. A reader holds only the metadata and never votes.")
        var role: Role

        @Option(help: "The site of the nodes. (default: any)")
        var site: String?

        @Option(
            help: DurationArgument.help("How long the token is valid. (default: 24h)"), transform: DurationArgument.milliseconds
        )
        var expires: UInt64?

        @Option(help: ArgumentHelp("How many of its nodes can be in the cluster at once. (default: 16)", valueName: "count"))
        var maxNodes: UInt64?

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            let request = JoinTokenRequest(role: role.rawValue, site: site, expiresMs: expires, maxNodes: maxNodes)
            let made: JoinTokenDocument = try await document(
                client, "/autopilot/tokens?timeout_ms=\(seconds() * 1000)", posting: AdminJSON.encode(request))
            guard let token = made.token else { throw .badAnswer("The response contains no token.") }
            connection.output.show(json: AdminJSON.encode(made), lines: [token])
            if connection.output == .table {
                let nodes = Amount.count(made.maxNodes, made.role) + (made.site.map { " to site \($0)" } ?? "")
                Console.warn("Token \(made.id) admits \(nodes) until \(made.expires).")
            }
        }
    }

    struct Tokens: AdminCommand {
        static let configuration = CommandConfiguration(abstract: "List the join tokens, without their secrets.")

        @OptionGroup var connection: ConnectionOptions

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            let all: JoinTokenListDocument = try await document(client, "/autopilot/tokens")
            var table = TextTable([("ID", .left), ("ROLE", .left), ("SITE", .left), ("NODES", .right), ("EXPIRES", .left)])
            for token in all.tokens {
                table.add([
                    token.id, token.role, token.site ?? "(any)", "\(token.nodes) of \(token.maxNodes)",
                    token.expired ? "\(token.expires) (expired)" : token.expires,
                ])
            }
            connection.output.show(
                json: AdminJSON.encode(all), lines: all.tokens.isEmpty ? ["There are no join tokens."] : table.lines)
        }
    }

    struct RevokeToken: AdminCommand {
        static let configuration = CommandConfiguration(abstract: "Revoke a join token. Nodes that have joined with it stay.")

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "The token's id, as `autopilot tokens` shows it.")
        var id: String

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            guard JoinTokenDocument.isID(id[...]) else { throw .usage(JoinTokenDocument.idHint) }
            try await command(
                client, .DELETE, "/autopilot/tokens/\(id)", seconds: seconds(), sentence: "Token \(id) is revoked.")
        }
    }
}
