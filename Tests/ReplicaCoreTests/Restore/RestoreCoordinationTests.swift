import InMemoryStorage
import KeyValueStore
import MetadataState
import NIOCore
import Raft
import ReplicaCore
import ReplicaTestKit
import Testing

private let bucket = BucketReference(name: TestOperations.bucket, requiredOwner: nil)
private let key = ObjectKey(validated: Array("key".utf8))
private let grant = GrantLease(account: "a", holder: "h", ttlMilliseconds: 5_000)

private func put(ifRevision revision: UInt64? = nil) -> PutObject {
    PutObject(
        bucket: bucket, key: key, body: .external(description: ByteBuffer(string: "x"), length: 1),
        etag: EntityTag(high: 0, low: 1), owner: TestOperations.owner, conditions: WriteConditions(ifRevision: revision))
}

extension RestoreBench {
    fileprivate var reader: MetadataReader<InMemoryStore.Snapshot> { MetadataReader(store.makeSnapshot(), tier: .all) }

    /// The clock stands still. The session must keep exactly the outcome that was given.
    @discardableResult
    fileprivate mutating func write<Request: WriteRequest>(_ request: Request) throws -> Request.Reply {
        let result = try operation(3, MetadataOperation(opID: 1, timestamp: 1000, change: request.change).encoded)
        guard case .applied(let outcome)? = result else { throw UnexpectedResult(result: "not applied") }
        let kept = try ReplicatedStateMachine(loading: store.makeSnapshot()).results(of: NodeID(3), in: store.makeSnapshot())
        #expect(kept.last?.outcome == outcome)
        return Request.unwrap(try outcome.results[0].get())
    }
}

@Suite("Revisions, leases and external bodies across a restore")
struct RestoreCoordinationTests {
    @Test(
        "Revisions do not repeat, and a later one is refused with the current one",
        arguments: [ClusterVersion(10), ClusterVersion(11)])
    func revisions(version: ClusterVersion) throws {
        var bench = try RestoreBench(version: version)
        let saved = try bench.write(put())
        #expect((saved.revision == 0) == (version == ClusterVersion(10)))
        let backup = try bench.backup()
        try bench.apply(.raiseVersion(ClusterVersion(11)))
        let read = try #require(try bench.write(ReadObject(bucket: bucket, key: key, withBody: true)))
        let revision = try SmallObject(read).info.revision
        let later = try bench.write(put(ifRevision: revision)).revision
        try bench.restore(backup)
        try bench.check()

        let error = #expect(throws: EngineError.self) { try bench.write(put(ifRevision: later)) }
        #expect(error?.code == .preconditionFailed && error?.revision == revision)
        let removal = DeleteObject(bucket: bucket, key: key, versionID: saved.versionID, owner: TestOperations.owner)
        #expect(try bench.write(removal).revision > later)
        try bench.write(CountExternalBodies())
        let queue = try bench.reader.releasedBodies(of: bucket.name, account: removal.owner.canonicalID, after: 0, countMax: 9)
        #expect(queue.bodies.map(\.description) == [Array("x".utf8)])
        try bench.check()
    }

    @Test("The snapshot's leases come back with their whole time to live, and need a new keeper")
    func leases() throws {
        var bench = try RestoreBench(version: ClusterVersion(11))
        let (saved, epoch) = try (bench.write(grant), bench.write(ClaimLeases()))
        try bench.write(KeepLeases(epoch: epoch, elapsedMilliseconds: 4_000, confirmed: [], expired: []))
        let backup = try bench.backup()
        try bench.write(grant)
        try bench.restore(backup)
        #expect(throws: EngineError.self) {
            try bench.write(KeepLeases(epoch: epoch, elapsedMilliseconds: 5_000, confirmed: [], expired: [saved]))
        }
        try bench.write(ClaimLeases())
        let (leases, clock) = try (bench.reader.leases(after: 0, countMax: 9), bench.reader.leaseClock())
        #expect(leases.map { $0.id } == [saved])
        #expect(leases.allSatisfy { clock.age(of: $0.record) == 0 && !clock.isConfirmed($0.record) })
        try bench.check()
    }
}
