import BodyIdentity
import InMemoryStorage
import KeyValueStore
import MetadataState
import Testing

@Suite struct LeaseTests {
    private func expiry(_ leases: [LeaseReference], epoch: UInt64) -> MetadataChange {
        KeepLeases(epoch: epoch, elapsedMilliseconds: 0, confirmed: [], expired: leases.map(\.id)).change
    }

    @Test(
        "The end of a lease deletes the objects that still have it",
        arguments: [BucketVersioning.unversioned, .enabled, .suspended])
    func ending(versioning: BucketVersioning) throws {
        var harness = try ApplyHarness(coordinating: versioning)
        let (lease, other, upload) = try (harness.grant(), harness.grant(), harness.begin("parts"))
        for key in ["tagged", "replaced", "moved", "old", "deleted"] { try harness.make(Sample.put(key, lease: lease)) }
        for change in [
            SetObjectTagging(bucket: Sample.bucket, key: Sample.key("tagged"), tags: []).change, Sample.put("b", "replaced"),
            Sample.put("moved", lease: other), Sample.rename("old", to: "renamed"), Sample.delete("b", "deleted"),
            Sample.part(upload, 1, Sample.inline("x")), Sample.complete(upload, [1], conditions: .init(lease: lease)),
        ] { try harness.make(change) }
        #expect(try harness.list(.stamps).stamps.map(\.lease) == [other.id, lease.id, lease.id, 0, lease.id])
        #expect(try harness.reader.objects(ofLease: lease.id).count == 3)

        #expect(try harness.write(RevokeLease(lease: lease)) == 3)
        #expect(try harness.keys() == ["moved", "replaced"])
        let causes = try harness.changes().filter { $0.position.index == harness.index }.map(\.record.cause)
        #expect(causes == Array(repeating: ChangeCause(actor: "h", means: .lease), count: 3))
        #expect(try harness.refusal(RevokeLease(lease: lease).change) == .noSuchLease)
        #expect(try harness.refusal(Sample.put("k", lease: lease)) == .noSuchLease)
        try harness.expectConsistent()
    }

    @Test("A locked version outlives its lease under a delete marker, and comes back without it")
    func locked() throws {
        let lock = SetBucketLock(bucket: Sample.bucket, defaultRetention: DefaultRetention(mode: .compliance, count: 1))
        var harness = try ApplyHarness(coordinating: .enabled, then: lock.change)
        let lease = try harness.grant()
        try harness.make(Sample.put("k", lease: lease))
        try harness.make(RevokeLease(lease: lease).change)
        try harness.make(Sample.delete("b", "k", harness.ids()[0]))
        #expect(try harness.object().info.lease == 0)
        try harness.expectConsistent()
    }

    @Test("A lease exists only for its holder, its account's root and administrators")
    func ownership() throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        for (account, holder, isAllowed) in [
            ("a", "x", false), ("x", "h", false), ("x", "", false), ("a", "", true), ("", "", true),
        ] {
            let lease = LeaseReference(try harness.grant().id, account: account, holder: holder)
            for change in [Sample.put("k", lease: lease), RevokeLease(lease: lease).change] {
                #expect(try harness.code(change) == (isAllowed ? nil : .noSuchLease))
            }
        }
    }

    @Test("The time to live and the leases of an account are bounded")
    func limits() throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        for ttl in [0, 999, LeaseLimits.ttlMilliseconds.upperBound + 1, .max] {
            #expect(try harness.refusal(GrantLease(account: "a", holder: "h", ttlMilliseconds: ttl).change) == .invalidArgument)
        }
        let transaction = harness.store.makeTransaction()
        transaction.put((LeaseLimits.countPerAccountMax - 1).encode(), for: KeySchema.leaseCount(of: "a"), in: KeySchema.system)
        try harness.store.commit(transaction, durability: .buffered)
        let last = try harness.grant()
        #expect(try harness.refusal(Sample.grant.change) == .quotaExceeded)
        try harness.make(GrantLease(account: "other", holder: "h", ttlMilliseconds: 1_000).change)
        try harness.make(RevokeLease(lease: last).change)
        try harness.make(Sample.grant.change)
    }

    @Test("A user's sessions share one bound, which leaves leases for the account's other users")
    func userLimit() throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        func grant(_ holder: String, of user: String) -> GrantLease {
            GrantLease(account: "a", holder: holder, ttlMilliseconds: 1_000, user: user)
        }
        let first = try harness.write(grant("key", of: "u"))
        try harness.expectConsistent()
        let transaction = harness.store.makeTransaction()
        transaction.put(
            LeaseLimits.countPerUserMax.encode(), for: KeySchema.leaseCount(of: "a", user: "u"), in: KeySchema.system)
        try harness.store.commit(transaction, durability: .buffered)
        #expect(try harness.refusal(grant("session", of: "u").change) == .quotaExceeded)
        try harness.make(grant("session", of: "v").change)
        try harness.make(RevokeLease(lease: LeaseReference(first, account: "", holder: "")).change)
        try harness.make(grant("session", of: "u").change)
    }

    @Test(
        "From cluster version 14 on, only its holder's rename takes a lease along",
        arguments: [("h", true, true), ("other", true, false), ("other", false, true)])
    func renaming(actor: String, isUpgraded: Bool, follows: Bool) throws {
        var harness = try ApplyHarness(coordinating: .enabled)
        harness.isAtVersion14 = isUpgraded
        let lease = try harness.grant()
        try harness.make(Sample.put("old", lease: lease))
        harness.cause = ChangeCause(actor: actor, means: .copy)
        try harness.make(Sample.rename("old", to: "new"))
        try harness.expectConsistent()
        try harness.make(RevokeLease(lease: lease).change)
        #expect(try harness.keys() == (follows ? [] : ["new"]))
    }

    @Test("A lease has at most 1,000 objects, and an expiry stops once it has deleted that many")
    func manyObjects() throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        let (full, next, epoch) = try (harness.grant(), harness.grant(), harness.write(ClaimLeases()))
        _ = try harness.transact((0..<1000).map { Sample.put("\($0)", lease: full) })
        #expect(try harness.code(Sample.put("k", lease: full)) == .limitExceeded)
        try harness.make(Sample.put("0", lease: full))
        try harness.make(Sample.put("k", lease: next))
        for left in [["k"], []] {
            try harness.make(expiry([full, next], epoch: epoch))
            #expect(try harness.keys() == left)
        }
        #expect(try harness.reader.coordination()?.expiredLeaseCount == 2)
        try harness.expectConsistent()
    }

    @Test("A keeper that has been replaced ends no lease")
    func replacedKeeper() throws {
        var harness = try ApplyHarness(coordinating: .unversioned)
        let (lease, epoch) = try (harness.grant(), harness.write(ClaimLeases()))
        try harness.make(ClaimLeases().change)
        #expect(try harness.refusal(expiry([lease], epoch: epoch)) == .preconditionFailed)
    }

    @Test("An object that is given up leaves its lease", arguments: [BucketVersioning.unversioned, .enabled])
    func lost(versioning: BucketVersioning) throws {
        var harness = try ApplyHarness(coordinating: versioning)
        let lease = try harness.grant()
        try harness.make(Sample.put("k", lease: lease, Sample.stored(1)))
        var (machine, effects) = (harness.machine, ApplyEffects())
        let transaction = harness.store.makeTransaction()
        for lost in try machine.objects(needing: [Sample.bodyID(1)], in: transaction) {
            try machine.giveUp(lost, in: transaction, effects: &effects)
        }
        machine.finishBatch(in: transaction)
        try harness.store.commit(transaction, durability: .buffered)
        try harness.reload()
        #expect(try harness.write(RevokeLease(lease: lease)) == 0)
        try harness.expectConsistent()
    }
}
