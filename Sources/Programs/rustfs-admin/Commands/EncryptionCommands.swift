import AdminDocuments
import ArgumentParser
import NIOHTTP1
import TextFormats

struct EncryptionCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "encryption", abstract: "Manage the keys that encrypt objects.",
        subcommands: [ShowEncryption.self, RewrapKeys.self, NewEncryptionKey.self])
}

struct ShowEncryption: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "Show one node's keys, and fail if it has a problem with them.")

    @OptionGroup var connection: ConnectionOptions

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        let bytes = try await client.ask(.GET, "/encryption", seconds: seconds())
        let status = try AdminClient.decode(EncryptionStatusDocument.self, bytes)
        var table = TextTable([("SOURCE", .left), ("KEY", .left), ("VERSION", .left), ("USE", .left)])
        if let key = status.defaultKey { table.add(key.cells + ["default"]) }
        for key in status.currentKeys { table.add(key.cells + ["current"]) }
        for key in status.otherKeys { table.add(key.cells + ["decrypts only"]) }
        let hasKeys = status.defaultKey != nil || !status.currentKeys.isEmpty || !status.otherKeys.isEmpty
        var notes = status.problems
        if status.usesBuiltInKey {
            notes.append("There is no keyring or Vault, so encrypted objects use the built-in key, which is made on first use.")
        }
        connection.output.show(json: bytes, lines: (hasKeys ? table.lines + (notes.isEmpty ? [] : [""]) : []) + notes)
        if !status.problems.isEmpty { throw .verdict(.refused) }
    }
}

struct RewrapKeys: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "rewrap", abstract: "Move all encrypted objects to the current keys.",
        discussion: """
            SSE-S3 objects move to the default key, and SSE-KMS objects to the current version of their key. Every node must \
            have those keys first. No body is read, and clients see no change. If the command is interrupted, run it again.
            """)

    @OptionGroup var connection: ConnectionOptions

    @Flag(help: "Only count the object versions and uploads that depend on each key.")
    var dryRun = false

    /// A rename or a rewind can carry an old key behind a pass.
    private static let passCountMax = 3
    /// One each second, while the cluster elects a leader or a node starts.
    private static let repetitionCountMax = 30

    private struct Report: Encodable {
        var rewrapped = 0
        var keys: [KeyUsageDocument.Entry]
        var problems: [String] = []

        var outdated: Int { keys.reduce(0) { $0 + $1.outdated } }
    }

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        var report = Report(keys: try await usage(client))
        for _ in 0..<Self.passCountMax where !dryRun && report.outdated > 0 && report.problems.isEmpty {
            var after: String?
            repeat {
                let page = try await rewrap(after: after, client)
                report.rewrapped += page.rewrapped
                if let problem = page.problem { report.problems = [problem] }
                after = page.next
                Console.redraw("\(report.rewrapped) rewrapped")
            } while after != nil
            Console.redraw("")
            report.keys = try await usage(client)
        }
        report.problems = Set(report.problems + report.keys.compactMap(\.problem)).sorted()
        connection.output.show(json: AdminJSON.encode(report), lines: lines(report))
        if !report.problems.isEmpty || (!dryRun && report.outdated > 0) { throw .verdict(.refused) }
    }

    private func usage(_ client: AdminClient) async throws(AdminFailure) -> [KeyUsageDocument.Entry] {
        let bytes = try await client.ask(.GET, "/encryption/usage", seconds: seconds(otherwise: 3600))
        return try AdminClient.decode(KeyUsageDocument.self, bytes).keys
    }

    private func rewrap(after: String?, _ client: AdminClient) async throws(AdminFailure) -> RewrapDocument {
        let body = AdminJSON.encode(after.map { ["after": $0] } ?? [:])
        var repetitionCount = 0
        while true {
            do throws(AdminFailure) {
                let bytes = try await client.ask(.POST, "/encryption/rewrap", body: body, seconds: seconds(otherwise: 600))
                return try AdminClient.decode(RewrapDocument.self, bytes)
            } catch {
                let mayPass = error.exitCode == .unavailable || error.exitCode == .unknownOutcome
                guard mayPass, repetitionCount < Self.repetitionCountMax else { throw error }
                repetitionCount += 1
                try? await Task.sleep(for: .seconds(1))
            }
        }
    }

    private func lines(_ report: Report) -> [String] {
        if report.keys.isEmpty { return ["No object depends on the server's keys."] }
        var table = TextTable([
            ("SOURCE", .left), ("KEY", .left), ("VERSION", .left), ("OBJECTS", .right), ("UPLOADS", .right),
            ("TO REWRAP", .right),
        ])
        for entry in report.keys {
            table.add(entry.key.cells + ["\(entry.versions)", "\(entry.uploads)", "\(entry.outdated)"])
        }
        var notes = report.problems
        notes.append(dryRun ? "Nothing was changed." : "\(report.rewrapped) rewrapped, \(report.outdated) left.")
        if report.outdated == 0 {
            notes.append("No stored object needs any other key, but earlier backups still do.")
        } else if !dryRun, report.problems.isEmpty {
            notes.append("Objects with other keys keep arriving. Check that all nodes have the same keys in the same order.")
        }
        return table.lines + [""] + notes
    }
}

struct NewEncryptionKey: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "new-key", abstract: "Print a line with a new random key for the keyring file.",
        discussion: "The command contacts no node. Add the line to encryption.keyring_file on every node.")

    @Argument(help: "The key's name. Use an existing name for a new version of that key.")
    var name: String

    func validate() throws {
        guard name.wholeMatch(of: /[A-Za-z0-9]([A-Za-z0-9._\-]{0,126}[A-Za-z0-9])?/.matchingSemantics(.unicodeScalar)) != nil
        else {
            throw ValidationError(
                "A name is up to 128 letters, digits, '-', '_' and '.', and begins and ends with a letter or a digit.")
        }
    }

    func run() { Console.write("\(name):\(Base64.encode((0..<32).map { _ in UInt8.random(in: .min ... .max) }))") }
}

extension KeyVersionDocument {
    fileprivate var cells: [String] { [source, name, version] }
}
