import BodyIdentity
import InMemoryStorage
import KeyValueStore
import MetadataState
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

/// A snapshot file, as far as tests have any.
struct TestBackup {
    let file: StoredBody
    let checkpoint: InMemoryStore.Checkpoint
    let index: LogIndex
    let digest: StateDigest

    init(_ number: UInt64, of store: InMemoryStore, _ machine: ReplicatedStateMachine) throws {
        file = StoredBody(id: BodyID(origin: 99, sequence: number), length: 10)
        try store.createCheckpoint(at: "backup \(number)")
        checkpoint = try #require(store.checkpoint(at: "backup \(number)"))
        (index, digest) = (machine.appliedIndex, machine.digest)
    }

    func replacement(_ restore: RestoreID, holders: [[NodeID]] = [[NodeID(1), NodeID(2)]]) -> StateReplacement {
        StateReplacement(restore: restore, file: file, holders: holders, snapshot: 7, index: index, digest: digest)
    }
}

extension ApplyBench {
    static let restore = RestoreID(high: 1, low: 2)

    /// With the rules that know restores, and an open session of node 1.
    static func restoring() throws -> ApplyBench {
        var bench = try ApplyBench()
        try bench.apply(.raiseVersion(ClusterVersion(2)))
        try bench.apply(.openSession(session(1)))
        return bench
    }

    /// A step in the session of node 1, and of another file's state if it comes to that.
    @discardableResult
    mutating func restore(
        _ step: RestoreStep, sequenceNumber: UInt64, mark: UInt64 = 1, from backup: TestBackup? = nil
    ) throws -> OperationResult? {
        let operation = SessionOperation(
            session: Self.session(1), sequenceNumber: SequenceNumber(sequenceNumber), mark: SequenceNumber(mark),
            kind: .restore, operation: step.encoded()[...])
        let entry = Entry(index: index.next, term: Term(2), payload: Command.operation(operation).encoded())
        guard let backup, try machine.replacement(at: entry) != nil else { return try apply([entry]).operations.first?.result }
        let next = InMemoryStore(checkpoint: backup.checkpoint)
        let report = try machine.replaceMetadata(with: next, keeping: store.makeSnapshot(), at: entry)
        (store, index) = (next, report.index)
        return report.operations.first?.result
    }
}

@Suite("A snapshot file takes the place of the state, through the log")
struct RestoreTests {
    private typealias Bench = ApplyBench

    private static func isRefused(_ result: OperationResult?) -> Bool {
        if case .applied(.change(.failure))? = result { true } else { false }
    }

    private static let done = OperationResult.applied(.change(.success(.done)))

    @Test("The metadata are the file's; sessions, results and rules are the log's; a restart finds it all")
    func replaced() throws {
        var bench = try Bench.restoring()
        try bench.operation(1, sequenceNumber: 1, mark: 1, try TestOperations.put("old", 1))
        let backup = try TestBackup(1, of: bench.store, bench.machine)
        let put = try TestOperations.put("new", 2)
        try bench.operation(1, sequenceNumber: 2, mark: 1, put)
        #expect(try bench.restore(.begin(Bench.restore), sequenceNumber: 3) == Self.done)
        let step = RestoreStep.replace(backup.replacement(Bench.restore))
        #expect(try bench.restore(step, sequenceNumber: 4, from: backup) == Self.done)
        let replacedAt = bench.index
        for _ in 0..<2 {
            #expect(try bench.versionCount() == 1)
            #expect(bench.machine.state.version == ClusterVersion(2) && bench.machine.restore.preparation == nil)
            #expect(bench.machine.restore.unsettled.map(\.index) == [replacedAt])
            #expect(bench.machine.restore.unsettled.map(\.file) == [backup.file])
            #expect(try StateChecker.check(bench.store.makeSnapshot()).isConsistent)
            let digest = bench.machine.digest
            try bench.reload()
            #expect(bench.machine.digest == digest)
        }
        // What had taken effect before does not do so again, the restore included.
        guard case .repeated? = try bench.operation(1, sequenceNumber: 2, mark: 1, put),
            case .repeated? = try bench.restore(step, sequenceNumber: 4, from: backup)
        else {
            Issue.record("an operation takes effect twice")
            return
        }
        #expect(try bench.versionCount() == 1)
        let released = try bench.apply(.settleRestores(replacedAt)).effects.releasedBodies
        #expect(released == [backup.file.id])
        #expect(bench.machine.restore.unsettled.isEmpty && bench.machine.restore.settled == replacedAt)
        #expect(try bench.apply(.settleRestores(replacedAt)).effects.releasedBodies.isEmpty)
    }

    @Test("A replacement is refused that was not prepared, is called off, or whose file is on no quorum")
    func refused() throws {
        var bench = try Bench.restoring()
        let backup = try TestBackup(1, of: bench.store, bench.machine)
        let other = RestoreID(high: 3, low: 4)
        func replace(_ restore: RestoreID, _ holders: [[NodeID]]) -> RestoreStep {
            .replace(backup.replacement(restore, holders: holders))
        }
        let quorum = [NodeID(1), NodeID(3)]
        #expect(Self.isRefused(try bench.restore(replace(Bench.restore, [quorum]), sequenceNumber: 1, from: backup)))
        #expect(try bench.restore(.begin(Bench.restore), sequenceNumber: 2) == Self.done)
        #expect(Self.isRefused(try bench.restore(.begin(other), sequenceNumber: 3)), "one at a time")
        #expect(Self.isRefused(try bench.restore(replace(other, [quorum]), sequenceNumber: 4, from: backup)))
        for (number, holders) in [[], [[NodeID(2)]], [quorum, [NodeID(2), NodeID(9)]]].enumerated() {
            let result = try bench.restore(replace(Bench.restore, holders), sequenceNumber: UInt64(5 + number), from: backup)
            #expect(Self.isRefused(result), "\(holders)")
        }
        #expect(try bench.restore(.cancel(Bench.restore), sequenceNumber: 8) == Self.done)
        #expect(Self.isRefused(try bench.restore(replace(Bench.restore, [quorum]), sequenceNumber: 9, from: backup)))
        // The end of the session that prepares is the end of the preparation.
        #expect(try bench.restore(.begin(other), sequenceNumber: 10) == Self.done)
        try bench.apply(.expireSession(Bench.session(1)))
        #expect(bench.machine.restore.preparation == nil)
    }

    @Test("A file stays until every member has the state of it, and then goes")
    func settled() throws {
        #expect(try !Self.settledWithoutOne())
    }

    @Test("A disk that was away when a restore was settled, and has its entry, is not added again")
    func outdatedDisk() throws {
        let cluster = try TestCluster.ready(4)
        let leader = try #require(cluster.leader)
        try cluster.putAndWait("old", 1, on: leader)
        let backup = try TestBackup(1, of: leader.store, try #require(leader.machine))
        let away = try #require(cluster.followers.first)
        for node in cluster.nodes where node !== away { node.files[backup.file.id] = backup.checkpoint }
        let holders = cluster.nodes.filter { $0 !== away }.map(\.node).sorted()
        for step in [.begin(ApplyBench.restore), .replace(backup.replacement(ApplyBench.restore, holders: [holders]))]
            as [RestoreStep]
        {
            let token = cluster.propose(step.encoded(), kind: .restore, on: leader)
            try cluster.run { leader.outcomes[token] != nil }
        }
        let entry = try #require(leader.replica?.local.restore.unsettled.first?.index)
        try cluster.run { away.log.stored.lastIndex >= entry }
        away.crash()
        let removal = cluster.command(.remove(away.node, isForced: false), on: leader)
        try cluster.run { leader.commands[removal] != nil }
        #expect(leader.commands[removal] == .done)
        try cluster.run { leader.replica?.local.restore.settled == entry }

        try away.begin(at: cluster.now)
        let addition = cluster.command(.add(away.node, address: Array("node-9".utf8)), on: leader)
        try cluster.run { leader.commands[addition] != nil }
        #expect(leader.commands[addition] == .refused(.outdated(away.node)))
        #expect(leader.replica?.local.core.configuration.members.count == 3)
    }

    /// Three members, of which one does not find the file for long.
    ///
    /// - Returns: whether the restore was settled while a member lacked it.
    static func settledWithoutOne() throws -> Bool {
        let cluster = try TestCluster.ready(3)
        let leader = try #require(cluster.leader)
        try cluster.putAndWait("old", 1, on: leader)
        let backup = try TestBackup(1, of: leader.store, try #require(leader.machine))
        try cluster.putAndWait("new", 2, on: leader)
        let late = try #require(cluster.followers.first)
        for node in cluster.nodes where node !== late { node.files[backup.file.id] = backup.checkpoint }
        let holders = cluster.nodes.filter { $0 !== late }.map(\.node).sorted()
        for step in [.begin(ApplyBench.restore), .replace(backup.replacement(ApplyBench.restore, holders: [holders]))]
            as [RestoreStep]
        {
            let token = cluster.propose(step.encoded(), kind: .restore, on: leader)
            try cluster.run { leader.outcomes[token] != nil }
            guard case .committed(_, .change(.success))? = leader.outcomes[token] else {
                Issue.record("\(String(describing: leader.outcomes[token]))")
                return false
            }
        }
        #expect(try leader.value("new") == nil && leader.value("old") == 1)
        cluster.run(milliseconds: 3000)
        let isEarly = leader.replica?.local.restore.unsettled.isEmpty ?? true
        late.files[backup.file.id] = backup.checkpoint
        late.releaseApply(at: cluster.now)
        try cluster.run { cluster.nodes.allSatisfy { $0.replica?.local.restore.unsettled.isEmpty ?? false } }
        try cluster.settle()
        #expect(try late.value("new") == nil && late.value("old") == 1)
        try cluster.expectSound()
        return isEarly
    }
}
