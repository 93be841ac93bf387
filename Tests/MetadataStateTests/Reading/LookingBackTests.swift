import InMemoryStorage
import KeyValueStore
import MetadataState
import RandomTestKit
import Testing

@Suite("Looking back at a bucket")
struct LookingBackTests {
    @Test("The past is as it was, or said to be unknown", arguments: UInt64(1)...40)
    func random(seed: UInt64) throws {
        var run = try PastRun(seed: seed)
        for _ in 0..<120 { try run.change() }
        for index in 0...run.harness.index {
            try run.compare(.index(index))
            try run.compare(.time(index * PastRun.millisecondsBetweenChanges))
        }
    }

    @Test("What cannot be told is refused with a reason")
    func refusals() throws {
        var harness = try ApplyHarness()
        try harness.make(Sample.createBucket("b"), timestamp: 1_000)
        try harness.make(Sample.put("b", "k"), timestamp: 2_000)
        #expect(try refusal(harness, .index(2))?.detail.contains("is not versioned") == true)
        try harness.make(Sample.versioning("b", .enabled), timestamp: 3_000)
        #expect(try refusal(harness, .time(999))?.detail.contains("did not exist") == true)
        #expect(try refusal(harness, .time(2_500))?.lastModifiedMilliseconds == 3_000)
        #expect(try refusal(harness, .index(2))?.code == .pastUnknown)
        #expect(try refusal(harness, .index(4))?.code == .invalidArgument)
        #expect(try refusal(harness, .time(3_000)) == nil)
        #expect(try refusal(harness, .index(3)) == nil)
    }

    @Test("Only the points since the last change before the upgrade are told")
    func upgrade() throws {
        let time: UInt64 = 1_800_000_000_000
        var harness = try ApplyHarness()
        harness.coordinates = true
        try harness.make(Sample.createBucket("b"), timestamp: time)
        try harness.make(Sample.versioning("b", .enabled), timestamp: time)
        try harness.make(Sample.put("b", "k"), timestamp: time + 1000)
        try harness.make(Sample.delete("b", "k", .version(CommitPosition(index: 3, offset: 0))), timestamp: time + 2000)
        #expect(try refusal(harness, .index(3)) == nil)
        harness.hasSafeDefaults = true
        // Before the first operation under the new rules, and after it.
        for isFirst in [true, false] {
            for moment in [Moment.index(3), .time(time + 1999)] {
                #expect(try refusal(harness, moment, isUpgraded: isFirst)?.lastModifiedMilliseconds == time + 2000)
            }
            for moment in [Moment.index(4), .time(time + 2000)] {
                #expect(try refusal(harness, moment, isUpgraded: isFirst) == nil)
            }
            try harness.make(Sample.put("b", "k"), timestamp: time + 9000)
        }
    }

    @Test("Keys that are pushed out of the ring leave only their own range unknown, and the ring goes with the bucket")
    func forgottenKeys() throws {
        var harness = try ApplyHarness()
        harness.hasSafeDefaults = true
        try harness.make(Sample.createBucket("b"))
        try harness.make(Sample.versioning("b", .enabled))
        let keys = ["tmp/0-stays"] + (0..<VanishedKeys.countMax + 2).map { "tmp/\($0)" }
        for key in keys { try harness.make(Sample.put("b", key)) }
        let moment = Moment.index(harness.index)
        func remove(_ place: Int) throws {
            try harness.make(Sample.delete("b", keys[place], .version(CommitPosition(index: 3 + UInt64(place), offset: 0))))
        }
        for place in keys.indices.dropFirst() { try remove(place) }
        try harness.expectConsistent()

        let reader = MetadataReader(harness.store.makeSnapshot(), tier: .all)
        let bucket = try #require(try reader.bucket(named: "b"))
        let findings = try ["tmp/0", "tmp/0-stays", "tmp/1", "tmp/7", "other", "tmp/x"].map {
            try PastRun.find($0, reader, bucket, moment)
        }
        #expect(findings.map { $0 == .unknown } == [true, false, true, true, false, false])
        func list(_ prefix: String, delimiter: String = "", at moment: Moment) throws -> (Int, Bool) {
            let request = ListObjects(
                bucket: Sample.reference("b"), prefix: Array(prefix.utf8), delimiter: Array(delimiter.utf8), moment: moment)
            let page = try reader.listObjects(request, in: bucket)
            return (page.unknownKeys.count, page.mayLackKeys)
        }
        #expect(try list("tmp/", at: moment) == (1000, true))
        #expect(try list("tmp/99", at: moment) == (11, false))
        #expect(try list("other/", at: moment) == (0, false))
        #expect(try list("", delimiter: "/", at: moment).0 == 0)
        #expect(try list("", at: .index(harness.index)) == (0, false))

        try remove(0)
        try harness.make(Sample.deleteBucket("b"))
        try harness.expectConsistent()
    }

    @Test("A key keeps a bounded number of gaps, and its recent past stays exact")
    func manyGaps() throws {
        var harness = try ApplyHarness()
        harness.hasSafeDefaults = true
        try harness.make(Sample.createBucket("b"))
        try harness.make(Sample.versioning("b", .enabled))
        for _ in 3...201 { try harness.make(Sample.put("b", "k")) }
        let removed = Array(stride(from: UInt64(4), through: 200, by: 2))
        for index in removed { try harness.make(Sample.delete("b", "k", .version(CommitPosition(index: index, offset: 0)))) }
        let reader = MetadataReader(harness.store.makeSnapshot(), tier: .all)
        let bucket = try #require(try reader.bucket(named: "b"))
        let unknown = try (UInt64(3)...201).filter { try PastRun.find("k", reader, bucket, .index($0)) == .unknown }
        let exact = Array(removed.suffix(PastGaps.countMax - 1))
        #expect(unknown == Array(4...exact[0] - 2) + exact)
    }

    @Test("A key that was written thousands of times since is leapt over", arguments: [Moment.index(10), .time(10_000)])
    func leaps(moment: Moment) throws {
        var harness = try ApplyHarness()
        try harness.make(Sample.createBucket("b"), timestamp: 0)
        try harness.make(Sample.versioning("b", .enabled), timestamp: 0)
        for _ in 0..<5_000 { try harness.make(Sample.put("b", "often"), timestamp: (harness.index + 1) * 1000) }
        try harness.make(Sample.put("b", "since"), timestamp: harness.index * 1000)
        let reader = CountingReader(harness.store.makeSnapshot())
        let metadata = MetadataReader(reader, tier: .all)
        let bucket = try #require(try metadata.bucket(named: "b"))
        let page = try metadata.listObjects(ListObjects(bucket: Sample.reference("b"), moment: moment), in: bucket)
        #expect(page.objects.map { "\($0.key) \($0.lastModifiedMilliseconds)" } == ["often 10000"])
        #expect(reader.moves.seeks + reader.moves.steps < 1300)
    }

    private func refusal(_ harness: ApplyHarness, _ moment: Moment, isUpgraded: Bool = false) throws -> EngineError? {
        let reader = MetadataReader(harness.store.makeSnapshot(), tier: .all)
        let bucket = try #require(try reader.bucket(named: "b"))
        do {
            var partial = PartialPage(ListObjectsPage.empty)
            let request = ListObjects(bucket: Sample.reference("b"), moment: moment)
            try reader.listObjects(request, in: bucket, into: &partial, isUpgraded: isUpgraded)
            return nil
        } catch MetadataReadError.failed(let error) { return error }
    }
}

/// Random changes of one bucket, whose whole past is remembered.
private struct PastRun {
    static let millisecondsBetweenChanges: UInt64 = 1000
    private static let keys = ["a", "a/b", "a/c", "b"]

    private struct Version {
        var id: ObjectVersionID
        var position: CommitPosition
        var modified: UInt64
        /// Nil: a delete marker.
        var etag: EntityTag?
    }

    enum Finding: Equatable { case object(EntityTag), nothing, unknown }

    let seed: UInt64
    private(set) var harness: ApplyHarness
    private var random: SplitMix64
    private var versioning = BucketVersioning.unversioned
    /// When versioning was turned on.
    private var start: (index: UInt64, milliseconds: UInt64)?
    /// What is left, newest first.
    private var versions: [String: [Version]] = [:]
    /// The newest versions after each index.
    private var past: [UInt64: [String: Version]] = [:]
    /// Of these keys something was deleted for good.
    private var maimed: Set<String> = []

    /// Otherwise clocks differ, so that times do not ascend.
    private var hasOneClock: Bool { seed % 2 == 0 }
    private var isEverSuspended: Bool { seed % 4 < 2 }

    init(seed: UInt64) throws {
        self.seed = seed
        random = SplitMix64(seed: seed)
        harness = try ApplyHarness()
        harness.hasSafeDefaults = true
        try harness.make(Sample.createBucket("b"), timestamp: 0)
        past[1] = [:]
    }

    mutating func change() throws {
        let index = harness.index + 1
        let time = index * Self.millisecondsBetweenChanges + (hasOneClock ? 0 : UInt64(random.below(3000)))
        let key = random.pick(Self.keys)
        switch random.below(100) {
        case ..<8:
            let state: BucketVersioning = random.chance(2, in: 3) || !isEverSuspended ? .enabled : .suspended
            if start == nil { start = (index, time) }
            versioning = state
            try harness.make(Sample.versioning("b", state), timestamp: time)
        case ..<50:
            let etag = EntityTag(high: 7, low: index)
            try harness.make(Sample.put("b", key, etag: etag), timestamp: time)
            add(etag, to: key, index, time)
        case ..<68:
            try harness.make(Sample.delete("b", key), timestamp: time)
            if versioning == .unversioned { versions[key] = nil } else { add(nil, to: key, index, time) }
        default:
            guard let version = versions[key].map({ random.pick($0) }) else { return }
            try harness.make(Sample.delete("b", key, version.id), timestamp: time)
            versions[key]?.removeAll { $0.id == version.id }
            if versions[key]?.isEmpty == true { versions[key] = nil }
            maimed.insert(key)
        }
        past[index] = versions.compactMapValues { $0.first }
    }

    private mutating func add(_ etag: EntityTag?, to key: String, _ index: UInt64, _ time: UInt64) {
        let position = CommitPosition(index: versioning == .unversioned ? 0 : index, offset: 0)
        let id = versioning == .enabled ? ObjectVersionID.version(position) : .null
        if id == .null { versions[key]?.removeAll { $0.id == .null } }
        versions[key, default: []].insert(Version(id: id, position: position, modified: time, etag: etag), at: 0)
    }

    // MARK: Comparing

    func compare(_ moment: Moment) throws {
        let reader = MetadataReader(harness.store.makeSnapshot(), tier: .all)
        let bucket = try #require(try reader.bucket(named: "b"))
        let isKnown =
            switch moment {
            case .index(let index): index >= start?.index ?? .max
            case .time(let time): time >= start?.milliseconds ?? .max
            }
        let listed: [String: Finding]
        do { listed = try list(reader, bucket, moment) } catch MetadataReadError.failed(let error) {
            #expect(error.code == .pastUnknown && !isKnown, "seed \(seed), \(moment): \(error)")
            return
        }
        #expect(isKnown, "seed \(seed), \(moment)")
        for key in Self.keys {
            let finding = listed[key] ?? .nothing
            let place: Comment = "seed \(seed), \(moment), \(key)"
            #expect(finding == expected(key, moment) || finding == .unknown && maimed.contains(key), place)
            let index: UInt64
            switch moment {
            case .index(let exact): index = exact
            case .time(let time) where hasOneClock: index = time / Self.millisecondsBetweenChanges
            case .time: continue
            }
            #expect(try Self.find(key, reader, bucket, moment) == finding, place)
            let then = past[index]?[key]
            if finding != .unknown {
                let truth: Finding = then?.etag.map { .object($0) } ?? .nothing
                #expect(finding == truth, place)
            } else if !isEverSuspended {
                let isGone = then != nil && versions[key]?.contains { $0.id == then?.id } != true
                #expect(isGone, place)
            }
        }
    }

    private func expected(_ key: String, _ moment: Moment) -> Finding {
        for version in versions[key] ?? [] {
            if moment.includes(version.position, version.modified) { return version.etag.map { .object($0) } ?? .nothing }
            if version.id == .null { return .unknown }
        }
        return .nothing
    }

    /// Page by page, in steps that are as short as they can be.
    private func list(
        _ reader: MetadataReader<InMemoryStore.Snapshot>, _ bucket: BucketRecord, _ moment: Moment
    ) throws -> [String: Finding] {
        var found: [String: Finding] = [:]
        var marker: [UInt8]? = []
        while let startAfter = marker {
            let request = ListObjects(
                bucket: Sample.reference("b"), startAfter: startAfter, maxKeys: 1 + Int(seed % 3), moment: moment)
            var partial = PartialPage(ListObjectsPage.empty, hiddenCountMax: 1)
            while !partial.isComplete { try reader.listObjects(request, in: bucket, into: &partial) }
            for object in partial.page.objects { found["\(object.key)"] = .object(object.etag) }
            for key in partial.page.unknownKeys { found["\(key)"] = .unknown }
            marker = partial.page.nextStartAfter
        }
        return found
    }

    static func find(
        _ key: String, _ reader: MetadataReader<InMemoryStore.Snapshot>, _ bucket: BucketRecord, _ moment: Moment
    ) throws -> Finding {
        let request = FindVersion(bucket: Sample.reference("b"), key: Sample.key(key), moment: moment)
        var partial = PartialPage(ObjectVersionID?.none, hiddenCountMax: 1)
        do {
            while !partial.isComplete { try reader.findVersion(request, in: bucket, into: &partial) }
        } catch MetadataReadError.failed(let error) {
            switch error.code {
            case .noSuchKey: return .nothing
            case .pastUnknown: return .unknown
            default: throw error
            }
        }
        guard let id = partial.page else { return .nothing }
        return .object(try reader.version(of: Sample.key(key), id: id, in: bucket).record.etag)
    }
}
