import AdminDocuments
import ArgumentParser

struct PreviewLifecycle: AdminCommand {
    static let configuration = CommandConfiguration(
        commandName: "preview", abstract: "Show what lifecycle rules would delete or move, without changing anything.",
        discussion: """
            The preview is one pass over the bucket as it is now. In a versioned bucket, later passes can also delete the \
            versions that this pass hides behind delete markers.
            """)

    @OptionGroup var connection: ConnectionOptions

    @Argument(help: "The bucket: its name, or s3://name.")
    var bucket: BucketArgument

    @Option(help: ArgumentHelp("Use only this rule, even if it is disabled.", valueName: "id"))
    var rule: String?

    @Option(help: "Use these rules instead of the bucket's: S3's XML, or the JSON of the AWS CLI or mc. - is standard input.")
    var file: String?

    @Option(help: ArgumentHelp("Preview a pass at a time like 2026-12-24T18:00:00Z. (default: now)", valueName: "time"))
    var at: String?

    @Option(help: ArgumentHelp("Preview a pass this many days from now.", valueName: "days"), transform: DurationArgument.days)
    var inDays: UInt64?

    @Option(help: ArgumentHelp("List at most this many items. The totals count all of them.", valueName: "count"))
    var limit: UInt64 = 20

    func carryOut(with client: AdminClient) async throws(AdminFailure) {
        typealias Request = LifecyclePreviewRequest
        guard at == nil || inDays == nil else { throw .usage("Specify --at or --in-days, not both.") }
        guard limit <= Request.itemCountMax else { throw .usage("--limit can be at most \(Request.itemCountMax).") }
        guard inDays ?? 0 <= Request.dayCountMax else { throw .usage("--in-days can be at most \(Request.dayCountMax).") }
        var request = Request(bucket: try bucket.whole())
        (request.rule, request.at, request.inDays) = (rule, at, inDays)
        if let file { request.rules = try LocalFile.read(file, byteCountMax: Request.rulesByteCountMax) }
        var preview = LifecyclePreviewDocument(at: "")
        repeat {
            request.limit = limit - min(limit, UInt64(preview.items.count))
            preview.add(try await document(client, "/lifecycle/preview", posting: AdminJSON.encode(request)))
            (request.at, request.inDays, request.after) = (preview.at, nil, preview.next)
            Console.redraw("\(preview.scanned) checked: \(preview.totals.text)")
        } while request.after != nil
        Console.redraw("")
        connection.output.show(json: AdminJSON.encode(preview), lines: preview.lines)
    }
}

extension LifecyclePreviewDocument {
    fileprivate var lines: [String] {
        var table = TextTable([("ACTION", .left), ("SIZE", .right), ("RULE", .left), ("VERSION", .left), ("KEY", .left)])
        for item in items {
            let action = item.storageClass.map { "move to \($0)" } ?? String(item.action.rawValue.map { $0 == "_" ? " " : $0 })
            table.add([action, Amount.bytes(item.bytes), item.rule, Amount.orUnknown(item.versionId), item.key])
        }
        let count = totals.objects &+ totals.noncurrentVersions &+ totals.deleteMarkers &+ totals.uploads &+ (transitions ?? 0)
        let more = count > items.count ? ["… and \(count - UInt64(items.count)) more: see --limit."] : []
        var lines = items.isEmpty ? [] : table.lines + more + [""]
        lines.append("A pass at \(at) would expire \(totals.text).")
        if let transitions { lines.append("It would move \(Amount.count(transitions, "version")) to another storage class.") }
        if locked > 0 { lines.append("Object lock would keep \(Amount.count(locked, "expired version")).") }
        if disabledRules > 0 { lines.append("This leaves out \(Amount.count(disabledRules, "disabled rule")): see --rule.") }
        return lines + ["Checked \(Amount.count(scanned, "item")). Nothing was changed."]
    }
}
