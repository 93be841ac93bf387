import MetadataState
package import Raft

/// How this node speaks to the others, what it says of itself, and what it knows of them.
extension LocalNode {
    mutating func send(_ message: PeerMessage, to peer: NodeID) {
        effects.append(.send(envelope(to: peer, message)))
    }

    /// A message as this node addresses it.
    package func envelope(to peer: NodeID, _ message: PeerMessage) -> PeerEnvelope {
        let incarnation = members.member(peer)?.identity.incarnation ?? peers[peer]?.incarnation
        return PeerEnvelope(cluster: cluster, from: identity, to: peer, toIncarnation: incarnation, message: message)
    }

    /// Whether a member has sent it to this very node.
    package func isFromMember(_ envelope: PeerEnvelope) -> Bool {
        isMember && envelope.to == id && refusal(of: envelope) == nil
            && core.configuration.members.hasSorted(envelope.from.node)
    }

    /// Why nothing of a message is looked at: it was said by, or to, a disk that is another one by now.
    func refusal(of envelope: PeerEnvelope) -> MessageRefusal? {
        if let theirs = envelope.cluster, let cluster, theirs != cluster { return .wrongCluster }
        if let to = envelope.toIncarnation, to != identity.incarnation { return .misaddressed }
        if let member = members.member(envelope.from.node), member.identity != envelope.from { return .wrongIncarnation }
        return nil
    }

    mutating func refuse(_ envelope: PeerEnvelope, _ refusal: MessageRefusal) {
        if peers.refuse(envelope.from, at: now) { effects.append(.note(.refusedPeer(envelope.from, refusal))) }
        // Never an answer to a refusal.
        if case .refusal = envelope.message { return }
        // To that very disk, whatever disk the id belongs to.
        let answer = PeerEnvelope(
            cluster: cluster, from: identity, to: envelope.from.node, toIncarnation: envelope.from.incarnation,
            message: .refusal(refusal))
        effects.append(.send(answer))
    }

    /// Gives the message to the core.
    mutating func step(_ message: Message) {
        if case .heartbeatResponse = message.body { peers.answered(message.from, at: now) }
        do throws(MessageError) { try core.step(message) } catch {
            // A heartbeat names no more than what this node has acknowledged.
            if case .heartbeat = message.body, case .beyondLog = error { peers.own.hasLostEntries = true }
            // The follower cannot see this itself. The connection stays, so that it is told.
            if case .appendResponse = message.body, case .beyondLog = error {
                return send(.refusal(.otherHistory), to: message.from)
            }
            effects.append(.note(.invalidMessage(from: message.from, error)))
            if case .contradictsCommitted(let index, _) = error {
                divergence = "entry \(index) of the leader, node \(message.from), differs from the one committed here"
            }
        }
    }

    // MARK: Statuses

    mutating func take(_ status: NodeStatus, from sender: NodeID) {
        peers.took(status, from: sender, commit: core.commit)
        introduceLeader(to: sender, status)
        if members.member(sender) != nil || hasDeparted(sender), !core.configuration.members.hasSorted(sender),
            core.leader != nil
        {
            send(.refusal(.removed), to: sender)
        }
    }

    var status: NodeStatus { NodeStatus(version: settings.version, applied: applied, isEmpty: genesis == nil, bodies: bodies) }

    mutating func connected(_ peer: NodeID) {
        switch phase {
        case .member, .waiting: send(.status(status), to: peer)
        case .bootstrapping(let bootstrap): send(.bootstrap(bootstrap.report), to: peer)
        case .founding, .stopped: break
        }
        reportHealth(to: [peer])
        reportVitals(to: [peer])
        addressAnswered(of: peer)
    }

    /// Tells the others what they cannot see, if it is time.
    mutating func reportNow() {
        let isDue = peers.takeReportDue(every: reportMilliseconds, at: now)
        watchHealth(isReportDue: isDue)
        guard isDue else { return }
        switch phase {
        case .bootstrapping(let bootstrap):
            for other in bootstrap.others { send(.bootstrap(bootstrap.report), to: other) }
        case .member:
            for receiver in statusReceivers { send(.status(status), to: receiver) }
            if let freeByteCount {
                for member in core.configuration.members where member != id { send(.freeSpace(freeByteCount), to: member) }
            }
        case .waiting:
            // A node that was alone adds those of its configuration, once it hears of them.
            for other in configured where other.node != id { send(.status(status), to: other.node) }
        case .founding, .stopped: break
        }
    }

    private var statusReceivers: [NodeID] {
        var receivers = core.configuration.members
        // A node that was added learns who the members are when it has the state; until then it knows its configuration, and
        // its leader.
        if receivers.isEmpty {
            receivers = configured.map(\.node)
            if let leader = core.leader, !receivers.contains(leader) { receivers.append(leader) }
        }
        // What it was told, or its answer, may have been lost.
        if let newcomer, !receivers.contains(newcomer.node) { receivers.append(newcomer.node) }
        return receivers.filter { $0 != id }
    }

    /// A member that waits for no other node has time.
    private var reportMilliseconds: UInt64 {
        let isSettled = isMember && newcomer == nil && core.configuration.members.hasSorted(id)
        return isSettled ? settings.statusMilliseconds : settings.reportMilliseconds
    }

    // MARK: Bodies

    mutating func take(_ report: BodyReport) {
        let isNews = (report.missingCount, report.missingByteCount) != (bodies.missingCount, bodies.missingByteCount)
        bodies = report
        // Not with the next tick: what it says later of its log must not be heard before.
        if isNews || core.configuration.isJoint { peers.reportAtOnce() }
        reportNow()
    }

    /// The state is another one, and may name bodies that this node lacks: no peer may learn of the state before it learns of
    /// that.
    mutating func doubtBodies() {
        guard bodies.index < applied else { return }
        bodies = .unknown
        peers.reportAtOnce()
        reportNow()
    }

    // MARK: Connections

    /// Says with which nodes to keep connections.
    mutating func emitContacts() {
        var contacts = members.filter { core.configuration.members.hasSorted($0.node) && $0.node != id }.map {
            Contact(node: $0.node, incarnation: $0.identity.incarnation, address: dialledAddress(of: $0))
        }
        // A node that was added and has no state yet does not know the members. A node that was alone adds those of its
        // configuration.
        let isGathering = !isMember || members.isEmpty || (genesis?.members.count == 1 && topology.predecessors.isEmpty)
        var others =
            isGathering ? configured.filter { $0.node != id && members.member($0.node) == nil && !hasDeparted($0.node) } : []
        if let newcomer { others.append(newcomer) }
        for other in others where !contacts.contains(where: { $0.node == other.node }) {
            contacts.append(Contact(node: other.node, incarnation: nil, address: other.address))
        }
        if let leader = peers.introduced, members.member(leader.node) == nil, core.leader == nil || core.leader == leader.node {
            contacts.removeAll { $0.node == leader.node }
            contacts.append(Contact(node: leader.node, incarnation: leader.identity.incarnation, address: leader.address))
        } else {
            peers.introduced = nil
        }
        forgetDeparted()
        effects.append(.connect(contacts))
    }

    /// Readers come and go without end, and would use up the room for peers.
    private mutating func forgetDeparted() {
        for node in peers.nodes where hasDeparted(node) {
            peers.forget(node)
            core.roundTripTicks[node] = nil
        }
    }

    /// The cluster assigned the id, and has since removed the node together with its record.
    package func hasDeparted(_ node: NodeID) -> Bool {
        topology.wasAssigned(node) && members.member(node) == nil && node != newcomer?.node && node != peers.introduced?.node
    }

    // MARK: Health

    /// What the node says that it has applied, when it said so last; of this node, what it has.
    package func appliedIndex(of peer: NodeID) -> LogIndex? { peer == id ? applied : peers[peer]?.status?.applied }

    /// On the node's disk, as it said last. Nil: it has not said.
    package func freeByteCount(of peer: NodeID) -> UInt64? { peer == id ? freeByteCount : peers[peer]?.freeByteCount }

    /// What the node lacks of the bodies, as it said last; of this node, as it is. Nil: it has not said.
    package func bodyReport(of peer: NodeID) -> BodyReport? { peer == id ? bodies : peers[peer]?.status?.bodies }

    /// What the node lacks. The leader knows what the log of each one lacks of its own, once that has answered it. Otherwise it is what a
    /// peer had not applied of what was committed here when it told its status, and all since then if it is gone. Nil: it has not said.
    package func entriesBehind(_ peer: NodeID) -> UInt64? {
        if peer == id { return core.commit.rawValue - min(core.commit.rawValue, applied.rawValue) }
        if isLeader, let match = core.progress(of: peer)?.match, match > .zero {
            return core.lastIndex.rawValue - match.rawValue
        }
        guard let known = peers[peer], let status = known.status else { return nil }
        return known.isLost ? core.commit.rawValue - min(core.commit.rawValue, status.applied.rawValue) : known.behind
    }

    /// Whether the node is heard and keeps up, whatever else is wrong with it. This node itself is always heard.
    func contact(with peer: NodeID, at now: ClockReading) -> PeerStatus {
        let behind = lacksOnlyRecentEntries(peer, at: now) ? 0 : entriesBehind(peer) ?? 0
        guard peer != id else {
            return behind > PeerStatus.healthyLagEntryCountMax ? .lagging(behind: behind) : .healthy
        }
        return peers.status(
            of: peer, members.member(peer)?.identity, behind: behind, silence: settings.unreachableMilliseconds, at: now)
    }
}
