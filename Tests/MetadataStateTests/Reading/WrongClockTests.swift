import InMemoryStorage
import KeyValueStore
import MetadataState
import Testing

@Suite("Writes that a wrong clock has dated")
struct WrongClockTests {
    private static let hour: UInt64 = 3_600_000
    private static let present = 100 * hour
    private static let future = 124 * hour

    private static func versionedBucket(at time: UInt64) throws -> ApplyHarness {
        var harness = try ApplyHarness()
        try harness.make(Sample.createBucket("b"), timestamp: time)
        try harness.make(Sample.versioning("b", .enabled), timestamp: time)
        return harness
    }

    private static func list(_ harness: ApplyHarness, at time: UInt64) throws -> ListObjectsPage {
        let reader = MetadataReader(harness.store.makeSnapshot(), tier: .all)
        let bucket = try #require(try reader.bucket(named: "b"))
        var partial = PartialPage(ListObjectsPage.empty, hiddenCountMax: 1000)
        let request = ListObjects(bucket: Sample.reference("b"), moment: .time(time))
        while !partial.isComplete { try reader.listObjects(request, in: bucket, into: &partial, present: present) }
        return partial.page
    }

    // MARK: Looking back

    @Test("Dates in the future are placed by the changes around them", arguments: [1, 2, 7, 100])
    func placed(count: Int) throws {
        var harness = try Self.versionedBucket(at: 1000)
        for time in [UInt64(2000), 3000] { try harness.make(Sample.put("b", "before"), timestamp: time) }
        for number in 0..<count { try harness.make(Sample.put("b", "wrong-\(number)"), timestamp: Self.future) }
        #expect(try Self.list(harness, at: 5000).unknownKeys.count == count)
        for time in 5000..<UInt64(5020) { try harness.make(Sample.put("b", "after"), timestamp: time) }
        for (time, there, unknown) in [(UInt64(2999), 1, 0), (3000, 1, count), (4999, 1, count), (5000, count + 2, 0)] {
            let page = try Self.list(harness, at: time)
            #expect(page.objects.count == there && page.unknownKeys.count == unknown, "at \(time)")
        }
    }

    @Test("A bucket that was made in the future has a past")
    func bucket() throws {
        var harness = try Self.versionedBucket(at: Self.future)
        try harness.make(Sample.put("b", "k"), timestamp: 5000)
        #expect(try Self.list(harness, at: 5000).objects.count == 1)
        #expect(throws: MetadataReadError.self) { try Self.list(harness, at: 4999) }
    }

    @Test("A leap over many versions does not take those of the future for later ones")
    func leap() throws {
        var harness = try Self.versionedBucket(at: 1000)
        for _ in 0..<400 { try harness.make(Sample.put("b", "k"), timestamp: Self.future) }
        try harness.make(Sample.put("b", "k"), timestamp: 5000)
        for _ in 0..<200 { try harness.make(Sample.put("b", "k"), timestamp: Self.hour) }
        #expect(try Self.list(harness, at: 6000).objects.map(\.lastModifiedMilliseconds) == [5000])
    }

    // MARK: The change feed

    @Test("A change that is dated long ago takes no others with it, and one of the future goes by its index")
    func trimming() throws {
        var harness = try Self.versionedBucket(at: 1000)
        for time in [Self.future, 9000, 1, 1, 1, 1, 1, 9000] { try harness.make(Sample.put("b", "k"), timestamp: time) }
        let reader = MetadataReader(harness.store.makeSnapshot(), tier: .all)
        func start(_ expired: ExpiredChanges) throws -> UInt64? {
            try reader.changesStart(keepingByteCount: .max, without: expired)?.index
        }
        #expect(try start(ExpiredChanges()) == nil)
        #expect(try start(ExpiredChanges(before: 5000, datedIndex: .max)) == 3)
        #expect(try start(ExpiredChanges(before: 5000, datedIndex: 1)) == 2)
        #expect(try start(ExpiredChanges(index: 3, before: 5000, datedIndex: .max)) == 4)
    }

    @Test("Changes age as time elapses, whatever the clock does")
    func elapsed() {
        var ages = ChangeAges(ageMillisecondsMax: 24 * Self.hour)
        for hours in UInt64(0)..<60 {
            let clock = Self.present + hours * Self.hour + (hours == 0 ? 0 : 9000 * Self.hour)
            let expired = ages.expired(after: hours * Self.hour, index: 500 + hours, time: TimeBounds(clock: clock))
            #expect(expired.index == (hours < 24 ? 0 : 500 + hours - 24))
            #expect(expired.before == (hours == 0 ? 0 : Self.present + hours * Self.hour - 24 * Self.hour))
            #expect(expired.datedIndex <= 500)
        }
    }

    @Test("A clock that is ahead at the start and corrected within the hour expires nothing, nor does one that is not known")
    func start() {
        var ages = ChangeAges(ageMillisecondsMax: 24 * Self.hour)
        #expect(ages.expired(after: 0, index: 7, time: TimeBounds(clock: 9000 * Self.hour)) == ExpiredChanges())
        let unknown = TimeBounds(clock: 9000 * Self.hour, majority: 0...UInt64.max)
        #expect(ages.expired(after: Self.hour, index: 8, time: unknown) == ExpiredChanges())
        let expired = ages.expired(after: Self.hour, index: 9, time: TimeBounds(clock: Self.present))
        #expect(expired == ExpiredChanges(before: Self.present - 24 * Self.hour, datedIndex: 7))
    }
}
