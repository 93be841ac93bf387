import BodyCore
import BodyIdentity
import Raft
import ReplicaCore
import Testing

@Suite struct BodyLedgerTests {
    static func id(_ sequence: UInt64) -> BodyID { BodyID(origin: 7, sequence: sequence) }
    static func body(_ sequence: UInt64) -> StoredBody { StoredBody(id: id(sequence), length: 100 + sequence) }
    static func at(_ milliseconds: UInt64) -> ClockReading { ClockReading.zero.adding(milliseconds: milliseconds) }

    /// A node that takes the ledger's steps.
    struct Node {
        var ledger: BodyLedgerState
        var files: Set<BodyID> = []
        var references: [BodyID: UInt64] = [:]
        var unavailable: Set<BodyID> = []
        var isRestoring = false
        var reports: [BodyReport] = []
        /// How often a walk over the references has begun, and how many of them were listed.
        var walkCount = 0
        var listedCount = 0
        /// What happens while a step is under way.
        var meanwhile: (inout Node, BodyStep) -> Void = { _, _ in }

        init(missingCountMax: Int = 10, pacedCountMax: UInt64 = .max) {
            var settings = BodyLedgerSettings()
            settings.missingCountMax = missingCountMax
            settings.pacedCountMax = pacedCountMax
            settings.passMilliseconds = 1_000
            settings.graceMilliseconds = 2_000
            settings.abandonCountMax = 2
            ledger = BodyLedgerState(settings)
            _ = run(at: 0)
        }

        mutating func refer(to sequences: ClosedRange<UInt64>) {
            let bodies = sequences.map(BodyLedgerTests.body)
            for body in bodies { references[body.id] = body.length }
            ledger.referenced(bodies, upTo: LogIndex(sequences.upperBound))
        }

        mutating func install(_ sequences: ClosedRange<UInt64>) {
            refer(to: sequences)
            ledger.stateReplaced()
            (walkCount, listedCount) = (0, 0)
        }

        mutating func release(_ ids: [BodyID]) {
            for id in ids { references[id] = nil }
            ledger.released(ids)
        }

        /// - Returns: the steps that change something.
        mutating func run(at milliseconds: UInt64, until isEnd: (BodyStep) -> Bool = { _ in false }) -> [BodyStep] {
            let now = BodyLedgerTests.at(milliseconds)
            var steps: [BodyStep] = []
            while let step = ledger.nextStep(at: now) {
                var result = BodyStepResult.done
                switch step {
                case .report(let report): reports.append(report)
                case .findFiles(let bodies): result = .missing(bodies.filter { !files.contains($0.id) })
                case .findReferences(let ids, _): result = .lengths(ids.map { references[$0] })
                case .listReferences(let last):
                    let bodies = references.map { StoredBody(id: $0.key, length: $0.value) }.sorted { $0.id < $1.id }
                    let slice = Array(bodies.drop { body in last.map { body.id <= $0 } ?? false }.prefix(2))
                    if last == nil { walkCount += 1 }
                    listedCount += slice.count
                    result = .references(slice, LogIndex(5))
                case .listOrphans(isFirst: true): result = .moreFiles(examinedCount: files.count)
                case .listOrphans:
                    result = .orphans(files.filter { references[$0] == nil }.sorted(), isRestoring: isRestoring)
                case .delete(let ids): files.subtract(ids)
                case .abandon: break
                case .verify(let body): if !files.contains(body.id) { result = .missing([body]) }
                case .fetch(let bodies): result = .stored(bodies.map(\.id).filter { !unavailable.contains($0) })
                }
                switch step {
                case .delete, .abandon, .verify, .fetch: steps.append(step)
                default: break
                }
                if isEnd(step) { return steps }
                let meanwhile = meanwhile
                meanwhile(&self, step)
                if case .stored(let ids) = result { files.formUnion(ids) }
                ledger.finished(result, at: now)
            }
            return steps
        }

        /// - Returns: the body that is fetched next. The fetch is under way then.
        mutating func nextFetch(at milliseconds: UInt64) -> BodyID? {
            let steps = run(at: milliseconds) { step in if case .fetch = step { true } else { false } }
            guard case .fetch(let bodies)? = steps.last else { return nil }
            return bodies.first?.id
        }
    }

    @Test("What is referenced and has no file is fetched")
    func missing() {
        var node = Node()
        node.files = [Self.id(1)]
        node.refer(to: 1...2)
        let steps = node.run(at: 0)
        #expect(steps == [.fetch([Self.body(2)])])
        #expect(node.files == [Self.id(1), Self.id(2)])
        #expect(node.reports.last == BodyReport(missingCount: 0, missingByteCount: 0, index: LogIndex(5)))
    }

    @Test("A fetch that failed is tried again later, and later each time")
    func retries() {
        var node = Node()
        node.unavailable = [Self.id(1)]
        node.refer(to: 1...1)
        for (time, count) in [(0, 1), (499, 0), (500, 1), (1_499, 0), (1_500, 1)] as [(UInt64, Int)] {
            let steps = node.run(at: time)
            #expect(steps.count == count, "at \(time)")
        }
        #expect(node.ledger.missingByteCount == 101)
    }

    @Test("More and more bodies are fetched at once, and fewer after one of them has failed")
    func concurrentFetches() {
        var node = Node(missingCountMax: 1_000)
        node.unavailable = [Self.id(550)]
        node.refer(to: 1...581)
        let counts = node.run(at: 0).map { step in if case .fetch(let bodies) = step { bodies.count } else { 0 } }
        #expect(counts == Array(1...32) + [32, 16, 5])
        #expect(Array(node.ledger.missing.keys) == [Self.id(550)])
    }

    @Test("A body is expected from the own site for a while, which does not slow the other fetches")
    func imports() {
        var node = Node()
        node.unavailable = [Self.id(2)]
        node.refer(to: 1...6)
        node.meanwhile = { node, _ in _ = node.ledger.awaitsImport(of: Self.id(2), at: Self.at(0)) }
        let counts = node.run(at: 0).map { step in if case .fetch(let bodies) = step { bodies.count } else { 0 } }
        #expect(counts == [1, 2, 3])
        let waits = [9_999, 10_000].map { node.ledger.awaitsImport(of: Self.id(2), at: Self.at($0)) }
        #expect(waits == [true, false])
    }

    @Test("A reader fetches nothing and misses nothing, but still gives up its orphans")
    func reader() {
        var node = Node()
        node.files = [Self.id(99)]
        node.refer(to: 1...30)
        node.ledger.becomeReader()
        node.refer(to: 31...60)
        node.ledger.addDamaged(Self.body(1), isUrgent: true)
        let steps = node.run(at: 0) + node.run(at: 2_000)
        #expect(steps == [.abandon([Self.id(99)])])
        #expect(node.reports.last == BodyReport(missingCount: 0, missingByteCount: 0, index: LogIndex(60)))
    }

    @Test("A full disk is no failure of a body's")
    func noSpace() {
        var node = Node()
        node.refer(to: 1...2)
        for time: UInt64 in [0, 500, 1_000] {
            let next = node.nextFetch(at: time)
            #expect(next != nil)
            node.ledger.finished(.noSpace, at: Self.at(time))
            let other = node.nextFetch(at: time + 499)
            #expect(other == nil)
        }
    }

    @Test("What a reader waits for goes first, and does not wait for its next turn")
    func urgent() {
        var node = Node()
        node.refer(to: 1...3)
        let first = node.nextFetch(at: 0)
        #expect(first == Self.id(1))
        node.ledger.finished(.failed, at: Self.at(0))
        for sequence: UInt64 in [3, 1, 2] {
            if sequence != 2 { node.ledger.addMissing(Self.body(sequence), isUrgent: true) }
            let next = node.nextFetch(at: 1)
            #expect(next == Self.id(sequence))
            node.ledger.finished(.failed, at: Self.at(1))
        }
    }

    @Test("What is released is not fetched, and goes if that was under way")
    func released() {
        var node = Node()
        node.refer(to: 1...3)
        let next = node.nextFetch(at: 0)
        #expect(next == Self.id(1))
        node.release([Self.id(1), Self.id(2)])
        node.files.insert(Self.id(1))
        node.ledger.finished(.stored([Self.id(1)]), at: Self.at(0))
        let steps = node.run(at: 0)
        #expect(steps.first == .delete([Self.id(1)]))
        #expect(node.files == [Self.id(3)])
    }

    @Test("While a body comes in it is not fetched; its end decides")
    func receptions() {
        var node = Node()
        for sequence: UInt64 in 1...3 { node.ledger.receptionBegan(Self.id(sequence)) }
        node.ledger.receptionBegan(Self.id(3))
        node.refer(to: 1...3)
        node.ledger.addMissing(Self.body(1))
        var next = node.nextFetch(at: 0)
        #expect(next == nil)
        node.files.insert(Self.id(1))
        node.ledger.receptionEnded(Self.id(1), isStored: true)
        #expect(node.ledger.missing.isEmpty)
        // The other reception of it may still succeed.
        node.ledger.receptionEnded(Self.id(3), isStored: false)
        next = node.nextFetch(at: 0)
        #expect(next == nil)
        node.ledger.receptionEnded(Self.id(2), isStored: false)
        node.ledger.receptionEnded(Self.id(3), isStored: false)
        _ = node.run(at: 0)
        #expect(node.files == [Self.id(1), Self.id(2), Self.id(3)])
    }

    @Test("What comes in after it was released or discarded is deleted when it is there")
    func releasedMeanwhile() {
        var node = Node()
        for sequence: UInt64 in 1...3 { node.ledger.receptionBegan(Self.id(sequence)) }
        node.refer(to: 1...2)
        node.release([Self.id(1), Self.id(2)])
        node.ledger.discard([Self.id(3)])
        _ = node.run(at: 0)
        node.files = [Self.id(1), Self.id(3), Self.id(4)]
        node.ledger.receptionEnded(Self.id(1), isStored: true)
        node.ledger.receptionEnded(Self.id(2), isStored: false)
        node.ledger.receptionEnded(Self.id(3), isStored: true)
        _ = node.run(at: 0)
        #expect(node.files == [Self.id(4)])
        // The log was faster than the body.
        node.files.insert(Self.id(2))
        node.ledger.receptionBegan(Self.id(2))
        node.ledger.receptionEnded(Self.id(2), isStored: true)
        _ = node.run(at: 0)
        #expect(node.files == [Self.id(4)])
    }

    @Test("A discarded body that is referenced after all is kept")
    func discarded() {
        var node = Node()
        node.files = [Self.id(1), Self.id(2)]
        node.refer(to: 1...1)
        node.ledger.discard([Self.id(1), Self.id(2)])
        let steps = node.run(at: 0)
        #expect(steps == [.delete([Self.id(2)])])
    }

    @Test("A suspect is verified while something refers to it")
    func suspects() {
        var node = Node()
        node.files = [Self.id(1), Self.id(2)]
        node.refer(to: 1...1)
        for sequence: UInt64 in [1, 1, 2] { node.ledger.suspect(Self.id(sequence)) }
        let steps = node.run(at: 0)
        #expect(steps == [.verify(Self.body(1))])
    }

    @Test("An orphaned file is abandoned through the log after its grace time, and not while it comes in")
    func orphaned() {
        var node = Node()
        node.files = Set((1...5).map(Self.id))
        node.ledger.receptionBegan(Self.id(2))
        for time: UInt64 in [1_000, 2_000] {
            let steps = node.run(at: time)
            #expect(steps.isEmpty)
        }
        #expect(node.ledger.orphanCount == 4)
        node.refer(to: 3...3)
        // The next state may refer to them.
        node.isRestoring = true
        var steps = node.run(at: 3_000)
        #expect(steps.isEmpty)
        node.isRestoring = false
        steps = node.run(at: 4_000)
        #expect(steps == [.abandon([Self.id(1), Self.id(4)]), .abandon([Self.id(5)])])
        // Gone and back: its time begins anew.
        node.files = [Self.id(3)]
        _ = node.run(at: 5_000)
        #expect(node.ledger.orphanCount == 0)
        node.files.insert(Self.id(1))
        steps = node.run(at: 6_000)
        #expect(steps.isEmpty)
    }

    @Test("When another state takes the place of the old one, what is missing is unknown until all is looked for")
    func replacedState() {
        var node = Node()
        #expect(node.reports == [BodyReport(missingCount: 0, missingByteCount: 0, index: LogIndex(5))])
        node.ledger.stateReplaced()
        #expect(node.ledger.report == .unknown)
        node.references = Dictionary(uniqueKeysWithValues: (1...5).map { (Self.id($0), Self.body($0).length) })
        _ = node.run(at: 0)
        #expect(node.reports.dropFirst().first == .unknown)
        #expect(node.reports.dropFirst(2).first?.missingCount == 5)
        #expect(node.files.count == 5)
        #expect(node.ledger.report.isWhole)
    }

    @Test("A look for files that fails leaves it unknown what is missing")
    func failedLook() {
        var node = Node()
        node.refer(to: 1...1)
        let step = node.ledger.nextStep(at: Self.at(0))
        #expect(step == .findFiles([Self.body(1)]))
        node.ledger.finished(.failed, at: Self.at(0))
        #expect(node.ledger.report == .unknown)
        _ = node.run(at: 1_000)
        #expect(node.files == [Self.id(1)])
        #expect(node.ledger.report.isWhole)
    }

    @Test("More missing bodies than fit are counted in one walk and fetched in another, and the report follows each")
    func backlog() {
        var node = Node()
        node.install(1...60)
        node.meanwhile = { node, step in
            guard case .fetch(let bodies) = step else { return }
            // A reader asks for one that is counted but not listed.
            if bodies.contains(Self.body(3)) { node.ledger.addMissing(Self.body(50), isUrgent: true) }
            let missing = node.references.filter { !node.files.contains($0.key) }
            #expect(node.ledger.report.missingByteCount == missing.values.reduce(0, +))
            if missing.count > 10 { #expect(node.ledger.report.missingCount == UInt64(missing.count)) }
            #expect(node.ledger.missing.count <= 10)
        }
        _ = node.run(at: 0)
        #expect(node.walkCount == 2)
        #expect(node.files.count == 60)
        #expect(node.reports.last?.isWhole == true)
    }

    @Test("Bodies that overflow behind the cursor are fetched before the node calls itself whole, whenever they come")
    func overflow() {
        for moment in 1...50 {
            var node = Node()
            node.install(31...45)
            var stepCount = 0
            node.meanwhile = { node, _ in
                stepCount += 1
                if stepCount == moment { node.refer(to: 1...25) }
                if stepCount >= moment, node.files.count < 40 { #expect(!node.ledger.report.isWhole, "at step \(moment)") }
            }
            _ = node.run(at: 0)
            #expect(node.files.count == 40, "at step \(moment)")
            #expect(node.ledger.report.isWhole)
        }
    }

    @Test("A node fetches and reports although writes never pause, and vouches only for entries that it has checked")
    func steadyWrites() {
        var node = Node()
        node.install(1...5)
        var last: UInt64 = 5
        node.meanwhile = { node, _ in
            last += 1
            node.files.insert(Self.id(last))
            node.refer(to: last...last)
            node.references[Self.id(last)] = nil
            #expect(node.ledger.report.index < LogIndex(last))
        }
        _ = node.run(at: 0) { _ in last == 100 }
        #expect(node.reports.last?.missingCount(upTo: LogIndex(90)) == 0)
        #expect(node.files.count == 100)
    }

    @Test("A routine pass is spread over time")
    func pacedPass() {
        var node = Node(pacedCountMax: 2)
        node.refer(to: 1...6)
        _ = node.run(at: 0)
        node.files.insert(Self.id(9))
        let rows: [(time: UInt64, listed: Int, orphans: Int)] = [
            (1_000, 2, 0), (1_999, 2, 0), (2_000, 4, 0), (3_000, 6, 0), (4_000, 6, 0), (7_499, 6, 0), (7_500, 6, 1),
            (8_500, 8, 1),
        ]
        for row in rows {
            _ = node.run(at: row.time)
            #expect([node.listedCount, node.ledger.orphanCount] == [row.listed, row.orphans])
        }
        // A new state is compared at once, and so is one with many orphans.
        node.files.formUnion((100..<1_100).map(Self.id))
        node.install(1...6)
        for (time, listedCount) in [(8_500, 6), (9_500, 12)] as [(UInt64, Int)] {
            _ = node.run(at: time)
            #expect(node.listedCount == listedCount)
        }
    }

    @Test("A node that always lacks the newest bodies says up to which entry it has all")
    func heldIndex() {
        var node = Node()
        node.unavailable = [Self.id(7), Self.id(9)]
        node.ledger.receptionBegan(Self.id(8))
        for number: UInt64 in 6...9 { node.refer(to: number...number) }
        func held(at milliseconds: UInt64) -> UInt64? {
            _ = node.run(at: milliseconds)
            return node.reports.last?.heldIndex.rawValue
        }
        #expect(held(at: 1) == 6)
        node.unavailable = [Self.id(6), Self.id(9)]
        #expect(held(at: 600) == 7)
        node.ledger.receptionEnded(Self.id(8), isStored: true)
        #expect(held(at: 601) == 8)
        node.ledger.addDamaged(Self.body(6))
        #expect(held(at: 602) == 0)
    }

    @Test("It vouches for no entry while some missing bodies are only counted")
    func heldIndexWithBacklog() {
        var node = Node(missingCountMax: 2)
        node.refer(to: 6...9)
        #expect(node.ledger.report.missingCount == 2)
        #expect(node.ledger.report.heldIndex == .zero)
    }
}
