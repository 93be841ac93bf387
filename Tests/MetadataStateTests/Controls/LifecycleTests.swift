import Maintenance
import MetadataState
import RandomTestKit
import Testing

/// A day lasts 1,000 ms here, and writes are dated 1,000 unless they say otherwise.
@Suite struct LifecycleTests {
    private let put = Sample.put("b", "k")
    private let delete = Sample.delete("b", "k")
    private let tag = ResourceTag(key: "t", value: "é")
    private let everything = LifecycleRule(id: "r", expirationDays: 1, noncurrentDays: 1, abortUploadDays: 1)

    @Test("The earliest deadline of the enabled rules whose filters match wins")
    func filters() {
        let filter = LifecycleFilter(form: .and, prefix: [1, 2], tags: [tag], sizeGreaterThan: 4, sizeLessThan: 6)
        let rules = LifecycleConfiguration(rules: [
            LifecycleRule(id: "off", isEnabled: false, expirationDays: 1), LifecycleRule(id: "all", expirationDays: 9),
            LifecycleRule(id: "filtered", filter: filter, expirationDays: 2), LifecycleRule(id: "never", expirationDays: .max),
        ])
        let other = ResourceTag(key: "t", value: "e\u{301}")
        let cases: [(key: [UInt8], size: UInt64, tags: [ResourceTag], deadline: UInt64)] = [
            ([1, 2, 3], 5, [other, tag], 4_000), ([1], 5, [tag], 11_000), ([1, 2], 4, [tag], 11_000),
            ([1, 2], 6, [tag], 11_000), ([1, 2], 5, [other], 11_000),
        ]
        for row in cases {
            let found = rules.expiration(key: row.key, size: row.size, tags: row.tags, modified: 1_999, day: Sample.day)
            #expect(found?.milliseconds == row.deadline, "\(row)")
        }
    }

    @Test("Each action takes effect at its deadline and not before")
    func deadlines() throws {
        let (age, noncurrent) = (LifecycleRule(id: "r", expirationDays: 2), LifecycleRule(id: "r", noncurrentDays: 1))
        let migrated = Sample.put("k", protection: ObjectProtection(originalMilliseconds: 5))
        let locked = Sample.put("k", protection: ObjectProtection(lock: Sample.lock(.governance, until: 9_000)))
        let (object, version) = (
            LifecycleTotals(objectCount: 1, byteCount: 5), LifecycleTotals(noncurrentCount: 1, byteCount: 5)
        )
        // The writes are a day apart, from 1,500 on.
        let cases: [(BucketVersioning, LifecycleRule, [MetadataChange], UInt64, LifecycleTotals)] = [
            (.unversioned, age, [put], 4_000, object), (.suspended, age, [put], 4_000, object),
            (.enabled, age, [put], 4_000, LifecycleTotals(objectCount: 1)), (.unversioned, age, [migrated], 3_000, object),
            (.unversioned, LifecycleRule(id: "r", expirationDateMilliseconds: 7_000), [put], 7_000, object),
            (.enabled, age, [delete], 4_000, LifecycleTotals(markerCount: 1)),
            (.enabled, noncurrent, [put, delete], 4_000, version), (.enabled, noncurrent, [put, migrated], 4_000, version),
            (.enabled, noncurrent, [Sample.enableLock, locked, put], 9_000, version),
            (
                .enabled, LifecycleRule(id: "r", noncurrentDays: 9, newerNoncurrentVersions: 2), [put, put, put, put], 12_000,
                version
            ),
            (
                .enabled, LifecycleRule(id: "r", expiredMarkers: .remove, noncurrentDays: 1), [put, delete], 4_000,
                LifecycleTotals(noncurrentCount: 1, markerCount: 1, byteCount: 5)
            ),
            (.enabled, everything, [Sample.createUpload("b", "k")], 3_000, LifecycleTotals(uploadCount: 1)),
        ]
        for (row, (versioning, rule, writes, deadline, totals)) in cases.enumerated() {
            var harness = try ApplyHarness(versioning, then: Sample.rules(rule))
            for (day, write) in writes.enumerated() { try harness.make(write, timestamp: UInt64(1_500 + day * 1_000)) }
            #expect(try harness.expiry(at: deadline - 1).items == [], "row \(row)")
            #expect(try harness.expiry(at: 99_000).items == harness.expiry(at: deadline).items, "row \(row)")
            let feedCount = try harness.changes().count
            try harness.expire(at: deadline)
            #expect(try harness.reader.lifecycleState().totals == totals, "row \(row)")
            #expect(try harness.reader.lifecycleProgress().map(\.totals) == [totals], "row \(row)")
            let eventCount = Int(totals.objectCount + totals.noncurrentCount + totals.markerCount)
            let means = try harness.changes().dropFirst(feedCount).map(\.record.cause.means)
            #expect(means == Array(repeating: .lifecycle, count: eventCount), "row \(row)")
            try harness.expectConsistent()
        }
    }

    @Test("A pass is due once a day, after new rules, and after the clock was set back")
    func passes() throws {
        var harness = try ApplyHarness(.unversioned, then: Sample.rules(everything))
        try harness.expire(at: 900_000_000)
        let times: [UInt64] = [900_000_999, 900_001_000, 5_000]
        #expect(try times.map { try harness.scan(at: $0) != nil } == [false, true, true])
        let long = LifecycleRule(
            id: String(repeating: "r", count: 255), filter: LifecycleFilter(prefix: [UInt8](repeating: 97, count: 1_024)),
            expirationDays: 1)
        let most = LifecycleConfiguration(rules: Array(repeating: long, count: LifecycleConfiguration.ruleCountMax))
        try harness.make(SetBucketDocument(bucket: Sample.bucket, kind: .lifecycle, bytes: most.encode()).change)
        #expect(try harness.scan(at: times[0])?.isDone == false)
    }

    @Test("An item is skipped if anything that it rests on has changed since the scan")
    func staleItems() throws {
        func check(
            _ name: Comment, _ versioning: BucketVersioning, _ rule: LifecycleRule, _ writes: [MetadataChange],
            meanwhile: (_ ids: [ObjectVersionID], inout ExpireObjects) -> MetadataChange?
        ) throws {
            var harness = try ApplyHarness(versioning, then: Sample.rules(rule))
            for write in writes { try harness.make(write) }
            var request = try harness.expiry(at: 9_000)
            try #require(!request.items.isEmpty, name)
            if let change = meanwhile(try harness.ids(), &request) { try harness.make(change, timestamp: 8_000) }
            let (ids, state) = (try harness.ids(), try harness.reader.lifecycleState())
            try harness.make(request.change, timestamp: 8_000)
            #expect(try harness.ids() == ids, name)
            #expect(try harness.reader.lifecycleState() == state, name)
        }
        func tagging(_ id: ObjectVersionID) -> MetadataChange {
            SetObjectTagging(bucket: Sample.bucket, key: Sample.key("k"), versionID: id, tags: [tag]).change
        }
        let old = LifecycleRule(id: "r", noncurrentDays: 1)
        for versioning in [BucketVersioning.unversioned, .enabled, .suspended] {
            try check("overwritten", versioning, everything, [put]) { _, _ in put }
            try check("tagged", versioning, everything, [put]) { ids, _ in tagging(ids[0]) }
            try check("repeated", versioning, everything, [put, put, Sample.createUpload("b", "k")]) { _, step in step.change }
        }
        try check("noncurrent and tagged", .enabled, old, [put, put]) { ids, _ in tagging(ids[1]) }
        try check("current again", .enabled, old, [put, delete]) { ids, _ in Sample.delete("b", "k", ids[0]) }
        try check("too few newer ones", .enabled, LifecycleRule(id: "r", newerNoncurrentVersions: 1), [put, put, put]) {
            ids, _ in
            Sample.delete("b", "k", ids[0])
        }
        try check("put on hold", .enabled, old, [Sample.enableLock, put, put]) { ids, _ in
            SetObjectLock(bucket: Sample.bucket, key: Sample.key("k"), versionID: ids[1], .legalHold(isOn: true)).change
        }
        let locked = Sample.put("k", protection: ObjectProtection(lock: Sample.lock(.compliance, until: 8_001)))
        try check("still locked by the leader's time", .enabled, old, [Sample.enableLock, locked, put]) { _, _ in nil }
        try check("the marker is covered", .enabled, everything, [delete]) { _, _ in put }
        try check("the marker still hides a version", .enabled, everything, [put, delete]) { ids, _ in tagging(ids[1]) }
        try check("its own successor", .enabled, everything, [put]) { _, step in
            (step.items[0].kind, step.items[0].successor) = (.noncurrent, step.items[0].position)
            return nil
        }
    }

    @Test("A step is refused after a pause, or if its rules or its bucket are gone")
    func staleSteps() throws {
        let cases: [([MetadataChange], EngineError.Code?)] = [
            ([PauseLifecycle(true).change], .preconditionFailed),
            ([PauseLifecycle(true).change, PauseLifecycle(false).change], nil),
            ([Sample.rules()], .accessChanged), ([Sample.rules(LifecycleRule(id: "r", expirationDays: 99))], .accessChanged),
            ([delete, Sample.deleteBucket("b"), Sample.createBucket("b"), Sample.rules(everything), put], .accessChanged),
        ]
        for (changes, code) in cases {
            var harness = try ApplyHarness(.unversioned, then: Sample.rules(everything), put)
            let request = try harness.expiry(at: 9_000)
            for change in changes { try harness.make(change) }
            #expect(try harness.code(request.change, at: 9_000) == code)
            #expect(try harness.ids().isEmpty == (code == nil))
            try harness.expectConsistent()
        }
    }

    @Test(
        "A pass leaves what its rules keep, whatever the size of its steps and wherever another node takes over",
        arguments: UInt64(1)...6)
    func resumption(seed: UInt64) throws {
        let keys = ["a", "a\0", "a/", "a/b", "a0", "b", "c", "c/d"]
        func rule(_ prefix: String, days: UInt64) -> LifecycleRule {
            LifecycleRule(
                id: prefix, filter: LifecycleFilter(prefix: Array(prefix.utf8)), expiredMarkers: .remove, noncurrentDays: days,
                abortUploadDays: 1)
        }
        for stepSize in [1, 2, 3, 5, 8, 1_000] {
            var random = SplitMix64(seed: seed)
            var harness = try ApplyHarness(
                .unversioned, then: Sample.rules(rule("c", days: 1), rule("a/", days: 10), rule("a", days: 25)),
                SetQuota(.bucket, "b", quota: Quota(byteCountMax: .max)).change)
            for day: UInt64 in 1...40 {
                let key = random.pick(keys)
                if day.isMultiple(of: 5) {
                    try harness.make(Sample.versioning("b", random.pick([.enabled, .enabled, .suspended])))
                }
                try harness.make(
                    random.chance(2, in: 3) ? Sample.put("b", key) : Sample.delete("b", key), timestamp: day * 1_000)
            }
            var expected: [[ObjectVersionID]] = []
            for key in keys {
                let upload = try harness.begin(key)
                try harness.make(Sample.part(upload, 1, Sample.inline("x")))
                let limit: UInt64 = key == "b" ? 0 : key.hasPrefix("c") ? 40_000 : key.hasPrefix("a/") ? 31_000 : 16_000
                let versions = try harness.versions(of: key, in: "b")
                let kept = versions.prefix(1 + versions.count { $0.record.modifiedMilliseconds >= limit })
                let isLoneMarker = kept.count == 1 && kept[0].record.flags.contains(.isDeleteMarker)
                expected.append(isLoneMarker && key != "b" ? [] : kept.map { $0.id })
            }
            var running: LifecycleScan?
            while var scan = try running ?? harness.scan(at: 41_000) {
                try #require(harness.index < 1_000, "seed \(seed): the pass does not end")
                let costMax = random.pick([stepSize, 1_000])
                let found = try scan.step(harness.reader, passed: 41_000, recordCountMax: stepSize, costMax: costMax)
                #expect(found.count <= costMax + 1)
                // The node may fail before or after its step is applied.
                let isLost = random.chance(1, in: 8)
                if !isLost { try harness.make(scan.request(found, passed: 41_000).change, timestamp: 41_000) }
                running = isLost || scan.isDone || random.chance(1, in: 8) ? nil : scan
            }
            #expect(try keys.map { try harness.ids($0) } == expected, "seed \(seed), steps of \(stepSize)")
            #expect(try harness.reader.lifecycleState().totals.uploadCount == 7, "seed \(seed), steps of \(stepSize)")
            try harness.expectConsistent()
        }
    }
}
