import Engines
import KeyValueStore
import MetadataState
import NIOCore
import Testing

/// No mover runs here, so a move that has begun stays in its first step.
@Suite("The rules of operators' commands", .timeLimit(.minutes(2)))
struct AdministratorTests {
    private let bed: EngineBed
    private let far = MemoryOutsideStore()

    init() throws { bed = try EngineBed() }

    private func withAdministrator(_ body: (Administrator, LocalEngine) async throws -> Void) async throws {
        var configuration = bed.configuration()
        configuration.outside.stores = [OutsideSettings.Store(name: "far", client: far)]
        let engine = try LocalEngine(configuration)
        do {
            try await engine.makeBucket()
            try await body(Administrator(Coordinator(engine, logger: configuration.logger)), engine)
        } catch { Issue.record(error) }
        await engine.close()
    }

    private func refusal<Value>(_ body: () async throws -> Value) async -> AdministrationError? {
        do { _ = try await body() } catch { return error as? AdministrationError }
        return nil
    }

    private func movingBuckets(_ administrator: Administrator) async throws -> [String] {
        try await administrator.read { reader throws(MetadataReadError) in try reader.queueingBuckets().map(\.bucket) }
    }

    @Test("A long poll sleeps through the changes of other keys, and ends at its deadline")
    func longPoll() async throws {
        try await withAdministrator { administrator, engine in
            let start = try await engine.listChanges(ListChanges(after: nil, maxChanges: 0))
            let request = ListChanges(after: start.end, history: start.history, buckets: ["bucket"], prefix: Array("own".utf8))
            async let page = administrator.changes(request, fromOldest: false, waitMilliseconds: 60_000)
            for number in 0..<50 { try await engine.put("other/\(number)", "") }
            try await engine.put("own", "")
            #expect(try await page.changes.map(\.record.key) == [Array("own".utf8)])

            let quiet = ListChanges(after: nil, buckets: ["bucket"])
            #expect(try await administrator.changes(quiet, fromOldest: false, waitMilliseconds: 100).changes == [])
        }
    }

    @Test(
        "Concurrent changes of different limits all take effect, and a quota ends with its last limit",
        arguments: [SetQuota.Scope.bucket, .account])
    func quotas(scope: SetQuota.Scope) async throws {
        let name = scope == .bucket ? "bucket" : EngineBed.owner.canonicalID
        let kept: [SetQuota.Limits] = [[.objects, .metadata], [.bytes, .metadata], [.bytes, .objects]]
        try await withAdministrator { administrator, _ in
            for limit: UInt64? in [1, 2, 3, nil] {
                let quota = Quota(byteCountMax: limit, objectCountMax: limit, metadataByteCountMax: limit)
                let tasks = kept.map { limits in
                    Task { try await administrator.changeQuota(SetQuota(scope, name, quota: quota, keeping: limits)) }
                }
                for task in tasks { try await task.value }
                let stored = try await administrator.read { reader throws(MetadataReadError) in try reader.quota(scope, name) }
                #expect(stored?.quota == (limit == nil ? nil : quota))
            }
            try await administrator.changeQuota(SetQuota(scope, name, quota: Quota(byteCountMax: 1, metadataByteCountMax: 2)))
            try await administrator.changeQuota(SetQuota(scope, name, quota: Quota(objectCountMax: 3), keeping: kept[1]))
            let stored = try await administrator.read { reader throws(MetadataReadError) in try reader.quota(scope, name) }
            #expect(stored?.quota == Quota(byteCountMax: 1, objectCountMax: 3, metadataByteCountMax: 2))
        }
    }

    @Test("A move survives the same place and an outdated amendment, and ends with another place")
    func runningMove() async throws {
        try await withAdministrator { administrator, engine in
            try await administrator.setPlace(PlaceCommand(bucket: "bucket", place: .store("far"), move: true))
            try await administrator.setPlace(PlaceCommand(bucket: "bucket", place: .store("far")))
            let outdated = OutsideChange.amendPlace(bucket: "bucket", .store("far"), move: false, from: nil, expected: nil)
            #expect(try await engine.write(outdated) == 0)
            #expect(try await movingBuckets(administrator) == ["bucket"])
            try await administrator.setPlace(PlaceCommand(bucket: "bucket", place: .local))
            #expect(try await movingBuckets(administrator) == [])
        }
    }

    @Test("A move to the default skips buckets with their own place, and a store in use is checked only on request")
    func defaultPlace() async throws {
        try await withAdministrator { administrator, engine in
            try await engine.write(CreateBucket(name: "own", owner: EngineBed.owner, location: ""))
            try await administrator.setPlace(PlaceCommand(bucket: "own", place: .local))
            #expect(try await administrator.setPlace(PlaceCommand(bucket: nil, place: .store("far"), move: true)) == ["own"])
            #expect(try await movingBuckets(administrator) == ["bucket"])
            far.failure = OutsideStoreError(.failed, "refused")
            let follow = PlaceCommand(bucket: "own", place: nil)
            let error = await refusal { try await administrator.setPlace(follow, rechecks: true) }
            if case .storeFailedCheck("far", _)? = error {} else { Issue.record("\(String(describing: error))") }
            #expect(try await administrator.ownPlace(of: "own") == .local)
            try await administrator.setPlace(follow)
            #expect(try await administrator.ownPlace(of: "own") == nil)
        }
    }

    @Test("Wrong names are refused before anything is written to a store")
    func wrongNames() async throws {
        let unknown = AdministrationError.noSuchStore("near", configured: ["far"])
        let table: [(PlaceCommand, AdministrationError)] = [
            (PlaceCommand(bucket: "absent", place: .store("far")), .engine(EngineError(.noSuchBucket))),
            (PlaceCommand(bucket: "bucket", place: .store("near")), unknown),
            (PlaceCommand(bucket: "bucket", place: .store("far"), move: true, from: .store("near")), unknown),
            (PlaceCommand(bucket: "bucket", place: nil, move: true, from: .local), .moveToSamePlace),
        ]
        try await withAdministrator { administrator, _ in
            for (command, expected) in table {
                #expect(await refusal { try await administrator.setPlace(command) } == expected)
            }
            #expect(await refusal { try await administrator.scrub(store: "near") } == unknown)
            #expect(await refusal { try await administrator.sweep(store: "near") } == unknown)
            #expect(await refusal { try await administrator.confirmDeletion(store: "near") } == unknown)
            #expect(await refusal { try await administrator.confirmBucket(store: "near") } == unknown)
            #expect(await refusal { try await administrator.adopt(lineage: "x") } == .malformedLineage("x"))
            #expect(await refusal { try await administrator.revokeLease(7, by: nil) } == .noSuchLease(7))
            #expect(far.objects.isEmpty)
        }
    }

    @Test("Only the engine's own time can be confirmed, and a rewind cannot lead into the future")
    func times() async throws {
        try await withAdministrator { administrator, engine in
            let now = engine.time.now
            for time in [now - 3_600_000, now + 3_600_000] {
                let error = await refusal { try await administrator.confirmClock(atMilliseconds: time) }
                if case .clockDiffers? = error {} else { Issue.record("\(String(describing: error))") }
            }
            try await administrator.confirmClock(atMilliseconds: now)
            let later = Moment.time(now + 3_600_000)
            let error = await refusal {
                try await BucketRewind.byOperator(nil, on: engine, bucket: "bucket", prefix: [], to: later, start: nil) { _ in
                    nil
                }
            }
            #expect(error == .futureMoment(later))
        }
    }

    @Test("Discarding spares the bodies that were released after the operator's revision")
    func discarding() async throws {
        let account = EngineBed.owner.canonicalID
        try await withAdministrator { administrator, engine in
            var revisions: [UInt64] = []
            for name: UInt8 in [1, 2] {
                try await engine.put("k", .external(description: ByteBuffer(bytes: [name]), length: 1))
                try await engine.delete("k")
                let state = try await administrator.read { reader throws(MetadataReadError) in try reader.coordination() }
                revisions.append(state?.lastRevision ?? 0)
            }
            for revision in revisions {
                #expect(try await administrator.discardReleased(of: "bucket", account: account, upTo: revision) == 1)
            }
        }
    }

    @Test("The pages of a preview name each object once, and delete nothing")
    func preview() async throws {
        let rules = LifecycleConfiguration(rules: [
            LifecycleRule(id: "r", filter: LifecycleFilter(prefix: []), expirationDays: 1)
        ])
        let keys = ["a", "b", "c", "d", "e"]
        try await withAdministrator { administrator, engine in
            for key in keys { try await engine.put(key, "text") }
            let bucket = try await administrator.read { reader throws(MetadataReadError) in try reader.existingBucket("bucket")
            }
            var pages: [[String]] = []
            var next: LifecyclePlace? = LifecyclePlace()
            while let place = next {
                var page = LifecyclePreview(
                    "bucket", bucket, rules, from: place, day: .real, atMilliseconds: engine.time.now + 3 * 86_400_000,
                    itemCountMax: 10, scanCountMax: 2)
                try await administrator.fill(&page)
                pages.append(page.items.map { "\($0.subject.key)" })
                next = page.next
            }
            #expect(pages.count > 1)
            #expect(Array(pages.joined()) == keys)
            #expect(try await engine.keys() == keys)
        }
    }
}
