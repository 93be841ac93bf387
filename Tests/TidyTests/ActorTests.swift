import Testing

/// The feed attributes a change without a cause to the bucket's owner. So a write gets its bucket from
/// `ClientRequest.bucketReference()` or `BucketReference(name:changedBy:)`, which both supply one.
@Suite("No write can forget its actor")
struct ActorTests {
    /// The files that build a reference or a creation by hand, with how often and why that is right.
    private static let excused: [String: (count: Int, reason: String)] = [
        "ClientRequest+Target.swift": (2, "It adds the caller."),
        "AccessDecider+Buckets.swift": (1, "It only reads."),
        "AccessDecider+Simulation.swift": (1, "It only reads."),
        "Administrator+Coordination.swift": (1, "Released bodies are not in the feed."),
        "BucketDocuments.swift": (1, "The caller is the owner's root user."),
        "CompleteMultipartUpload.swift": (1, "It only reads."),
        "CopyTransfer.swift": (1, "It only reads."),
        "DocumentCache.swift": (1, "It only reads."),
        "ExtractionService.swift": (1, "It only reads."),
        "ExtractionService+Buckets.swift": (1, "It adds the cause."),
        "ExtractionService+Writing.swift": (3, "It adds the cause, and aborted uploads are not in the feed."),
        "LifecycleScan.swift": (2, "The state machine names the actor of expirations."),
        "ListenedBuckets.swift": (1, "It only reads."),
        "MetadataEngine+Buckets.swift": (1, "The library's owner owns the new bucket."),
        "MirrorOperations.swift": (1, "It only reads."),
        "MirrorTarget.swift": (1, "It only reads."),
        "MirroredKey.swift": (1, "It only reads."),
        "MultipartUploads.swift": (1, "It only reads."),
        "ObjectLocking.swift": (1, "The creation in the same transaction has the cause."),
        "OwnListing.swift": (1, "It only reads."),
        "Provisioner.swift": (1, "It adds the cause."),
        "ReadThroughBucket.swift": (2, "It adds the cause."),
        "ReadThroughEngine.swift": (1, "It only reads."),
        "SavedBucket.swift": (2, "It only reads."),
        "WrappedKeyScan.swift": (1, "Rewrapping is not in the feed."),
    ]

    @Test("A bucket is named without an actor only where that is known to be right")
    func bareReferences() throws {
        var counts: [String: Int] = [:]
        for file in Repository.sources where !file.contains("/MetadataState/") && !file.hasPrefix("Sources/Testing/") {
            guard ["BucketReference(", "CreateBucket("].contains(where: try Repository.text(file)[...].has) else { continue }
            let lines = try Repository.lines(file).filter { !$0.isComment && !$0.contains("getBucket(") }
            let text = lines.map(\.trimmed).joined()
            let all = text.ranges(of: "BucketReference(name:").count + text.ranges(of: "CreateBucket(name:").count
            let count = all - text.ranges(of: "changedBy:").count
            if count > 0 { counts[String(file.split(separator: "/").last ?? ""), default: 0] += count }
        }
        for name in Set(counts.keys).union(Self.excused.keys) { #expect(counts[name] == Self.excused[name]?.count, "\(name)") }
    }
}
