import AdminDocuments
import Authorization
import Engines
import KeyValueStore
import MetadataState
import NIOHTTP1
import TextFormats

extension AdminRoute {
    static let listBuckets = AdminRoute(
        .GET, "/buckets", action: "list-buckets", audit: .withCredentials, parameters: ["after"]
    ) {
        call throws(AdminError) in
        AdminJSON.encode(try await call.node.buckets(after: call.query["after"] ?? ""))
    }

    static let bucketInfo = AdminRoute(.GET, "/buckets/{id}/info", action: "bucket-info", audit: .withCredentials) {
        call throws(AdminError) in
        AdminJSON.encode(try await call.node.bucket(String(call.pathID)))
    }
}

extension AdministeredNode {
    private static let pageCountMax = 1000

    func buckets(after name: String) async throws(AdminError) -> BucketListDocument {
        try await read { reader throws(MetadataReadError) in
            var page = BucketListDocument()
            let found = try reader.buckets(after: name, countMax: Self.pageCountMax + 1)
            for (name, record) in found.prefix(Self.pageCountMax) { page.buckets.append(try describe(name, record, reader)) }
            if found.count > Self.pageCountMax { page.next = page.buckets.last?.name }
            return page
        }
    }

    func bucket(_ name: String) async throws(AdminError) -> BucketDocument {
        try await read { reader throws(MetadataReadError) in
            let record = try reader.existingBucket(name)
            var bucket = try describe(name, record, reader)
            bucket.lifecycleRules = try reader.lifecycle(of: record)?.rules.map { BucketDocument.Rule($0) }
            return bucket
        }
    }

    private func describe(_ name: String, _ record: BucketRecord, _ reader: Reader) throws(MetadataReadError) -> BucketDocument
    {
        var bucket = BucketDocument(
            name: name, owner: record.owner.displayName, ownerId: record.owner.canonicalID,
            created: ISODate.text(milliseconds: record.createdMilliseconds), versioning: "\(record.versioning)")
        let (usage, documents) = (try reader.usage(of: record), try reader.documents(of: record))
        (bucket.bytes, bucket.objects, bucket.versions) = (usage.byteCount, usage.objectCount, usage.versionCount)
        bucket.place = try reader.place(of: record).store
        if try reader.placement(of: record)?.place == BodyPlace.local { bucket.place = PlaceDocument.local }
        bucket.objectLock = record.controls.hasLock
        bucket.defaultRetention = record.controls.defaultRetention.map {
            BucketDocument.Retention(mode: $0.mode.name, count: $0.count, isInYears: $0.isInYears)
        }
        if record.controls.hasQuota { bucket.quota = try quota(.bucket, name, in: reader) }
        if record.controls.hasAccountQuota { bucket.accountQuota = try quota(.account, record.owner.canonicalID, in: reader) }
        bucket.lifecycle = try reader.lifecycleProgress(of: record).map { progress($0, passed: engine.passedMilliseconds) }
        do throws(EngineError) {
            bucket.public = try documents.arePublic(
                bucket: name, accountBlock: engine.accessRecords.publicAccessBlock(of: record.owner))
            if let encryption = try BucketEncryption(document: documents[.encryption])?.byDefault {
                bucket.encryption = encryption.kind == .named ? "SSE-KMS" : "SSE-S3"
                bucket.encryptionKey = encryption.keyID.isEmpty ? nil : encryption.keyID
            }
        } catch { throw .failed(error) }
        return bucket
    }
}

extension BucketDocument.Rule {
    fileprivate init(_ rule: LifecycleRule) {
        func days(_ count: UInt64) -> String { count == 1 ? "1 day" : "\(count) days" }
        var filter = rule.filter.prefix.isEmpty ? [] : ["prefix \(String(decoding: rule.filter.prefix, as: UTF8.self))"]
        filter += rule.filter.tags.map { "tag \($0.key)=\($0.value)" }
        if let size = rule.filter.sizeGreaterThan { filter.append("more than \(size) bytes") }
        if let size = rule.filter.sizeLessThan { filter.append("less than \(size) bytes") }
        var actions = rule.transitions.map { move -> String in
            let kept = move.newerVersionCount.map { " except the newest \($0)" } ?? ""
            switch move.kind {
            case .days: return "move to \(move.storageClass) after \(days(move.value))"
            case .date: return "move to \(move.storageClass) from \(ISODate.text(milliseconds: move.value).prefix(10))"
            case .noncurrentDays: return "move noncurrent versions to \(move.storageClass) after \(days(move.value))\(kept)"
            }
        }
        if let count = rule.expirationDays { actions.append("expire after \(days(count))") }
        if let date = rule.expirationDateMilliseconds {
            actions.append("expire from \(ISODate.text(milliseconds: date).prefix(10))")
        }
        if rule.noncurrentDays != nil || rule.newerNoncurrentVersions != nil {
            let age = rule.noncurrentDays.map { " after \(days($0))" } ?? ""
            let kept = rule.newerNoncurrentVersions.map { " except the newest \($0)" } ?? ""
            actions.append("delete noncurrent versions\(age)\(kept)")
        }
        if rule.expiredMarkers == .remove { actions.append("remove expired delete markers") }
        if let count = rule.abortUploadDays { actions.append("abort uploads after \(days(count))") }
        self.init(
            id: rule.id, enabled: rule.isEnabled, filter: filter.isEmpty ? "all objects" : filter.joined(separator: ", "),
            actions: actions.joined(separator: ", "))
    }
}
