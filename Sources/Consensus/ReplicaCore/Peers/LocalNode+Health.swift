import MetadataState
package import Raft

/// What this node knows of its own health, beyond what the rest of the replica holds.
struct OwnHealth: Sendable {
    var lastIndexAtStart = LogIndex.zero
    var recordedAddressAtStart: [UInt8] = []
    var configuredAddress: [UInt8] = []
    var endpoint: ClientEndpoint?
    var isMasterKeyMissing = false
    var isOutsideStoreMissing = false
    var isDiskFull = false
    var isBodyDiskFailing = false
    var isStoreDiskFailing = false
    var logStalledUntil = ClockReading.zero
    /// A leader has referred to entries that this node had acknowledged, and does not have.
    var hasLostEntries = false
    /// What the others were last told that it finds in itself.
    var reported: NodeProblems = []
    var lacks: Lacks = []
    var hasLostBodies = false
    var timings = NodeTimings()
    var timedAt = ClockReading.zero
}

/// What is wrong with each member. A node finds some problems in itself and some in the others, and tells all members of both, so
/// that any node can be asked.
extension LocalNode {
    /// Everything that is wrong with a member: what this node finds, and what the members that it hears have found.
    package func problems(of node: NodeID, at now: ClockReading) -> NodeProblems {
        var problems = findings(in: node, at: now)
        if node != id {
            switch contact(with: node, at: now) {
            case .failed: problems.insert(.otherDisk)
            case .unreachable: problems.insert(.silent)
            case .lagging: problems.insert(.behind)
            case .healthy, .unhealthy: break
            }
        }
        for member in core.configuration.members {
            guard let report = report(of: member, at: now) else { continue }
            for finding in report.findings where finding.node == node { problems.formUnion(finding.problems) }
        }
        // The copy is always behind the original, which must not be replaced for that.
        if problems.contains(.cloned) { problems.remove(.rolledBack) }
        return problems
    }

    /// What this node finds in a member, which may be itself. Every problem that is passed on to the others begins here.
    private func findings(in node: NodeID, at now: ClockReading) -> NodeProblems {
        var found: NodeProblems = []
        if node == id {
            if case .stopped = phase {
                found.insert(.stopped)
            } else if core.leader == nil || core.isStorageStalled && hasStaleLeader() {
                found.insert(.noLeader)
            } else if entriesBeforeReady != nil {
                found.insert(.behind)
            }
            if peers.own.isMasterKeyMissing { found.insert(.masterKeyMissing) }
            if peers.own.isOutsideStoreMissing { found.insert(.outsideStoreMissing) }
            found.formUnion(NodeProblems(rawValue: peers.own.lacks.rawValue))
            if peers.own.isDiskFull || peers.own.lacks.contains(.diskSpace) { found.insert(.diskFull) }
            if core.isApplyStalled { found.insert(.applyStalled) }
            if peers.own.isBodyDiskFailing { found.insert(.bodyDiskFailing) }
            if peers.own.isStoreDiskFailing { found.insert(.storeDiskFailing) }
            if now < peers.own.logStalledUntil { found.insert(.logStalled) }
            if isClockOff { found.insert(.clockOff) }
            if store.damage != nil { found.insert(.storeDamaged) }
            if peers.own.hasLostEntries || sessions.contains(where: { $0.node == id && $0.start > start }) {
                found.insert(.rolledBack)
            }
        } else if let peer = peers[node] {
            let silence = settings.unreachableMilliseconds
            if isLeader, core.progress(of: node) != nil, peer.isHeard(within: silence, at: now),
                now.milliseconds(since: peer.answerAwaitedSince) > answerMillisecondsMax
            {
                found.insert(.notReached)
            }
            if isReachedElsewhere(node, at: now) { found.insert(.addressDiffers) }
            // Twins take turns, since each one's connection replaces that of the other.
            if let overlap = peer.processes.overlappedAt, now.milliseconds(since: overlap) <= 2 * silence {
                found.insert(.cloned)
            }
            if peer.processes.isRolledBack { found.insert(.rolledBack) }
        }
        return found
    }

    /// How long a leader waits for an answer. Heartbeats can be configured to be seconds apart; a tick is 10 ms at most.
    private var answerMillisecondsMax: UInt64 {
        max(settings.unreachableMilliseconds, 3 * 10 * UInt64(settings.raft.heartbeatTicks))
    }

    /// The status that operators see.
    package func shownStatus(of peer: NodeID, at now: ClockReading) -> PeerStatus {
        let status = status(of: peer, at: now)
        return status == .healthy && problems(of: peer, at: now).contains(.diskFull) ? .unhealthy : status
    }

    /// The status for decisions, which weigh a full disk through `obstacles` instead. Replicas fill up together, and a full
    /// cluster must still replace a dead voter and move its leader.
    /// - Parameter now: the clock's reading; this node itself is always heard.
    package func status(of peer: NodeID, at now: ClockReading) -> PeerStatus {
        let contact = contact(with: peer, at: now)
        guard contact.isAlive else { return contact }
        let problems = problems(of: peer, at: now)
        if problems.contains(.notReached), peer != id { return .unreachable }
        return contact == .healthy && problems.all.contains(where: { $0 != .diskFull }) ? .unhealthy : contact
    }

    /// The committed entries that this node has not applied, if they keep it from being ready.
    package var entriesBeforeReady: UInt64? {
        // To a node that lacks much the leader tells a commit no higher than what that node has; its own applied index says more.
        let committed = max(core.commit, core.leader.flatMap { appliedIndex(of: $0) } ?? .zero)
        let behind = committed.rawValue - min(committed.rawValue, applied.rawValue)
        let isClose = behind <= PeerStatus.healthyLagEntryCountMax || lacksOnlyRecentEntries(id, at: now)
        return isClose && applied > .zero ? nil : behind
    }

    // MARK: Reports

    /// Remembers what the process begins with.
    mutating func beginHealth() {
        peers.own.lastIndexAtStart = core.lastIndex
        peers.own.recordedAddressAtStart = members.member(id)?.address ?? []
    }

    mutating func take(_ observation: HealthObservation) {
        switch observation {
        case .ownAddress(let address): if address.count <= Member.addressByteCountMax { peers.own.configuredAddress = address }
        case .ownEndpoint(let endpoint):
            if endpoint.address.count <= Member.addressByteCountMax { peers.own.endpoint = endpoint }
        case .masterKey(let isMissing): peers.own.isMasterKeyMissing = isMissing
        case .outsideStore(let isMissing): peers.own.isOutsideStoreMissing = isMissing
        case .disk(let isFull): peers.own.isDiskFull = isFull
        case .bodyDisk(let isFailing): peers.own.isBodyDiskFailing = isFailing
        case .storeDisk(let isFailing): peers.own.isStoreDiskFailing = isFailing
        case .lacks(let found, let examined): peers.own.lacks = peers.own.lacks.subtracting(examined).union(found)
        case .lostBodies(let exist): peers.own.hasLostBodies = exist
        case .noConnection(let node): searchAddress(of: node)
        case .timings(let timings):
            peers.own.timings = timings
            peers.own.timedAt = now
        }
    }

    mutating func take(_ report: HealthReport, from sender: NodeID) {
        peers.took(report, from: sender, at: now)
        reviewAddressSearch(for: sender)
    }

    /// The newest report of a node, unless it is out of date.
    func report(of node: NodeID, at now: ClockReading) -> HealthReport? {
        guard let (report, receivedAt) = peers[node]?.health else { return nil }
        return now.milliseconds(since: receivedAt) <= settings.unreachableMilliseconds ? report : nil
    }

    mutating func reportHealth(to receivers: [NodeID]) {
        guard isMember else { return }
        let findings = core.configuration.members.map { HealthReport.Finding($0, self.findings(in: $0, at: now)) }
        let report = HealthReport(
            process: seed, start: start, lastIndexAtStart: peers.own.lastIndexAtStart, held: min(applied, core.durable),
            configuredAddress: peers.own.configuredAddress, recordedAddressAtStart: peers.own.recordedAddressAtStart,
            findings: findings.filter { $0.problems != [] })
        for receiver in receivers where receiver != id && core.configuration.members.hasSorted(receiver) {
            send(.health(report), to: receiver)
        }
    }

    /// Tells all members when it is due, and at once when this node's own health changes: a node that has just become ready should
    /// not look unhealthy for another second.
    mutating func watchHealth(isReportDue: Bool) {
        guard isMember else { return }
        let own = findings(in: id, at: now)
        guard isReportDue || own != peers.own.reported else { return }
        peers.own.reported = own
        peers.excuseUnheard(silence: settings.unreachableMilliseconds, at: now)
        reportHealth(to: core.configuration.members)
        reportVitals(to: core.configuration.members)
        reportEndpoint()
        compareVoters()
        let all = core.configuration.members.map { HealthReport.Finding($0, problems(of: $0, at: now)) }
        let notes = peers.problemLog.notes(on: all, patience: settings.unreachableMilliseconds, at: now)
        for note in notes { effects.append(.note(note)) }
    }
}
