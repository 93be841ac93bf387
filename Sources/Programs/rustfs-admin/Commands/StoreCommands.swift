import AdminDocuments
import ArgumentParser
import NIOHTTP1

struct StoreCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "store", abstract: "Inspect and maintain the outside stores that hold large bodies.",
        discussion: "Stores are defined under 'stores' in the nodes' configuration. See docs/reference/outside-store.md.",
        subcommands: [
            List.self, Check.self, Scrub.self, Sweep.self, Claims.self, DropClaim.self, Adopt.self, ConfirmDeletion.self,
            ConfirmBucket.self,
        ])

    /// Listing a large store takes long, and the node gives up on a silent one by itself.
    static let secondsDefault = 24 * 3600
    private static let emptyBody = Array("{}".utf8)

    /// A name that needs no escaping in a URL.
    struct Name: ExpressibleByArgument {
        let text: String

        init?(argument: String) {
            guard !argument.isEmpty, argument.allSatisfy({ $0.isASCII && ($0.isLetter || $0.isNumber || "-_".contains($0)) })
            else { return nil }
            text = argument
        }
    }

    struct List: AdminCommand {
        static let configuration = CommandConfiguration(
            abstract: "Show each store's health and size, the cache and pending moves.")

        @OptionGroup var connection: ConnectionOptions

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            let all: OutsideDocument = try await document(client, "/stores")
            connection.output.show(json: AdminJSON.encode(all), lines: all.lines)
        }
    }

    struct Check: AdminCommand {
        static let configuration = CommandConfiguration(
            abstract: "Test whether a store behaves as the cluster requires.",
            discussion: "The node writes, reads, lists and deletes a few test objects. The exit code is 1 if a step fails.")

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "The name of the store in the configuration.")
        var name: Name

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            let check: StoreCheckDocument = try await document(
                client, "/stores/\(name.text)/check", posting: emptyBody, secondsDefault: secondsDefault)
            var table = TextTable([("STEP", .left), ("RESULT", .left), ("DETAIL", .left)])
            for step in check.steps { table.add([step.name, step.outcome, step.detail]) }
            let doubts = check.steps.filter { $0.outcome == "warning" }.map(\.name).joined(separator: ", ")
            let success = doubts.isEmpty ? "passed the check" : "can be used, but has warnings about: \(doubts)"
            let verdict = "The store \(check.store) \(check.ok ? success : "failed the check")."
            connection.output.show(json: AdminJSON.encode(check), lines: table.lines + ["", verdict])
            if !check.ok { throw .verdict(.refused) }
        }
    }

    struct Scrub: AdminCommand {
        static let configuration = CommandConfiguration(
            abstract: "Look for missing, damaged and stray segments in a store.",
            discussion: """
                The node compares a listing with its records and reads a sample. It deletes nothing. \
                The exit code is 1 if a segment is missing or damaged.
                """)

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "The name of the store in the configuration.")
        var name: Name

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            let scrub: ScrubDocument = try await document(
                client, "/stores/\(name.text)/scrub", posting: emptyBody, secondsDefault: secondsDefault)
            connection.output.show(json: AdminJSON.encode(scrub), lines: scrub.lines)
            if scrub.missing + scrub.damaged > 0 { throw .verdict(.refused) }
        }
    }

    struct Sweep: AdminCommand {
        static let configuration = CommandConfiguration(
            abstract: "Delete the stray segments in this cluster's own lineage.",
            discussion: "It is refused if the store shows that a data directory was cloned or rolled back.")

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "The name of the store in the configuration.")
        var name: Name

        @Flag(help: "Do not ask for confirmation.")
        var yes = false

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            try Console.confirm(
                "Delete the stray segments in \(name.text)? Any copy of this cluster's data directories will lose the bodies that it wrote.",
                isGiven: yes)
            try await command(
                client, .POST, "/stores/\(name.text)/sweep", body: emptyBody,
                seconds: seconds(otherwise: secondsDefault), sentence: "The store \(name.text) was swept.")
        }
    }

    struct ConfirmDeletion: AdminCommand {
        static let configuration = CommandConfiguration(
            abstract: "Let the leader delete more than half of a store's bodies at once.",
            discussion: "It applies to one round, which starts now. Claims and keep_days still count.")

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "The name of the store in the configuration.")
        var name: Name

        @Flag(help: "Do not ask for confirmation.")
        var yes = false

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            try Console.confirm(
                "Delete all bodies in \(name.text) that are due, however many? Only backups that `store claims` lists will keep theirs.",
                isGiven: yes)
            try await command(
                client, .POST, "/stores/\(name.text)/confirm-deletion", body: emptyBody,
                seconds: seconds(otherwise: secondsDefault), sentence: "The leader will now delete what is due in \(name.text)."
            )
        }
    }

    struct ConfirmBucket: AdminCommand {
        static let configuration = CommandConfiguration(
            abstract: "Go on with an outdated copy of a store's bucket, after the original was lost.",
            discussion: "It chooses the bucket of the node that you ask. Nodes that use another one then refuse uploads.")

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "The name of the store in the configuration.")
        var name: Name

        @Flag(help: "Do not ask for confirmation.")
        var yes = false

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            try Console.confirm(
                "Use this node's bucket for \(name.text)? The bodies that it lacks will count as lost.",
                isGiven: yes)
            try await command(
                client, .POST, "/stores/\(name.text)/confirm-bucket", body: emptyBody,
                seconds: seconds(otherwise: secondsDefault),
                sentence:
                    "The cluster now uses this node's bucket for \(name.text). Run `rustfs-admin store scrub \(name.text)` to see what it lacks, and then take a new backup."
            )
        }
    }

    struct Claims: AdminCommand {
        static let configuration = CommandConfiguration(
            abstract: "List the backups and clusters for which the stores keep deleted bodies.")

        @OptionGroup var connection: ConnectionOptions

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            let all: ClaimsDocument = try await document(client, "/claims", secondsDefault: secondsDefault)
            var table = TextTable([("CLAIM", .left), ("STORE", .left), ("LINEAGE", .left), ("INDEX", .right)])
            for claim in all.claims {
                let index = claim.index == 0 ? "owner" : claim.accepted ? "\(claim.index)" : "\(claim.index) (unfinished)"
                table.add([claim.name, claim.store, claim.lineage, index])
            }
            var lines = all.claims.isEmpty && all.problems.isEmpty ? ["There are no claims."] : table.lines
            var lineages = TextTable([("LINEAGE", .left), ("STORE", .left), ("ROLE", .left)])
            for each in all.lineages { lineages.add([each.lineage, each.store, each.role]) }
            if !all.lineages.isEmpty { lines += [""] + lineages.lines }
            connection.output.show(json: AdminJSON.encode(all), lines: lines)
            for problem in all.problems { Console.warn("rustfs-admin: \(problem) Its claims are not listed.") }
            if !all.problems.isEmpty { throw .verdict(.unavailable) }
        }
    }

    struct DropClaim: AdminCommand {
        static let configuration = CommandConfiguration(abstract: "Stop keeping bodies for a backup or a cluster that is gone.")

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "The claim, as `store claims` shows it.")
        var name: String

        @Flag(help: "Do not ask for confirmation.")
        var yes = false

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            try Console.confirm(
                "Drop the claim \(name)? The backup or cluster that it protects will lose the bodies that nothing else needs.",
                isGiven: yes)
            try await command(
                client, .POST, "/claims/drop", body: AdminJSON.encode(["name": name]),
                seconds: seconds(otherwise: secondsDefault), sentence: "The claim \(name) was dropped.")
        }
    }

    struct Adopt: AdminCommand {
        static let configuration = CommandConfiguration(
            abstract: "Take over the bodies of a cluster that is gone, so that unused ones are deleted.",
            discussion: "It is refused while a backup or another cluster claims the lineage.")

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "The lineage, as `store claims` shows it.")
        var lineage: Name

        @Flag(help: "Do not ask for confirmation.")
        var yes = false

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            try Console.confirm(
                "Adopt the lineage \(lineage.text)? All of its bodies that this cluster does not use will be deleted.",
                isGiven: yes)
            try await command(
                client, .POST, "/lineages/\(lineage.text)/adopt", body: emptyBody,
                seconds: seconds(otherwise: secondsDefault),
                sentence: "The lineage \(lineage.text) was adopted. Deletion there begins after keep_days.")
        }
    }
}
