import AdminDocuments
import ArgumentParser

struct QuotaCommands: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "quota", abstract: "Limit the bytes, objects and metadata of a bucket or an account.",
        subcommands: [Change.self, Clear.self, List.self])

    struct Target: ParsableArguments {
        @Option(help: "The bucket: its name, or s3://name.")
        var bucket: BucketArgument?

        @Option(help: "An account, for all its buckets together: its display name, number or canonical id.")
        var account: String?

        func change(bytes: QuotaChange.Limit?, objects: QuotaChange.Limit?) throws(AdminFailure) -> QuotaChange {
            switch (bucket, account) {
            case (let bucket?, nil): QuotaChange(.bucket, try bucket.whole(), bytes: bytes, objects: objects)
            case (nil, let account?): QuotaChange(.account, account, bytes: bytes, objects: objects)
            default: throw .usage("Specify either --bucket or --account.")
            }
        }
    }

    struct Change: AdminCommand {
        static let configuration = CommandConfiguration(
            commandName: "set", abstract: "Set limits of a quota.",
            discussion: "A limit that you omit keeps its value. A limit below the current use deletes nothing.")

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var target: Target

        @Option(
            help: ArgumentHelp(
                "The most bytes in all versions and unfinished uploads, like 10GiB or 1.5TB, or none.", valueName: "size"))
        var bytes: String?

        @Option(help: ArgumentHelp("The most current objects and unfinished uploads, or none.", valueName: "count"))
        var objects: String?

        @Option(help: ArgumentHelp("The allowance for metadata, like 100MiB, or default.", valueName: "size"))
        var metadata: String?

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            guard bytes != nil || objects != nil || metadata != nil else {
                throw .usage("Specify --bytes, --objects or --metadata.")
            }
            var change = try target.change(
                bytes: try Self.limit(bytes, "--bytes takes a size like 10GiB or 1.5TB", Amount.byteCount),
                objects: try Self.limit(objects, "--objects takes a whole number") { UInt64($0) })
            if let metadata {
                let value = Amount.byteCount(metadata)
                guard metadata == "default" || (value ?? UInt64.max) <= QuotaChange.Limit.valueMax else {
                    throw .usage("'\(metadata)' is not a valid allowance: --metadata takes a size like 100MiB, or default.")
                }
                change.metadata = QuotaChange.Limit(value)
            }
            try await apply(change, client)
        }

        private static func limit(_ text: String?, _ hint: String, _ parse: (String) -> UInt64?) throws(AdminFailure)
            -> QuotaChange.Limit?
        {
            guard let text else { return nil }
            if text == "none" { return QuotaChange.Limit(nil) }
            guard let value = parse(text), value <= QuotaChange.Limit.valueMax else {
                throw .usage("'\(text)' is not a valid limit: \(hint), or none.")
            }
            return QuotaChange.Limit(value)
        }
    }

    struct Clear: AdminCommand {
        static let configuration = CommandConfiguration(abstract: "Remove all limits of a quota.")

        @OptionGroup var connection: ConnectionOptions
        @OptionGroup var target: Target

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            var change = try target.change(bytes: QuotaChange.Limit(nil), objects: QuotaChange.Limit(nil))
            change.metadata = QuotaChange.Limit(nil)
            try await apply(change, client)
        }
    }

    struct List: AdminCommand {
        static let configuration = CommandConfiguration(abstract: "List all quotas and their use.")

        @OptionGroup var connection: ConnectionOptions

        func carryOut(with client: AdminClient) async throws(AdminFailure) {
            let all: QuotaListDocument = try await document(client, "/quotas")
            var table = TextTable([
                ("SCOPE", .left), ("NAME", .left), ("BYTES", .right), ("OBJECTS", .right), ("USED", .right),
                ("METADATA", .right), ("REQUEST IDS", .right),
            ])
            for quota in all.quotas {
                table.add([
                    quota.scope.rawValue, quota.name, quota.bytes, quota.objects, "\(quota.usedPercent)%",
                    quota.metadata ?? "-", quota.requests ?? "-",
                ])
            }
            connection.output.show(
                json: AdminJSON.encode(all), lines: all.quotas.isEmpty ? ["There are no quotas."] : table.lines)
        }
    }
}

extension AdminCommand {
    fileprivate func apply(_ change: QuotaChange, _ client: AdminClient) async throws(AdminFailure) {
        let quota: QuotaDocument = try await document(client, "/quotas", posting: AdminJSON.encode(change))
        var stored = quota
        stored.usedRequestBytes = nil
        let warning = stored.usedPercent >= 100 ? ["The quota is full: new objects are refused, and deletes still work."] : []
        connection.output.show(json: AdminJSON.encode(quota), lines: [quota.line] + warning)
    }
}

extension AccountUseDocument {
    var line: String { "Account \(account): \(resource) \(usedPercent)% used (\(used) of \(limit))" }
}

extension QuotaDocument {
    var line: String { "Quota of \(scope.rawValue) \(name): \(use)" }
    var use: String { usedBytes == nil ? "none" : "\(usedPercent)% used (size \(bytes), objects \(objects))\(allowanceUse)" }

    private var allowanceUse: String {
        (metadata.map { "; metadata \($0)" } ?? "") + (requests.map { ", request ids \($0)" } ?? "")
    }
    fileprivate var metadata: String? { share(usedMetadataBytes).map { counting == true ? "\($0) (counting)" : $0 } }
    fileprivate var requests: String? { share(usedRequestBytes) }

    private func share(_ used: UInt64?) -> String? {
        guard let used, let allowanceBytes else { return nil }
        return "\(Amount.bytes(used, isBinary: true)) of \(Amount.bytes(allowanceBytes, isBinary: true))"
    }

    fileprivate var objects: String { "\(usedObjects ?? 0)" + (maxObjects.map { " of \($0)" } ?? "") }

    /// In the kind of unit in which the limit was probably given.
    fileprivate var bytes: String {
        let isBinary = maxBytes?.isMultiple(of: 1 << 20) ?? false
        return [usedBytes, maxBytes].compactMap { $0 }.map { Amount.bytes($0, isBinary: isBinary) }.joined(separator: " of ")
    }
}
