import BodyIdentity
import InMemoryStorage
import KeyValueStore
import Maintenance
import MetadataState
import NIOCore

/// A job stages an object during the disaster, and publishes it after the promotion: invariant 64. Whether something can be read is
/// judged by the files on the disks, and not by the state's marks.
extension PromotionDrill {
    static let staged = KeyedHistory.Object(bucket: Workload.versionedBucket, key: "staged")
    private static let published = "published"
    private static let bucket = Action.reference(staged.bucket)

    func stage() {
        if let leader = old.leader() { old.clients.propose(.change(Self.putInline(Self.staged.key)), on: leader) { _ in } }
        old.clients.workload.isStaging = old.settings.hasBodies
    }

    func publish(in cluster: Simulation) throws {
        let (name, key) = (Self.staged.bucket, Self.staged.key)
        let before = try readability(of: key, in: cluster)
        if before.first == false { old.sites.note(.usedLostBody) }

        let filter = LifecycleFilter(form: .and, hasPrefix: true, prefix: Array(key.utf8))
        let rules = LifecycleConfiguration(rules: [LifecycleRule(id: "old", filter: filter, noncurrentDays: 1)])
        try commit(SetBucketDocument(bucket: Self.bucket, kind: .lifecycle, bytes: rules.encode()).change, in: cluster)
        let nextWeek = UInt64(NodeClock.trueMilliseconds(at: old.now)) + 7 * LifecycleDay.real.milliseconds
        if var scan = try LifecycleScan.due(in: name, reader(cluster), passed: nextWeek, day: .real) {
            let found = try scan.step(reader(cluster), passed: nextWeek, recordCountMax: .max, costMax: .max)
            // One at a time, because a run may limit the size of proposals.
            for finding in found { try commit(scan.request([finding], passed: nextWeek).change, in: cluster) }
        }
        try old.tally.ensure(
            .readableContentStays, try readability(of: key, in: cluster).contains(true) || !before.contains(true),
            "lifecycle deletes the last readable version of \(key)")

        try commit(Self.putInline(Self.published), in: cluster)
        let rename = RenameObject(
            bucket: Self.bucket, source: Action.key(key), destination: Action.key(Self.published), owner: Workload.owner)
        try commit(rename.change, in: cluster)
        try old.tally.ensure(
            .readableContentStays, try readability(of: Self.published, in: cluster).first == true,
            "a rename replaces a readable object with one whose body no node has")
    }

    /// Writes an object, and returns its revision.
    func takeToken(in cluster: Simulation) throws -> UInt64 {
        try commit(Self.putInline("token"), in: cluster)
        guard let bucket = try reader(cluster).bucket(named: Self.staged.bucket) else { return 0 }
        return try reader(cluster).newest(of: Action.key("token"), in: bucket)?.record.revision ?? 0
    }

    private static func putInline(_ key: String) -> MetadataChange {
        PutObject(
            bucket: bucket, key: Action.key(key), body: .inline(ByteBuffer(string: key)), etag: EntityTag(high: 0, low: 0),
            owner: Workload.owner
        ).change
    }

    /// Returns once the change has been applied or refused.
    private func commit(_ change: MetadataChange, in cluster: Simulation) throws(InvariantViolation) {
        var (isAnswered, retryTime) = (false, cluster.now)
        try advance(.convergesWhenHealed, for: "the new cluster to take a write") {
            if !isAnswered, cluster.now >= retryTime, let leader = cluster.leader() {
                retryTime = cluster.now + 2_000_000
                cluster.clients.propose(.change(change), on: leader) { if $0 != nil { isAnswered = true } }
            }
            return isAnswered
        }
    }

    func reader(_ cluster: Simulation) -> MetadataReader<InMemorySnapshot> {
        guard let checker = cluster.checker else { preconditionFailure("a promoted cluster has a history") }
        return MetadataReader(checker.reference.snapshot, tier: .all)
    }

    /// Of each version, newest first.
    private func readability(of key: String, in cluster: Simulation) throws -> [Bool] {
        guard let record = try reader(cluster).bucket(named: Self.staged.bucket) else { return [] }
        return try ControlledState.read(Self.staged.bucket, record, reader(cluster))[key].map { version in
            version.record.bodyID.map { id in cluster.nodes.contains { $0.bodies[id] != nil } } ?? true
        }
    }
}
