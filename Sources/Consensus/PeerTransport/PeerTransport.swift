package import Logging
package import NIOCore
import Synchronization
import Telemetry

/// Connections between nodes: moves opaque frames, whole and in order on each lane, or not at all.
///
/// ```
///   this node                                   peer
///   control  ──► dialled by us ───────────────► accepted
///   log      ──► dialled by us ───────────────► accepted       each connection carries frames one way only
///   snapshot ──► dialled by us ───────────────► accepted
///   body     ──► dialled by us ───────────────► accepted
///   batch ×4 ──► dialled by us ───────────────► accepted
///   accepted ◄────────────────── dialled by it ◄── control, log, snapshot, body, batch ×4
/// ```
///
/// Confined to one event loop, that of its owner's state: everything is called there, calls back there, and all sockets live
/// there, so that a message is acted upon where it arrives. Only the lanes of snapshots and bodies may be given a loop of their
/// own (`bulk`), so that their megabytes never delay a heartbeat: that is a transport like this one, without a port, which
/// follows this one. A connection that is accepted says first of all on which lane it is, and its socket is then moved to that
/// loop. Each stripe of the batch lane has such a transport too.
///
/// ```
///   contacts ──► control ──► log                   eventLoop
///                   │ open or lost, admitted
///                   ├─► snapshot
///                   ├─► body                       bulk.eventLoop
///                   └─► batch                      a loop for each stripe
/// ```
///
/// `start` once, then `close`; it keeps its owner and itself alive in between.
///
/// `@unchecked Sendable`: every entry point checks that it is on `eventLoop`, and the channels, timers and connections that refer
/// to it live on that loop.
package final class PeerTransport: @unchecked Sendable {
    enum Phase {
        case idle, running, closed
    }

    package let eventLoop: any EventLoop
    package let settings: PeerTransportSettings
    /// The transport of the lanes of snapshots and bodies; nil: this one carries all.
    package let bulk: PeerTransport?
    /// Nil if it has no loops for that lane.
    package let batchLane: BatchLane?
    /// The transports of other loops.
    package var followers: [PeerTransport] { (bulk.map { [$0] } ?? []) + (batchLane?.stripes ?? []) }
    /// Which stripe of the batch lane it carries, and the peers to which that is connected.
    let stripe: Int
    let stripePeers = Mutex<Set<UInt64>>([])
    /// What it carries. The first leads: it is dialled first, and a peer that is lost on it is lost.
    let lanes: [PeerLane]
    /// This transport follows another one. It has no port, dials the peers that the other is connected with, and admits
    /// those that the other has admitted. None of its own lanes depends on another of them.
    let isBulk: Bool
    /// The peers whose leading connections are accepted here, for the bulk transport.
    let admitted = AdmittedPeers()
    /// What handshakes say of this node.
    package private(set) var identity: PeerIdentity
    let tls: PeerTransportTLS?
    let logger: Logger

    var phase = Phase.idle
    /// A class reference: calling through it boxes nothing.
    var delegate: (any PeerTransportDelegate)?
    var batchDelegate: (any BatchLaneDelegate)?
    private var admission: ((PeerIdentity) -> PeerRefusal?)?
    /// Answers the question of a `PeerCaller`, with a future of `eventLoop`. Nil: calls are turned away.
    package var answerCall: (([UInt8]) -> EventLoopFuture<[UInt8]>?)?
    /// Gets the sender of a call that was meant for another disk of this node. Only an authenticated caller gets the answer.
    package var answerStrayCall: ((PeerIdentity) -> [UInt8]?)?
    var listener: (any Channel)?
    /// Ascending by node.
    var peers: [Peer] = []
    /// Accepted connections until their channel is closed.
    var accepted: [IncomingConnection] = []
    /// Connections with frames that are not flushed.
    var marked: [OutgoingConnection] = []
    var logGate = LogGate<LogSubject>()
    var counts = PeerTransportStatistics()

    private var timer: RepeatedTask?
    /// Channels that are open, and dials under way.
    private var openCount = 0
    private var closed: EventLoopPromise<Void>?

    /// - Parameters:
    ///   - bulkLoop: where the lanes of snapshots and bodies have their connections; nil: on `eventLoop`, as all.
    ///   - batchLoops: give each stripe of the batch lane its loop. With them, it also offers the version that has this lane.
    ///   - tls: nil: plain TCP.
    package convenience init(
        identity: PeerIdentity, eventLoop: any EventLoop, bulkLoop: (any EventLoop)? = nil,
        batchLoops: (any EventLoopGroup)? = nil,
        settings: PeerTransportSettings = PeerTransportSettings(), tls: PeerTransportTLS? = nil, logger: Logger
    ) {
        var settings = settings
        if batchLoops != nil, settings.versions.upperBound < BatchLane.versionMin {
            settings.versions = settings.versions.lowerBound...BatchLane.versionMin
        }
        let bulk = bulkLoop.map {
            PeerTransport(
                lanes: [.snapshot, .body], isBulk: true, bulk: nil, identity: identity, eventLoop: $0,
                settings: settings, tls: tls, logger: logger)
        }
        // The stripes share a slow link, on which a proxy can keep one of them waiting for long. A lost peer ends them anyway.
        var patient = settings
        patient.stallMilliseconds *= 6
        let batchLane = batchLoops.map { loops in
            BatchLane(
                (0..<PeerOpening.stripeCount).map { stripe in
                    PeerTransport(
                        lanes: [.batch], stripe: stripe, isBulk: true, bulk: nil, identity: identity, eventLoop: loops.next(),
                        settings: patient, tls: tls, logger: logger)
                })
        }
        self.init(
            lanes: bulk == nil ? [.control, .log, .snapshot, .body] : [.control, .log], isBulk: false, bulk: bulk,
            batchLane: batchLane, identity: identity,
            eventLoop: eventLoop, settings: settings, tls: tls, logger: logger)
    }

    private init(
        lanes: [PeerLane], stripe: Int = 0, isBulk: Bool, bulk: PeerTransport?, batchLane: BatchLane? = nil,
        identity: PeerIdentity, eventLoop: any EventLoop,
        settings: PeerTransportSettings, tls: PeerTransportTLS?, logger: Logger
    ) {
        self.lanes = lanes
        self.isBulk = isBulk
        self.bulk = bulk
        self.batchLane = batchLane
        self.stripe = stripe
        self.identity = identity
        self.eventLoop = eventLoop
        self.settings = settings
        self.tls = tls
        self.logger = logger
    }

    // MARK: Start and end

    /// Binds and begins to accept; contacts are dialled from now on.
    ///
    /// - Parameters:
    ///   - port: 0 asks the system for a free one.
    ///   - bulkDelegate: of the lanes of snapshots and bodies, called on their loop, where they have one of their own.
    ///   - admission: why a node that has found this one may not connect, or nil if it may; what the handshake alone can tell
    ///     (cluster, incarnation of this node, version) has been looked at before. Without it `refusalByContacts` decides.
    /// - Returns: the address bound. Fails with `PeerTransportError`.
    package func start(
        host: String, port: Int, delegate: any PeerTransportDelegate,
        bulkDelegate: (any PeerTransportDelegate & Sendable)? = nil, batchDelegate: (any BatchLaneDelegate)? = nil,
        admission: ((PeerIdentity) -> PeerRefusal?)? = nil
    ) -> EventLoopFuture<SocketAddress> {
        precondition((bulk == nil) == (bulkDelegate == nil), "who owns the lanes of the bulk loop")
        for follower in followers {
            follower.eventLoop.execute { [admitted, bulk] in
                follower.batchDelegate = batchDelegate
                let owner: (any PeerTransportDelegate)? = bulkDelegate
                follower.begin(follower === bulk ? owner : nil) { admitted.contains($0) ? nil : .unknownNode }
            }
        }
        begin(delegate, admission)
        return listen(host: host, port: port)
    }

    /// Begins without a port: connections come by `accept`.
    package func begin(_ delegate: (any PeerTransportDelegate)?, _ admission: ((PeerIdentity) -> PeerRefusal?)?) {
        eventLoop.preconditionInEventLoop()
        precondition(phase == .idle, "a transport starts once")
        phase = .running
        self.delegate = delegate
        self.admission = admission
        // On a slow link, a stripe's socket can take nothing for seconds. Its owner hears from the peer whether bytes still arrive.
        if lanes != [.batch] {
            let interval = TimeAmount.milliseconds(settings.reportMilliseconds)
            timer = eventLoop.scheduleRepeatedTask(initialDelay: interval, delay: interval) { [self] _ in tick() }
        }
        for peer in peers { dialFirst(peer) }
    }

    /// Ends all connections; the owner hears nothing more. Completes when the last socket is closed.
    package func close() -> EventLoopFuture<Void> {
        eventLoop.preconditionInEventLoop()
        let promise = closed ?? eventLoop.makePromise(of: Void.self)
        closed = promise
        if phase != .closed {
            phase = .closed
            delegate = nil
            batchDelegate = nil
            admission = nil
            answerCall = nil
            answerStrayCall = nil
            timer?.cancel()
            timer = nil
            listener?.close(promise: nil)
            for peer in peers { abandon(peer) }
            for connection in accepted { connection.close() }
            marked = []
            entered(count: 0)
        }
        guard !followers.isEmpty else { return promise.futureResult }
        return promise.futureResult.flatMap { [self] in
            .andAllSucceed(followers.map { follower in follower.eventLoop.flatSubmit { follower.close() } }, on: eventLoop)
        }
    }

    /// One more channel or dial that `close` waits for, or one less.
    func entered(count: Int) {
        openCount += count
        if openCount == 0, phase == .closed { closed?.succeed() }
    }

    /// Counts the channel until it is closed.
    func track(_ channel: any Channel) {
        entered(count: 1)
        channel.closeFuture.assumeIsolated().whenComplete { [self] _ in entered(count: -1) }
    }

    // MARK: Contacts

    /// Dials new peers, closes the connections with those that are gone, and dials again where the address or the incarnation is
    /// a different one. Accepted connections of nodes that would not be admitted any more are closed too. This node itself is
    /// left out.
    package func setContacts(_ contacts: [PeerContact]) {
        eventLoop.preconditionInEventLoop()
        guard phase != .closed else { return }
        var kept: [Peer] = []
        var changed: [Peer] = []
        var moved: [Peer] = []
        for contact in contacts.sorted(by: { $0.node < $1.node })
        where contact.node != identity.node && contact.node != kept.last?.node {
            let known = peer(contact.node)
            let peer = known ?? Peer(contact, leadingLane: lanes[0], settings: settings)
            kept.append(peer)
            guard known == nil || peer.contact != contact else { continue }
            changed.append(peer)
            let isSame =
                peer.contact.address == contact.address && peer.contact.version == contact.version
                && peer.contact.way == contact.way && peer.contact.laneKey == contact.laneKey
            if known == nil || !isSame || !peer.isOf(contact.incarnation) { moved.append(peer) }
            peer.contact = contact
        }
        for peer in peers where !kept.contains(where: { $0 === peer }) {
            changed.append(peer)
            abandon(peer)
        }
        guard !changed.isEmpty else { return }
        peers = kept
        for peer in changed { logGate.forget(.node(peer.node)) }
        for peer in moved { redial(peer) }
        closeUnwelcome()
        updateBulkContacts()
    }

    /// Tells the followers which peers to dial: those that the leading lane has found, as it has found them.
    func updateBulkContacts() {
        let contacts = peers.map { peer in
            var contact = peer.contact
            if let found = peer.leading {
                (contact.incarnation, contact.version, contact.way) = (found.peer?.incarnation, found.version, found.way)
                contact.laneKey = found.laneKey
            }
            return contact
        }
        for follower in followers { follower.eventLoop.execute { follower.setContacts(contacts) } }
    }

    /// The node belongs to a cluster from now on. Connections with nodes of others end; refused peers are dialled at once.
    package func join(cluster: UInt64) {
        eventLoop.preconditionInEventLoop()
        guard phase != .closed, identity.cluster != cluster else { return }
        identity.cluster = cluster
        for follower in followers { follower.eventLoop.execute { follower.join(cluster: cluster) } }
        for peer in peers {
            logGate.forget(.node(peer.node))
            let isOfAnother = firstLanes.contains { lane in
                peer.routes[lane].openConnection?.peer?.cluster.map { $0 != cluster } ?? false
            }
            if isOfAnother {
                redial(peer)
            } else {
                for lane in firstLanes { dialAtOnce(peer.routes[lane]) }
            }
        }
        closeUnwelcome()
    }

    /// Admits the nodes of the contacts alone, with the incarnation that is known of them.
    package func refusalByContacts(of dialler: PeerIdentity) -> PeerRefusal? {
        guard let peer = peer(dialler.node) else { return .unknownNode }
        if let incarnation = peer.contact.incarnation, incarnation != dialler.incarnation { return .wrongIncarnation }
        return nil
    }

    func refusal(of dialler: PeerIdentity) -> PeerRefusal? {
        if let cluster = identity.cluster, let theirs = dialler.cluster, cluster != theirs { return .wrongCluster }
        // Two nodes were given one id.
        if dialler.node == identity.node { return .wrongIncarnation }
        return admission.map { $0(dialler) } ?? refusalByContacts(of: dialler)
    }

    /// The lanes that are dialled without waiting for another one of this transport.
    var firstLanes: [PeerLane] { isBulk ? lanes : [lanes[0]] }

    /// Whether the other lanes come with this one, and end with it.
    func leads(_ lane: PeerLane) -> Bool { !isBulk && lane == lanes[0] }

    func peer(_ node: UInt64) -> Peer? { peers.first { $0.node == node } }

    // MARK: Frames

    /// Puts a frame into the queue of a connection; `flush` sends it.
    ///
    /// - Parameters:
    ///   - body: at most `frameByteCountMax` of the lane, not empty.
    ///   - rest: the end of the body, where it is in memory of its own; it is not copied.
    /// - Returns: false if the frame was dropped, because there is no connection or too much is waiting; `unreachable` follows
    ///   then.
    @discardableResult
    package func send(_ body: ByteBuffer, _ rest: ByteBuffer? = nil, to node: UInt64, lane: PeerLane) -> Bool {
        eventLoop.preconditionInEventLoop()
        precondition(lanes.contains(lane), "a frame on a lane of another loop")
        guard let peer = peer(node) else {
            counts.framesForStrangers += 1
            return false
        }
        let route = peer.routes[lane]
        let byteCount = body.readableBytes + (rest?.readableBytes ?? 0)
        if byteCount == 0 || byteCount > settings.frameByteCountMax[lane] {
            // The peer would close the connection.
            if logGate.opens(for: "frame of \(lane)", .node(node), quiet: .seconds(60)) {
                logger.error(
                    "a frame for a peer is empty or too long",
                    metadata: ["node": "\(node)", "lane": "\(lane)", "bytes": "\(byteCount)"])
            }
        } else if let connection = route.connection, connection.send(body, rest) {
            return true
        }
        dropped(1, on: route)
        return false
    }

    func dropped(_ frameCount: Int, on route: PeerRoute) {
        guard frameCount > 0 else { return }
        route.traffic.framesDropped += UInt64(frameCount)
        peer(route.node)?.hasDroppedFrames = true
    }

    /// Sends what was put into queues since the last flush.
    package func flush() {
        eventLoop.preconditionInEventLoop()
        while let connection = marked.popLast() { connection.flush() }
    }

    /// In which the peer wants to have frames encoded; nil while it is not connected.
    package func version(of node: UInt64) -> UInt16? { peer(node).flatMap { $0.contact.version ?? $0.leading?.version } }

    package func isConnected(to node: UInt64, lane: PeerLane) -> Bool { peer(node)?.routes[lane].openConnection != nil }

    /// Tells the owner something on a turn of its own.
    func tell(_ event: @escaping (any PeerTransportDelegate) -> Void) {
        eventLoop.assumeIsolated().execute { [self] in
            if let delegate { event(delegate) }
        }
    }

    private func tick() {
        let now = NIODeadline.now()
        for peer in peers {
            if peer.hasDroppedFrames {
                peer.hasDroppedFrames = false
                let node = peer.node
                tell { $0.unreachable(node) }
            }
            for lane in lanes {
                if let connection = peer.routes[lane].openConnection, connection.isStalled(now: now) { stalled(connection) }
            }
        }
    }
}

/// The peers that the leading lane has admitted, for the loop of other lanes.
final class AdmittedPeers: Sendable {
    private let peers = Mutex<[PeerIdentity]>([])

    func set(_ admitted: [PeerIdentity]) { peers.withLock { $0 = admitted } }

    /// The node may have joined its cluster between the one connection and the other.
    func contains(_ peer: PeerIdentity) -> Bool {
        peers.withLock { $0.contains { $0.node == peer.node && $0.incarnation == peer.incarnation } }
    }
}
