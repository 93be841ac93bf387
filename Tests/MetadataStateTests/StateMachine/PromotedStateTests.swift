import BodyIdentity
import InMemoryStorage
import KeyValueStore
import MetadataState
import Testing

@Suite struct PromotedStateTests {
    private static let expireNoncurrent = Sample.rules(LifecycleRule(id: "r", noncurrentDays: 1))

    private func lost(_ harness: ApplyHarness) throws -> [UInt64] {
        try harness.reader.lostBodies(after: nil, countMax: 9).map(\.id.sequence)
    }

    @Test("The old cluster's ids stay below the new one's, even if it runs for another day")
    func numbers() throws {
        let now: UInt64 = 1_800_000_000_000
        var (old, new) = (try ApplyHarness(coordinating: .enabled), try ApplyHarness(coordinating: .enabled))
        try new.promote(at: now)
        #expect(new.index == old.index + (1 << 32))
        try old.make(Sample.put("b", "k"), timestamp: now + 86_400_000)
        try new.make(Sample.put("b", "k"), timestamp: now)
        let (before, after) = (try old.versions(of: "k", in: "b")[0], try new.versions(of: "k", in: "b")[0])
        #expect(after.id != before.id)
        #expect(after.record.revision > before.record.revision)
        let lostLease = try old.grant()
        _ = try new.grant()
        #expect(try new.refusal(Sample.put("k", lease: lostLease)) == .noSuchLease)
    }

    @Test("Leases and the feed go on, but watchers have to list anew")
    func followers() throws {
        var harness = try ApplyHarness(coordinating: .enabled, then: Sample.put("b", "k"))
        let lease = try harness.grant()
        let seen = try harness.reader.changes(ListChanges(after: nil), upTo: harness.index)
        try harness.promote()
        try harness.make(Sample.put("k", lease: lease), timestamp: 2_000)
        let (reader, index) = (harness.reader, harness.index)
        for history in [seen.history, 0] {
            #expect(throws: MetadataReadError.self) {
                try reader.changes(ListChanges(after: seen.end, history: history), upTo: index)
            }
        }
        let kept = try reader.changes(ListChanges(after: nil), upTo: index)
        #expect(Array(kept.changes.dropLast()) == seen.changes)
        #expect(ChangeHistory.root(of: kept.history) == seen.history)
        #expect(try reader.changes(ListChanges(after: seen.end, history: kept.history), upTo: index).changes.count == 1)
        #expect(try reader.changeHistory()?.firstMilliseconds == seen.history >> 1)
    }

    @Test("A body stays lost until it is recovered or its object is gone")
    func marks() throws {
        var harness = try ApplyHarness(.unversioned)
        for number: UInt64 in 1...4 { try harness.make(Sample.put("b", "k\(number)", Sample.stored(number))) }
        try harness.promote(lacking: [1, 2, 3, 99].map(Sample.bodyID))
        #expect(try lost(harness) == [1, 2, 3])
        try harness.make(.abandonBodies([Sample.bodyID(1)]))
        #expect(harness.effects.releasedBodies.isEmpty)
        try harness.make(Sample.delete("b", "k2"))
        try harness.make(.recoverBodies([1, 1, 2, 4].map(Sample.bodyID)))
        #expect(harness.effects.referencedBodies == [StoredBody(id: Sample.bodyID(1), length: 200_000)])
        try harness.promote(lacking: [Sample.bodyID(3)])
        #expect(try lost(harness) == [3])
    }

    @Test(
        "An upload cannot be completed with a lost part, until that is recovered or uploaded again", arguments: [false, true])
    func lostPart(isRecovered: Bool) throws {
        var harness = try ApplyHarness(.unversioned)
        let upload = try harness.begin()
        try harness.make(Sample.part(upload, 1, Sample.stored(1)))
        try harness.promote(lacking: [Sample.bodyID(1)])
        #expect(try harness.refusal(Sample.complete(upload, [1])) == .invalidPart)
        try harness.make(isRecovered ? .recoverBodies([Sample.bodyID(1)]) : Sample.part(upload, 1, Sample.stored(2)))
        try harness.make(Sample.complete(upload, [1]))
        #expect(try lost(harness).isEmpty)
    }

    /// Gives the key a version with body 1, and loses that body.
    private func lose(_ key: String, isMultipart: Bool, in harness: inout ApplyHarness) throws {
        if isMultipart {
            let upload = try harness.begin(key)
            try harness.make(Sample.part(upload, 1, Sample.stored(2, length: 5 << 20)))
            try harness.make(Sample.part(upload, 2, Sample.stored(1)))
            try harness.make(Sample.complete(upload, [1, 2]))
        } else {
            try harness.make(Sample.put("b", key, Sample.stored(1)))
        }
        try harness.promote(lacking: [Sample.bodyID(1)])
    }

    @Test(
        "An object with a lost body cannot be renamed until the body is recovered",
        arguments: [BucketVersioning.unversioned, .enabled, .suspended], [false, true])
    func lostSource(versioning: BucketVersioning, isMultipart: Bool) throws {
        var harness = try ApplyHarness(versioning, then: Sample.put("b", "k"))
        try lose("next", isMultipart: isMultipart, in: &harness)
        let (rename, before) = (Sample.rename("next", to: "k"), try harness.contents())
        #expect(try harness.attempt(rename) == .failure(.lostBody))
        let outcomes = try harness.commit([.transaction([Sample.delete("b", "k"), rename])])
        #expect(outcomes == [.batch([.failure(.rolledBack), .failure(.lostBody)])])
        #expect(try harness.contents() == before)
        try harness.make(.recoverBodies([Sample.bodyID(1)]))
        try harness.make(rename)
        try harness.expectConsistent()
    }

    @Test("A version does not expire while its successor is lost", arguments: [false, true])
    func lostSuccessor(isMultipart: Bool) throws {
        var harness = try ApplyHarness(.enabled, then: Sample.put("b", "k"), Self.expireNoncurrent)
        try lose("k", isMultipart: isMultipart, in: &harness)
        try harness.expire(at: 9_000)
        #expect(try harness.ids().count == 2)
        try harness.make(.recoverBodies([Sample.bodyID(1)]))
        try harness.expire(at: 10_000)
        #expect(try harness.ids().count == 1)
    }

    @Test("A version does not expire behind the marker of one that was given up")
    func givenUpSuccessor() throws {
        var harness = try ApplyHarness(.enabled, then: Sample.put("b", "k"), Self.expireNoncurrent)
        try lose("k", isMultipart: false, in: &harness)
        let lost = try harness.reader.objects(needing: [Sample.bodyID(1)])
        try StateAmendment.apply(lost.map { .giveUp($0) }, to: harness.store)
        try harness.reload()
        try harness.expire(at: 9_000)
        #expect(try harness.ids().count == 2)
    }

    @Test("Below cluster version 14, lost bodies are treated as older members treat them")
    func olderRules() throws {
        var harness = try ApplyHarness(.enabled, then: Sample.put("b", "k"), Self.expireNoncurrent)
        harness.isAtVersion14 = false
        try lose("k", isMultipart: false, in: &harness)
        try harness.expire(at: 9_000)
        #expect(try harness.ids().count == 1)
        #expect(try harness.code(Sample.rename("k", to: "other")) == nil)
    }

    @Test("Every version and part that needs a lost body is reported", arguments: [false, true])
    func report(isShared: Bool) throws {
        var harness = try ApplyHarness(.enabled)
        try harness.make(Sample.put("b", "a", Sample.stored(1)), timestamp: 5_000)
        try harness.make(Sample.put("b", "whole", Sample.stored(2)))
        let (finished, unfinished) = (try harness.begin(), try harness.begin())
        try harness.make(Sample.part(finished, 1, Sample.stored(3)))
        try harness.make(Sample.complete(finished, [1]))
        try harness.make(Sample.part(unfinished, 7, Sample.stored(4)))
        if isShared { try harness.make(Sample.rename("a", to: "c")) }
        let objects = try harness.reader.objects(needing: Set([1, 3, 4].map(Sample.bodyID)))
        #expect(objects.map(\.key.description) == (isShared ? ["a", "c", "k", "k"] : ["a", "k", "k"]))
        #expect(objects.first?.modifiedMilliseconds == 5_000)
        #expect(objects.last?.kind == .part(unfinished.uploadID, number: 7))
    }

    @Test("The lineage forks where the old log ends, and the old cluster's claim is left to the operator")
    func lineage() throws {
        var harness = try ApplyHarness(.unversioned)
        let old = OutsideID(high: 1, low: 1)
        try harness.make(.outside(.register(store: "far", id: old, lineage: old)))
        let fork = harness.index
        try harness.promote()
        let lineages = try #require(harness.machine.outside?.lineages)
        let ancestor = try #require(lineages[store: "far"].others.first)
        #expect(lineages.own != old && ancestor.id == old && ancestor.forkIndex == fork)
        #expect(ancestor.phase == .adopted && ancestor.finalRound == nil)
    }

    @Test("From cluster version 14, the state records which entries the old cluster may lack", arguments: [false, true])
    func tail(hasEpoch: Bool) throws {
        var (promoted, saved) = try (ApplyHarness(.unversioned), ApplyHarness(.unversioned))
        let (old, new) = (OutsideID(high: 1, low: 1), OutsideID(high: 2, low: 2))
        try promoted.make(.outside(.register(store: "far", id: old, lineage: old)))
        try saved.make(.outside(.register(store: "far", id: old, lineage: old)))
        let (committed, last) = (promoted.index - 1, promoted.index)
        var machine = try MetadataStateMachine(loading: promoted.store.makeSnapshot())
        try machine.promote(
            as: new, at: 1_000, committed: committed, lacking: [], first: hasEpoch ? (1 << 40, 1 << 40) : nil,
            in: promoted.store.makeTransaction())
        try StateAmendment.apply(
            [.branch(new, committed: committed, version: ClusterVersion(hasEpoch ? 14 : 13))], to: saved.store)
        try saved.reload()
        let ancestors = [machine, saved.machine].map { $0.outside?.lineages[store: "far"].others.first }
        #expect(ancestors.map { $0?.forkIndex } == [last, committed])
        #expect(ancestors.allSatisfy { $0?.tail == (hasEpoch ? committed...last : nil) })
    }
}
