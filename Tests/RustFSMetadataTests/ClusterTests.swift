import Foundation
import RustFSMetadata
import Testing

@Suite("Three engines of one process as a cluster", .timeLimit(.minutes(3)))
struct ClusterTests {
    private let directory = FileManager.default.temporaryDirectory.appending(path: "cluster-\(UUID().uuidString)").path
    private static let secret = "a secret that the three nodes share"

    /// - Parameter members: whom the node is to join; empty: it founds the cluster.
    private func open(_ id: UInt64, joining members: [ReplicatedMetadataEngine] = [], at address: String = "127.0.0.1:0")
        async throws -> ReplicatedMetadataEngine
    {
        typealias Node = ClusterConfiguration.Node
        let others = members.enumerated().map { Node(id: UInt64($0.offset + 1), address: $0.element.address) }
        var cluster = ClusterConfiguration(
            nodeID: id, nodes: others + [Node(id: id, address: address)], security: .secrets([Self.secret]))
        cluster.joins = !members.isEmpty
        cluster.requestTimeout = .seconds(30)
        var configuration = EngineConfiguration(directory: "\(directory)/\(id)", cluster: cluster, logger: .silent)
        configuration.reservedByteCount = 0
        return try await ReplicatedMetadataEngine(configuration)
    }

    @Test("Nodes are added, hand over leadership, and the rest goes on when the leader is closed")
    func lifeOfACluster() async throws {
        defer { try? FileManager.default.removeItem(atPath: directory) }
        var engines = [try await open(1)]
        do {
            try await engines[0].waitUntilReady()
            try await engines[0].createBucket("photos")
            let begin = try await engines[0].changePosition()
            try await engines[0].putObject("before", in: "photos", .bytes([1]))
            for id in [2, 3] as [UInt64] {
                let joining = try await open(id, joining: engines)
                engines.append(joining)
                try await engines[0].addNode(id, address: joining.address)
            }
            #expect(try await engines[2].getObject("before", in: "photos").body == .bytes([1]))

            // A contender waits through the restore and the changes of leader below.
            let lease = try await engines[1].grantLease(timeToLive: .seconds(600))
            let holder = try await Lock("job", in: "photos", on: engines[0]).acquire(lease: lease)
            let lock = Lock("job", in: "photos", on: engines[1])
            async let waiter = lock.acquire(lease: lease)
            try await engines[0].waitForObjects(2, in: "photos", prefix: "job/")
            #expect(try await engines[2].keepAlive(lease) == .seconds(600))

            // All nodes go back to the state of the file.
            let snapshot = try await engines[1].createSnapshot()
            #expect(snapshot.path.contains("/2/snapshot-"))
            try await engines[1].putObject("mistake", in: "photos", .bytes([2]))
            try await engines[2].restore(fromSnapshot: snapshot.path)
            #expect(await code { try await engines[0].headObject("mistake", in: "photos") } == .noSuchKey)
            #expect(await code { try await engines[2].listChanges(after: begin) } == .historyChanged)
            let restored = try await engines[1].changePosition()

            try await engines[1].transferLeadership(to: 3)
            let status = await engines[2].replicationStatus()
            #expect(status.leaderID == 3 && status.nodes.map(\.id) == [1, 2, 3])
            #expect(status.nodes.map(\.address) == engines.map(\.address))

            // Two of three are enough, for a body that is a file, too.
            await engines[2].close()
            let large = ObjectBody.bytes([UInt8](repeating: 7, count: 300_000))
            try await engines[0].putObject("after", in: "photos", large)
            #expect(try await engines[1].getObject("after", in: "photos").body == large)
            #expect(await code { try await engines[2].headObject("after", in: "photos") } == .unavailable)

            // A position that one node has told is good at the others.
            var changes = engines[0].watch(after: restored, prefix: "a").makeAsyncIterator()
            #expect(try await changes.next()?.key == "after")

            try await holder.release()
            let successor = try await waiter
            #expect(successor.token > holder.token)

            try await engines[0].removeNode(3, isForced: true)
            #expect(await engines[0].replicationStatus().nodes.map(\.id) == [1, 2])
            #expect(await code { try await engines[0].removeNode(3) } == .noSuchNode)

            let sameLock = Lock("job", in: "photos", on: engines[0])
            async let standby = sameLock.withLock(timeToLive: .seconds(3)) { $0.token }
            try await engines[0].waitForObjects(2, in: "photos", prefix: "job/")

            let longLock = Lock("long", in: "photos", on: engines[0])
            let longHolder = Task<Void, any Error> {
                try await longLock.withLock(timeToLive: .seconds(3600)) { _ in await waitForCancellation() }
            }
            try await engines[0].waitForObjects(1, in: "photos", prefix: "long/")

            // Without a quorum, nobody can tell a holder that its lease has ended.
            let outcome = await code {
                try await engines[0].withLease(timeToLive: .seconds(3)) { [other = engines[1]] _ in
                    await other.close()
                    await waitForCancellation()
                }
            }
            #expect(outcome == .leaseLost)
            #expect(await code { try await sameLock.acquire(lease: lease, timeout: .milliseconds(500)) } == .timeout)
            longHolder.cancel()
            _ = await longHolder.result

            // The standby has lost its lease too, but it still waits.
            let reopened = try await open(2, joining: [engines[0]], at: engines[1].address)
            engines.append(reopened)
            try await reopened.waitUntilReady()
            try await engines[0].waitUntilReady()
            try await engines[0].revokeLease(lease)
            let token = try await standby
            #expect(token > successor.token)
            // A lock that was given up during the outage is free long before its lease would expire.
            try await longLock.withLock(timeToLive: .seconds(60), timeout: .seconds(60)) { _ in }
        } catch {
            for engine in engines { await engine.close() }
            throw error
        }
        for engine in engines { await engine.close() }
    }
}
