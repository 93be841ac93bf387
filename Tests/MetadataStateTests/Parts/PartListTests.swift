import BodyIdentity
import InMemoryStorage
import KeyValueStore
import MetadataState
import Testing

@Suite struct PartListTests {
    private static let store = OutsideID(high: 1, low: 1)

    private func freedCount(_ harness: ApplyHarness, of total: Int, external: Bool) throws -> Int {
        try external ? harness.queue().count : total - harness.storedBodyIDs().count
    }

    @Test(
        "Parts are freed with the last version that needs them, and no earlier", arguments: [16, 17, 65, 600], [false, true])
    func sharing(count: Int, external: Bool) throws {
        var harness = try ApplyHarness(coordinating: .enabled)
        let upload = try harness.upload("k", parts: UInt16(count + 2), external: external)
        let completion = Sample.complete(upload, Array(2...UInt16(count + 1)))
        let reply = try harness.make(completion)
        #expect(try harness.make(completion) == reply)
        let before = try harness.object()
        #expect(before.info.parts.count == (external ? count : 0))

        try harness.make(Sample.rename("k", to: "l"))
        try harness.make(Sample.delete("b", "k", reply.putResult?.versionID))
        try harness.tidy()
        #expect(try freedCount(harness, of: count + 2, external: external) == 2)
        let read = try harness.write(Sample.read("l"))
        for after in try [harness.object("l"), SmallObject(#require(read))] {
            #expect(after.bytes == before.bytes)
            #expect(after.info.parts == before.info.parts)
        }

        try harness.make(Sample.delete("b", "l", harness.ids("l")[0]))
        #expect(try harness.reader.partTasks().isEmpty == (count <= PartLimits.entryCountMax))
        try harness.tidy()
        #expect(try freedCount(harness, of: count + 2, external: external) == count + 2)
    }

    @Test("Tasks outlive their key and their bucket, and run in any order", arguments: [false, true])
    func outliving(external: Bool) throws {
        var harness = try ApplyHarness(coordinating: .unversioned, then: Sample.put("b", "k"))
        for _ in 0..<2 { try harness.putObject("k", parts: 100, external: external) }
        try harness.expectConsistent()
        _ = try harness.upload("open", parts: 100, external: external)
        try harness.makeEach([Sample.put("b", "k"), Sample.delete("b", "k"), Sample.deleteBucket("b")])
        let stale = TidyParts.run(try harness.reader.partTasks())
        try harness.tidy()
        try harness.write(stale)
        #expect(try freedCount(harness, of: 300, external: external) == 300)
    }

    @Test("Neither a refused transaction nor a waiting task frees what is in use")
    func inUse() throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        let upload = try harness.begin()
        let numbers: [UInt16] = Array(1...100)
        try harness.makeEach(numbers.map { Sample.part(upload, $0, Sample.external("\($0)")) })
        try harness.make(Sample.complete(upload, numbers))
        _ = try harness.transact([Sample.delete("b", "k"), Sample.refused])
        try harness.tidy()
        #expect(try harness.released() == [])
        try harness.makeEach([Sample.delete("b", "k"), Sample.put("b", "copy", Sample.external("1"))])
        try harness.tidy()
        #expect(try harness.released() == numbers.dropFirst().map { "\($0)" })
    }

    @Test("Older rules defer nothing, and their manifests move into lists later", arguments: [false, true])
    func upgrading(external: Bool) throws {
        var harness = try ApplyHarness(coordinating: .enabled)
        harness.isAtVersion14 = false
        try harness.putObject("k", parts: 100, external: external)
        try harness.make(Sample.rename("k", to: "l"))
        #expect(try !harness.contents()[0].contains { $0.starts(with: "part-".utf8) })
        let before = try harness.object("l")

        harness.isAtVersion14 = true
        try harness.make(Sample.delete("b", "k", harness.ids()[1]))
        let link = try #require(try harness.reader.unlistedManifest(from: KeySchema.firstManifest).request)
        try harness.makeEach([link.change, link.change])
        #expect(try harness.reader.unlistedManifest(from: KeySchema.firstManifest).request == nil)
        try harness.tidy()
        #expect(try harness.object("l").bytes == before.bytes)
        #expect(try harness.object("l").info.revision == before.info.revision)
        #expect(try freedCount(harness, of: 100, external: external) == 0)
    }

    @Test("A lost part is blamed on the object that has it now, and giving that up leaves no reference")
    func loss() throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        harness.isAtVersion14 = false
        try harness.putObject("k", parts: 600, external: false)
        harness.isAtVersion14 = true
        try harness.makeEach([Sample.rename("k", to: "l"), Sample.put("b", "k")])
        let body = try harness.storedBodyIDs()[599]
        #expect(try harness.reader.objectName(needing: body) == nil)
        try harness.promote(lacking: [body])
        #expect(try harness.error(Sample.rename("l", to: "k")) == .lostBody)
        let lost = try harness.reader.objects(needing: [body])
        #expect(lost.map(\.key) == [Sample.key("l")])

        try StateAmendment.apply(lost.map(StateAmendment.giveUp), to: harness.store)
        try harness.reload()
        try harness.expectConsistent()
        #expect(try harness.storedBodyIDs() == [])
        #expect(try harness.keys() == ["k"])
    }

    @Test("Lost bodies lead to their objects without a search, unless those share a list")
    func findingLoss() throws {
        var harness = try ApplyHarness(coordinating: .enabled, then: Sample.put("b", "a", Sample.stored(1)))
        let upload = try harness.upload("k", parts: 100, external: false)
        try harness.make(Sample.complete(upload, Array(1...99)))
        let ids = try harness.storedBodyIDs()
        let counting = CountingTransaction(harness.store.makeTransaction())
        let lost = try harness.machine.objects(needing: [ids[0], ids[1]], in: counting)
        #expect(lost.map(\.key) == [Sample.key("a"), Sample.key("k")])
        #expect(counting.versionRanges.isEmpty)
        #expect(try harness.reader.objects(needing: [ids[100]]).isEmpty, "the completion left this part out")
        #expect(try harness.reader.objectName(needing: ids[100]) == nil)

        try harness.make(Sample.rename("k", to: "l"))
        #expect(try harness.reader.objects(needing: [ids[1]]).map(\.key) == [Sample.key("k"), Sample.key("l")])
    }

    @Test("A job queues all parts of an object, even if that is renamed between two pages", arguments: [false, true])
    func moving(renames: Bool) throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        try harness.putObject("k", parts: 1100, external: false)
        func queuedCount() throws -> Int { try harness.storedBodyIDs().count { try harness.reader.move(of: $0) != nil } }
        let page = MetadataChange.outside(.advanceJob(bucket: "b"))
        try harness.make(.outside(.register(store: "far", id: Self.store, lineage: Self.store)))
        try harness.makeEach([.outside(.place(bucket: "b", .store("far"), move: true)), page, page])
        #expect(try queuedCount() == 1000)
        #expect(try harness.reader.objectName(needing: harness.storedBodyIDs()[0]) == "b/k")
        if renames { try harness.make(Sample.rename("k", to: "a")) }
        #expect(try harness.make(page) == .number(0))
        try harness.tidy()
        #expect(try queuedCount() == 1100)
    }

    @Test("A restore does not read an old manifest again for each of its parts", arguments: [false, true])
    func restoring(isLinked: Bool) throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        harness.isAtVersion14 = false
        try harness.putObject("k", parts: 300, external: false)
        harness.isAtVersion14 = true
        try harness.putObject("new", parts: 17, external: true)
        let link = try #require(try harness.reader.unlistedManifest(from: KeySchema.firstManifest).request)
        if isLinked { try harness.make(link.change) }
        let (ids, saved) = (try harness.storedBodyIDs(), harness.reader)
        let counting = CountingTransaction(harness.store.makeTransaction())
        let reader = MetadataReader(counting, tier: .all)
        #expect(try reader.displacing(among: ids, in: reader).isEmpty)
        #expect(counting.work.byteCount < 2000 * ids.count)

        try harness.putObject("k", parts: 17, external: false)
        #expect(try harness.reader.displacing(among: ids, in: saved) == Set(ids))
    }

    @Test("A waiting task counts as a move, and does not undo a later one", arguments: [nil, BodyPlace.store("far")])
    func redirecting(source: BodyPlace?) throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        try harness.putObject("k", parts: 600, external: false)
        let page = MetadataChange.outside(.advanceJob(bucket: "b"))
        try harness.make(.outside(.register(store: "far", id: Self.store, lineage: Self.store)))
        try harness.makeEach([.outside(.place(bucket: "b", .store("far"), move: true)), Sample.rename("k", to: "a")])
        try harness.make(.outside(.place(bucket: "b", nil, move: false)))
        try harness.expectConsistent()
        #expect(try harness.reader.queueingBuckets().map(\.bucket) == ["b"])
        #expect(harness.machine.outside?.neededStores == ["far"])

        try harness.make(.outside(.place(bucket: "b", .local, move: true, from: source)))
        try harness.makeEach([page, page, page, page])
        try harness.tidy()
        #expect(harness.machine.outside?.jobCount == 0)
        #expect(harness.machine.outside?.neededStores == [])
    }

    @Test("A part stays lost after a refused deletion, and once it is back no rename looks for marks")
    func recovering() throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        for key in ["k", "whole"] { try harness.putObject(key, parts: 17, external: false) }
        let body = try harness.storedBodyIDs()[0]
        try harness.promote(lacking: [body])
        _ = try harness.transact([Sample.delete("b", "k"), Sample.rename("whole", to: "w"), Sample.refused])
        #expect(try harness.error(Sample.rename("k", to: "l")) == .lostBody)
        try harness.makeEach([.recoverBodies([body]), Sample.rename("k", to: "l")])

        var (machine, effects) = (harness.machine, ApplyEffects())
        let counting = CountingTransaction(harness.store.makeTransaction())
        let rename = MetadataOperation(opID: 1, timestamp: 1000, payload: .change(Sample.rename("l", to: "k")))
        _ = try machine.apply(rename, at: harness.index + 1, in: counting, effects: &effects)
        #expect(counting.systemCursorCount == 0)
    }

    @Test("The check notices a missing list or task", arguments: [false, true])
    func checking(isDeleted: Bool) throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        try harness.putObject("k", parts: 100, external: true)
        let id = try harness.reader.partTasks()[0].subject
        if isDeleted { try harness.make(Sample.delete("b", "k")) }
        let transaction = harness.store.makeTransaction()
        transaction.delete(
            isDeleted ? KeySchema.partTask(PartTask.ID(.releaseList, id)) : KeySchema.partList(id), in: KeySchema.system)
        try harness.store.commit(transaction, durability: .buffered)
        let problems = try StateChecker.check(harness.store.makeSnapshot()).problems
        #expect(problems.contains { $0.hasSuffix("part list") })
    }
}
