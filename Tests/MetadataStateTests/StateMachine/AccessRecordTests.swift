import MetadataState
import Testing

/// Access records, and what they do to the rights that were decided before them.
@Suite struct AccessRecordTests {
    private static func change(_ key: String, _ value: [UInt8]?, _ expected: CommitPosition?) -> MetadataChange {
        .changeAccess(ChangeAccess(expected: expected, changes: [AccessChange(key: key, value: value)]))
    }

    private static func versioning(access: CommitPosition?) -> MetadataChange {
        .setBucketVersioning(
            SetBucketVersioning(bucket: BucketReference(name: "b", requiredOwner: nil, access: access), versioning: .enabled))
    }

    @Test("Whoever was admitted by other records has to be asked for again")
    func rights() throws {
        var harness = try ApplyHarness()
        func now() -> CommitPosition { CommitPosition(index: harness.machine.appliedIndex, offset: 0) }
        try harness.make(Sample.createBucket("b"))
        try harness.make(Self.change("user", [1], nil))
        let first = now()
        try harness.make(Self.versioning(access: first))
        #expect(try harness.refusal(Self.change("user", [2], nil)) == .accessChanged)
        try harness.make(Self.change("user", nil, first))
        #expect(try harness.refusal(Self.versioning(access: first)) == .accessChanged)
        #expect(try harness.accessRecord("user") == nil)
        try harness.expectConsistent()
    }

    @Test("Bounds are kept, and nothing of a refused change stays")
    func limits() throws {
        var harness = try ApplyHarness()
        try harness.make(Sample.createBucket("b"))
        let long = String(repeating: "x", count: AccessLimits.keyByteCountMax)
        #expect(try harness.refusal(Self.change(long + "x", [], nil)) == .invalidArgument)
        #expect(try harness.refusal(Self.change("", [], nil)) == .invalidArgument)
        let value = [UInt8](repeating: 1, count: AccessLimits.valueByteCountMax)
        #expect(try harness.refusal(Self.change("user", value + [1], nil)) == .invalidArgument)
        let twice = [AccessChange(key: "a", value: [1]), AccessChange(key: "a", value: nil)]
        #expect(try harness.refusal(.changeAccess(ChangeAccess(expected: nil, changes: twice))) == .invalidArgument)
        try harness.make(Self.change(long, value, nil))
        #expect(try harness.accessRecord(long) == value)
        try harness.expectConsistent()
    }
}
