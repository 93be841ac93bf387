import BodyCore
import BodyIdentity
import Raft
import ReplicaCore
import Testing

extension BodyLedgerTests {
    @Test("One lost file makes the node count all of them before it reports a number", arguments: ["pass", "scrub", "read"])
    func lostFiles(foundBy finder: String) {
        var node = Node(pacedCountMax: 2)
        node.refer(to: 1...8)
        _ = node.run(at: 0)
        _ = node.run(at: 1_000)
        // The pass is already beyond the first of them.
        node.files.subtract([Self.id(1), Self.id(3), Self.id(8)])
        node.reports = []
        if finder != "pass" { node.ledger.suspectLoss(of: Self.body(8), isUrgent: finder == "read") }
        _ = node.run(at: finder == "pass" ? 2_000 : 1_000)
        #expect(node.reports.map(\.missingCount) == [nil, 3, 0])
        #expect(node.files.count == 8)
    }

    @Test("Ordinary writes and deletions are no loss", arguments: ["deleted", "listed", "arriving", "unchecked", "untold"])
    func noLoss(reason: String) {
        var node = Node(pacedCountMax: 2)
        let id = Self.id(1)
        node.unavailable = [id]
        node.references[id] = Self.body(1).length
        if reason == "listed" { node.ledger.addMissing(Self.body(1)) }
        if reason == "arriving" { node.ledger.receptionBegan(id) }
        var isPending = true
        node.meanwhile = { node, step in
            guard isPending else { return }
            switch (reason, step) {
            case ("deleted", .listReferences): node.release([id])
            case ("arriving", .findFiles): node.ledger.receptionEnded(id, isStored: true)
            case ("unchecked", .listReferences), ("untold", .findFiles): node.refer(to: 1...1)
            default: return
            }
            isPending = false
        }
        _ = node.run(at: 1_000)
        #expect(node.listedCount == 1)
        #expect(!node.reports.contains(.unknown))
    }

    @Test("Bodies that no peer has do not hold up the backlog, and are not forgotten")
    func unavailableBodies() {
        var node = Node()
        node.unavailable = Set((1...8).map(Self.id))
        node.install(1...30)
        for minute: UInt64 in 0..<20 { _ = node.run(at: minute * 60_000) }
        #expect(node.files.count == 22)
        #expect(node.ledger.missingCount == 8)
        node.unavailable = []
        _ = node.run(at: 20 * 60_000)
        #expect(node.files.count == 30)
    }

    @Test("A damaged body stays listed although the list is full and its fetches keep failing")
    func damagedWithFullList() {
        var node = Node()
        node.files = [Self.id(1)]
        node.unavailable = Set((1...30).map(Self.id))
        node.refer(to: 1...30)
        for sequence: UInt64 in 2...11 { node.ledger.addMissing(Self.body(sequence)) }
        node.ledger.addDamaged(Self.body(1))
        for minute: UInt64 in 0..<20 { _ = node.run(at: minute * 60_000) }
        #expect(node.ledger.missing[Self.id(1)]?.failureCount == 20)
    }
}
