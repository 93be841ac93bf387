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

    private static let first = "111122223333"
    private static let second = "444455556666"

    private static func change(_ key: String, _ value: [UInt8]? = [1], by account: String, after expected: CommitPosition?)
        -> MetadataChange
    {
        .changeAccess(
            ChangeAccess(expected: expected, changes: [AccessChange(key: key, value: value)], owner: AccessOwner(account)))
    }

    private static func versioning(_ access: CommitPosition, _ scope: AccessScope) -> MetadataChange {
        var bucket = BucketReference(name: "b", requiredOwner: nil, access: access)
        (bucket.scope, bucket.keepsBody) = (scope, true)
        return .setBucketVersioning(SetBucketVersioning(bucket: bucket, versioning: .enabled))
    }

    @Test("An appending change needs no version")
    func appending() throws {
        var harness = try ApplyHarness()
        let key = Self.first + "/editors"
        for byte: UInt8 in 1...3 {
            var request = ChangeAccess(expected: nil, changes: [AccessChange(key: key, value: [byte])], owner: AccessOwner(key))
            request.appends = true
            try harness.make(request.change)
        }
        #expect(try harness.accessRecord(key) == [1, 2, 3])
        try harness.expectConsistent()
    }

    @Test("A transaction's log entry has the grounds of all its changes, each once")
    func groundsOfTransaction() throws {
        let records = AccessRecords()
        let keys: [String?] = [nil, "a", "b", "a"]
        let changes = keys.map { key -> MetadataChange in
            var bucket = Sample.reference("b")
            bucket.cause = ChangeCause(actor: "ann", grounds: key.map { AccessGrounds([records.ground($0)]) })
            return DeleteBucket(bucket: bucket).change
        }
        var operation = MetadataOperation(opID: 1, timestamp: 1, payload: .transaction(changes))
        operation.cause = operation.payload.cause
        let bytes = operation.encoded
        let decoded = try MetadataOperation(decoding: bytes.span)
        #expect(decoded.cause?.grounds == AccessGrounds([records.ground("a"), records.ground("b")]))
    }

    @Test("An account's change outdates only the decisions that have read its records")
    func scopes() throws {
        var harness = try ApplyHarness()
        func now() -> CommitPosition { CommitPosition(index: harness.machine.appliedIndex, offset: 0) }
        let own = AccessScope(AccessOwner(Self.first))
        try harness.make(Sample.createBucket("b"))
        try harness.make(Self.change("sealing-key", [1], nil))
        let start = now()
        try harness.make(Self.change(Self.second + "/user", by: Self.second, after: start))
        let ofSecond = now()
        try harness.make(Self.versioning(start, own))
        for scope in [AccessScope.all, AccessScope(AccessOwner(Self.second)), own.including(AccessOwner(Self.second))] {
            #expect(try harness.refusal(Self.versioning(start, scope)) == .accessChanged)
            try harness.make(Self.versioning(ofSecond, scope))
        }
        try harness.make(Self.change(Self.first + "/user", by: Self.first, after: start))
        let ofFirst = now()
        #expect(try harness.refusal(Self.versioning(start, own)) == .accessChanged)
        try harness.expectConsistent()
        // The cluster's records concern everybody.
        try harness.make(Self.change("sealing-key", [2], by: Self.second, after: ofSecond))
        #expect(try harness.refusal(Self.versioning(ofFirst, own)) == .accessChanged)
    }

    @Test("Of two accounts that choose one id for an access key, the later one has to decide again")
    func sameKey() throws {
        var harness = try ApplyHarness()
        func key(of account: String) -> [UInt8] { [1, 1, UInt8(ascii: "k"), 12] + Array(account.utf8) }
        try harness.make(Self.change("sealing-key", [1], nil))
        let start = CommitPosition(index: harness.machine.appliedIndex, offset: 0)
        try harness.make(Self.change("key/k", key(of: Self.first), by: Self.first, after: start))
        #expect(
            try harness.refusal(Self.change("key/k", key(of: Self.second), by: Self.second, after: start)) == .accessChanged)
        #expect(try harness.accessRecord("key/k") == key(of: Self.first))
    }

    @Test("Owners and scopes survive the log")
    func encoding() throws {
        let position = CommitPosition(index: 5, offset: 6)
        let scope = AccessScope(AccessOwner(Self.first)).including(AccessOwner(Self.second))
        for change in [
            Self.change("a", by: Self.first, after: position), Self.versioning(position, scope),
            Self.versioning(position, .all),
        ] {
            let operation = MetadataOperation(opID: 1, timestamp: 2, change: change)
            let bytes = operation.encoded
            let decoded = try MetadataOperation(decoding: bytes.span)
            #expect(decoded == operation)
        }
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
