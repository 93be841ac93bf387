import BodyCore
import BodyIdentity
import BodyReplication
import Engines
import FileAccess
import FileAccessTestKit
import Logging
import MetadataState
import NIOCore
import NIOPosix
import ObjectDataStore
import PeerTransport
import Raft
import Synchronization
import Testing

/// A real keeper and exchange, with a disk in memory and a loopback port. A `LocalEngine` stands in for the replicated log.
final class BodyNode: PeerTransportDelegate, BatchLaneDelegate, Sendable {
    /// Two whole blocks and a short one.
    static let content = ByteBuffer(bytes: (1...3).flatMap { [UInt8](repeating: UInt8($0), count: 100_000) })
    /// Several batches and a short one.
    static let longContent = ByteBuffer(bytes: (1...33).flatMap { [UInt8](repeating: UInt8($0), count: 200_000) })
    private static let owner = Owner(canonicalID: "o", displayName: "O")
    private static let logger = Logger(label: "test") { _ in SwiftLogNoOpLogHandler() }

    private final class Quorum: Sendable {
        let exists = Mutex(true)
    }

    let id: NodeID
    let disk = FaultyFileSystem()
    let clock = ManualClock()
    let state: LocalEngine
    let files: ObjectDataStore
    let exchange: BodyExchange
    let keeper: BodyKeeper
    let workers: WorkerRunner
    let receivedByteCount = Mutex(0)
    private let transport: PeerTransport
    private let quorum = Quorum()
    /// Nil while the node listens.
    private let ignoredCount = Mutex<Int?>(nil)

    /// Gives the test three connected voters. No real timeout is short enough to strike, unless the test sets one.
    /// - Parameter formerNodes: lack the batch lane, as release 1.0.0 does.
    static func withCluster(
        readMilliseconds: UInt64 = 600_000, formerNodes: Set<UInt64> = [],
        _ test: (_ node: BodyNode, _ peers: [BodyNode]) async throws -> Void
    ) async throws {
        var configuration = LocalEngineConfiguration(keyValuePath: "/memory/kv", objectDataPath: "/memory/mx", logger: logger)
        configuration.isStoreInMemory = true
        configuration.fileSystem = FaultyFileSystem()
        try configuration.fileSystem.makeDirectories(configuration.keyValuePath)
        let (state, loop) = (try LocalEngine(configuration), MultiThreadedEventLoopGroup.singleton.next())
        var settings = BodyExchangeSettings()
        settings.readMilliseconds = readMilliseconds
        settings.reception.silenceMilliseconds = 600_000
        settings.upload.stallMilliseconds = 600_000
        settings.upload.patienceMilliseconds = 600_000
        let nodes = try (1...3).map { try BodyNode($0, state, settings, isFormer: formerNodes.contains($0), on: loop) }
        do {
            try await state.write(CreateBucket(name: "bucket", owner: owner, location: ""))
            try await connect(nodes, on: loop)
            try await test(nodes[0], Array(nodes[1...]))
        } catch { Issue.record(error) }
        for node in nodes { try await node.close() }
        await state.close()
    }

    private init(
        _ number: UInt64, _ state: LocalEngine, _ settings: BodyExchangeSettings, isFormer: Bool, on loop: any EventLoop
    ) throws {
        (id, self.state) = (NodeID(number), state)
        var patient = PeerTransportSettings()
        (patient.handshakeMilliseconds, patient.stallMilliseconds) = (600_000, 600_000)
        transport = PeerTransport(
            identity: PeerIdentity(cluster: 1, node: number, incarnation: number), eventLoop: loop,
            batchLoops: isFormer ? nil : MultiThreadedEventLoopGroup.singleton, settings: patient,
            tls: try PeerTransportTLS(secrets: ["the secret of this cluster"]),
            logger: Self.logger)
        files = try ObjectDataStore.open("/mx", disk, node: UInt16(number), threadCount: 1, Self.logger)
        var keeping = BodyKeeperSettings()
        (keeping.repairBytesPerSecond, keeping.scrubPeriodMilliseconds) = (nil, nil)
        // Its passes do not pause.
        keeping.ledger.pacedCountMax = .max
        let (ledger, hold) = (BodyLedger(keeping.ledger), RestoreHold(files))
        let reserve = SpaceReserve(reservedByteCount: 1 << 20) { [disk] in try? disk.availableByteCount(at: "/mx") }
        exchange = BodyExchange(
            transport, batchLane: transport.batchLane, node: id, store: files, ledger: ledger, hold: hold, reserve: reserve,
            threads: state.readThreads,
            settings: settings, logger: Self.logger)
        keeper = BodyKeeper(
            exchange, publication: state.publication, settings: keeping, clock: clock, onReport: { _ in },
            commit: { [quorum] change, _ in
                guard quorum.exists.withLock({ $0 }), case .abandonBodies(let ids) = change else { return false }
                hold.lifetimes.release(ids)
                return true
            })
        workers = WorkerRunner(clock: clock, logger: Self.logger)
    }

    private static func connect(_ nodes: [BodyNode], on loop: any EventLoop) async throws {
        var (members, contacts) = (Configuration(), [PeerContact]())
        members.voters = nodes.map(\.id)
        for node in nodes {
            let bound = try await loop.flatSubmit {
                node.transport.start(host: "127.0.0.1", port: 0, delegate: node, batchDelegate: node)
            }.get()
            let number = node.id.rawValue
            contacts.append(PeerContact(node: number, incarnation: number, address: "127.0.0.1:\(bound.port ?? 0)"))
            node.exchange.configure(BodyPeers(of: node.id, in: members))
            node.exchange.start()
        }
        try await loop.submit { [contacts] in for node in nodes { node.transport.setContacts(contacts) } }.get()
        for node in nodes {
            for peer in nodes where peer !== node {
                try await eventually {
                    try await loop.submit { node.exchange.isConnected(to: peer.id) }.get()
                }
            }
        }
    }

    private func close() async throws {
        workers.cancel()
        await keeper.close()
        await workers.stop()
        try await transport.eventLoop.flatSubmit { [transport] in transport.close() }.get()
        files.close()
        try await files.threads.shutdownGracefully()
    }

    // MARK: Bodies

    /// Of the worker `body-repair`.
    var status: WorkerStatus { workers.statuses[0] }

    func startKeeper() { workers.start(keeper.workers) }

    /// Returns when the keeper has done all that is due.
    func pass(_ duration: Duration) async throws {
        // A step that ends in the first lap may have begun before the time had passed.
        for lap in [duration, .seconds(1)] {
            try await eventually { clock.sleeperCount == workers.statuses.count }
            clock.advance(by: lap)
            try await eventually {
                let status = self.status
                return status.state == .idle && status.sinceSuccess == .zero
            }
        }
    }

    func upload(_ requirement: BodyUpload.Requirement = .majority, _ content: ByteBuffer = BodyNode.content)
        async throws(EngineError) -> BodyReceipt
    {
        let writer = try await ReplicatedBodyStore(keeper, requirement: requirement).makeWriter()
        do throws(EngineError) {
            try await writer.write(content)
            return try await writer.finish()
        } catch {
            await writer.abort()
            throw error
        }
    }

    /// Makes an object whose body is on all nodes.
    func put() async throws -> StoredBody {
        let body = try await upload(.all).body
        _ = try await state.write(
            PutObject(
                bucket: BucketReference(name: "bucket", requiredOwner: nil), key: try ObjectKey(Array("\(body.id)".utf8)),
                body: .stored(body), etag: EntityTag(high: 1, low: 2), owner: Self.owner))
        return body
    }

    /// As for a client.
    func read(_ body: StoredBody) async throws(BodyStoreError) -> ByteBuffer {
        let reader = ReplicatedBodyStore(keeper, requirement: .majority).makeReader(for: .request)
        var all = ByteBuffer()
        while all.writerIndex < body.length {
            all.writeImmutableBuffer(try await reader.read(body, at: UInt64(all.writerIndex), maxByteCount: 1 << 20))
        }
        return all
    }

    /// Whether this node's own file is whole.
    func has(_ body: StoredBody, _ content: ByteBuffer = BodyNode.content) async -> Bool {
        var all = ByteBuffer()
        while all.writerIndex < body.length {
            guard let piece = try? await files.openReader(body).read(at: UInt64(all.writerIndex), maxByteCount: 1 << 20) else {
                return false
            }
            all.writeImmutableBuffer(piece)
        }
        return all == content
    }

    /// Of the files of bodies, finished or not.
    func paths(in directory: String = "/mx") -> [String] {
        ((try? disk.list(directory)) ?? []).flatMap { name -> [String] in
            name.count >= 32 ? ["\(directory)/\(name)"] : paths(in: "\(directory)/\(name)")
        }
    }

    // MARK: Faults

    /// A second call undoes it.
    func flipBit(inBlock block: Int, of body: StoredBody) throws {
        let path = try #require(paths().first { $0.hasSuffix("\(body.id)") })
        try disk.flipBit(0, ofByte: 4096 + block * BodyFormat.blockByteCount, in: path)
    }

    func setQuorum(_ exists: Bool) { quorum.exists.withLock { $0 = exists } }

    /// It stays connected, and ignores every message from now on.
    func hang() { ignoredCount.withLock { $0 = 0 } }

    var hasIgnoredMessage: Bool { ignoredCount.withLock { $0 ?? 0 > 0 } }

    // MARK: PeerTransportDelegate

    func received(_ body: ByteBuffer, from peer: PeerIdentity, lane: PeerLane, version: UInt16) -> Bool {
        receivedByteCount.withLock { $0 += body.readableBytes }
        return ignoredCount.withLock { ($0? += 1) != nil } || exchange.received(body, from: peer)
    }

    func received(_ head: ByteBuffer, payload: ByteBuffer, from peer: PeerIdentity) -> Bool {
        receivedByteCount.withLock { $0 += head.readableBytes + payload.readableBytes }
        return ignoredCount.withLock { ($0? += 1) != nil } || exchange.received(head, payload: payload, from: peer)
    }

    func receivingPayload(from node: UInt64) {}
    func readCompleted() {}
    func connected(_ peer: PeerIdentity, version: UInt16) {}
    func connectionLost(_ node: UInt64) { exchange.lost(NodeID(node)) }
    func unreachable(_ node: UInt64) {}
    func refused(_ peer: PeerIdentity, reason: PeerRefusal) {}
    func refused(by node: UInt64, reason: PeerRefusal) {}
}
