import BodyIdentity
import MetadataState
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

@Suite("An operation whose body too few members hold")
struct HolderTests {
    private static let body = StoredBody(id: BodyID(origin: 5, sequence: 6), length: 200_000)

    private static func put() throws -> MetadataChange {
        .putObject(
            PutObject(
                bucket: BucketReference(name: TestOperations.bucket, requiredOwner: nil), key: try ObjectKey(Array("key".utf8)),
                body: .stored(body), etag: EntityTag(high: 0, low: 1), owner: TestOperations.owner))
    }

    private static func apply(
        _ bench: inout ApplyBench, _ payload: MetadataOperation.Payload? = nil, sequenceNumber: UInt64, holders: [UInt64]
    ) throws -> ApplyReport {
        var operation = MetadataOperation(opID: 1, timestamp: 1000, payload: try payload ?? .change(put()))
        operation.bodyHolders = holders
        return try bench.apply(
            .operation(
                SessionOperation(
                    session: ApplyBench.session(3), sequenceNumber: SequenceNumber(sequenceNumber), mark: SequenceNumber(1),
                    operation: operation.encoded[...])))
    }

    @Test("keeps the bodies of a transaction too, since version 13", arguments: [12, 13].map(ClusterVersion.init))
    func transaction(version: ClusterVersion) throws {
        var bench = try ApplyBench()
        try bench.apply(.raiseVersion(version))
        let report = try Self.apply(&bench, .transaction([Self.put()]), sequenceNumber: 10, holders: [3])
        #expect(report.effects.referencedBodies.isEmpty)
        #expect(report.effects.releasedBodies == (version == ClusterVersion(13) ? [] : [Self.body.id]))
    }

    @Test("does not recover a lost body", arguments: [[], [3], [3, 9], [1, 3]] as [[UInt64]])
    func recovery(holders: [UInt64]) throws {
        var bench = try ApplyBench()
        try bench.apply(.raiseVersion(ClusterVersion(13)))
        let report = try Self.apply(&bench, .change(.recoverBodies([Self.body.id])), sequenceNumber: 10, holders: holders)
        let isRefused =
            if case .applied(.change(.failure(.tooFewHolders))) = report.operations[0].result { true } else { false }
        #expect(isRefused == (holders != [1, 3]))
    }

    @Test("is refused, and the body stays, so that it can be named again; by the first rules it is released")
    func refused() throws {
        for version in [ClusterVersion.first, ClusterVersion(2)] {
            var bench = try ApplyBench()
            if version > .first { try bench.apply(.raiseVersion(version)) }
            let report = try Self.apply(&bench, sequenceNumber: 10, holders: [3])
            guard case .applied(.change(.failure(let error))) = report.operations[0].result else {
                Issue.record("it is named")
                return
            }
            #expect(error.code == .unavailable)
            #expect(report.effects.releasedBodies == (version == .first ? [Self.body.id] : []))
            let again = try Self.apply(&bench, sequenceNumber: 11, holders: [1, 3])
            guard case .applied(.change(.success)) = again.operations[0].result else {
                Issue.record("it is not named")
                return
            }
            #expect(again.effects.referencedBodies == [Self.body])
        }
    }
}
