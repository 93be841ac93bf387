import BodyReplication
import Engines
import Logging
package import MetadataState
package import NIOCore
import NIOPosix
import PeerTransport
import Raft
import RaftStorage
package import ReplicaCore
import Synchronization

/// A node of a cluster in the world: performs what its `Replica` decides, and tells it what happens.
///
/// ```
///            callers (any thread)            log's thread     applier's thread    disk threads
///                 │ inbox (one wake-up for all that waits)  │        │                │
///                 ▼                                         ▼        ▼                ▼
///   event loop: Replica ──effects──► transport · LogWriter · Applier · snapshots · callers' continuations
///                 ▲
///                 └── frames of peers, ticks of the clock
/// ```
///
/// `@unchecked Sendable`: the properties below the mark are touched on `loop` only, each entry point checks that or goes there by the
/// inbox; the others are constants of Sendable types.
package final class RaftNode: NIOScheduledCallbackHandler, @unchecked Sendable {
    /// What is waiting for the loop. Large cases are indirect, so that a request takes little room.
    enum Input: Sendable {
        case propose(
            SessionOperation.Kind, [UInt8], WriteLevel, mayHaveLargeOutcome: Bool, checkedAt: LogIndex?,
            timeoutMilliseconds: UInt64,
            @Sendable (ProposalOutcome) -> Void)
        case read(ReadOptions, timeoutMilliseconds: UInt64, @Sendable (ReadOutcome) -> Void)
        indirect case command(OperatorCommand, @Sendable (CommandOutcome) -> Void)
        indirect case ask(OperatorCommand, timeoutMilliseconds: UInt64, @Sendable (CommandOutcome) -> Void)
        indirect case event(ReplicaEvent)
        case log(LogWriter.Event)
        indirect case applier(Applier.Event)
        case joined(Result<ClusterID, NodeIdentityError>)
        /// From the loop of the snapshot lane.
        indirect case chunk(PeerEnvelope)
        indirect case leaseMessage(PeerMessage, to: NodeID)
    }

    private struct Inbox {
        enum WakeUp {
            case none
            /// Some caller's event loop will wake the node's when its turn ends.
            case promised
            case given
        }

        var inputs: [Input] = []
        var wakeUp = WakeUp.none
        /// The loop takes nothing more.
        var isClosed = false
    }

    private enum Posting {
        case first, another, late
    }

    package let configuration: RaftNodeConfiguration
    package let identity: NodeIdentity
    package let loop: any EventLoop
    let logger: Logger
    let applier: Applier
    /// What readers see.
    let publication: EnginePublication
    let storage: StateStorage
    let identityFile: NodeIdentityFile
    let writer: LogWriter
    /// Reads old entries of the log; everything of snapshots is done by the other one.
    let fetchThread: NIOThreadPool
    let snapshotThread: NIOThreadPool
    let storeChecks = StoreChecks()
    let leaseCalls = Mutex(LeaseCalls())
    let hasKey = Mutex<(@Sendable (String) async -> Bool?)?>(nil)
    let ownReport = Mutex<(@Sendable () async -> [UInt8])?>(nil)
    let ownTrace = Mutex<(@Sendable ([UInt8]) -> [UInt8])?>(nil)
    let keySamples = Mutex<[UInt8]?>(nil)
    let metrics: ReplicationMetrics
    let bodies: BodyExchange
    let promotion: PromotionState
    /// When each unrelated cluster was last met.
    let encounters = Mutex<[ClusterID: ClockReading]>([:])
    let group: MultiThreadedEventLoopGroup
    private let inbox = Mutex(Inbox())
    let removal = Atomic<Bool>(false)
    private let version = Atomic<UInt32>(0)
    let leadership = Atomic<Bool>(false)
    /// `backlog.since`, for any thread.
    let applyingSince = Atomic<UInt64>(.max)
    /// Called on the loop after this node has become the leader.
    let onElection = Mutex<(@Sendable () -> Void)?>(nil)
    let publishedTopology: Mutex<Topology>

    /// As of the last entry that is applied here.
    package var topology: Topology { publishedTopology.withLock { $0 } }

    /// The rules by which the cluster works, as far as is known here: later it may be newer ones.
    package var clusterVersion: ClusterVersion { ClusterVersion(version.load(ordering: .relaxed)) }

    /// It was removed from the cluster: what it still holds grows old, and must not be shown to clients.
    package var isRemoved: Bool { removal.load(ordering: .relaxed) }

    /// As far as this node knows: another one may lead already.
    package var isLeader: Bool { leadership.load(ordering: .relaxed) }

    // MARK: Touched on the loop only
    var replica: Replica
    let transport: PeerTransport
    private(set) lazy var bulkLanes = makeBulkLanes()
    var log: LogPipeline
    var meter = TimingMeter()
    var measuredAt = ContinuousClock.now
    var tickDueAt = ContinuousClock.now
    var stopReason: StopReason?
    /// Peers that have turned this node away as one that was removed, since it had a leader.
    var removers: Set<UInt64> = []
    var deferred = DeferredMessages()
    private var proposals = Callers<ProposalOutcome>()
    private var reads = Callers<ReadOutcome>()
    private var commands = Callers<CommandOutcome>()
    var timer: NIOScheduledCallback?
    /// Entries to be applied at the end of this turn.
    private var committed: [Entry] = []
    @safe @exclusivity(unchecked) private var backlog = ApplyBacklog()
    @safe @exclusivity(unchecked) private var isActing = false
    @safe @exclusivity(unchecked) private var willAct = false
    private var notes = NoteGate()
    var hasStarted = false

    init(_ opened: OpenedNode, group: MultiThreadedEventLoopGroup) {
        configuration = opened.configuration
        identity = opened.identity
        logger = opened.configuration.logger
        applier = opened.applier
        publication = opened.publication
        storage = opened.storage
        identityFile = opened.identityFile
        writer = opened.writer
        metrics = opened.metrics
        promotion = opened.promotion
        replica = opened.replica
        publishedTopology = Mutex(opened.replica.local.topology)
        log = LogPipeline(applied: opened.replica.local.applied)
        self.group = group
        loop = group.next()
        fetchThread = NIOThreadPool(numberOfThreads: 1)
        snapshotThread = NIOThreadPool(numberOfThreads: 1)
        transport = PeerTransport(
            identity: PeerIdentity(
                cluster: opened.replica.local.cluster?.rawValue, node: opened.identity.node.rawValue,
                incarnation: opened.identity.incarnation.rawValue),
            eventLoop: loop, bulkLoop: group.next(), batchLoops: group, settings: opened.configuration.transport,
            tls: opened.configuration.tls,
            logger: opened.configuration.logger)
        guard let bulk = transport.bulk else { preconditionFailure("bodies have a loop of their own") }
        bodies = BodyExchange(
            bulk, batchLane: transport.batchLane, node: opened.identity.node, store: opened.bodies.store,
            ledger: opened.bodies.ledger,
            hold: opened.bodies.hold, reserve: opened.bodies.reserve, threads: opened.bodies.threads,
            settings: opened.bodies.settings, logger: opened.configuration.logger)
        if let cluster = opened.replica.local.cluster { publication.join(cluster: cluster.rawValue) }
        publication.setClusterEpoch(RaftNode.epochForClients(of: opened.replica.local))
        fetchThread.start()
        snapshotThread.start()
        removeReplacedStores()
    }

    // MARK: From any thread

    /// Tells what became of the write, once, at the latest when its time is over. The caller is told on the node's loop: it must go on
    /// elsewhere.
    ///
    /// - Parameter operation: as in `SessionOperation`.
    package func propose(
        _ operation: [UInt8], kind: SessionOperation.Kind = .metadata, level: WriteLevel, mayHaveLargeOutcome: Bool = false,
        checkedAt: UInt64? = nil, timeoutMilliseconds: UInt64, caller: @escaping @Sendable (ProposalOutcome) -> Void
    ) {
        postRequest(
            .propose(
                kind, operation, level, mayHaveLargeOutcome: mayHaveLargeOutcome, checkedAt: checkedAt.map { LogIndex($0) },
                timeoutMilliseconds: timeoutMilliseconds, caller))
    }

    /// Calls `completion` once, on a thread that must not be kept: when the published view is what the read asks for.
    package func awaitRead(
        _ options: ReadOptions, timeoutMilliseconds: UInt64, completion: @escaping @Sendable (ReadOutcome) -> Void
    ) {
        postRequest(.read(options, timeoutMilliseconds: timeoutMilliseconds, completion))
    }

    /// Carries the command out on this node, or refuses it if it is for the leader and that is another one.
    package func perform(_ command: OperatorCommand) async -> CommandOutcome {
        await withCheckedContinuation { caller in post(.command(command) { caller.resume(returning: $0) }) }
    }

    /// Has the leader carry the command out, whichever node that is. Returns at the latest when the time is over; what was begun goes on.
    package func ask(_ command: OperatorCommand, timeoutMilliseconds: UInt64) async -> CommandOutcome {
        await withCheckedContinuation { caller in
            post(.ask(command, timeoutMilliseconds: timeoutMilliseconds) { caller.resume(returning: $0) })
        }
    }

    /// Hands the loop something; all that waits costs it one wake-up.
    func post(_ input: Input) {
        let posting = inbox.withLock { inbox -> Posting in
            if inbox.isClosed { return .late }
            inbox.inputs.append(input)
            defer { inbox.wakeUp = .given }
            return inbox.wakeUp == .given ? .another : .first
        }
        switch posting {
        case .first: loop.execute { [self] in drain() }
        case .another: break
        case .late: Self.refuse(input)
        }
    }

    /// Hands the loop a caller's request. Requests usually arrive in groups, from sockets that were ready together. They are
    /// passed on as one batch at the end of the event loop's turn, and stay together in the log and on the way to the peers.
    private func postRequest(_ input: Input) {
        guard let caller = MultiThreadedEventLoopGroup.currentEventLoop, caller !== loop else { return post(input) }
        let posting = inbox.withLock { inbox -> Posting in
            if inbox.isClosed { return .late }
            inbox.inputs.append(input)
            guard inbox.wakeUp == .none else { return .another }
            inbox.wakeUp = .promised
            return .first
        }
        switch posting {
        case .first: caller.execute { [self] in keepPromise() }
        case .another: break
        case .late: Self.refuse(input)
        }
    }

    private func keepPromise() {
        let isDue = inbox.withLock { inbox in
            guard inbox.wakeUp == .promised else { return false }
            inbox.wakeUp = .given
            return true
        }
        if isDue { loop.execute { [self] in drain() } }
    }

    var isClosed: Bool { inbox.withLock { $0.isClosed } }

    func closeInbox() {
        let late = inbox.withLock { inbox in
            inbox.isClosed = true
            defer { inbox.inputs = [] }
            return inbox.inputs
        }
        for input in late { Self.refuse(input) }
    }

    /// No caller may wait for a node that is closed.
    private static func refuse(_ input: Input) {
        switch input {
        case .propose(_, _, _, _, _, _, let caller): caller(.refused(.stopped(.shutdown)))
        case .read(_, _, let caller): caller(.failed(.stopped(.shutdown)))
        case .command(_, let caller), .ask(_, _, let caller): caller(.refused(.stopped(.shutdown)))
        case .event, .log, .applier, .joined, .chunk, .leaseMessage: break
        }
    }

    // MARK: The loop

    private func drain() {
        let inputs = inbox.withLock { inbox in
            inbox.wakeUp = .none
            defer { inbox.inputs = [] }
            return inbox.inputs
        }
        for input in inputs { take(input) }
        if !willAct { act() }
    }

    /// Acts when all sockets that are ready have been read: what several peers have sent is answered in one go.
    func actSoon() {
        guard !willAct else { return }
        willAct = true
        loop.assumeIsolated().execute { [self] in
            willAct = false
            act()
        }
    }

    private func take(_ input: Input) {
        switch input {
        case .propose(let kind, let operation, let level, let isLarge, let checkedAt, let timeout, let caller):
            let now = BootClock.now
            let token = proposals.add(caller)
            replica.handle(
                .propose(
                    Proposal(
                        token: token, kind: kind, operation: operation, level: level, mayHaveLargeOutcome: isLarge,
                        checkedAt: checkedAt, deadline: now.adding(milliseconds: timeout))),
                at: now)
        case .read(_, _, let caller) where isRemoved: caller(.failed(.stopped(stopReason ?? .removed)))
        case .read(let options, let timeout, let caller):
            let now = BootClock.now
            let token = reads.add(caller)
            replica.handle(
                .read(
                    ReadRequest(
                        token: token, consistency: options.consistency, minimumIndex: LogIndex(options.minimumIndex),
                        deadline: now.adding(milliseconds: timeout))), at: now)
        case .command(let command, let caller):
            let token = commands.add(caller)
            handle(.command(token, command))
        case .ask(let command, let timeout, let caller):
            let now = BootClock.now
            let token = commands.add(caller)
            replica.handle(.ask(token, command, deadline: now.adding(milliseconds: timeout)), at: now)
        case .event(let event): handle(event)
        case .log(let event): take(event)
        case .applier(let event): take(event)
        case .joined(.success(let cluster)): joined(cluster)
        case .joined(.failure(let error)): handle(.logFailed(detail: "the identity cannot be written: \(error)"))
        case .leaseMessage(let message, let peer): write(replica.local.envelope(to: peer, message))
        case .chunk(let envelope):
            bulkLanes.snapshots.taken()
            handle(.received(envelope))
        }
    }

    private func makeBulkLanes() -> BulkLanes {
        guard let bulk = transport.bulk else { preconditionFailure("snapshots have a loop of their own") }
        let snapshots = SnapshotLane(
            bulk, logger: logger, onProgress: { [unowned self] in post(.event(.chunkArriving(from: $0))) },
            onChunk: { [unowned self] in post(.chunk($0)) })
        return BulkLanes(snapshots: snapshots, bodies: bodies)
    }

    func handle(_ event: ReplicaEvent) { replica.handle(event, at: BootClock.now) }

    /// Does what the replica has decided, until nothing is left.
    func act() {
        // What an effect brings about at once is acted upon by the one who performs it.
        guard !isActing else { return }
        isActing = true
        defer { isActing = false }
        repeat {
            while true {
                while let action = log.nextAction() { perform(action) }
                let effects = replica.takeEffects()
                if effects.isEmpty { break }
                for effect in effects { perform(effect) }
            }
            // Peers do not wait for what is applied here.
            transport.flush()
        } while applyCommitted()
        applyingSince.store(backlog.since, ordering: .relaxed)
        if replica.local.version != clusterVersion { publishVersion() }
        // One after the other, so that all callers of an event loop are one wake-up to it.
        for answer in proposals.takeAnswers() { answer.tell() }
        for answer in reads.takeAnswers() { answer.tell() }
        for answer in commands.takeAnswers() { answer.tell() }
        // Only now, because the callers ask how long their batch has waited.
        if backlog.since != .max {
            backlog.applied(upTo: replica.local.applied.rawValue)
            applyingSince.store(backlog.since, ordering: .relaxed)
        }
    }

    /// - Returns: whether entries were applied on this loop, and the replica has been told.
    private func applyCommitted() -> Bool {
        guard let first = committed.first else { return false }
        let entries = committed
        committed = []
        backlog.committed(upTo: entries[entries.count - 1].index.rawValue, at: NIODeadline.now().uptimeNanoseconds)
        guard first.index == replica.local.applied.next, let report = applier.applyAtOnce(entries) else {
            applier.submit(.apply(entries))
            return false
        }
        take(Applier.Event.applied(report))
        return true
    }

    /// Clients of this node wait for what is being committed.
    var isAwaited: Bool { !proposals.isEmpty }

    /// A `RepeatedTask` would make two promises for each tick.
    func scheduleTick() {
        tickDueAt = ContinuousClock.now + .milliseconds(configuration.tickMilliseconds)
        // It fails only when the loop has ended.
        timer = try? loop.scheduleCallback(in: .milliseconds(configuration.tickMilliseconds), handler: self)
    }

    package func handleScheduledCallback(eventLoop: some EventLoop) {
        guard timer != nil else { return }
        tick()
        if timer != nil { scheduleTick() }
    }

    private func tick() {
        measure()
        for envelope in deferred.takeAll() { write(envelope) }
        handle(.tick)
        if replica.isCutOff != publication.isCutOff { publishQuorum() }
        tickLeaseCalls()
        drain()
    }

    // MARK: Outcomes

    private func perform(_ effect: ReplicaEffect) {
        switch effect {
        case .send(let envelope): send(envelope)
        case .log(let work): log.add(work)
        case .fetch(let fetch): self.fetch(fetch)
        case .apply(let entries):
            // From here on the pipeline holds back the installation of a snapshot, which therefore cannot overtake them.
            if let last = entries.last { log.applying(upTo: last.index) }
            if committed.isEmpty { committed = entries } else { committed += entries }
        case .complete(let token, let outcome): proposals.complete(token, outcome)
        case .completeRead(let token, let outcome): reads.complete(token, outcome)
        case .completeCommand(let token, let outcome): commands.complete(token, outcome)
        case .takeSnapshot: takeSnapshot()
        case .checkSnapshot(let id): checkSnapshot(id)
        case .releaseSnapshot(let id): onDisk { $0.release(id) }
        case .sendChunk(let id, let number, let receiver): sendChunk(id, number, to: receiver)
        case .openReception, .storeChunk, .finishReception, .abandonReception: receive(effect)
        case .checkStore(let check): checkStore(check)
        case .storeHealth(let health): take(health)
        case .connect(let contacts): connect(contacts)
        case .softState(let softState):
            metrics.softState(softState)
            redirectLeaseCalls(softState)
            leadership.store(softState.role == .leader, ordering: .relaxed)
            if isLeader { onElection.withLock { $0 }?() }
            logger.notice(
                "role or leader changed",
                metadata: [
                    "role": "\(softState.role)", "term": "\(softState.term.rawValue)",
                    "leader": "\(softState.leader.map { "\($0.rawValue)" } ?? "none")",
                ])
        case .note(let note):
            if notes.isNews(note, at: BootClock.now) { write(note) }
            // A peer that breaks the protocol may begin anew.
            if case .invalidMessage(let sender, _) = note { transport.disconnect(sender.rawValue) }
            if case .bootstrap(.clusterExists) = note { rememberCluster() }
        case .stopped(let reason): stopped(reason)
        }
    }

    @inline(never)
    private func publishVersion() {
        let wasServing = clusterVersion >= .oldestServed
        version.store(replica.local.version.rawValue, ordering: .relaxed)
        // The leader's workers have stood by since its election.
        if isLeader, !wasServing { onElection.withLock { $0 }?() }
    }
}
