package import BodyCore
import BodyIdentity
package import Engines
package import Logging
import MetadataState
import NIOCore
package import NIOPosix
package import ObjectDataStore
package import PeerTransport
package import Raft
import ReplicaCore
import Synchronization

/// Moves bodies between this node and its peers, over the body lane and the batch lane.
///
/// ```
///   writer of a client's body          peer                         reader, repair       peer
///     batch … ───────────────────────► reception ──► store            read ───────────► store
///     ◄── accepted, durable, failed ───┘                              ◄── bytes, readFailed
/// ```
///
/// `@unchecked Sendable`: the properties below the mark are touched on `loop` only, each entry point checks that or goes there; the others
/// are constants of Sendable types.
package final class BodyExchange: @unchecked Sendable {
    let node: NodeID
    let loop: any EventLoop
    let store: ObjectDataStore
    /// Is told of what comes.
    package let ledger: BodyLedger
    let hold: RestoreHold
    let settings: BodyExchangeSettings
    let logger: Logger
    let importedByteCount = Atomic<UInt64>(0)
    let roomGauge = Mutex<(@Sendable () -> NodeRoom?)?>(nil)
    private let lacksQuorum = Atomic<Bool>(false)
    /// The peers from which a part of a batch has come since the last grants.
    let arrivals = Mutex<Set<NodeID>>([])
    private let publishedFigures = Mutex(BodyTransferFigures())
    /// Of streams and requests. Begins anywhere: what is on its way belongs to no later start of the process.
    private let lastNumber = Atomic(UInt64.random(in: 0...UInt64.max >> 1))
    let reserve: SpaceReserve
    /// For what may block.
    let threads: NIOThreadPool
    let transport: PeerTransport
    let batchLane: BatchLane?

    static let stopping = EngineError(.unavailable, "the node is stopping")

    // MARK: Touched on the loop only
    /// Who is to hold what is written from now on; without voters there is no cluster yet.
    private(set) var peers: BodyPeers
    var configuration: Configuration { peers.configuration }
    /// Learners of other sites that fell behind an upload, and until when they are sent none. What they miss crosses the link twice.
    var laggards: [NodeID: ClockReading] = [:]
    var sender: BodySender
    var uploads: [BodyStream: OutgoingBody] = [:]
    var receiver: BodyReceiver
    var writers: [BodyReceiver.Key: ObjectDataWriter] = [:]
    var requests: [UInt64: PendingRequest] = [:]
    var served = ServedBodies()
    /// Nil until the files are protected by it (`follow`).
    var publication: EnginePublication?
    /// Peers that have left a read without an answer and said nothing since: the others are asked first.
    var silentPeers: Set<NodeID> = []
    private var isFlushQueued = false
    private var timer: RepeatedTask?
    private var saidStreamsAt = ClockReading.zero
    private(set) var isClosed = false

    /// - Parameter transport: of the lane of bodies; its loop is the exchange's.
    package init(
        _ transport: PeerTransport, batchLane: BatchLane?, node: NodeID, store: ObjectDataStore, ledger: BodyLedger,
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
        sender = BodySender(settings.upload)
        receiver = BodyReceiver(settings.reception)
        self.batchLane = batchLane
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
        let unfinished = try? await loop.submit { [self] () -> [ObjectDataWriter] in
            flush()
            isClosed = true
            timer?.cancel()
            timer = nil
            for upload in uploads.values { upload.writer?.resume(returning: .failure(Self.stopping)) }
            (uploads, sender) = ([:], BodySender(settings.upload))
            for request in requests.values { request.caller.fail(.unreachable) }
            requests = [:]
            served.removeAll()
            return Array(writers.values)
        }.get()
        // They report to the loop, so they have to end before it does.
        for writer in unfinished ?? [] { await writer.abort() }
    }

    /// At most a second old.
    package var figures: BodyTransferFigures { publishedFigures.withLock { $0 } }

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
            withSender { $0.lost(peer, at: $1) }
            for key in receiver.forsaken(by: peer, at: BootClock.now) { carryOut(receiver.abort(key), key) }
            fail(requestsTo: peer)
        }
    }

    /// - Throws: `.noSpace` where a body would take what is kept for the metadata.
    func checkSpace() async throws(EngineError) { try await reserve.checkBody(on: threads) }

    func nextNumber() -> UInt64 { lastNumber.add(1, ordering: .relaxed).newValue }

    private func tick() {
        flush()
        let now = BootClock.now
        withSender { [settings, isCutOff] sender, now in
            sender.tick(after: settings.tickMilliseconds, at: now)
            if isCutOff { for stream in sender.uploads.keys { sender.change(stream, at: now) { $0.endWait() } } }
        }
        for (number, request) in requests where request.deadline <= now {
            requests[number] = nil
            silentPeers.insert(request.peer)
            request.caller.fail(.unreachable)
        }
        served.removeIdle(at: now)
        for (learner, end) in laggards where end <= now { laggards[learner] = nil }
        guard now.milliseconds(since: saidStreamsAt) >= settings.streamsMilliseconds else { return }
        saidStreamsAt = now
        remindPeers()
        tendReceptions(at: now)
        flush()
        let figures = BodyTransferFigures(
            waitingUploadCount: sender.waitingCount, outstandingByteCount: sender.outstandingByteCount,
            heldByteCount: receiver.heldByteCount)
        publishedFigures.withLock { $0 = figures }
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
}

/// How much waits for the peers, and for this node's disk.
package struct BodyTransferFigures: Sendable {
    package var waitingUploadCount = 0
    package var outstandingByteCount: UInt64 = 0
    package var heldByteCount: UInt64 = 0
}

/// Times and bounds of an exchange.
package struct BodyExchangeSettings: Sendable {
    package var upload = BodyUploadSettings()
    package var reception = BodyReceiverSettings()
    package var tickMilliseconds: UInt64 = 50
    /// Between two messages that name the streams that go on, and between two grants of credit.
    package var streamsMilliseconds: UInt64 = 1_000
    /// For so long a learner of another site fetches its bodies itself after it has fallen behind an upload.
    package var laggardMilliseconds: UInt64 = 10_000
    /// Reads of peers that are served at a time.
    package var servedCountMax = 64
    /// For a peer to answer a read.
    package var readMilliseconds: UInt64 = 5_000

    package init() {}
}
