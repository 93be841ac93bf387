/// What a mirror copies, and where to.
package struct MirrorSettings: Sendable {
    package let name: String
    package let bucket: String
    package let prefix: String
    /// Of the other server.
    package let url: String
    package let toBucket: String
    package let copiesDeletions: Bool
    /// The most keys that the change feed has copied at once. A comparison adds half as many.
    let concurrency: Int
    /// The buckets of all mirrors of this node. A copy into one of them could go round in a circle.
    let mirroredBuckets: Set<String>

    package init(
        name: String, bucket: String, prefix: String, url: String, toBucket: String, copiesDeletions: Bool, concurrency: Int,
        mirroredBuckets: Set<String>
    ) {
        (self.name, self.bucket, self.prefix, self.url, self.toBucket) = (name, bucket, prefix, url, toBucket)
        (self.copiesDeletions, self.concurrency, self.mirroredBuckets) = (copiesDeletions, concurrency, mirroredBuckets)
    }

    var isSecure: Bool { url.hasPrefix("https://") }
}
