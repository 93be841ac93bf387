import AdminDocuments
import ArgumentParser
import NIOHTTP1

struct LeaseCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "lease", abstract: "Inspect and revoke the leases of all accounts.",
        subcommands: [List.self, Info.self, Revoke.self])

    struct List: AdminCommand {
        static let configuration = CommandConfiguration(abstract: "List all leases, oldest first.")

        @OptionGroup var connection: ConnectionOptions

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            var all = LeaseListDocument()
            repeat {
                let page: LeaseListDocument = try await document(client, "/leases?after=\(all.next ?? 0)")
                all.leases += page.leases
                all.next = page.next
            } while all.next != nil
            var table = TextTable([
                ("LEASE", .left), ("ACCOUNT", .left), ("HOLDER", .left), ("TTL", .right), ("REMAINING", .right),
                ("OBJECTS", .right), ("FIRST OBJECT", .left), ("REVISION", .right),
            ])
            for lease in all.leases {
                let own = ["\(lease.id)", lease.account, lease.holder, lease.ttl, lease.remaining, "\(lease.objectCount)"]
                table.add(own + (lease.objects.first?.cells ?? ["–", "–"]))
            }
            connection.output.show(
                json: AdminJSON.encode(all), lines: all.leases.isEmpty ? ["There are no leases."] : table.lines)
        }
    }

    struct Info: AdminCommand {
        static let configuration = CommandConfiguration(abstract: "Show a lease and all its objects.", aliases: ["show"])

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "The id of the lease.")
        var id: UInt64

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            let lease: LeaseDocument = try await document(client, "/leases/\(id)")
            var facts = TextTable([("Lease", .left), ("\(id)", .left)])
            facts.add(["Account", lease.account])
            facts.add(["Holder", lease.holder])
            if let user = lease.user { facts.add(["User", user]) }
            facts.add(["Remaining", "\(lease.remaining) of \(lease.ttl)"])
            facts.add(["Objects", "\(lease.objectCount)"])
            var objects = TextTable([("OBJECT", .left), ("REVISION", .right)])
            for object in lease.objects { objects.add(object.cells) }
            connection.output.show(
                json: AdminJSON.encode(lease), lines: facts.lines + (lease.objects.isEmpty ? [] : [""] + objects.lines))
        }
    }

    struct Revoke: AdminCommand {
        static let configuration = CommandConfiguration(
            abstract: "End a lease and delete its objects, for example to free a stuck lock.",
            discussion: "The holder may keep working until its next keep-alive. Stop it first, unless it uses fencing tokens.")

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "The id of the lease.")
        var id: UInt64

        @Flag(help: "Do not ask for confirmation.")
        var yes = false

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            let lease: LeaseDocument = try await document(client, "/leases/\(id)")
            try Console.confirm(
                "Revoke this lease of \(lease.holder) and delete \(Amount.count(lease.objectCount, "object"))?", isGiven: yes)
            let answer = try await client.ask(.DELETE, "/leases/\(id)", seconds: seconds())
            let count = try AdminClient.decode(RemovedDocument.self, answer).removed
            connection.output.show(json: answer, lines: ["Revoked lease \(id) and deleted \(Amount.count(count, "object"))."])
        }
    }
}

extension LeaseDocument {
    fileprivate var ttl: String { Amount.duration(milliseconds: ttlMs) }
    fileprivate var remaining: String { Amount.duration(milliseconds: remainingMs) }
}

extension LeaseDocument.Object {
    fileprivate var cells: [String] { ["\(bucket)/\(key)", "\(revision)"] }
}
