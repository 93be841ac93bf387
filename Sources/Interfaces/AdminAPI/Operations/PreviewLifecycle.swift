package import AdminDocuments
import Authorization
import Engines
import KeyValueStore
package import MetadataState
import NIOHTTP1
import TextFormats

extension AdminRoute {
    static let previewLifecycle = AdminRoute(
        .POST, "/lifecycle/preview", action: "preview-lifecycle", audit: .withCredentials, hasBody: true,
        // Quoting the rules can double their size.
        bodyByteCountMax: 2 * LifecyclePreviewRequest.rulesByteCountMax,
        event: { call, _ in
            (try? LifecyclePreviewRequest(call.body)).map {
                AuditEvent(action: "preview-lifecycle", target: "bucket=\($0.bucket.prefix(64))")
            }
        }
    ) { call throws(AdminError) in
        AdminJSON.encode(try await call.node.preview(try LifecyclePreviewRequest(call.body)))
    }
}

extension AdministeredNode {
    /// - Parameter admitted: for a caller who is no administrator, the bucket that it may see. Such a caller gets one rule and a
    ///   bounded scan.
    package func preview(_ request: LifecyclePreviewRequest, admitted: (bucket: BucketID, readsTags: Bool)? = nil)
        async throws(AdminError)
        -> LifecyclePreviewDocument
    {
        var time = engine.time.now + (request.inDays ?? 0) * lifecycleWorker.day.milliseconds
        if let at = request.at { time = try milliseconds(at) }
        let place = try LifecyclePlace(token: request.after)
        let stores = engine.storesByClass
        let (bucket, chosen) = try await read { reader throws(MetadataReadError) in
            let bucket = try reader.existingBucket(request.bucket)
            if let admitted, admitted.bucket != bucket.id { throw .failed(.noSuchBucket) }
            let stored = request.rules == nil ? try reader.lifecycle(of: bucket) : nil
            return (bucket, Result { () throws(AdminError) in try request.configuration(stored: stored, stores: stores) })
        }
        let rules = try chosen.get()
        guard admitted == nil || rules.rules.count == 1 else { throw .malformed("Specify exactly one rule.") }
        if let admitted, !admitted.readsTags, rules.rules.contains(where: { !$0.filter.tags.isEmpty }) {
            throw AdminError(
                .forbidden, "TagsDenied", "A tag filter needs permission to read the tags of all versions in the bucket.")
        }
        let recordCountMax = admitted == nil ? UInt64.max : LifecyclePreviewRequest.scanCountMax
        var preview = LifecyclePreview(
            request.bucket, bucket, rules, from: place, day: lifecycleWorker.day, atMilliseconds: time,
            itemCountMax: request.limit,
            scanCountMax: request.scanLimit)
        try await administering { () async throws(AdministrationError) in
            try await administrator.fill(&preview, recordCountMax: recordCountMax)
        }
        guard preview.isComplete else {
            throw AdminError(.conflict, "TooManyVersions", "A key has too many versions. Use `rustfs-admin lifecycle preview`.")
        }
        var page = LifecyclePreviewDocument(at: ISODate.text(milliseconds: time))
        (page.scanned, page.locked, page.next) = (preview.scannedCount, preview.lockedCount, preview.next?.token)
        page.totals = LifecycleDocument.Totals(preview.totals)
        page.transitions = preview.transitionCount > 0 ? preview.transitionCount : nil
        page.items = preview.items.map { LifecyclePreviewDocument.Item($0) }
        page.disabledRules = rules.rules.count { !$0.isEnabled }
        return page
    }
}

extension LifecyclePreviewDocument.Item {
    fileprivate init(_ item: LifecyclePreview.Item) {
        let action: LifecyclePreviewDocument.Action =
            switch item.action {
            case .delete: .delete
            case .addDeleteMarker: .addDeleteMarker
            case .deleteVersion: .deleteVersion
            case .removeDeleteMarker: .removeDeleteMarker
            case .abortUpload: .abortUpload
            case .transition: .transition
            }
        self.init(action, key: "\(item.subject.key)", versionId: item.versionID?.text, bytes: item.size, rule: item.ruleID)
        if action == .transition { storageClass = item.subject.storageClass }
    }
}

extension LifecyclePreviewRequest {
    package init(_ body: [UInt8]) throws(AdminError) {
        let fields = try RequestFields(
            body, known: ["bucket", "rules", "rule", "at", "in_days", "limit", "scan_limit", "after"])
        self.init(bucket: try fields.text("bucket"))
        (rules, rule, after) = (try fields.textIfAny("rules"), try fields.textIfAny("rule"), try fields.textIfAny("after"))
        (at, inDays) = (try fields.textIfAny("at"), try fields.number("in_days", in: 0...Self.dayCountMax))
        if let count = try fields.number("limit", in: 0...Self.itemCountMax) { limit = count }
        if let count = try fields.number("scan_limit", in: 1...Self.scanCountMax) { scanLimit = count }
        if at != nil, inDays != nil { throw .malformed("Specify 'at' or 'in_days', not both.") }
    }

    fileprivate func configuration(stored: LifecycleConfiguration?, stores: [String: String]) throws(AdminError)
        -> LifecycleConfiguration
    {
        var whole = stored ?? LifecycleConfiguration(rules: [])
        if let rules { whole = try LifecycleConfiguration(file: rules, stores: stores) }
        let all = whole.rules
        guard !all.isEmpty else { throw AdminError(.notFound, "NoSuchLifecycleRule", "The bucket has no lifecycle rules.") }
        guard let rule else { return whole }
        guard var chosen = all.first(where: { $0.id.utf8.elementsEqual(rule.utf8) }) else {
            let ids = all.prefix(10).map(\.id).joined(separator: ", ") + (all.count > 10 ? ", …" : "")
            throw AdminError(.notFound, "NoSuchLifecycleRule", "There is no rule '\(rule.prefix(255))'. The rules are: \(ids).")
        }
        chosen.isEnabled = true
        return LifecycleConfiguration(rules: [chosen], variesMinimumSize: whole.variesMinimumSize)
    }
}

extension LifecyclePlace {
    fileprivate var token: String { Base64URL.encode([phase.rawValue] + key) }

    fileprivate init(token: String?) throws(AdminError) {
        self.init()
        guard let token else { return }
        guard let bytes = Base64URL.decode(ArraySlice(token.utf8)), bytes.count <= 1 + ObjectKey.byteCountMax,
            let phase = bytes.first.flatMap({ Phase(rawValue: $0) })
        else { throw .malformed("The field 'after' must be the 'next' of an earlier response.") }
        (self.phase, key) = (phase, Array(bytes.dropFirst()))
    }
}
