import BodyCore
import BodyIdentity
import BodyReplication
import Engines
import FileAccess
import FileAccessTestKit
import NIOCore
import ObjectDataStore
import Synchronization
import Testing

@Suite("The keeper of a replica's bodies", .timeLimit(.minutes(2)))
struct BodyKeeperTests {
    private let hour = Duration.seconds(3600)

    @Test("A missing body is not copied from damaged files, and is fetched once each block is whole on some peer")
    func fetch() async throws {
        try await BodyNode.withCluster { node, peers in
            let body = try await node.put()
            await node.files.delete([body.id])
            for peer in peers { try peer.flipBit(inBlock: 1, of: body) }
            node.startKeeper()
            try await eventually { node.status.state == .failing }
            #expect(node.paths() == [] && node.keeper.status.missingCount == 1)
            for block in [1, 2] { try peers[0].flipBit(inBlock: block, of: body) }
            try await node.clock.run { node.status.state == .idle }
            #expect(await node.has(body))
            #expect(node.keeper.status.missingCount == 0 && node.status.doneCount == body.length)
        }
    }

    @Test("A full disk shows as a failure until the missing body fits, and peers serve it meanwhile")
    func fullDisk() async throws {
        try await BodyNode.withCluster { node, _ in
            let body = try await node.put()
            await node.files.delete([body.id])
            node.disk.setAvailableByteCount(1 << 20)
            node.startKeeper()
            try await eventually { node.status.state == .failing }
            #expect(try await node.read(body) == BodyNode.content)
            #expect(node.paths() == [])
            node.disk.setAvailableByteCount(1 << 30)
            try await node.clock.run { node.status.state == .idle }
            #expect(await node.has(body))
        }
    }

    @Test("A short read of a missing body fetches only its block, and waits for busy peers", arguments: [false, true])
    func shortRead(peersAreBusy: Bool) async throws {
        try await BodyNode.withCluster { node, peers in
            let body = try await node.put()
            await node.files.delete([body.id])
            for peer in peers where peersAreBusy { peer.disk.inject(.failure(.tooManyOpenFiles), atNext: "open") }
            node.receivedByteCount.withLock { $0 = 0 }
            let reader = ReplicatedBodyStore(node.keeper, requirement: .majority).makeReader(for: .request)
            let bytes = try await reader.read(body, at: 99_000, maxByteCount: 9000)
            #expect(bytes == BodyNode.content.getSlice(at: 99_000, length: 9000))
            #expect(node.receivedByteCount.withLock { $0 } < BodyFormat.blockByteCount + 1000)
        }
    }

    @Test("A read repairs a damaged block, or has the body fetched if it cannot", arguments: [false, true])
    func repair(writeFails: Bool) async throws {
        try await BodyNode.withCluster { node, _ in
            let body = try await node.put()
            node.startKeeper()
            try await node.pass(.seconds(1))
            try node.flipBit(inBlock: 1, of: body)
            if writeFails { node.disk.inject(.failure(.io), atNext: "pwrite") }
            #expect(try await node.read(body) == BodyNode.content)
            try await node.pass(.seconds(1))
            #expect(await node.has(body))
            let counts = node.keeper.status.counts
            #expect(writeFails ? counts.repairedBodies > 0 : counts.repairedBlocks == 1)
        }
    }

    @Test("An orphan is deleted only after its grace time, and only through the log")
    func orphan() async throws {
        try await BodyNode.withCluster { node, _ in
            let (kept, orphan) = (try await node.put(), try await node.upload(.all).body)
            node.startKeeper()
            for duration in [.seconds(1), hour / 2] { try await node.pass(duration) }
            #expect(node.keeper.status.orphanCount == 1 && node.keeper.status.counts.abandonedBodies == 0)
            node.setQuorum(false)
            try await node.pass(hour)
            #expect(await node.has(orphan))
            #expect(node.status.lastError != nil)
            node.setQuorum(true)
            try await node.pass(hour)
            try await eventually { node.paths().count == 1 }
            #expect(await node.has(kept))
        }
    }

    @Test("Implausibly many orphans are kept")
    func hold() async throws {
        try await BodyNode.withCluster { node, _ in
            for _ in 0..<40 { _ = try await node.upload(.all) }
            node.startKeeper()
            for _ in 0..<3 { try await node.pass(hour) }
            #expect(node.files.heldCount == 40 && node.paths().count == 40)
        }
    }

    @Test("A peer's discard deletes only what the state does not name")
    func discard() async throws {
        try await BodyNode.withCluster { node, peers in
            let (named, unnamed) = (try await node.put(), try await node.upload(.all).body)
            node.startKeeper()
            peers[0].exchange.discardEverywhere([named.id, unnamed.id])
            try await eventually { await !node.has(unnamed) }
            #expect(await node.has(named))
            #expect(node.keeper.status.counts.repairedBodies == 0)
        }
    }

    @Test("Closing ends a fetch from peers that hang")
    func shutdown() async throws {
        try await BodyNode.withCluster { node, peers in
            await node.files.delete([try await node.put().id])
            for peer in peers { peer.hang() }
            node.startKeeper()
            try await eventually { peers.contains { $0.hasIgnoredMessage } }
            node.workers.cancel()
            await node.keeper.close()
            try await eventually { node.workers.statuses.allSatisfy { $0.state == .finished } }
            #expect(node.status.failureCount == 0 && node.paths() == [])
        }
    }
}
