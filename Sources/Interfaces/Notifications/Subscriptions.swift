import Engines
import IAM
import MetadataState
import S3API

/// What buckets want one target to hear. Only the rules that are in use stay in memory.
struct Subscriptions {
    private typealias Rule = NotificationConfiguration.Rule

    private struct Bucket: Sendable {
        let name: String
        let kept: BucketCopy
        /// Of its earliest rule.
        let start: NotificationConfiguration.FeedPlace
    }

    private static let cacheByteCountMax = 16 << 20

    private let arn: String
    private let copies: BucketCopies
    private var buckets: [BucketID: Bucket] = [:]
    /// Those that were deleted, until the feed comes to that: what was deleted with them is still told.
    private var deleted: [BucketID: Bucket] = [:]
    private var cache = FairCache<BucketID, [Rule]>(byteCountMax: Subscriptions.cacheByteCountMax)
    /// Of the buckets' records that the rules were made from, or of earlier ones.
    private var revision: BucketRevision?
    /// The entry of the log up to which the rules are true in any case.
    private(set) var index: UInt64 = 0
    /// Of all these buckets, and perhaps of some that are no longer needed.
    private(set) var names: Set<String> = []

    init(of arn: String, copies: BucketCopies) { (self.arn, self.copies) = (arn, copies) }

    /// Reads them again where a bucket has changed.
    mutating func renew(_ engine: some CoordinatedEngine) async throws(EngineError) {
        let newest = try engine.bucketRevision()
        guard newest != revision else { return }
        let index = try await engine.index(of: .eventual)
        let found = try await scan(engine, known: newest.stateID == revision?.stateID ? buckets : [:])
        var counts: [String: Int] = [:]
        for bucket in deleted.values { counts[bucket.kept.account, default: 0] += 1 }
        for (id, bucket) in buckets where found[id] == nil {
            let present = try? await engine.getBucket(BucketReference(name: bucket.name, requiredOwner: nil), read: .eventual)
            guard present?.id != id, counts[bucket.kept.account, default: 0] < BucketCopies.deletedCountMax else { continue }
            counts[bucket.kept.account, default: 0] += 1
            deleted[id] = bucket
        }
        (buckets, self.index, revision) = (found, index, newest)
        names = Set(buckets.values.lazy.map(\.name)).union(deleted.values.lazy.map(\.name))
    }

    private mutating func scan(_ engine: some CoordinatedEngine, known: [BucketID: Bucket]) async throws(EngineError)
        -> [BucketID: Bucket]
    {
        var found: [BucketID: Bucket] = [:]
        var next: String? = ""
        var spent = Duration.zero
        while let first = next {
            if Task.isCancelled { throw EngineError(.unavailable, "the engine is stopping") }
            let page = try await engine.buckets(with: .notification, from: first) { known[$0.id]?.kept.version == $0.documents }
            spent += page.time
            for bucket in page.found.buckets {
                let id = bucket.info.id
                if let document = bucket.document {
                    found[id] = await keep(document, of: bucket.info)
                } else {
                    found[id] = known[id]
                }
            }
            next = page.found.next
        }
        // Of very many buckets, some always change: no more than a tenth of the time is for looking at all of them.
        try? await Task.sleep(for: spent * 9)
        return found
    }

    /// - Returns: nil if no rule names the target.
    private mutating func keep(_ document: [UInt8], of info: BucketInfo) async -> Bucket? {
        let rules = parse(document, of: info)
        guard var start = rules.first?.start else { return nil }
        for rule in rules { start.index = min(start.index, rule.start.index(in: start.history)) }
        var documents = BucketDocuments()
        documents[.notification] = document
        return Bucket(
            name: info.name, kept: await copies.copy(info, with: documents, for: info.owner.canonicalID), start: start)
    }

    private mutating func parse(_ document: [UInt8], of info: BucketInfo) -> [Rule] {
        // What cannot be read was written by a newer version.
        let rules = (try? NotificationConfiguration(stored: document))?.rules.filter { [arn] in $0.target == arn } ?? []
        cache.insert(rules, for: info.id, of: info.owner.canonicalID, byteCount: 256 + (rules.isEmpty ? 0 : 2 * document.count))
        return rules
    }

    private mutating func rules(of info: BucketInfo, _ kept: BucketCopy, _ engine: some CoordinatedEngine)
        async throws(EngineError) -> [Rule]
    {
        if let rules = cache[info.id] { return rules }
        if let documents = await kept.documents() { return parse(documents[.notification], of: info) }
        // A bucket that still exists does not depend on its copy.
        let documents = try await engine.scan(.eventual) { reader throws(MetadataReadError) -> BucketDocuments in
            guard let record = try reader.bucket(named: info.name), record.id == info.id else { return BucketDocuments() }
            return try reader.metadata.documents(of: record)
        }
        return parse(documents[.notification], of: info)
    }

    /// Whether no bucket has changed since. If one has, changes behind `index` need newer rules.
    func areNewest(_ engine: some CoordinatedEngine) throws(EngineError) -> Bool { try engine.bucketRevision() == revision }

    /// - Parameter history: of the change.
    /// - Returns: the change as the target is to hear of it; nil: it is not.
    mutating func message(of change: ListedChange, history: UInt64, region: String, _ engine: some CoordinatedEngine)
        async throws(EngineError) -> EventMessage.Record?
    {
        let record = change.record
        guard let event = ObjectEvent(record), let bucket = buckets[record.bucketID] ?? deleted[record.bucketID] else {
            return nil
        }
        let info = bucket.kept.info(name: bucket.name)
        let rule = try await rules(of: info, bucket.kept, engine).first { rule in
            rule.start.index(in: history) < change.position.index && rule.wants(event, key: record.key)
        }
        return rule.map { EventMessage.Record(change, event, rule: $0.id, bucket: info, region: region) }
    }

    /// These changes will not come again.
    mutating func pass(_ changes: ArraySlice<ListedChange>) {
        guard !deleted.isEmpty else { return }
        for change in changes where change.record.kind == .bucketDeleted { deleted[change.record.bucketID] = nil }
        if deleted.isEmpty { forgetDeleted() }
    }

    /// The feed does not have their deletion any more.
    mutating func forgetDeleted() { (deleted, names) = ([:], Set(buckets.values.lazy.map(\.name))) }

    /// The entry behind which the first of them begins. A rule that was set during the scan may be unknown, so it is at most `index`.
    func start(in history: UInt64) -> UInt64? {
        buckets.values.map { min($0.start.index(in: history), index) }.min()
    }
}
