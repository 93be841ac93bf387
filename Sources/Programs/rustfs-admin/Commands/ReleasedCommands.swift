import AdminDocuments
import ArgumentParser

struct ReleasedCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "released", abstract: "Inspect and discard the queues of released client-managed bodies.",
        subcommands: [List.self, Discard.self])

    static let censusNotice = "A census of external bodies is running. Released bodies are delivered once it has finished."

    struct List: AdminCommand {
        static let configuration = CommandConfiguration(abstract: "List the queues that are not empty.")

        @OptionGroup var connection: ConnectionOptions

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            let all: ReleasedDocument = try await document(client, "/released")
            var table = TextTable([("BUCKET", .left), ("ACCOUNT", .left), ("LENGTH", .right), ("OLDEST", .right)])
            for queue in all.queues {
                let age = queue.oldestAgeSeconds.map { Amount.duration(milliseconds: $0 * 1000) }
                table.add([
                    queue.bucket + (queue.bucketDeleted ? " (deleted)" : ""), queue.account, "\(queue.length)", age ?? "–",
                ])
            }
            let lines = all.queues.isEmpty ? ["All queues are empty."] : table.lines
            connection.output.show(json: AdminJSON.encode(all), lines: lines + (all.censusRunning ? [censusNotice] : []))
        }
    }

    struct Discard: AdminCommand {
        static let configuration = CommandConfiguration(
            abstract: "Empty a queue that no program will ever read.",
            discussion:
                "The external store is never told to free these bodies. Entries that arrive after the command starts are kept.")

        @OptionGroup var connection: ConnectionOptions

        @Argument(help: "The bucket: its name, or s3://name. It may have been deleted.")
        var bucket: BucketArgument

        @Option(help: "The account as `released list` shows it, or its canonical id. Required for a deleted bucket.")
        var account: String?

        @Flag(help: "Do not ask for confirmation.")
        var yes = false

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            let name = try bucket.whole()
            let all: ReleasedDocument = try await document(client, "/released")
            let named = all.queues.filter { $0.bucket == name }
            // A name can pass to another account, so the queue of an earlier owner is never chosen by default.
            let chosen =
                account == nil
                ? named.first { !$0.bucketDeleted }
                : named.first { $0.accountId == account } ?? named.first { $0.account == account }
            guard let queue = chosen else {
                guard named.isEmpty else {
                    throw .usage(
                        "Specify the owner of the queue with --account: \(named.map(\.account).joined(separator: " or ")).")
                }
                // Reports a mistyped name.
                let _: BucketDocument = try await document(client, "/buckets/\(name)/info")
                return connection.output.show(
                    json: AdminJSON.encode(RemovedDocument(removed: 0)), lines: ["The queue is empty."])
            }
            try Console.confirm(
                "Discard \(Amount.count(queue.length, "description")) from the queue of \(name) (account \(queue.account))? "
                    + "The external store will never be told to free these bodies.", isGiven: yes)
            let request = AdminJSON.encode(DiscardRequest(bucket: name, accountId: queue.accountId, revision: all.revision))
            var total = RemovedDocument(removed: 0)
            while true {
                let page: RemovedDocument = try await document(client, "/released/discard", posting: request)
                if page.removed == 0 { break }
                total.removed += page.removed
            }
            connection.output.show(
                json: AdminJSON.encode(total), lines: ["Discarded \(Amount.count(total.removed, "description"))."])
        }
    }
}
