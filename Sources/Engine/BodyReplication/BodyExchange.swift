package import BodyCore
import BodyIdentity
package import Engines
package import Logging
import MetadataState
package import NIOCore
package import NIOPosix
package import ObjectDataStore
package import PeerTransport
package import Raft
import ReplicaCore
import Synchronization

/// Moves bodies between this node and its peers, over the lane of bodies.
///
/// ```
///   writer of a client's body          peer                         reader, repair       peer
///     open, data … ──────────────────► reception ──► store            read ───────────► store
///     ◄── accepted, durable, failed ───┘                              ◄── bytes, readFailed
/// ```
///
/// `@unchecked Sendable`: the properties below the mark are touched on `loop` only, each entry point checks that or goes there; the others
/// are constants of Sendable types.
package final class BodyExchange: @unchecked Sendable {
    let node: NodeID
    let loop: any EventLoop
    let executor: LoopExecutor
    let store: ObjectDataStore
    /// Is told of what comes.
    package let ledger: BodyLedger
    let hold: RestoreHold
    let settings: BodyExchangeSettings
    let logger: Logger
    let importedByteCount = Atomic<UInt64>(0)
    let roomGauge = Mutex<(@Sendable () -> NodeRoom?)?>(nil)
    private let lacksQuorum = Atomic<Bool>(false)
    private let reserve: SpaceReserve
    /// For what may block.
    let threads: NIOThreadPool
    private let transport: PeerTransport

    // MARK: Touched on the loop only
    /// Who is to hold what is written from now on; without voters there is no cluster yet.
    private(set) var peers: BodyPeers
    var configuration: Configuration { peers.configuration }
    /// Learners of other sites that fell behind an upload, and until when they are sent none. What they miss crosses the link twice.
    var laggards: [NodeID: ClockReading] = [:]
    var uploads: [BodyMessage.Stream: OutgoingBody] = [:]
    var receptions: [BodyReceptionKey: BodyReception] = [:]
    var requests: [UInt64: PendingRequest] = [:]
    var served = ServedBodies()
    /// Nil until the files are protected by it (`follow`).
    var publication: EnginePublication?
    /// Peers that have left a read without an answer and said nothing since: the others are asked first.
    var silentPeers: Set<NodeID> = []
    /// Of streams and requests. Begins anywhere: what is on its way belongs to no later start of the process.
    private var lastNumber = UInt64.random(in: 0...UInt64.max >> 1)
    private var isFlushQueued = false
    private var timer: RepeatedTask?
    private var saidStreamsAt = ClockReading.zero
    private(set) var isClosed = false

    /// - Parameter transport: of the lane of bodies; its loop is the exchange's.
    package init(
        _ transport: PeerTransport, node: NodeID, store: ObjectDataStore, ledger: BodyLedger,
        hold: RestoreHold, reserve: SpaceReserve, threads: NIOThreadPool, settings: BodyExchangeSettings, logger: Logger
    ) {
        self.transport = transport
        self.node = node
        self.store = store
        self.ledger = ledger
        self.hold = hold
        self.reserve = reserve
        self.threads = threads
        self.settings = settings
        self.logger = logger
        loop = transport.eventLoop
        executor = LoopExecutor(transport.eventLoop)
        peers = BodyPeers(of: node)
    }

    // MARK: Start and end

    package func start() {
        loop.execute { [self] in
            guard !isClosed, timer == nil else { return }
            let interval = TimeAmount.milliseconds(Int64(settings.tickMilliseconds))
            timer = loop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { [unowned self] _ in tick() }
        }
    }

    /// Ends all that waits: nothing is sent or received any more.
    package func close() async {
        let tasks = try? await loop.submit { [self] () -> [Task<Void, Never>] in
            flush()
            isClosed = true
            timer?.cancel()
            timer = nil
            for upload in uploads.values {
                upload.writer?.resume(returning: .failure(EngineError(.unavailable, "the node is stopping")))
            }
            uploads = [:]
            for reception in receptions.values { reception.events.finish() }
            for request in requests.values { request.caller.fail(.unreachable) }
            requests = [:]
            served.removeAll()
            return receptions.values.compactMap { $0.task }
        }.get()
        // They run on the loop, so they have to end before it does.
        for task in tasks ?? [] { await task.value }
    }

    package func configure(_ peers: BodyPeers) {
        if peers.isReader { ledger.withState { $0.becomeReader() } }
        loop.execute { [self] in self.peers = peers }
    }

    /// While the node cannot reach a quorum, no upload waits for its peers.
    package func setCutOff(_ isCutOff: Bool) { lacksQuorum.store(isCutOff, ordering: .relaxed) }

    var isCutOff: Bool { lacksQuorum.load(ordering: .relaxed) }

    var isReader: Bool { ledger.withState { $0.isReader } }

    /// Looks at the peers from a task. The closure runs on the loop.
    func withPeers<Value: Sendable>(_ look: @escaping @Sendable (BodyPeers) -> Value) async -> Value {
        await withCheckedContinuation { caller in
            loop.execute { [self] in caller.resume(returning: look(peers)) }
        }
    }

    /// The peer's process is gone, as far as can be told.
    package func lost(_ peer: NodeID) {
        loop.execute { [self] in
            for stream in uploads.keys { change(stream) { $0.failed(on: peer, .unreachable) } }
            for (key, reception) in receptions where key.sender == peer { reception.abort() }
            fail(requestsTo: peer)
        }
    }

    /// - Throws: `.noSpace` where a body would take what is kept for the metadata.
    func checkSpace() async throws(EngineError) { try await reserve.checkBody(on: threads) }

    /// Checks the free space and creates the file, in one job on the pool.
    func makeWriter(for id: BodyID) async throws(EngineError) -> ObjectDataWriter {
        let outcome = await store.threads.runBlocking { [reserve, store] () -> Result<ObjectDataWriter, EngineError> in
            do throws(EngineError) { try reserve.checkBody() } catch { return .failure(error) }
            do throws(ObjectDataStoreError) { return .success(try store.makeWriterBlocking(for: id)) } catch {
                return .failure(EngineError(error))
            }
        }
        guard let outcome else { throw EngineError(.unavailable, "the node is stopping") }
        return try outcome.get()
    }

    func nextNumber() -> UInt64 {
        lastNumber += 1
        return lastNumber
    }

    private func tick() {
        flush()
        let now = BootClock.now
        for stream in uploads.keys { change(stream) { $0.tick(after: settings.tickMilliseconds, at: now) } }
        if isCutOff { for stream in uploads.keys { change(stream) { $0.endWait() } } }
        for (number, request) in requests where request.deadline <= now {
            requests[number] = nil
            silentPeers.insert(request.peer)
            request.caller.fail(.unreachable)
        }
        served.removeIdle(at: now)
        for (learner, end) in laggards where end <= now { laggards[learner] = nil }
        guard now.milliseconds(since: saidStreamsAt) >= settings.streamsMilliseconds else { return }
        saidStreamsAt = now
        sayStreams()
        for (key, reception) in receptions
        where reception.isGivenUp(after: settings.receptionMilliseconds, at: now) {
            logger.info("discarding a body whose sender is gone", metadata: ["node": "\(key.sender.rawValue)"])
            reception.abort()
        }
    }

    // MARK: The wire

    /// - Returns: false if it is lost for certain.
    @discardableResult
    func send(_ message: BodyMessage, to peer: NodeID) -> Bool {
        loop.preconditionInEventLoop()
        guard !isClosed else { return false }
        let (head, rest) = message.encoded()
        return transport.send(head, rest, to: peer.rawValue, lane: .body)
    }

    func flush() { transport.flush() }

    /// Flushes after the work that is already queued on the loop, so that its frames share a write.
    func flushSoon() {
        guard !isFlushQueued, !isClosed else { return }
        isFlushQueued = true
        loop.execute { [self] in
            isFlushQueued = false
            flush()
        }
    }

    func isConnected(to peer: NodeID) -> Bool { transport.isConnected(to: peer.rawValue, lane: .body) }

    /// A frame of the lane. - Returns: false if no peer says such a thing.
    package func received(_ body: ByteBuffer, from peer: PeerIdentity) -> Bool {
        guard !isClosed else { return true }
        let message: BodyMessage
        do throws(DecodingFault) { message = try BodyMessage(decoding: body) } catch {
            logger.debug(
                "a peer's message about bodies cannot be read", metadata: ["peer": "\(peer.node)", "error": "\(error)"])
            return false
        }
        let sender = NodeID(peer.node)
        silentPeers.remove(sender)
        if !peers.isNear(sender) { importedByteCount.add(UInt64(body.readableBytes), ordering: .relaxed) }
        switch message {
        case .open(let stream, let id):
            open(BodyReceptionKey(sender: sender, incarnation: peer.incarnation, stream: stream), id)
        case .data(let stream, let offset, let bytes):
            reception(sender, peer.incarnation, stream)?.take(bytes, at: offset)
        case .finish(let stream, let length, let tableChecksum):
            reception(sender, peer.incarnation, stream)?.finish(length: length, tableChecksum: tableChecksum)
        case .abort(let stream): reception(sender, peer.incarnation, stream)?.abort()
        case .streams(let streams): confirm(streams, of: sender, peer.incarnation)
        case .discard(let ids): ledger.discarded(ids)
        case .accepted(let stream, let byteCount):
            change(stream) { $0.accepted(byteCount, by: sender, at: BootClock.now) }
        case .durable(let stream): change(stream) { $0.durable(on: sender) }
        case .failed(let stream, let failure): change(stream) { $0.failed(on: sender, failure) }
        case .read(let request, let id, let offset, let byteCount):
            serve(request, id, offset, byteCount, to: sender)
        case .bytes(let answer): answered(answer, by: sender)
        case .readFailed(let request, let failure): failed(request, by: sender, failure)
        case .holds(let request, let restore, let ids): serve(request, .restore(restore), ids, to: sender)
        case .keeps(let request, let index, let ids): serve(request, .applied(index), ids, to: sender)
        case .held(let request, let answers): answered(request, by: sender, answers)
        case .askRoom(let request): serveRoom(request, to: sender)
        case .room(let request, let room): answered(request, by: sender, room)
        }
        return true
    }

    private func reception(_ sender: NodeID, _ incarnation: UInt64, _ stream: BodyMessage.Stream) -> BodyReception? {
        receptions[BodyReceptionKey(sender: sender, incarnation: incarnation, stream: stream)]
    }

    /// So that a peer's reception ends though the word of it was lost.
    private func sayStreams() {
        guard !uploads.isEmpty else { return }
        for peer in configuration.members where peer != node {
            let streams = uploads.filter { $0.value.upload.receivers.contains(peer) }.map(\.key)
            if !streams.isEmpty { send(.streams(streams), to: peer) }
        }
        flush()
    }
}

/// Times and bounds of an exchange.
package struct BodyExchangeSettings: Sendable {
    package var upload = BodyUploadSettings()
    package var tickMilliseconds: UInt64 = 50
    /// Between two messages that name the streams that go on.
    package var streamsMilliseconds: UInt64 = 5_000
    /// A reception that its sender has not named for so long is given up.
    package var receptionMilliseconds: UInt64 = 30_000
    /// For so long a learner of another site fetches its bodies itself after it has fallen behind an upload.
    package var laggardMilliseconds: UInt64 = 10_000
    /// Receptions of one peer at a time.
    package var receptionCountMax = 1_024
    /// Reads of peers that are served at a time.
    package var servedCountMax = 64
    /// For a peer to answer a read.
    package var readMilliseconds: UInt64 = 5_000

    package init() {}
}
