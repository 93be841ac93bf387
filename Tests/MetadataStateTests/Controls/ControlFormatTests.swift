import MetadataState
import Testing

/// The bytes that docs/formats/controls.md and operation.md describe. `RecordTests` and `OperationCodecTests` damage the same samples.
@Suite struct ControlFormatTests {
    /// `5` is a byte, `8:5` a number of eight bytes, and `'ab` a text with its length.
    static func bytes(_ fields: String) -> [UInt8] {
        fields.split(separator: " ").flatMap { field -> [UInt8] in
            if field.first == "'" { return bytes("4:\(field.utf8.count - 1)") + Array(field.utf8.dropFirst()) }
            let numbers = field.split(separator: ":").compactMap { UInt8($0) }
            return numbers.count == 1 ? numbers : [numbers[1]] + [UInt8](repeating: 0, count: Int(numbers[0]) - 1)
        }
    }

    static func sample<Record: FieldRecord>(_ record: Record, _ fields: String) -> (RecordTests.Case, String) {
        let sample = RecordTests.Case(description: "\(Record.self)", bytes: record.encode()) {
            try Record.decode($0.span.bytes).encode()
        }
        return (sample, "1 " + fields)
    }

    private static let protection = ObjectProtection(
        lock: Sample.lock(.compliance, until: 9, hold: .off),
        encryption: ObjectEncryption(
            kind: .named, key: WrappedKey(provider: .vault, name: "n", ciphertext: [7]), keyID: "id", context: [8],
            usesBucketKey: true, maskedChecksum: ObjectChecksum(algorithm: .crc32c, kind: .fullObject, digest: [1, 2, 3, 4])),
        originalMilliseconds: 6)
    private static let protectionFields = "1 2 8:9 1  1 2 3 'n 4:1 7 'id 4:1 8 1 1 2 0 4:4 1 2 3 4  1 8:6"
    private static let years = DefaultRetention(mode: .compliance, count: 3, isInYears: true)
    private static let owner = Owner(canonicalID: "", displayName: "")
    private static let etag = EntityTag(high: 1, low: 2)

    static let records: [(RecordTests.Case, String)] = {
        let totals = LifecycleTotals(objectCount: 1, noncurrentCount: 2, markerCount: 3, uploadCount: 4, byteCount: 5)
        let place = LifecyclePlace(startedMilliseconds: 6, phase: .uploads, key: [7])
        let filter = LifecycleFilter(
            form: .and, hasPrefix: true, prefix: [9], tags: [ResourceTag(key: "t", value: "v")], sizeGreaterThan: 1,
            sizeLessThan: 2)
        let rule = LifecycleRule(
            id: "r", filter: filter, expirationDays: 3, expirationDateMilliseconds: 4, expiredMarkers: .remove,
            noncurrentDays: 5, newerNoncurrentVersions: 6, abortUploadDays: 7)
        var bucket = BucketRecord(id: BucketID(5), createdMilliseconds: 6, owner: owner, versioning: .enabled, location: "")
        bucket.controls = BucketControls(hasLock: true, defaultRetention: years, hasQuota: true)
        var version = VersionRecord(
            flags: [], modifiedMilliseconds: 5, size: 6, etag: etag, checksum: nil, owner: owner,
            attributes: StoredAttributes(), bodyHash: 0, bodyID: nil)
        version.protection = protection
        let upload = UploadRecord(
            initiatedMilliseconds: 5, owner: owner, attributes: StoredAttributes(), checksumAlgorithm: nil, checksumKind: nil,
            protection: protection)
        let part = PartRecord(
            modifiedMilliseconds: 5, size: 6, etag: etag, checksum: nil, location: .inline(hash: 7), isEncrypted: true)
        typealias Case = RecordTests.Case
        return [
            sample(TimeMark(milliseconds: 5), "8:5"),
            sample(BucketControls(hasLifecycle: true), "0 0 1 0 0"),
            sample(QuotaRecord(quota: Quota(byteCountMax: 5), byteCount: 6, objectCount: 7), "1 8:5 0 8:6 8:7"),
            sample(LifecycleState(isPaused: true, totals: totals), "1 8:1 8:2 8:3 8:4 8:5"),
            sample(
                LifecycleProgress(bucket: "b", place: place, finishedMilliseconds: 8, totals: totals),
                "'b 8:6 1 4:1 7 1 8:8 8:1 8:2 8:3 8:4 8:5"),
            sample(
                LifecycleConfiguration(rules: [rule]),
                "4:1 'r 1  2 1 4:1 9 4:1 't 'v 1 8:1 1 8:2  1 8:3 1 8:4 2 1 8:5 1 8:6 1 8:7  0"),
            sample(BucketEncryption(byDefault: .init(kind: .named, keyID: "id"), blocks: .customerKeys), "1 2 'id 0 2"),
            (
                Case(description: "bucket", bytes: bucket.encode()) { try BucketRecord.decode($0.span.bytes).encode() },
                "129 1 8:5 8:6 2:0 2:0 2:0  1 1 2 8:3 1 0 1 0"
            ),
            (
                Case(description: "version", bytes: version.encode()) { try VersionRecord.decode($0.span.bytes).encode() },
                "2 128 0 0 2:0 2:0 2:0 255 255 8:5 8:6 8:1 8:2 8:0 0 2:0 \(protectionFields)"
            ),
            (
                Case(description: "upload", bytes: upload.encode()) { try UploadRecord.decode($0.span.bytes).encode() },
                "2 255 255 2 8:5 2:0 2:0 0 2:0 \(protectionFields)"
            ),
            (
                Case(description: "part", bytes: part.encode()) { try PartRecord.decode($0.span.bytes).encode() },
                "1 1 0 0 2 8:5 8:6 8:1 8:2 8:7"
            ),
        ]
    }()

    static let changes: [(change: MetadataChange, fields: String)] = {
        let (bucket, key) = (Sample.bucket, Sample.key("k"))
        let (target, attributes, owner, conditions) = ("'b 0 'k", "8:0 4:0 4:0", "'owner-id 'owner", "4:0 4:0 0 0")
        let release = LockRelease(passedMilliseconds: 5, bypassesGovernance: true)
        let position = CommitPosition(index: 3, offset: 4)
        let retention = Retention(mode: .governance, untilMilliseconds: 9)
        let rewrap = RewrapKey(
            bucket: bucket, key: key, isUpload: true, position: position, expected: Sample.encryption.key,
            new: WrappedKey(provider: .builtIn, name: "", ciphertext: [8]))
        // Only a scan makes items.
        let rules = Sample.rules(LifecycleRule(id: "r", expirationDays: 1))
        var items = (try? ApplyHarness(.unversioned, then: rules, Sample.put("b", "k")).expiry(at: 9_000).items) ?? []
        for index in items.indices {
            (items[index].kind, items[index].record) = (.noncurrent, StateDigest(low: 6, high: 7))
            (items[index].successor, items[index].newerCount) = (position, 8)
        }
        let expiry = ExpireObjects(bucket: bucket, passedMilliseconds: 5, items: items, place: LifecyclePlace(phase: .done))
        return [
            (
                Sample.put("k", protection: protection),
                "26 \(target) 8:1 8:2 2:0 0 \(attributes) \(owner) \(conditions) \(protectionFields) 0 'hello"
            ),
            (
                Sample.createUpload("k", protection: protection),
                "27 \(target) \(attributes) \(owner) 255 255 \(protectionFields)"
            ),
            (
                DeleteObject(bucket: bucket, key: key, versionID: .null, owner: Sample.owner, release: release).change,
                "28 \(target) 1 \(owner) \(conditions) 8:5 1"
            ),
            (SetBucketLock(bucket: bucket, defaultRetention: years).change, "29 'b 0 1 2 8:3 1"),
            (
                SetObjectLock(bucket: bucket, key: key, .retention(retention), release: release).change,
                "30 \(target) 0 0 1 1 8:9 8:5 1"
            ),
            (SetObjectLock(bucket: bucket, key: key, .legalHold(isOn: false)).change, "30 \(target) 0 1 0 8:0 0"),
            (SetQuota(.account, "a", quota: Quota(objectCountMax: 5)).change, "31 1 'a 0 1 8:5"),
            (expiry.change, "32 'b 0 8:5 8:0 2 4:0  4:1 1 'k 8:0 4:0 8:6 8:7 1 8:3 4:4 8"),
            (PauseLifecycle(true).change, "33 1"),
            (MarkTime(TimeMark(milliseconds: 5)).change, "34 8:5"),
            (rewrap.change, "35 \(target) 1 8:3 4:4 2 'n 4:1 7 1 ' 4:1 8"),
            (Sample.rules(), "15 'b 0 7 4:0"),
            (SetBucketDocument(bucket: bucket, kind: .encryption, bytes: []).change, "15 'b 0 8 4:0"),
        ]
    }()

    @Test("Records have the documented bytes")
    func recordBytes() {
        for (record, fields) in Self.records + CoordinationFormatTests.records {
            #expect(record.bytes == Self.bytes(fields), "\(record)")
        }
    }

    @Test("Operations have the documented type and data")
    func operationBytes() {
        for (change, fields) in Self.changes + CoordinationFormatTests.changes {
            let encoded = MetadataOperation(opID: 1, timestamp: 2, change: change).encoded
            let typeAndData = [encoded[1]] + Array(encoded.dropFirst(MetadataOperation.headerByteCount))
            #expect(typeAndData == Self.bytes(fields), "\(change.opType)")
        }
    }

    @Test("Amendments have the documented type and data, and need cluster version 14")
    func amendments() {
        let quota = SetQuota(.account, "a", quota: Quota(objectCountMax: 5, metadataByteCountMax: 6), keeping: .bytes)
        let place = OutsideChange.amendPlace(bucket: "b", .store("a"), move: true, from: nil, expected: .local)
        for (change, fields) in [(quota.change, "53 1 'a 0 1 8:5 1 8:6 1"), (place.change, "45 16 'b 1 1 'a 1 0 1 0")] {
            let operation = MetadataOperation(opID: 1, timestamp: 2, change: change)
            let typeAndData = [operation.encoded[1]] + Array(operation.encoded.dropFirst(MetadataOperation.headerByteCount))
            #expect(typeAndData == Self.bytes(fields))
        }
    }
}
