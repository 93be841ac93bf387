import BodyCore
import BodyIdentity
import BodyReplication
import Engines
import FileAccess
import FileAccessTestKit
import MetadataState
import NIOCore
import ObjectDataStore
import Raft
import Testing

@Suite("The exchange of bodies between nodes", .timeLimit(.minutes(2)))
struct BodyExchangeTests {
    @Test("A node whose disk fails is no holder, even if it is the sender", arguments: [0, 1])
    func holders(failing: Int) async throws {
        try await BodyNode.withCluster { node, peers in
            var sound = [node] + peers
            let broken = sound.remove(at: failing)
            broken.disk.inject(.failure(.io), atNext: "rename")
            let receipt = try await node.upload()
            #expect(receipt.holders == sound.map(\.id.rawValue))
            for holder in sound {
                holder.disk.crash()
                #expect(await holder.has(receipt.body))
            }
            #expect(await !broken.has(receipt.body))
        }
    }

    @Test(
        "Bodies of any length reach all nodes, also to and from a node of release 1.0.0",
        arguments: [[], [1], [2]] as [Set<UInt64>])
    func lengths(formerNodes: Set<UInt64>) async throws {
        try await BodyNode.withCluster(formerNodes: formerNodes) { node, peers in
            for length in [1, 1 << 20, (1 << 20) + 1, 2 << 20, BodyNode.longContent.readableBytes] {
                let content = try #require(BodyNode.longContent.getSlice(at: 0, length: length))
                let receipt = try await node.upload(.all, content)
                #expect(receipt.holders == [1, 2, 3])
                for member in [node] + peers { #expect(await member.has(receipt.body, content)) }
            }
        }
    }

    @Test("An upload that no quorum has space for fails, and leaves no file")
    func noQuorum() async throws {
        try await BodyNode.withCluster { node, peers in
            for peer in peers { peer.disk.setAvailableByteCount(1 << 20) }
            let error = await #expect(throws: EngineError.self) { try await node.upload() }
            #expect(error?.code == .noSpace)
            for member in [node] + peers { #expect(member.paths() == []) }
        }
    }

    @Test("Receivers that lose the sender drop their part, and get the body again if the sender lives")
    func lostSender() async throws {
        try await BodyNode.withCluster { node, peers in
            let writer = try await ReplicatedBodyStore(node.keeper, requirement: .majority).makeWriter()
            try await writer.write(BodyNode.longContent)
            for peer in peers {
                try await eventually { !peer.paths().isEmpty }
                node.exchange.lost(peer.id)
                peer.exchange.lost(node.id)
                try await eventually { peer.paths().isEmpty }
            }
            let body = try await writer.finish().body
            for peer in peers { try await eventually { await peer.has(body, BodyNode.longContent) } }
        }
    }

    @Test("A receiver that has closed has removed its part of a body")
    func closingReceiver() async throws {
        try await BodyNode.withCluster { node, peers in
            let writer = try await ReplicatedBodyStore(node.keeper, requirement: .majority).makeWriter()
            try await writer.write(BodyNode.longContent)
            for peer in peers {
                try await eventually { !peer.paths().isEmpty }
                await peer.exchange.close()
                #expect(peer.paths() == [])
            }
            await writer.abort()
        }
    }

    @Test("Closing fails an upload that waits for peers that hang")
    func shutdown() async throws {
        try await BodyNode.withCluster { node, peers in
            for peer in peers { peer.hang() }
            let upload = Task { try await node.upload() }
            try await eventually {
                peers.allSatisfy { $0.hasIgnoredMessage } && node.paths().contains { !$0.contains("/tmp/") }
            }
            await node.exchange.close()
            let error = await #expect(throws: EngineError.self) { try await upload.value }
            #expect(error?.code == .unavailable && node.paths() == [])
        }
    }

    @Test("A peer's silence is no evidence that a body is lost")
    func silence() async throws {
        try await BodyNode.withCluster(readMilliseconds: 1) { node, peers in
            let body = try await node.put()
            await node.files.delete([body.id])
            for peer in peers { peer.hang() }
            let error = await #expect(throws: BodyStoreError.self) { try await node.read(body) }
            #expect(error?.reported.code == .unavailable)
            #expect(try await node.keeper.findLoss(survivors: [node.id]).bodyCount == 1)
            await #expect(throws: EngineError.self) { try await node.keeper.findLoss(survivors: [node.id, peers[0].id]) }
        }
    }
}
