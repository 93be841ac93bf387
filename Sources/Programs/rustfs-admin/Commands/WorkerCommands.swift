import AdminDocuments
import ArgumentParser

struct WorkerCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "worker", abstract: "Inspect a node's background work.", subcommands: [List.self])

    struct List: AdminCommand {
        static let configuration = CommandConfiguration(abstract: "List one node's workers, with their progress and errors.")

        @OptionGroup var connection: ConnectionOptions

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            func ago(_ age: UInt64?) -> String { age.map { "\(Amount.duration(milliseconds: $0)) ago" } ?? "–" }
            let all: WorkerListDocument = try await document(client, "/workers")
            var table = TextTable([
                ("NAME", .left), ("STATE", .left), ("PROGRESS", .left), ("LAST SUCCESS", .right), ("FAILURES", .right),
                ("LAST ERROR", .left),
            ])
            for worker in all.workers {
                let error = worker.lastError.map { "\(ago(worker.lastErrorAgeMs)): \($0)" } ?? "–"
                table.add([
                    worker.name, worker.state, worker.progress, ago(worker.lastSuccessAgeMs), "\(worker.failures)", error,
                ])
            }
            connection.output.show(json: AdminJSON.encode(all), lines: table.lines)
        }
    }
}

extension WorkerDocument {
    fileprivate var progress: String {
        var parts: [String] = []
        if let done, let unit { parts.append(unit == "bytes" ? Amount.bytes(done) : "\(unit): \(done)") }
        if let passPercent { parts.append("pass at \(passPercent)%") }
        return parts.isEmpty ? "–" : parts.joined(separator: ", ")
    }
}
