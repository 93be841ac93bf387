import AdminAPI
import AdminDocuments
import Authorization
import Engines
import KeyValueStore
import MetadataState
import NIOHTTP1
import TextFormats

extension ControlRequests {
    /// Clients' reads share the threads, so each turn on one is short.
    private static let stepRecordCount: UInt64 = 2000

    /// Runs the scan of a real pass, and applies nothing.
    func preview(_ request: LifecyclePreviewRequest) async throws(AdminError) -> LifecyclePreviewDocument {
        var time = engine.time.now + (request.inDays ?? 0) * worker.day.milliseconds
        if let at = request.at { time = try milliseconds(at) }
        let place = try LifecyclePlace(token: request.after)
        let stores = engine.storesByClass
        let (bucket, chosen) = try await read { reader throws(MetadataReadError) in
            let bucket = try reader.existingBucket(request.bucket)
            let stored = try reader.lifecycle(of: bucket)
            return (bucket, Result { () throws(AdminError) in try request.configuration(stored: stored, stores: stores) })
        }
        let rules = try chosen.get()
        var preview = Preview(
            scan: LifecycleScan(request.bucket, bucket, rules, from: place, day: worker.day),
            page: LifecyclePreviewDocument(at: ISODate.text(milliseconds: time)), request: request,
            versioning: bucket.versioning, time: time)
        preview.scan.stores = stores
        while !preview.isComplete {
            preview = try await read(.eventual) { [preview] reader throws(MetadataReadError) in
                var next = preview
                try next.advance(by: Self.stepRecordCount, reader)
                return next
            }
        }
        var page = preview.page
        (page.scanned, page.locked) = (preview.scan.scannedCount, preview.scan.lockedCount)
        page.disabledRules = rules.rules.count { !$0.isEnabled }
        return page
    }
}

/// One page of a preview. It ends between two keys, because a version's fate depends on the newer versions of its key.
private struct Preview: Sendable {
    var scan: LifecycleScan
    var page: LifecyclePreviewDocument
    let request: LifecyclePreviewRequest
    let versioning: BucketVersioning
    let time: UInt64

    var isComplete: Bool { scan.isDone || page.next != nil }

    mutating func advance(by recordCount: UInt64, _ reader: ControlRequests.Reader) throws(MetadataReadError) {
        let end = scan.scannedCount + recordCount
        while !isComplete, scan.scannedCount < end {
            let (isFull, before) = (scan.scannedCount >= request.scanLimit, scan.place)
            // A step of no records finds the next key, which may have changed since the last turn.
            let counts = isFull ? [0, 1] : [Int(min(end, request.scanLimit) - scan.scannedCount)]
            for count in counts where !isComplete {
                for finding in try scan.step(reader, passed: time, recordCountMax: count, costMax: .max) {
                    add(finding)
                }
                if isFull, !scan.isDone, scan.place != before { page.next = scan.place.token }
            }
        }
    }

    private mutating func add(_ finding: LifecycleScan.Finding) {
        let action: LifecyclePreviewDocument.Action
        let size = finding.size
        switch finding.item.kind {
        case .current:
            // While versioning is suspended, the delete marker replaces a null version.
            action = versioning != .enabled && finding.versionID == .null ? .delete : .addDeleteMarker
            page.totals.objects += 1
        case .noncurrent:
            action = .deleteVersion
            page.totals.noncurrentVersions += 1
        case .deleteMarker:
            action = .removeDeleteMarker
            page.totals.deleteMarkers += 1
        case .upload:
            action = .abortUpload
            page.totals.uploads += 1
        case .transition:
            action = .transition
            page.transitions = (page.transitions ?? 0) + 1
        }
        if action != .addDeleteMarker, action != .transition { page.totals.bytes &+= size }
        guard page.items.count < request.limit else { return }
        let version = versioning == .unversioned ? nil : finding.versionID?.text
        page.items.append(.init(action, key: "\(finding.item.key)", versionId: version, bytes: size, rule: finding.ruleID))
        if action == .transition { page.items[page.items.count - 1].storageClass = finding.item.storageClass }
    }
}

extension LifecyclePreviewRequest {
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
