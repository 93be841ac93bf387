import Addresses
import Logging
import NIOCore
import NIOSSL
import Telemetry

/// The connections that this node sends on. The leading lane comes first; the others follow when it is open, and end with it.
extension PeerTransport {
    func dial(_ route: PeerRoute) {
        guard phase == .running, let peer = peer(route.node), !isBulk || peer.contact.version != nil,
            route.lane != .batch || peer.contact.version ?? 0 >= BatchLane.versionMin
        else {
            route.state = .idle
            return
        }
        guard let address = try? NetworkAddress(ofPeer: peer.contact.address) else {
            if logGate.opens(for: "address", .node(peer.node), quiet: nil) {
                logger.error(
                    "a peer's address is not a valid host and port",
                    metadata: ["node": "\(peer.node)", "address": "\(peer.contact.address)"])
            }
            route.delay.raise()
            return retry(route)
        }
        // The other lanes go to the peer that the leading one has found, and in its way.
        let connection = OutgoingConnection(
            route: route, incarnation: peer.contact.incarnation ?? peer.leading?.peer?.incarnation,
            version: peer.contact.version ?? peer.leading?.version,
            way: isBulk ? peer.contact.way : peer.leading?.way ?? route.way,
            laneKey: isBulk ? peer.contact.laneKey : peer.leading?.laneKey, transport: self)
        route.state = .active(connection)
        entered(count: 1)
        settings.connect(to: address, on: eventLoop).assumeIsolated().whenComplete { [self] result in
            if case .success(let channel) = result { track(channel) }
            entered(count: -1)
            do {
                try begin(connection, on: result.get(), at: address)
            } catch {
                failed(connection, error)
            }
        }
    }

    private func begin(_ connection: OutgoingConnection, on channel: any Channel, at address: NetworkAddress) throws {
        // It was given up in the meantime.
        guard !connection.isClosed else { return channel.close(promise: nil) }
        do {
            channel.write(PeerOpening.encoded(connection.route.lane, stripe: stripe), promise: nil)
            if connection.laneKey != nil { channel.write(ByteBuffer(integer: LaneKey.marker), promise: nil) }
            let handler =
                try connection.laneKey.map { try LaneKey($0).clientHandler() }
                ?? tls?.clientHandler(host: address.host, way: connection.way)
            if let handler {
                try channel.pipeline.syncOperations.addHandler(handler)
                if connection.route.lane == .batch {
                    connection.belowTLS = try channel.pipeline.syncOperations.context(handler: handler)
                }
            }
            try channel.pipeline.syncOperations.addHandler(connection)
        } catch {
            channel.close(promise: nil)
            throw error
        }
    }

    /// Dials again after a while.
    private func retry(_ route: PeerRoute) {
        guard phase == .running else {
            route.state = .idle
            return
        }
        route.state = .waiting(
            eventLoop.assumeIsolated().scheduleTask(in: route.delay.take()) { [self] in dial(route) })
    }

    /// Begins anew, and at once.
    func redial(_ peer: Peer) {
        abandon(peer)
        for lane in lanes { peer.routes[lane].delay.reset() }
        dialFirst(peer)
    }

    func dialFirst(_ peer: Peer) {
        for lane in firstLanes { dial(peer.routes[lane]) }
    }

    /// There is no need to wait with the next dial, if that is what the route does.
    func dialAtOnce(_ route: PeerRoute) {
        guard case .waiting = route.state else { return }
        route.abandon()
        route.delay.reset()
        dial(route)
    }

    func abandon(_ peer: Peer) {
        for lane in lanes { peer.routes[lane].abandon() }
        updateBulkContacts()
    }

    // MARK: What becomes of a connection

    /// Why the sender of a welcome is not the peer that was dialled.
    func refusal(ofAnswer acceptor: PeerIdentity, expected: (node: UInt64, incarnation: UInt64?)) -> PeerRefusal? {
        if let cluster = identity.cluster, let theirs = acceptor.cluster, cluster != theirs { return .wrongCluster }
        if acceptor.node != expected.node { return .notThisNode }
        if let incarnation = expected.incarnation, incarnation != acceptor.incarnation { return .notThisIncarnation }
        return nil
    }

    func opened(_ connection: OutgoingConnection, _ identity: PeerIdentity, _ version: UInt16) {
        let route = connection.route
        guard let peer = peer(route.node) else { return connection.close() }
        route.delay.reset()
        route.way = 0
        route.traffic.connections += 1
        guard firstLanes.contains(route.lane) else { return }
        peer.isLost = false
        peer.trouble = nil
        logGate.forget(.node(peer.node))
        updateBulkContacts()
        guard !isBulk else { return }
        logger.info("connected to a peer", metadata: ["node": "\(peer.node)", "version": "\(version)"])
        tell { $0.connected(identity, version: version) }
        for lane in lanes.dropFirst() {
            peer.routes[lane].abandon()
            peer.routes[lane].delay.reset()
            dial(peer.routes[lane])
        }
    }

    /// The channel of the connection is closed, by the other end or by an error.
    func ended(_ connection: OutgoingConnection) {
        guard connection.isOpen else { return failed(connection, PeerDialFault.closedInHandshake) }
        if leads(connection.route.lane), let peer = peer(connection.route.node) { lost(peer) }
        dropped(connection)
    }

    /// It came to no handshake.
    func failed(_ connection: OutgoingConnection, _ reason: any Error) {
        guard !connection.isClosed else { return }
        counts.dialsFailed += 1
        logTrouble(connection, reason)
        turn(connection)
        dropped(connection)
    }

    /// The peer may speak in another way: the next dial tries that.
    private func turn(_ connection: OutgoingConnection) {
        guard let tls, leads(connection.route.lane) else { return }
        connection.route.way = (connection.way + 1) % tls.wayCount
    }

    func logTrouble(_ connection: OutgoingConnection, _ reason: any Error) {
        let node = connection.route.node
        let trouble = DialTrouble(reason)
        remember(trouble.text, of: connection)
        // The lane that leads tries one way after the other: only the last says more than that the peer speaks in another one.
        guard !leads(connection.route.lane) || connection.way + 1 >= tls?.wayCount ?? 1,
            logGate.opens(for: "no connection: \(trouble.kind)", .node(node), quiet: nil)
        else {
            return
        }
        logger.warning(
            "cannot connect to a peer; retrying",
            metadata: [
                "node": "\(node)", "address": "\(peer(node)?.contact.address ?? "none")",
                "error": "\(trouble.text)",
            ])
    }

    func stalled(_ connection: OutgoingConnection) {
        counts.stalls += 1
        let route = connection.route
        logger.warning("a peer has stopped accepting data", metadata: ["node": "\(route.node)", "lane": "\(route.lane)"])
        if leads(route.lane), let peer = peer(route.node) { lost(peer) }
        dropped(connection)
    }

    /// What came is no answer.
    func broke(_ connection: OutgoingConnection, _ fault: PeerWireFault, address: SocketAddress?) {
        logMalformed(fault, address)
        turn(connection)
        if connection.route.way == connection.way { connection.route.delay.raise() }
        dropped(connection)
    }

    func refused(_ connection: OutgoingConnection, by node: UInt64, _ reason: PeerRefusal) {
        counts.refusals += 1
        remember(reason.explanation, of: connection)
        if logGate.opens(for: "refused: \(reason)", .node(node), quiet: nil) {
            logger.warning(
                "a peer rejected this node",
                metadata: [
                    "node": "\(node)", "address": "\(peer(node)?.contact.address ?? "none")", "reason": "\(reason)",
                ])
        }
        tell { $0.refused(by: node, reason: reason) }
        connection.route.delay.raise()
        dropped(connection)
    }

    func refused(_ connection: OutgoingConnection, _ acceptor: PeerIdentity, _ reason: PeerRefusal) {
        remember("a different node or disk responds at that address (\(reason))", of: connection)
        logRefusal(of: acceptor, reason, at: connection.route.node)
        connection.route.delay.raise()
        dropped(connection)
    }

    func lost(_ peer: Peer) {
        guard !peer.isLost else { return }
        peer.isLost = true
        let node = peer.node
        logger.info("lost the connection to a peer", metadata: ["node": "\(node)"])
        tell { $0.connectionLost(node) }
    }

    /// The connection is over; the route is tried again.
    private func dropped(_ connection: OutgoingConnection) {
        connection.close()
        let route = connection.route
        guard route.connection === connection else { return }
        guard let peer = peer(route.node) else { return route.abandon() }
        if leads(route.lane) {
            abandon(peer)
            retry(route)
        } else if isBulk || peer.leading != nil {
            retry(route)
        } else {
            route.abandon()
        }
    }
}

extension PeerRefusal {
    /// For the status of the node that was refused.
    fileprivate var explanation: String {
        switch self {
        case .wrongIncarnation: "the peer has another disk on record for this node id. If that disk is lost, replace this node"
        case .notThisIncarnation: "the node at that address does not have the member's disk"
        case .wrongCluster, .notThisNode, .noCommonVersion, .unknownNode, .removed, .other:
            "the peer rejected this node (\(self))"
        }
    }
}
