import InMemoryStorage
import KeyValueStore
import Maintenance
import MetadataState
import NIOCore
import Testing

private let owner = Owner(canonicalID: "owner-id", displayName: "owner")

/// The simulator's `coordination` scenario covers races between keepers. These are the sizes and durations that it does not reach.
@Suite struct LeaseKeeperTests {
    /// A state, its keeper and the keeper's clock.
    private final class Leader {
        private let store = InMemoryStore(families: KeySchema.families)
        private var machine: MetadataStateMachine
        var keeper = LeaseKeeper(epoch: 0, now: 0)
        var now: UInt64 = 7

        init() throws {
            machine = try MetadataStateMachine(loading: store.makeSnapshot())
            machine.rules = ApplyRules(at: .oldestServed)
            try make([.createBucket(CreateBucket(name: "b", owner: owner, location: ""))])
            try elect()
        }

        var reader: MetadataReader<InMemorySnapshot> { MetadataReader(store.makeSnapshot(), tier: .all) }
        var leases: [UInt64] { get throws { try reader.leases(after: 0, countMax: .max).map(\.id) } }

        /// - Returns: the numbers among the replies.
        @discardableResult func make(_ changes: [MetadataChange]) throws -> [UInt64] {
            let transaction = store.makeTransaction()
            var (effects, numbers) = (ApplyEffects(), [UInt64]())
            for change in changes {
                let operation = MetadataOperation(opID: 1, timestamp: 1, change: change)
                let outcome = try machine.apply(operation, at: machine.appliedIndex + 1, in: transaction, effects: &effects)
                if case .number(let number) = try outcome.results[0].get() { numbers.append(number) }
            }
            machine.finishBatch(in: transaction)
            try store.commit(transaction, durability: .buffered)
            return numbers
        }

        var position: CommitPosition { CommitPosition(index: machine.appliedIndex, offset: 0) }

        func elect() throws { keeper = LeaseKeeper(epoch: try make([ClaimLeases().change])[0], now: now) }

        func grant(_ count: Int = 1, ttl: UInt64 = 1000, user: String = "") throws -> [UInt64] {
            let grant = GrantLease(account: "a", holder: "h", ttlMilliseconds: ttl, user: user)
            return try make(Array(repeating: grant.change, count: count))
        }

        /// - Returns: what the keeper has written by the time it rests.
        @discardableResult func pass(_ milliseconds: UInt64) throws -> [KeepLeases] {
            now += milliseconds
            var written: [KeepLeases] = []
            for _ in 0..<100 {
                let step = try keeper.step(reader, now: now)
                if step == .rest { return written }
                guard case .write(let request) = step else { continue }
                try make([request.change])
                written.append(request)
            }
            throw EngineError(.timeout, "the keeper never rests")
        }

        /// - Returns: the milliseconds that are left, or nil if there is no such lease.
        func ask(_ id: UInt64, renews: Bool = true, holder: String = "h") throws -> (left: UInt64?, isLogged: Bool) {
            let question = LeaseQuestion(renews: renews, leases: [LeaseReference(id, account: "a", holder: holder)])
            guard let found = try keeper.answer(question, reader, now: now) else { throw EngineError(.unavailable) }
            if let request = found.confirmation { try make([request.change]) }
            let time = found.answer.times[0]
            return (time.ttlMilliseconds == 0 ? nil : time.remainingMilliseconds, found.confirmation != nil)
        }
    }

    private let leader: Leader

    init() throws { leader = try Leader() }

    @Test("A lease ends within 100 ms of its time to live, and only its holder's keep-alives extend it")
    func deadline() throws {
        let id = try leader.grant()[0]
        try leader.pass(0)
        try leader.pass(600)
        #expect(try leader.ask(id).left == 1000)
        try leader.pass(600)
        #expect(try leader.ask(id, renews: false).left == 400)
        #expect(try leader.ask(id, holder: "other").left == nil)
        #expect(try leader.pass(400).isEmpty)
        #expect(try leader.pass(100).map(\.expired) == [[id]])
    }

    @Test("Only a lease's first keep-alive under a new keeper goes through the log")
    func logging() throws {
        let id = try leader.grant()[0]
        #expect(try leader.ask(id).isLogged == false)
        try leader.elect()
        #expect(try [leader.ask(id).isLogged, leader.ask(id).isLogged] == [true, false])
        #expect(try leader.pass(900).isEmpty)
    }

    @Test("A lease that is reported gone does not come back under the next keeper")
    func overdue() throws {
        let id = try leader.grant()[0]
        try leader.pass(0)
        leader.now += 1100
        #expect(try leader.ask(id, renews: false).left == nil)
        try leader.elect()
        #expect(try leader.ask(id).left == nil)
    }

    @Test("Many leases expire at once in bounded entries, even if one entry cannot delete all their objects")
    func many() throws {
        let ids = try leader.grant(1100)
        let puts = (0..<1100).map { number in
            let lease = LeaseReference(ids[number / 100], account: "", holder: "")
            return MetadataChange.putObject(
                PutObject(
                    bucket: BucketReference(name: "b", requiredOwner: nil), key: ObjectKey(validated: Array("\(number)".utf8)),
                    body: .inline(ByteBuffer()), etag: EntityTag(high: 1, low: 2), attributes: StoredAttributes(), owner: owner,
                    conditions: WriteConditions(lease: lease)))
        }
        try leader.make(puts)
        try leader.pass(0)
        try leader.pass(500)
        #expect(try leader.ask(ids[700]).left == 1000)
        let written = try leader.pass(600)
        #expect(written.count > 1 && written[1].expired.first == ids[5])
        #expect(written.map(\.expired.count).max() == 250)
        #expect(try leader.leases == [ids[700]])
        #expect(leader.keeper.entryCount == 2)
    }

    @Test("Another account's lease does not wait for a mass expiry", arguments: [false, true])
    func turns(changesLeader: Bool) throws {
        _ = try leader.grant(2100)
        let other = try leader.make([GrantLease(account: "z", holder: "h", ttlMilliseconds: 1000, user: "").change])[0]
        try leader.pass(0)
        if changesLeader { try leader.elect() }
        leader.now += 1100
        var written = try leader.pass(0)
        written += try leader.pass(50)
        #expect(written.filter { !$0.expired.isEmpty }.first?.expired.contains(other) == true)
        #expect(try leader.leases.isEmpty)
    }

    @Test("Revoked leases do not take memory until their deadlines")
    func revoked() throws {
        let ids = try leader.grant(600, ttl: 60_000)
        try leader.pass(0)
        #expect(leader.keeper.entryCount == 1200)
        try leader.make(ids.dropFirst().map { RevokeLease(lease: LeaseReference($0, account: "", holder: "")).change })
        try leader.pass(50)
        #expect(leader.keeper.entryCount == 2)
        #expect(try leader.pass(60_050).map(\.expired) == [[ids[0]]])
    }

    @Test("The long leases of a deleted user end, and no others", arguments: [false, true])
    func deletedUser(changesLeader: Bool) throws {
        let long = LeaseLimits.orphanedMillisecondsMax + 1
        func remaining() throws -> [UInt64] {
            for _ in 0..<5 { try leader.pass(50) }
            return try leader.leases
        }
        try leader.make([ChangeAccess(expected: nil, changes: ["u", "v"].map { AccessChange(key: $0, value: []) }).change])
        let deletion = ChangeAccess(expected: leader.position, changes: [AccessChange(key: "u", value: nil)])
        var kept = try leader.grant(ttl: long - 1, user: "u")
        for user in ["v", "", LeaseRecord.guestsOfRoot] { kept += try leader.grant(ttl: long, user: user) }
        let orphaned = try leader.grant(1100, ttl: long, user: "u")
        #expect(try remaining() == kept + orphaned)
        try leader.make([deletion.change])
        if changesLeader { try leader.elect() }
        #expect(try remaining() == kept)
        // A grant that was on its way during the deletion.
        _ = try leader.grant(ttl: long, user: "u")
        #expect(try remaining() == kept)
    }

    @Test("A lease runs down over more epochs than the clock remembers")
    func manyEpochs() throws {
        let (start, ttl): (UInt64, UInt64) = (leader.now, 1_200_000)
        _ = try leader.grant(ttl: ttl)
        while try !leader.leases.isEmpty, leader.now < start + 2 * ttl {
            // A claim takes time, too.
            leader.now += 1
            try leader.elect()
            try leader.pass(1000)
        }
        #expect((ttl...ttl + ttl / 10).contains(leader.now - start))
        #expect(try leader.reader.leaseClock().starts.count == 256)
    }
}
