import AdminDocuments
import ArgumentParser
import NIOHTTP1

struct TenantCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "tenant", abstract: "Decide how users share an overloaded node.", subcommands: [Change.self, List.self])

    struct Change: AdminCommand {
        static let configuration = CommandConfiguration(
            commandName: "set", abstract: "Set a tenant's weight on all nodes.",
            discussion: "Under overload, shares are proportional to weights.")

        @OptionGroup var connection: ConnectionOptions

        @Option(help: "The name of a user, or the display name of an account for its own keys.")
        var user: String?

        @Option(help: "The name of a role, for all its sessions together.")
        var role: String?

        @Option(help: "A bucket, for its anonymous callers.")
        var bucket: BucketArgument?

        @Option(help: "From 1 to 1000, or default.")
        var weight: String

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            var change = TenantChange()
            (change.user, change.role, change.weight) = (user, role, UInt64(weight))
            change.bucket = try bucket?.whole()
            let names = [change.user, change.role, change.bucket].compactMap { $0 }
            guard names.count == 1 else { throw .usage("Specify exactly one of --user, --role and --bucket.") }
            guard weight == "default" || (1...1000).contains(change.weight ?? 0) else {
                throw .usage("--weight must be a number from 1 to 1000, or default.")
            }
            try await command(
                client, .POST, "/tenants", body: AdminJSON.encode(change), seconds: seconds(),
                sentence: "The weight of \(names[0]) is \(change.weight == nil ? "the default" : weight).")
        }
    }

    struct List: AdminCommand {
        static let configuration = CommandConfiguration(abstract: "List weights, and the tenants' requests on one node.")

        @OptionGroup var connection: ConnectionOptions

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            let all: TenantListDocument = try await document(client, "/tenants")
            var table = TextTable([
                ("KIND", .left), ("NAME", .left), ("WEIGHT", .right), ("IN FLIGHT", .right), ("THROTTLED", .right),
            ])
            for tenant in all.tenants {
                table.add([tenant.kind, tenant.name, "\(tenant.weight)", "\(tenant.inFlight)", "\(tenant.throttled)"])
            }
            let none = "No tenant is active on this node, and all have the weight \(all.defaultWeight)."
            connection.output.show(json: AdminJSON.encode(all), lines: all.tenants.isEmpty ? [none] : table.lines)
        }
    }
}
