import MetadataState
import Testing

@Suite struct LongTagTests {
    @Test("An If-None-Match that was logged for older members protects an object that overtook it", arguments: [true, false])
    func overtaken(isSameTag: Bool) throws {
        let stored = EntityTag(digest: Array(0..<32))
        let named = isSameTag ? stored : EntityTag(digest: Array(0..<31) + [0])
        // The fingerprint, as docs/formats/operation.md defines it.
        let short = EntityTag(high: named.high &+ named.tailHigh, low: named.low &+ named.tailLow, partCount: .max)
        let late = Sample.put("b", "k", Sample.inline("late"), conditions: WriteConditions(ifNoneMatch: [.tag(short)]))
        var harness = try ApplyHarness()
        try harness.make(Sample.createBucket("b"))
        try harness.make(
            PutObject(
                bucket: Sample.bucket, key: Sample.key("k"), body: Sample.external("far"), etag: stored, owner: Sample.owner
            ).change)
        if isSameTag { #expect(try harness.refusal(late) == .preconditionFailed) } else { try harness.make(late) }
    }
}
