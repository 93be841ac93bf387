import InMemoryStorage
import KeyValueStore
import MetadataState
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

@Suite("Small entries with large results")
struct LargeResultTests {
    private static let read = TestOperations.bytes(
        ReadObject(
            bucket: BucketReference(name: TestOperations.bucket, requiredOwner: nil),
            key: ObjectKey(validated: Array("key".utf8)),
            withBody: true
        ).change)

    private func makeBench() throws -> RestoreBench {
        var bench = try RestoreBench(version: ClusterVersion(11))
        try bench.operation(3, TestOperations.put("key", 1, byteCount: 100_000))
        return bench
    }

    @Test("Batches end at their work, report only to their proposer, and leave the same state", arguments: [UInt64(1), 2])
    func batches(start: UInt64) throws {
        var whole = try makeBench()
        let first = whole.machine.appliedIndex.next
        let entries = (0..<40).map {
            Entry(index: first + $0, term: Term(2), payload: whole.command(1, .metadata, Self.read).encoded())
        }
        let expected = try whole.apply(entries).operations

        let store = try makeBench().store
        var (rest, reported) = (entries, [AppliedOperation]())
        while let next = rest.first {
            var machine = try ReplicatedStateMachine(loading: store.makeSnapshot())
            let transaction = store.makeTransaction()
            let report = try machine.apply(
                rest, in: transaction, workByteCountMax: 1_000_000, for: Proposer(node: NodeID(1), start: start))
            try store.commit(transaction, durability: .buffered)
            #expect(report.index < next.index + 10)
            reported += report.operations
            rest.removeAll { $0.index <= report.index }
        }
        #expect(reported == (start == 1 ? expected : []))
        #expect(try StoreBytes.dump(store) == StoreBytes.dump(whole.store))
    }

    @Test("A large result is only in the store, and answers a repeat even after a restore")
    func repeated() throws {
        var bench = try makeBench()
        let backup = try bench.backup()
        let command = bench.command(2, .metadata, Self.read)
        let first = try bench.apply(command).operations[0]
        guard case .applied(let outcome) = first.result else { throw RestoreBench.UnexpectedResult(result: "not applied") }
        let (machine, earlier) = (bench.machine, try StoreBytes.load(backup.bytes).makeSnapshot())
        #expect(throws: MetadataStoreFailure.self) { try machine.results(of: NodeID(2), in: earlier) }
        try bench.restore(backup)
        try bench.check()
        #expect(try bench.apply(command).operations[0].result == .repeated(first.index, outcome))
    }

    @Test("No later write shares the page of a result that may be large")
    func ownPage() throws {
        let cluster = try TestCluster.ready(3)
        let node = try #require(cluster.followers.first)
        let proposal = Proposal(
            token: cluster.token(), operation: try TestOperations.put("a", 1), mayHaveLargeOutcome: true,
            deadline: cluster.now.adding(milliseconds: 5000))
        node.handle(.propose(proposal), at: cluster.now)
        try cluster.putAndWait("b", 2, on: node)
        let snapshot = node.store.makeSnapshot()
        let results = try ReplicatedStateMachine(loading: snapshot).results(of: node.node, in: snapshot)
        #expect(results.last?.sequenceNumber == SequenceNumber(16))
        #expect(try node.versionCount() == 2)
    }
}
