import KeyValueStore
import MetadataState
import Testing

/// A day lasts 1,000 ms here. Each test replaces a version from 1,000 at 9,000, and supplies the time 5.
@Suite struct SuppliedTimeTests {
    private let supplied = ObjectProtection(originalMilliseconds: 5)

    private func overwritten(isMultipart: Bool = false, isUpgraded: Bool = true, _ protection: ObjectProtection? = nil)
        throws -> ApplyHarness
    {
        let supplied = protection ?? supplied
        var harness = try ApplyHarness(coordinating: .enabled, then: Sample.put("b", "k"))
        harness.isAtVersion14 = isUpgraded
        var write = Sample.put("k", protection: supplied)
        if isMultipart {
            let upload = try harness.begin("k", supplied)
            try harness.make(Sample.part(upload, 1, Sample.inline("part")))
            write = Sample.complete(upload, [1])
        }
        try harness.make(write, timestamp: 9_000)
        return harness
    }

    @Test("Noncurrent days count from the write, also after the new version is tagged", arguments: [false, true])
    func expiry(isMultipart: Bool) throws {
        var harness = try overwritten(isMultipart: isMultipart)
        try harness.make(SetObjectTagging(bucket: Sample.bucket, key: Sample.key("k"), versionID: nil, tags: []).change)
        try harness.make(Sample.rules(LifecycleRule(id: "r", expirationDays: 3, noncurrentDays: 2)))
        #expect(try harness.expiry(at: 11_999).items.map(\.kind) == [.current])
        #expect(try harness.expiry(at: 12_000).items.map(\.kind) == [.current, .noncurrent])
        try harness.expectConsistent()
    }

    @Test("A read of the past passes over any number of backdated versions", arguments: [0, 300])
    func past(count: Int) throws {
        var harness = try overwritten()
        for _ in 0..<count { try harness.make(Sample.put("k", protection: supplied), timestamp: 9_000_000) }
        for (time, modified): (UInt64, UInt64) in [(8_999, 1_000), (9_000, 5)] {
            let request = ListObjects(bucket: Sample.bucket, moment: .time(time))
            let page = try harness.reader.listObjects(request, in: harness.bucket())
            #expect(page.objects.map(\.lastModifiedMilliseconds) == [modified])
        }
    }

    @Test("Without versioning, a rename keeps the date, but rules count from the rename", arguments: [false, true])
    func renameInPlace(isUpgraded: Bool) throws {
        var harness = try ApplyHarness(coordinating: .unversioned, then: Sample.put("k", protection: supplied))
        harness.hasSafeDefaults = isUpgraded
        try harness.make(Sample.rules(LifecycleRule(id: "r", expirationDays: 3)))
        try harness.make(Sample.rename("k", to: "new"), timestamp: 9_500)
        try harness.make(SetObjectTagging(bucket: Sample.bucket, key: Sample.key("new"), versionID: nil, tags: []).change)
        #expect(try harness.newest("new").modifiedMilliseconds == 5)
        #expect(try harness.expiry(at: 12_999).items.isEmpty == isUpgraded)
        #expect(try harness.expiry(at: 13_000).items.map(\.kind) == [.current])
        try harness.expectConsistent()
    }

    @Test("An extracted version keeps its date, but rules count from the extraction", arguments: [false, true])
    func extracted(isMultipart: Bool) throws {
        var harness = try overwritten(isMultipart: isMultipart, ObjectProtection(originalMilliseconds: 5, isExtracted: true))
        try harness.make(Sample.rules(LifecycleRule(id: "r", expirationDays: 3)))
        let record = try harness.newest()
        #expect(record.modifiedMilliseconds == 5 && record.backdating == .extracted)
        #expect(try harness.expiry(at: 12_999).items.isEmpty)
        #expect(try harness.expiry(at: 13_000).items.map(\.kind) == [.current])
        try harness.expectConsistent()
    }

    @Test("A rename that makes a new version does not inherit the supplied time")
    func rename() throws {
        var harness = try overwritten()
        try harness.make(Sample.rename("k", to: "new"), timestamp: 9_500)
        let record = try harness.newest("new")
        #expect([record.modifiedMilliseconds, record.writtenMilliseconds] == [9_500, 9_500])
    }

    @Test("Only a backdated version in an upgraded cluster has the new layout", arguments: [false, true])
    func layout(isUpgraded: Bool) throws {
        let versions = try overwritten(isUpgraded: isUpgraded).versions(of: "k", in: "b")
        #expect(versions.map { $0.record.encode()[0] } == [isUpgraded ? 5 : 3, 3])
    }

    @Test("The record ends in its backdating, lease and revision", arguments: [0, 7] as [UInt8])
    func bytes(lease: UInt8) throws {
        var record = try overwritten().newest()
        (record.backdatingMilliseconds, record.lease, record.revision) = (6, UInt64(lease), 8)
        func decode(_ bytes: [UInt8]) throws -> VersionRecord { try VersionRecord.decode(bytes.span.bytes) }
        var bytes = record.encode()
        let ending: [UInt8] = [6, lease, 8].flatMap { [$0, 0, 0, 0, 0, 0, 0, 0] }
        #expect(Array(bytes.suffix(24)) == ending)
        #expect(try decode(bytes) == record)
        #expect(throws: RecordDamage.self) { try decode(Array(bytes.dropLast())) }
        bytes[bytes.count - 24] = 0
        #expect(throws: RecordDamage.self) { try decode(bytes) }
    }
}
