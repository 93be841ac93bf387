package import InMemoryStorage
import KeyValueStore
import MetadataState
package import Raft
package import ReplicaCore

/// The state machine alone, fed with entries.
package struct ApplyBench {
    package var store = InMemoryStore(families: KeySchema.families)
    package var machine: ReplicatedStateMachine
    package var index = LogIndex(1)

    package static let nodes = [NodeID(1), NodeID(2), NodeID(3)]
    package static let genesis = Genesis(
        cluster: ClusterID(77), index: LogIndex(1), configuration: Configuration(voters: nodes),
        members: nodes.map { Member(NodeIdentity($0, Incarnation($0.rawValue + 100))) })

    package init() throws {
        machine = try ReplicatedStateMachine(loading: store.makeSnapshot())
        let transaction = store.makeTransaction()
        machine.found(Self.genesis, in: transaction)
        try store.commit(transaction, durability: .synced)
        try apply(.openSession(Self.session(3)))
        for (number, change) in TestOperations.setUp.enumerated() {
            try operation(3, sequenceNumber: UInt64(number + 1), mark: 1, TestOperations.bytes(change))
        }
    }

    package static func session(_ node: UInt64, start: UInt64 = 1, generation: UInt32 = 0) -> SessionID {
        SessionID(node: NodeID(node), start: start, generation: generation)
    }

    @discardableResult
    package mutating func apply(_ command: Command) throws -> ApplyReport {
        try apply([Entry(index: index.next, term: Term(2), payload: command.encoded())])
    }

    @discardableResult
    package mutating func apply(_ entries: [Entry]) throws -> ApplyReport {
        let transaction = store.makeTransaction()
        let report = try machine.apply(entries, in: transaction)
        try store.commit(transaction, durability: .buffered)
        index = report.index
        return report
    }

    @discardableResult
    package mutating func operation(
        _ node: UInt64, start: UInt64 = 1, sequenceNumber: UInt64, mark: UInt64, _ bytes: [UInt8]
    ) throws -> OperationResult? {
        let operation = SessionOperation(
            session: Self.session(node, start: start), sequenceNumber: SequenceNumber(sequenceNumber),
            mark: SequenceNumber(mark), operation: bytes[...])
        return try apply(.operation(operation)).operations.first?.result
    }

    package mutating func reload() throws {
        machine = try ReplicatedStateMachine(loading: store.makeSnapshot())
        index = machine.appliedIndex
    }

    package func results(of node: NodeID) throws -> [SessionResult] { try machine.results(of: node, in: store.makeSnapshot()) }

    package func versionCount() throws -> UInt64 {
        let reader = MetadataReader(store.makeSnapshot(), tier: .all)
        guard let bucket = try reader.bucket(named: TestOperations.bucket) else { return 0 }
        return try reader.usage(of: bucket).versionCount
    }
}
