package struct ListBuckets: Hashable, Sendable {
    /// Only this owner's buckets (canonical id).
    package var owner: String
    package var prefix: String
    /// Names after this one.
    package var startAfter: String
    package var maxBuckets: Int

    package init(owner: String, prefix: String = "", startAfter: String = "", maxBuckets: Int = 10_000) {
        self.owner = owner
        self.prefix = prefix
        self.startAfter = startAfter
        self.maxBuckets = maxBuckets
    }
}

package struct ListBucketsPage: Hashable, Sendable {
    package var buckets: [BucketInfo]
    /// More follow: go on after this name.
    package var nextStartAfter: String?

    package init(buckets: [BucketInfo], nextStartAfter: String?) {
        self.buckets = buckets
        self.nextStartAfter = nextStartAfter
    }
}
