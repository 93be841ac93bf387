import Engines
import MetadataState
import S3API

/// What buckets want one target to hear.
struct Subscriptions {
    struct Bucket {
        var info: BucketInfo
        var rules: [NotificationConfiguration.Rule]
    }

    private(set) var buckets: [String: Bucket] = [:]
    /// Those that were deleted, until the feed comes to that: what was deleted with them is still told.
    private var deleted: [String: Bucket] = [:]
    /// Of the buckets' records that the rules were made from, or of earlier ones.
    private var revision: BucketRevision?
    /// The entry of the log up to which the rules are true in any case.
    private(set) var index: UInt64 = 0

    var names: Set<String> { Set(buckets.keys).union(deleted.keys) }

    /// Reads them again where a bucket has changed.
    mutating func renew(for arn: String, _ engine: some CoordinatedEngine) async throws(EngineError) {
        let newest = try engine.bucketRevision()
        guard newest != revision else { return }
        let begin = ContinuousClock.now
        let (index, documented) = try await engine.buckets(with: .notification, read: .eventual)
        // Of very many buckets, some always change: no more than a tenth of the time is for looking at all of them.
        try? await Task.sleep(for: begin.duration(to: .now) * 9)
        var found: [String: Bucket] = [:]
        for bucket in documented {
            // What cannot be read was written by a newer version.
            let rules = (try? NotificationConfiguration(stored: bucket.document))?.rules.filter { $0.target == arn } ?? []
            if !rules.isEmpty { found[bucket.info.name] = Bucket(info: bucket.info, rules: rules) }
        }
        for (name, bucket) in buckets where found[name]?.info.id != bucket.info.id {
            let reference = BucketReference(name: name, requiredOwner: nil)
            let present = try? await engine.getBucket(reference, read: .eventual)
            if present?.id != bucket.info.id { deleted[name] = bucket }
        }
        (buckets, self.index, revision) = (found, index, newest)
    }

    /// Whether no bucket has changed since. If one has, changes behind `index` need newer rules.
    func areNewest(_ engine: some CoordinatedEngine) throws(EngineError) -> Bool { try engine.bucketRevision() == revision }

    /// - Parameter history: of the change.
    /// - Returns: the change as the target is to hear of it; nil: it is not.
    mutating func message(of change: ListedChange, history: UInt64, region: String) -> EventMessage.Record? {
        let record = change.record
        if record.kind == .bucketDeleted { deleted[record.bucket] = nil }
        guard let event = ObjectEvent(record), let bucket = deleted[record.bucket] ?? buckets[record.bucket] else { return nil }
        let rule = bucket.rules.first { rule in
            rule.start.index(in: history) < change.position.index && rule.wants(event, key: record.key)
        }
        return rule.map { EventMessage.Record(change, event, rule: $0.id, bucket: bucket.info, region: region) }
    }

    /// The feed does not have their deletion any more.
    mutating func forgetDeleted() { deleted = [:] }

    /// The entry behind which the first of them begins.
    func start(in history: UInt64) -> UInt64? {
        buckets.values.flatMap(\.rules).map { $0.start.index(in: history) }.min()
    }
}
