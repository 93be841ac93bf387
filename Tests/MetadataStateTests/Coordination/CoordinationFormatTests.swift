import MetadataState
import Testing

/// The bytes that docs/formats/coordination.md describes, in the notation of `ControlFormatTests`, which compares the samples.
@Suite struct CoordinationFormatTests {
    private static let lease = LeaseReference(5, account: "a", holder: "h")
    private static let attempt = RequestAttempt(IdempotencyToken(high: 1, low: 2, parameters: 3), number: 4)
    private static let call = RequestAttempt(attempt.token, number: 4, account: "a", user: "u", ticket: 5)

    static let records: [(RecordTests.Case, String)] = {
        typealias Case = RecordTests.Case
        func sample(_ record: some FieldRecord, _ fields: String) -> (Case, String) {
            ControlFormatTests.sample(record, fields)
        }
        let (etag, position) = (EntityTag(high: 1, low: 2), CommitPosition(index: 3, offset: 4))
        func version(lease: UInt64) -> Case {
            var record = VersionRecord(
                flags: [], modifiedMilliseconds: 5, size: 6, etag: etag, checksum: nil,
                owner: Owner(canonicalID: "", displayName: ""), attributes: StoredAttributes(), bodyHash: 0, bodyID: nil)
            (record.revision, record.lease) = (1, lease)
            return Case(description: "version", bytes: record.encode()) { try VersionRecord.decode($0.span.bytes).encode() }
        }
        let versionFields = "0 0 0 2:0 2:0 2:0 255 255 8:5 8:6 8:1 8:2 8:0 0 2:0"
        let part = PartRecord(modifiedMilliseconds: 5, size: 6, etag: etag, checksum: nil, location: .external(hash: 7))
        let change = ChangeRecord(
            .objectCreated, timestamp: 5, precedingByteCount: 6, cause: ChangeCause(actor: "", means: .lease), bucket: "",
            bucketID: BucketID(7), revision: 9)
        let put = PutObjectResult(
            versionID: .version(position), etag: etag, size: 5, lastModifiedMilliseconds: 6, checksum: nil,
            bucketVersioning: .enabled, revision: 7)
        let read = ReadResult(versioning: .suspended, versionKey: [5], record: [6], hasBody: true, manifest: [7], body: [8])
        let replies: [MetadataReply] = [
            .done, .put(put), .deleted(DeleteObjectResult(versionID: .null, isDeleteMarker: true, revision: 7)),
            .uploadCreated(UploadID(position: position)), .number(7), .read(read),
        ]
        return [
            sample(
                CoordinationState(lastRevision: 5, censusKey: [6], leaseCount: 7, expiredLeaseCount: 8), "8:5 4:1 6 8:7 8:8"),
            sample(
                LeaseRecord(account: "a", holder: "h", ttlMilliseconds: 5, confirmedAt: 6, objectCount: 7), "'a 'h 8:5 8:6 8:7"),
            sample(LeasedObject(bucket: "b", key: [5]), "'b 4:1 5"),
            sample(LeaseClock(epoch: 5, milliseconds: 7, starts: [6]), "8:5 8:7 4:1 8:6"),
            sample(ExternalReference(count: 5, releasedKey: [6]), "8:5 4:1 6"),
            sample(ReleasedBody(id: 5, milliseconds: 6, key: [7], size: 8, description: [9]), "8:5 8:6 4:1 7 8:8 4:1 9"),
            sample(ReleaseQueue(account: "a", bucket: "b", count: 5, firstID: 6), "'a 'b 8:5 8:6"),
            sample(LeaseQuestion(renews: true, leases: [lease]), "1 4:1 8:5 'a 'h"),
            sample(LeaseAnswer(times: [LeaseTime(ttlMilliseconds: 6, remainingMilliseconds: 5)]), "4:1 8:6 8:5"),
            sample(
                RequestRecord(expiresMilliseconds: 5, parameters: 6, attempt: 7, replies: replies),
                "8:5 8:6 8:7 4:6  0  1 1 8:3 4:4 8:1 8:2 2:0 8:5 8:6 0 1 8:7  2 1 0 1 8:7  3 8:3 4:4  4 8:7  "
                    + "5 1 2 4:1 5 4:1 6 1 4:1 7 4:1 8"),
            (version(lease: 0), "3 \(versionFields) 8:1"), (version(lease: 128), "4 \(versionFields) 8:128 8:1"),
            (
                Case(description: "part", bytes: part.encode()) { try PartRecord.decode($0.span.bytes).encode() },
                "1 3 0 0 0 8:5 8:6 8:1 8:2 8:7"
            ),
            (
                Case(description: "change", bytes: change.encode()) { try ChangeRecord.decode($0.span.bytes).encode() },
                "2 8:9 1 6 8:5 8:6 8:7 8:0 18:0 0 2:0 2:0 2:0"
            ),
        ]
    }()

    static let changes: [(change: MetadataChange, fields: String)] = [
        (ReadObject(bucket: Sample.bucket, key: Sample.key("k"), withBody: false, versionID: .null).change, "36 'b 0 'k 0 1"),
        (GrantLease(account: "a", holder: "h", ttlMilliseconds: 5).change, "37 'a 'h 8:5"),
        (RevokeLease(lease: lease).change, "38 8:5 'a 'h"), (ClaimLeases().change, "39"),
        (KeepLeases(epoch: 5, elapsedMilliseconds: 6, confirmed: [7], expired: [8]).change, "40 8:5 8:6 4:1 8:7 4:1 8:8"),
        (AcknowledgeReleased(bucket: Sample.bucket, ids: [5], account: "a").change, "41 'b 0 4:1 8:5 'a"),
        (CountExternalBodies().change, "42"), (FenceRequest(attempt: attempt).change, "43 8:1 8:2 8:3 8:4"),
        (FenceRequest(attempt: call).change, "59 8:1 8:2 8:3 8:4 'a 'u 8:5"),
        (ForgetRequests(requests: [attempt]).change, "44 4:1 8:1 8:2 8:3 8:4"),
        (
            Sample.delete("b", "k", conditions: WriteConditions(ifMatchSize: 3, ifRevision: 4, lease: lease)),
            "2 'b 0 'k 0 'owner-id 'owner 4:0 4:0 0 7 8:3 8:4 8:5 'a 'h"
        ),
        (
            Sample.part(
                Sample.upload("b", "k", UploadID(position: CommitPosition(index: 3, offset: 4))), 1, Sample.external("x")),
            "9 'b 0 'k 8:3 4:4 2:1 8:0 8:1 2:0 0 2 0 0 6:80 'x"
        ),
    ]

    @Test("Only changes to objects that are made at version 14 are sequenced by their revisions")
    func sequencedChanges() throws {
        var harness = try ApplyHarness()
        harness.coordinates = true
        for (bucket, isUpgraded) in [("old", false), ("new", true)] {
            harness.isAtVersion14 = isUpgraded
            try harness.make(Sample.createBucket(bucket))
            try harness.make(Sample.put(bucket, "k"))
        }
        let records = try harness.changes().map(\.record)
        let layouts: [UInt8] = records.map { $0.encode()[0] }
        #expect(layouts == [1, 2, 1, 3])
        #expect(records.map(\.isSequencedByRevision) == [false, false, false, true])
    }

    @Test("A slot's ticket follows the other fields of its record")
    func slotTicket() {
        var slot = RequestRecord(expiresMilliseconds: 5, parameters: 6, attempt: 7)
        (slot.account, slot.user, slot.ticket) = ("a", "u", 8)
        #expect(slot.encode() == ControlFormatTests.bytes("1 8:5 8:6 8:7 4:0 'a 'u 8:8"))
    }

    @Test("A lease's user follows its other fields")
    func leaseUser() {
        var lease = LeaseRecord(account: "a", holder: "h", ttlMilliseconds: 5, confirmedAt: 6)
        let expected: [UInt8] = lease.encode() + [1, 0, 0, 0, 0x75]
        lease.user = "u"
        #expect(lease.encode() == expected)
        #expect(KeySchema.leaseCount(of: "a", user: "u") == Array("leases/a\0u".utf8))
    }

    @Test("An attempt follows the actor")
    func cause() throws {
        var operation = MetadataOperation(opID: 1, timestamp: 2, change: ClaimLeases().change)
        operation.cause = ChangeCause(actor: "a", means: .copy)
        operation.cause?.request = Self.attempt
        let bytes = operation.encoded
        #expect(bytes == ControlFormatTests.bytes("4 39 8:1 8:2 130 'a 8:1 8:2 8:3 8:4 0"))
        let decoded = try MetadataOperation(decoding: bytes.span)
        #expect(decoded == operation)
        operation.cause?.request = Self.call
        let inSession = operation.encoded
        #expect(inSession == ControlFormatTests.bytes("4 39 8:1 8:2 210 'a 8:1 8:2 8:3 8:4 'a 'u 8:5 0"))
        let decodedInSession = try MetadataOperation(decoding: inSession.span)
        #expect(decodedInSession == operation)
    }

    @Test("Keys have the documented bytes")
    func keys() {
        let (hash, queue) = ("24 84 233 37 156 62 153 156 9 83 44 23 178 45 7 134", KeySchema.releaseQueue(of: "b", "a"))
        let cases: [([UInt8], String, String)] = [
            (KeySchema.coordination, "coordination", ""), (KeySchema.leaseClock, "lease-clock", ""),
            (KeySchema.lease(5), "lease/", "7:0 5"), (KeySchema.leaseCount(of: "a"), "leases/a", ""),
            (KeySchema.leased(5, BucketID(6), [0]), "leased/", "7:0 5 7:0 6 0"),
            (KeySchema.external([0x62], of: "a"), "external/", hash), (queue, "releases/", hash),
            (KeySchema.released(5, in: queue), "released/", "\(hash) 7:0 5"),
            (KeySchema.request(Self.attempt.token), "request/", "7:0 1 7:0 2"),
            (KeySchema.sessionPage(517), "session-page/", "7:0 5"), (KeySchema.sessionHorizon, "session-horizon", ""),
        ]
        for (key, prefix, fields) in cases { #expect(key == Array(prefix.utf8) + ControlFormatTests.bytes(fields)) }
    }
}
