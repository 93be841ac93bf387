import BodyIdentity
import Maintenance
import MetadataState
import Testing

/// A day lasts 1,000 ms here, and writes are dated 1,000.
@Suite struct TransitionTests {
    private let cool = LifecycleTransition(.days, 1, to: "STANDARD_IA")
    private let large = Sample.put("b", "k", Sample.stored(1))

    private func harness(_ rule: LifecycleRule, _ writes: [MetadataChange]) throws -> ApplyHarness {
        let id = OutsideID(high: 1, low: 2)
        var harness = try ApplyHarness(.enabled, then: OutsideChange.register(store: "far", id: id, lineage: id).change)
        for change in [Sample.rules(rule)] + writes { try harness.make(change) }
        return harness
    }

    private func pass(_ harness: ApplyHarness, at passed: UInt64) throws -> ExpireObjects {
        var scan = try #require(try harness.scan(at: passed))
        scan.stores = ["STANDARD_IA": "far", "GLACIER": "far"]
        let found = try scan.step(harness.reader, passed: passed, recordCountMax: .max, costMax: .max)
        return scan.request(found, passed: passed)
    }

    @Test("A version gets the coldest class that it is due for, and its bodies are queued")
    func classes() throws {
        func rule(_ actions: LifecycleTransition..., above size: UInt64? = nil, expiry: UInt64? = nil) -> LifecycleRule {
            LifecycleRule(id: "r", filter: LifecycleFilter(sizeGreaterThan: size), expirationDays: expiry, transitions: actions)
        }
        let frozen = Sample.put("b", "k", Sample.stored(1), attributes: StoredAttributes(storageClass: "GLACIER"))
        let three: [MetadataChange] = (1...3).map { Sample.put("b", "k", Sample.stored($0)) }
        let old = LifecycleTransition(.noncurrentDays, 0, newerVersionCount: 1, to: "GLACIER")
        let cases: [(LifecycleRule, [MetadataChange], UInt64, classes: [String?], queued: [UInt64])] = [
            (rule(cool), [large], 2_999, [nil], []),
            (rule(cool), three, 3_000, ["STANDARD_IA", nil, nil], [3]),
            (rule(old), three, 2_000, [nil, nil, "GLACIER"], [1]),
            (rule(LifecycleTransition(.date, 2_000, to: "GLACIER"), cool), [large], 3_000, ["GLACIER"], [1]),
            (rule(cool), [frozen], 3_000, ["GLACIER"], []),
            (rule(cool), [Sample.put("b", "k")], 3_000, [nil], []),
            (rule(cool, above: 0), [Sample.put("b", "k")], 3_000, ["STANDARD_IA"], []),
            (rule(cool, expiry: 2), [large], 4_000, [nil, nil], []),
            (rule(LifecycleTransition(.days, 0, to: "ONEZONE_IA")), [large], 3_000, [nil], []),
        ]
        for (row, (rule, writes, time, classes, queued)) in cases.enumerated() {
            var harness = try harness(rule, writes)
            try harness.make(try pass(harness, at: time).change, timestamp: time)
            #expect(try harness.versions(of: "k", in: "b").map { $0.record.attributes.storageClass } == classes, "row \(row)")
            #expect(try harness.reader.moves(after: nil, countMax: 9).map(\.body.id.sequence) == queued, "row \(row)")
            if !queued.isEmpty { #expect(try pass(harness, at: 9_000).items == [], "row \(row)") }
            try harness.expectConsistent()
        }
    }

    @Test("A transition leaves a copy's body where it is, but takes a renamed version's along", arguments: [true, false])
    func sharing(isCopied: Bool) throws {
        let rule = LifecycleRule(id: "r", filter: LifecycleFilter(prefix: Array("l".utf8)), transitions: [cool])
        var harness = try harness(rule, [large])
        let copy = ShareObject(try harness.source(), bucket: Sample.bucket, key: Sample.key("l"), owner: Sample.owner)
        try harness.make(isCopied ? copy.change : Sample.rename("k", to: "l"))
        try harness.make(try pass(harness, at: 9_000).change, timestamp: 9_000)
        let moves = try harness.reader.moves(after: nil, countMax: 9)
        try #require(moves.count == 1)
        #expect((moves[0].user != nil) == isCopied)
        guard isCopied else { return }
        let (before, request) = (try harness.source("l"), try harness.replacement(for: moves[0]))
        try harness.make(request.change)
        #expect(try harness.source("l").versionID == before.versionID)
        #expect(try harness.reader.bodyReference(request.new.id)?.copy?.store == "far")
        #expect(try harness.reader.bodyReference(Sample.bodyID(1))?.isLocal == true)
        try harness.expectConsistent()
    }

    @Test("A transition is skipped if the version has become current or noncurrent since the scan", arguments: [true, false])
    func stale(wasCurrent: Bool) throws {
        let rule = LifecycleRule(
            id: "r", transitions: [LifecycleTransition(wasCurrent ? .days : .noncurrentDays, 0, to: "GLACIER")])
        var harness = try harness(rule, wasCurrent ? [large] : [large, Sample.put("b", "k")])
        let request = try pass(harness, at: 9_000)
        try #require(request.items.count == 1)
        let newest: ObjectVersionID? = wasCurrent ? nil : try harness.ids()[0]
        try harness.make(
            DeleteObject(bucket: Sample.bucket, key: Sample.key("k"), versionID: newest, owner: Sample.owner).change)
        try harness.make(request.change)
        #expect(try harness.reader.moves(after: nil, countMax: 9) == [])
    }
}
