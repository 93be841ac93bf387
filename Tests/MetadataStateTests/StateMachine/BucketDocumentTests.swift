import MetadataState
import Testing

/// A bucket's documents, and what they do to the rights that were decided before them.
@Suite struct BucketDocumentTests {
    private static func set(
        _ kind: BucketDocumentKind, _ text: String, _ bucket: BucketReference = Sample.reference("b")
    ) -> MetadataChange {
        .setBucketDocument(SetBucketDocument(bucket: bucket, kind: kind, bytes: Array(text.utf8)))
    }

    private static func versioning(_ bucket: BucketReference) -> MetadataChange {
        .setBucketVersioning(SetBucketVersioning(bucket: bucket, versioning: .enabled))
    }

    @Test("From version 14 on, the feed tells which settings cannot affect access", arguments: [false, true])
    func feed(isUpgraded: Bool) throws {
        var harness = try ApplyHarness()
        harness.isAtVersion14 = isUpgraded
        try harness.make(Sample.createBucket("b"))
        let harmless: [MetadataChange] = [
            Self.versioning(Sample.bucket), SetBucketTagging(bucket: Sample.bucket, tags: []).change,
            SetBucketLock(bucket: Sample.bucket).change, Self.set(.cors, "text"), Self.set(.notification, "text"),
        ]
        for change in harmless {
            try harness.make(change)
            #expect(try harness.changes().last?.record.mayAffectBucketAccess == !isUpgraded)
        }
        for kind in [BucketDocumentKind.policy, .publicAccessBlock, .accessControlList, .ownershipControls] {
            for text in ["text", ""] {
                try harness.make(Self.set(kind, text))
                #expect(try harness.changes().last?.record.mayAffectBucketAccess == true)
            }
        }
    }

    @Test("A right that was decided by other documents is none")
    func rights() throws {
        var harness = try ApplyHarness()
        try harness.make(Sample.createBucket("b"))
        let owner = Sample.reference("b", owner: Sample.owner.canonicalID)
        try harness.make(Self.set(.policy, "first", owner))
        let first = BucketReference(name: "b", documents: CommitPosition(index: harness.machine.appliedIndex, offset: 0))
        // The owner's right may have been taken away by them.
        #expect(try harness.refusal(Self.versioning(owner)) == .accessChanged)
        try harness.make(Self.versioning(first))
        // The same once more changes nothing.
        try harness.make(Self.set(.policy, "first", first))
        try harness.make(Self.set(.cors, "rules", first))
        #expect(try harness.refusal(Self.versioning(first)) == .accessChanged)
        #expect(try harness.documents(of: "b")[.policy] == Array("first".utf8))
        try harness.make(Self.set(.cors, ""))
        try harness.make(Self.set(.policy, ""))
        try harness.make(Self.versioning(owner))
        #expect(try harness.refusal(Self.versioning(first)) == .accessChanged)
        #expect(try harness.refusal(Self.versioning(Sample.reference("b", owner: "stranger"))) == .accessDenied)
        try harness.expectConsistent()
    }

    @Test("They go with their bucket, and a bucket of the same name has others")
    func deletion() throws {
        var harness = try ApplyHarness()
        try harness.make(Sample.createBucket("b"))
        try harness.make(Self.set(.policy, "text"))
        let documents = CommitPosition(index: harness.machine.appliedIndex, offset: 0)
        try harness.make(.deleteBucket(DeleteBucket(bucket: Sample.reference("b"))))
        try harness.expectConsistent()
        try harness.make(Sample.createBucket("b"))
        try harness.make(Self.set(.policy, "text"))
        #expect(try harness.refusal(Self.versioning(BucketReference(name: "b", documents: documents))) == .accessChanged)
        try harness.expectConsistent()
    }

    @Test("One that is too long is refused")
    func limit() throws {
        var harness = try ApplyHarness()
        try harness.make(Sample.createBucket("b"))
        let long = String(repeating: "x", count: BucketDocuments.byteCountMax + 1)
        #expect(try harness.refusal(Self.set(.policy, long)) == .invalidArgument)
        try harness.make(Self.set(.policy, String(long.dropLast())))
    }
}
