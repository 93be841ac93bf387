import BodyIdentity
import InMemoryStorage
import KeyValueStore
import MetadataState
import Testing

private let length: UInt64 = 5 << 20
private let (first, second) = (OutsideID(high: 1, low: 1), OutsideID(high: 2, low: 2))

@Suite struct OutsideStateTests {
    private var harness: ApplyHarness

    init() throws {
        harness = try ApplyHarness(.unversioned)
        try send(.register(store: "near", id: first, lineage: first))
        try send(.register(store: "far", id: second, lineage: second))
    }

    @Test("The first registration wins, and makes earlier releases refuse the state")
    mutating func registering() throws {
        try send(.register(store: "near", id: second, lineage: second))
        try harness.reload()
        #expect(try state.lineage == first)
        #expect(try state.stores.map(\.id) == [first, second])
        #expect(try state.neededStores == [])
        for (harness, version) in [(harness, UInt32(3)), (try ApplyHarness(.unversioned), 2)] {
            #expect(
                try harness.reader.record(KeySchema.format, in: KeySchema.system, FormatRecord.decode)?.schemaVersion == version
            )
        }
        #expect(try refusal(.register(store: "a/b", id: first, lineage: first)) == .invalidArgument)
    }

    @Test("A bucket's place overrides the default, and goes with the bucket")
    mutating func placing() throws {
        #expect(try refusal(.placeDefault(.store("unknown"))) == .invalidArgument)
        #expect(try refusal(.place(bucket: "absent", .local, move: false)) == .noSuchBucket)
        try send(.placeDefault(.store("far")))
        for place: BodyPlace? in [.local, nil, .store("near")] {
            try send(.place(bucket: "b", place, move: true))
            #expect(try harness.reader.place(of: harness.bucket()) == place ?? .store("far"))
        }
        #expect(try state.neededStores == ["near", "far"])
        try make(Sample.deleteBucket("b"))
        #expect(try state.neededStores == ["far"])
        #expect(try state.jobCount == 0)
    }

    @Test("A copy stays live through completion and renaming, and stays readable until it is forgotten")
    mutating func life() throws {
        let (copy, unused, upload) = (try reserve(1), try reserve(2), try harness.begin())
        try make(Sample.part(upload, 1, body(copy)))
        #expect(harness.effects.isEmpty)
        try make(Sample.part(upload, 2, body(unused)))
        try make(Sample.complete(upload, [1]))
        try make(Sample.rename("k", to: "l"))
        try send(.release([copy]))
        try send(.discard(copy.body))
        #expect(try harness.refusal(Sample.put("b", "twice", body(copy))) == .invalidArgument)
        #expect(try phase(copy) == .live)
        #expect(try phase(unused) == .released)
        #expect(try state.stores[0].live == BodyCount(count: 1, bytes: length))

        try make(Sample.delete("b", "l"))
        #expect(harness.effects.isEmpty)
        #expect(try harness.reader.location(of: copy.body)?.copy == copy)
        let released = try harness.reader.releasedCopies(in: "near", after: nil, countMax: 9)
        #expect(released.map(\.copy) == [unused, copy] && released[1].release == harness.index)
        #expect(try harness.reader.releasedCopies(in: "near", after: released[0], countMax: 9) == [released[1]])
        try send(.lineage(LineageChange(.round, second, index: released[0].release, store: "near", lineage: first)))
        #expect(try send(.forget([unused, copy], lineage: second)) == 0)
        #expect(try send(.forget([unused, copy], lineage: first)) == 1)
        #expect(try harness.reader.location(of: unused.body) == nil)
    }

    @Test("A reservation that has ended can be neither named nor renewed", arguments: 0..<5)
    mutating func ending(way: Int) throws {
        let copy = try reserve(1)
        let put = Sample.put("b", "k", body(copy))
        switch way {
        case 0: try send(.release([copy]))
        case 1: try send(.discard(copy.body))
        case 2: try harness.attempt(Sample.put("absent", "k", body(copy)))
        case 3: _ = try harness.transact([put, Sample.refused])
        default:
            try harness.make(.outside(.renew(copy)), timestamp: 2_000)
            #expect(try send(.expire([copy], before: 2_000)) == 0)
            try send(.expire([copy], before: 2_001))
        }
        try harness.expectConsistent()
        #expect(try phase(copy) == .released)
        #expect(try harness.reader.location(of: copy.body) == nil)
        #expect(try harness.refusal(put) == .unavailable)
        #expect(try refusal(.renew(copy)) == .unavailable)
        #expect(try refusal(.reserve(copy.body, store: "near", lineage: first, nonce: 1, forMove: false)) == .invalidArgument)
    }

    @Test("A body that moves out, on and back ends with the reference that it began with")
    mutating func roundTrip() throws {
        let id = Sample.bodyID(1)
        try make(Sample.put("b", "k", Sample.stored(1)))
        let before = try harness.reader.bodyReference(id)
        try queue(to: .store("near"))
        let (near, rival) = (try reserve(moving: id, to: "near"), try reserve(moving: id, to: "near"))
        try send(.finishMove(near))
        #expect(harness.effects.releasedBodies == [id])
        #expect(try send(.finishMove(rival)) == 0)
        try make(.abandonBodies([id]))
        #expect(harness.effects.releasedBodies == [id])
        try queue(to: .store("far"))
        let far = try reserve(moving: id, to: "far")
        try send(.finishMove(far))
        #expect(try [near, rival, far].map(phase) == [.released, .released, .live])

        try queue(to: .local)
        try make(.abandonBodies([id]))
        #expect(harness.effects.isEmpty)
        #expect(try refusal(.finishReturn(id, begun: 0, holders: [])) == .preconditionFailed)
        let stale = try send(.beginReturn(id))
        try queue(to: .store("far"))
        #expect(harness.effects.releasedBodies == [id])
        #expect(try state.moves.count == 0)
        try queue(to: .local)
        let begun = try send(.beginReturn(id))
        #expect(harness.effects.needsSync && harness.effects.referencedBodies.map(\.id) == [id])
        #expect(try refusal(.finishReturn(id, begun: stale, holders: [])) == .preconditionFailed)
        try send(.finishReturn(id, begun: begun, holders: []))
        #expect(try harness.reader.bodyReference(id) == before)
        #expect(try phase(far) == .released)
        #expect(try state.neededStores == [])
    }

    @Test("A body that is deleted during its move leaves the queue, and nothing can name the new copy")
    mutating func deletedWhileMoving() throws {
        let old = try reserve(1)
        try make(Sample.put("b", "k", body(old)))
        try queue(to: .store("far"))
        let new = try reserve(moving: old.body, to: "far")
        try make(Sample.delete("b", "k"))
        #expect(try harness.refusal(Sample.put("b", "k", body(old))) == .unavailable)
        try send(.finishMove(new))
        #expect(try phase(new) == .released)
        #expect(try state.moves == BodyCount())
    }

    @Test("A job queues parts and versions in pages, including one that is renamed behind it")
    mutating func job() throws {
        _ = try harness.commit((1000..<1600).map { .change(Sample.put("b", "\($0)", Sample.stored($0))) })
        let upload = try harness.begin()
        try harness.make(Sample.part(upload, 1, Sample.stored(1)))
        try harness.make(.outside(.place(bucket: "b", .store("near"), move: true)))
        let advance = OutsideChange.advanceJob(bucket: "b")
        for count: UInt64 in [1, 501] {
            #expect(try harness.write(advance) == 1)
            #expect(try state.moves.count == count)
        }
        try harness.make(Sample.rename("1599", to: "0"))
        #expect(try send(advance) == 0)
        #expect(try state.moves.count == 601)
        #expect(try state.jobCount == 0)
    }

    @Test("A job with a source takes only the bodies that are there or queued to it", arguments: 0..<3)
    mutating func jobWithSource(index: Int) throws {
        try make(Sample.put("b", "queued", Sample.stored(1)))
        try queue(to: .store("near"))
        try make(Sample.put("b", "local", Sample.stored(2)))
        for number: UInt64 in [3, 4] {
            let copy = try reserve(number)
            try make(Sample.put("b", "\(number)", body(copy)))
        }
        let sources: [BodyPlace] = [.store("near"), .local, .store("unused")]
        try send(.place(bucket: "b", .store("far"), move: true, from: sources[index]))
        try make(Sample.rename("local", to: "renamed"))
        while try send(.advanceJob(bucket: "b")) == 1 {}
        let counts: [[UInt64]] = [[0, 3], [0, 2], [1, 0]]
        #expect(try state.stores.map(\.moves.count) == counts[index])
    }

    @Test("A restore ends reservations and restarts moves back")
    mutating func restoring() throws {
        let (live, reserved) = (try reserve(1), try reserve(2))
        try make(Sample.put("b", "k", body(live)))
        try queue(to: .local)
        let begun = try send(.beginReturn(live.body))
        try edit { try $0.beginLineage(second, in: $1) }
        #expect(try state.lineage == second)
        #expect(try state.lineages[store: "near"].others.map(\.forkIndex) == [begun])
        #expect(try harness.reader.bodyReference(live.body)?.isLocal == false)
        #expect(try state.returns.count == 1)
        #expect(try refusal(.finishReturn(live.body, begun: begun, holders: [])) == .preconditionFailed)
        #expect(try harness.error(Sample.put("b", "l", body(reserved))) == .lapsedReservation)
        #expect(try refusal(.reserve(live.body, store: "near", lineage: first, nonce: 1, forMove: false)) == .unavailable)

        let replaced = try state
        harness = try ApplyHarness(.unversioned)
        try edit { try $0.beginLineage(first, in: $1) }
        #expect(harness.machine.outside == nil)
        try edit { try $0.beginLineage(OutsideID(high: 3, low: 3), replacing: replaced, in: $1) }
        #expect(try state.stores.map(\.id) == [first, second])
        #expect(try state.lineages[store: "far"].others.map(\.id) == [second])
    }

    @Test("Giving up a lost object releases its copy")
    mutating func loss() throws {
        let (copy, upload) = (try reserve(1), try harness.begin())
        try make(Sample.part(upload, 1, body(copy)))
        try queue(to: .local)
        try harness.reload()
        try edit { machine, transaction in
            var effects = ApplyEffects()
            for lost in try machine.objects(needing: [copy.body], in: transaction) {
                try machine.giveUp(lost, in: transaction, effects: &effects)
            }
        }
        #expect(try phase(copy) == .released)
    }

    @Test("The checker finds each record that is missing or damaged, without the help of the digest")
    mutating func tampering() throws {
        let copies = try [reserve(1), reserve(2), reserve(3)]
        for copy in copies.prefix(2) { try make(Sample.put("b", "k", body(copy))) }
        try queue(to: .store("far"))
        let system = try harness.contents()[0]
        let places = stride(from: 0, to: system.count, by: 2).filter { system[$0].starts(with: KeySchema.outside) }
        #expect(places.count == 8)
        for place in places {
            let (missing, damaged) = (harness.store.makeTransaction(), harness.store.makeTransaction())
            missing.delete(system[place], in: KeySchema.system)
            damaged.put(system[place + 1].dropLast() + [0x7F], for: system[place], in: KeySchema.system)
            for transaction in [missing, damaged] {
                let problems = try StateChecker.check(transaction).problems
                #expect(problems.contains { $0 != "the stored digest does not match the records" }, "\(system[place])")
            }
        }
    }

    // MARK: Steps that check the whole state

    private var state: OutsideState { get throws { try #require(try harness.reader.outsideState()) } }

    private func phase(_ copy: OutsideCopy) throws -> CopyRecord.Phase? { try harness.reader.copyRecord(copy)?.phase }

    private func body(_ copy: OutsideCopy) -> VersionBody { .stored(StoredBody(id: copy.body, length: length)) }

    @discardableResult
    private mutating func make(_ change: MetadataChange) throws -> MetadataReply {
        let reply = try harness.make(change)
        try harness.expectConsistent()
        #expect(try harness.effects.outside == state)
        return reply
    }

    @discardableResult
    private mutating func send(_ change: OutsideChange) throws -> UInt64 { OutsideChange.unwrap(try make(change.change)) }

    private mutating func refusal(_ change: OutsideChange) throws -> EngineError.Code? { try harness.refusal(change.change) }

    private mutating func reserve(_ number: UInt64) throws -> OutsideCopy {
        try reserve(moving: Sample.bodyID(number).bornOutside, to: "near", forMove: false)
    }

    private mutating func reserve(moving id: BodyID, to store: String, forMove: Bool = true) throws -> OutsideCopy {
        let birth = try send(.reserve(id, store: store, lineage: first, nonce: 1, forMove: forMove))
        return OutsideCopy(store: store, lineage: first, nonce: 1, body: id, birth: birth)
    }

    private mutating func queue(to place: BodyPlace) throws {
        try send(.place(bucket: "b", place, move: true))
        while try send(.advanceJob(bucket: "b")) == 1 {}
    }

    private mutating func edit(_ change: (inout MetadataStateMachine, InMemoryTransaction) throws -> Void) throws {
        var machine = harness.machine
        let transaction = harness.store.makeTransaction()
        try change(&machine, transaction)
        machine.finishBatch(in: transaction)
        try harness.store.commit(transaction, durability: .buffered)
        try harness.reload()
        try harness.expectConsistent()
    }
}
