import Engines
import FileAccess
import Foundation
import Logging
import MetadataState
import NIOCore
import PromotionCore
import Raft
import RaftStorage
import ReplicaCore
import Replication
import Testing

/// Real engines over real directories. Raft runs in real time, and the workers of the `Promoter` on a manual clock.
@Suite("The promoter", .timeLimit(.minutes(2)))
final class PromoterTests {
    private let directory = FileManager.default.temporaryDirectory.appending(path: "promoter-\(UUID().uuidString)").path
    private let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }
    private let clock = ManualClock()
    private let store = MemoryOutsideStore()
    private let rival = ClusterID(77)
    private var opened: [(engine: ReplicatedEngine, address: String)] = []

    private var identity: NodeIdentityFile { NodeIdentityFile(dataDirectory: "\(directory)/1", fileSystem: POSIXFileSystem()) }
    /// A directory here fails every write of the identity, and leaves the log alone.
    private var obstacle: String { identity.path + ".new" }

    @Test("A higher mandate in a store stops the node, even if its disk cannot record that", arguments: [false, true])
    func fencing(diskFails: Bool) async {
        await withCluster { engine, cluster in
            if diskFails { try POSIXFileSystem().makeDirectory(obstacle) }
            store.failure = OutsideStoreError(.unreachable, "not now")
            // A listing that began before the failure must not find the mandate.
            try await passStoreRound(engine)
            post(Mandate(rival, epoch: Epoch(milliseconds: 1, revision: 1, random: 1)), about: cluster)
            try await passStoreRound(engine)
            #expect(await engine.node.reasonOfStop() == nil)
            store.failure = nil
            try await clock.run { await engine.node.reasonOfStop() == .superseded(rival) }
            await #expect(throws: EngineError.supersededNode) { try await self.createBucket("late", engine) }
            #expect(try identity.load()?.standing == (diskFails ? .ordinary : .superseded(by: rival)))
        }
    }

    @Test("A reinstated node commits and publishes its decision, and yields only to a later one")
    func reinstatement() async {
        await withCluster { first, cluster in
            post(Mandate(rival, epoch: Epoch(milliseconds: 1, revision: 1, random: 1)), about: cluster)
            try await clock.run { await first.node.reasonOfStop() == .superseded(rival) }
            let engine = try await reinstate(first)
            let epoch = engine.node.topology.epoch
            try await clock.run { store.objects.keys.contains { $0.hasSuffix(Mandate(cluster, epoch: epoch).key) } }
            try await passStoreRound(engine)
            try await createBucket("again", engine)
            post(Mandate(ClusterID(78), epoch: Epoch(above: epoch, at: 0, random: 1)), about: cluster)
            try await clock.run { await engine.node.reasonOfStop() == .superseded(ClusterID(78)) }
        }
    }

    @Test("The claim for an abandoned cluster can be listed and dropped before it has reached the store")
    func owedClaim() async {
        await withCluster { first, _ in
            let engine = try await reinstate(first)
            let collector = OutsideCollector(engine, logger: logger)
            let name = "abandoned-\(try #require(try engine.publication.view().outside).lineage)"
            #expect(try await collector.claims().map(\.claim.name) == [name])
            #expect(!store.objects.keys.contains { $0.contains(name) })
            #expect(try await collector.dropClaim(name))
            #expect(try await collector.claims().isEmpty)
            engine.workers.start([collector.workers[0]])
            try await clock.run { collector.figures["far"].map { $0.problem == nil } == true }
            #expect(!store.objects.keys.contains { $0.contains(name) })
            #expect(try await !collector.dropClaim(name))
        }
    }

    @Test("A promotion whose step fails on the disk succeeds when it is repeated")
    func failedStep() async {
        await withCluster { first, cluster in
            try await createBucket("kept", first)
            try await addVoter(to: first)
            for node in opened { await node.engine.close() }
            var engine = try await open()
            try POSIXFileSystem().makeDirectory(obstacle)
            let refusal = await #expect(throws: PromotionRefusal.self) {
                try await engine.promote(survivors: [NodeID(1)], acceptsLoss: true)
            }
            if case .failed? = refusal {} else { Issue.record("no step has failed: \(String(describing: refusal))") }
            #expect(await engine.node.reasonOfStop() == .reopening)
            #expect(try identity.load()?.standing == .ordinary)
            try POSIXFileSystem().removeDirectory(obstacle)
            try await eventually {
                if await engine.node.reasonOfStop() == .reopening {
                    await engine.close()
                    engine = try await open()
                }
                return (try? await engine.promote(survivors: [NodeID(1)], acceptsLoss: true))?.stage == .done
            }
            #expect(try identity.load()?.cluster != cluster)
            _ = try await engine.getBucket(BucketReference(name: "kept", requiredOwner: nil), read: .linearizable)
        }
    }

    @Test("Closing ends a look into a store that hangs, and later promotions are refused")
    func shutdown() async {
        await withCluster { engine, _ in
            store.listingsHang = true
            try await clock.run { store.hungCount > 0 }
            await engine.close()
            try await eventually { engine.workers.statuses.allSatisfy { $0.state == .finished } }
            await #expect(throws: PromotionRefusal.unreachable(NodeID(1))) {
                try await engine.promote(survivors: [NodeID(1)], acceptsLoss: true)
            }
        }
    }

    /// Gives the test a cluster of one that uses the store.
    private func withCluster(_ test: (ReplicatedEngine, ClusterID) async throws -> Void) async {
        do {
            let engine = try await open()
            try await eventually { engine.node.clusterVersion == .newest }
            _ = try await engine.verifiedStore("far")
            try await test(engine, try #require(try identity.load()?.cluster))
        } catch { Issue.record(error) }
        for node in opened { await node.engine.close() }
        try? FileManager.default.removeItem(atPath: directory)
    }

    private func open(_ id: UInt64 = 1, joining others: [RaftNodeConfiguration.Node] = []) async throws -> ReplicatedEngine {
        let path = "\(directory)/\(id)"
        try FileManager.default.createDirectory(atPath: path, withIntermediateDirectories: true)
        var node = RaftNodeConfiguration(
            nodeID: NodeID(id), nodes: others + [RaftNodeConfiguration.Node(id: NodeID(id), address: "127.0.0.1:0")],
            listenHost: "127.0.0.1", listenPort: 0, dataDirectory: path, logDirectory: "\(path)/log",
            statePaths: StateStorage.Paths(keyValue: "\(path)/kv", snapshots: "\(path)/snapshots"), logger: logger)
        node.joins = !others.isEmpty
        node.log.segmentByteCount = 1 << 20
        node.promotion.surveyMilliseconds = 60_000
        var configuration = ReplicatedEngineConfiguration(node: node, objectDataPath: "\(path)/mx")
        configuration.requestTimeoutMilliseconds = 60_000
        configuration.reservedByteCount = 0
        configuration.workerClock = clock
        configuration.outside.stores = [OutsideSettings.Store(name: "far", client: store)]
        let engine = try ReplicatedEngine(configuration)
        let bound = try await engine.start()
        opened.append((engine, "127.0.0.1:\(bound.port ?? 0)"))
        return engine
    }

    private func addVoter(to engine: ReplicatedEngine) async throws {
        let move = OperatorCommand.changeAddress(NodeID(1), address: Array(opened[0].address.utf8))
        try await eventually { await engine.node.perform(move) == .done }
        _ = try await open(2, joining: [RaftNodeConfiguration.Node(id: NodeID(1), address: opened[0].address)])
        try await clock.run {
            _ = await engine.node.ask(.add(NodeID(2), address: Array(opened[1].address.utf8)), timeoutMilliseconds: 100)
            return await engine.node.status().peers.contains { $0.id == 2 && $0.role != .learner }
        }
    }

    /// Gives the rival up, and returns when that is committed.
    private func reinstate(_ stopped: ReplicatedEngine) async throws -> ReplicatedEngine {
        await stopped.close()
        try identity.reinstate(ignoring: rival)
        let engine = try await open()
        try await clock.run { engine.node.topology.epoch > .zero && engine.node.topology.abandoned == [rival] }
        _ = try await engine.index(of: .linearizable)
        return engine
    }

    private func post(_ mandate: Mandate, about cluster: ClusterID) {
        store.plant("superseded/\(cluster)/epochs/\(mandate.key)")
    }

    /// Returns after a whole look into the store. The first one to end may have begun earlier.
    private func passStoreRound(_ engine: ReplicatedEngine) async throws {
        for _ in 0..<2 {
            let start = clock.now
            try await clock.run {
                let age = engine.workers.statuses.first { $0.name == "fence-stores" }?.sinceSuccess
                return age.map { clock.now - $0 > start } == true
            }
        }
    }

    private func createBucket(_ name: String, _ engine: ReplicatedEngine) async throws {
        try await engine.write(CreateBucket(name: name, owner: Owner(canonicalID: "o", displayName: "O"), location: ""))
    }
}
