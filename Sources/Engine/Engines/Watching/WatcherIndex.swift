import MetadataState

/// Finds the watchers of a change in one pass over its key, however many watchers there are.
///
/// It knows prefixes only by their hashes. A collision wakes a watcher of the same bucket in vain, and does no other harm, because
/// each watcher selects its own changes.
struct WatcherIndex: Sendable {
    typealias ID = UInt64

    /// One prefix in one bucket. The empty name stands for all buckets.
    struct Topic: Hashable, Sendable {
        fileprivate let bucket: String
        fileprivate let hash: UInt64
    }

    private struct Bucket {
        var watchers: [UInt64: Set<ID>] = [:]
        /// For each length, how often a prefix of that length is watched. The last one is not 0.
        var lengthCounts: [Int32] = []
    }

    // FNV-1a, which gives the hashes of all prefixes of a key on the way.
    private static let emptyHash: UInt64 = 0xcbf2_9ce4_8422_2325
    private static func hash(_ hash: UInt64, _ byte: UInt8) -> UInt64 { (hash ^ UInt64(byte)) &* 0x100_0000_01b3 }
    /// Stands for the changes to a bucket itself.
    private static let bucketHash: UInt64 = 0

    private var buckets: [String: Bucket] = [:]

    private static func forEachTopic(of interest: FeedInterest, _ body: (Topic, _ length: Int) -> Void) {
        var prefixes = interest.prefixes.filter { $0.count <= ObjectKey.byteCountMax }.map { prefix in
            (hash: prefix.reduce(emptyHash, hash), length: prefix.count)
        }
        if interest.isRevocable { prefixes.append((bucketHash, 0)) }
        for bucket in interest.buckets.isEmpty ? [""] : interest.buckets {
            for prefix in prefixes { body(Topic(bucket: bucket, hash: prefix.hash), prefix.length) }
        }
    }

    mutating func insert(_ id: ID, _ interest: FeedInterest) {
        Self.forEachTopic(of: interest) { topic, length in
            var bucket = buckets.removeValue(forKey: topic.bucket) ?? Bucket()
            bucket.watchers[topic.hash, default: []].insert(id)
            bucket.lengthCounts += repeatElement(0, count: max(0, length + 1 - bucket.lengthCounts.count))
            bucket.lengthCounts[length] += 1
            buckets[topic.bucket] = bucket
        }
    }

    /// - Parameter interest: the one that it was inserted with.
    mutating func remove(_ id: ID, _ interest: FeedInterest) {
        Self.forEachTopic(of: interest) { topic, length in
            guard var bucket = buckets.removeValue(forKey: topic.bucket) else { return }
            bucket.watchers[topic.hash]?.remove(id)
            if bucket.watchers[topic.hash]?.isEmpty == true { bucket.watchers[topic.hash] = nil }
            bucket.lengthCounts[length] -= 1
            while bucket.lengthCounts.last == 0 { bucket.lengthCounts.removeLast() }
            if !bucket.lengthCounts.isEmpty { buckets[topic.bucket] = bucket }
        }
    }

    /// Adds the watched topics that a change belongs to. - Returns: whether there are any.
    func collectTopics(of change: borrowing ChangeRecord, into topics: inout Set<Topic>) -> Bool {
        let isWatched = collectTopics(of: change.key, in: change.bucket, into: &topics)
        return collectTopics(of: change.key, in: "", into: &topics) || isWatched
    }

    private func collectTopics(of key: [UInt8], in name: String, into topics: inout Set<Topic>) -> Bool {
        guard let bucket = buckets[name] else { return false }
        var isWatched = false
        func collect(_ hash: UInt64) {
            guard bucket.watchers.keys.contains(hash) else { return }
            topics.insert(Topic(bucket: name, hash: hash))
            isWatched = true
        }
        if key.isEmpty { collect(Self.bucketHash) }
        var hash = Self.emptyHash
        for length in 0..<min(key.count + 1, bucket.lengthCounts.count) {
            if length > 0 { hash = Self.hash(hash, key[length - 1]) }
            if bucket.lengthCounts[length] > 0 { collect(hash) }
        }
        return isWatched
    }

    func watchers(of topic: Topic) -> Set<ID> { buckets[topic.bucket]?.watchers[topic.hash] ?? [] }
}
