import Raft

/// How an empty node, or one that was alone, gets into a cluster.
extension LocalNode {
    mutating func takeWhileEmpty(_ envelope: PeerEnvelope) {
        if soleFounder != nil { return takeWithData(envelope) }
        let sender = envelope.from.node
        switch envelope.message {
        case .bootstrap(let report):
            receive(report, from: envelope.from)
            if case .waiting = phase, envelope.cluster != nil { giveUpBootstrap() }
        case .status(let status):
            peers.took(status, from: sender, commit: core.commit)
            // A leader that is about to add this node asks like this.
            if case .waiting = phase, !status.isEmpty { send(.status(self.status), to: sender) }
        case .raft, .snapshotOffer:
            // The sender belongs to a cluster; whether it is one that this node has founded too, it will say.
            if case .bootstrapping(let bootstrap) = phase { send(.bootstrap(bootstrap.report), to: sender) }
        case .refusal(let refusal): refused(refusal, by: sender)
        case .forward, .forwardAnswer, .progress, .awaitProgress, .snapshotRequest, .snapshotChunk, .snapshotAnswer, .command,
            .clockRequest, .clockAnswer, .leaseQuestion, .leaseAnswer,
            .commandAnswer, .digestRequest, .digestAnswer, .freeSpace, .health, .store, .vitals, .introduction, .endpoint,
            .autopilot:
            break
        }
    }

    /// A leader that names this very disk has added it. - Returns: whether the node is a member now.
    mutating func joinIfMeant(_ envelope: PeerEnvelope) -> Bool {
        let isFromLeader =
            switch envelope.message {
            case .raft(_, .append), .raft(_, .heartbeat), .snapshotOffer: true
            default: false
            }
        guard isFromLeader, envelope.toIncarnation == identity.incarnation, let theirs = envelope.cluster else { return false }
        cluster = theirs
        phase = .member
        effects.append(.log(.join(theirs)))
        return true
    }

    private mutating func receive(_ report: BootstrapReport, from sender: NodeIdentity) {
        switch phase {
        case .bootstrapping(var bootstrap):
            if case .empty = report.state, listensForMembers() { return }
            let before = bootstrap.report
            let state = bootstrap.state
            let decision = bootstrap.receive(report, from: sender)
            phase = .bootstrapping(bootstrap)
            switch decision {
            case .found(let genesis): found(genesis)
            case .wait: waitToBeAdded()
            case nil:
                if bootstrap.state != state { effects.append(.note(.bootstrap(bootstrap.state))) }
                // Agreement does not wait for the next report.
                if bootstrap.report != before {
                    peers.reportAtOnce()
                    reportNow()
                }
            }
        case .waiting:
            guard case .member(let genesis) = report.state else { return }
            if genesis.members.contains(where: { $0.identity == identity }) { found(genesis) }
        case .founding, .member, .stopped: break
        }
    }

    /// A member knows another disk under this node's id, so a cluster exists.
    mutating func learnOfCluster(from member: NodeID) {
        if soleFounder == nil { giveUpBootstrap() } else { heard(.cluster, of: member) }
    }

    /// All configured nodes may have lost their disks, while the cluster lives on in members that joined later.
    mutating func wasMistaken() {
        switch phase {
        case .bootstrapping, .waiting: if encounter(with: nil) == .barsBootstrap { giveUpBootstrap() }
        case .founding, .member, .stopped: break
        }
    }

    private mutating func giveUpBootstrap() {
        guard !hasMetCluster, configured.contains(where: { $0.node == id }) else { return }
        (phase, hasMetCluster) = (.waiting, true)
        effects.append(.note(.bootstrap(.clusterExists)))
    }

    /// A node that is alone in its list gets no report that would end its wait.
    mutating func foundAloneIfDue() {
        guard case .bootstrapping(let bootstrap) = phase, bootstrap.others.isEmpty, !listensForMembers() else { return }
        if case .found(let genesis)? = bootstrap.decision { found(genesis) }
    }

    /// Gives such members time to dial. Nobody can found before this node has taken the others' reports, which they repeat.
    private mutating func listensForMembers() -> Bool {
        let since = listensSince ?? now
        listensSince = since
        return now.milliseconds(since: since) < settings.bootstrapWaitMilliseconds
    }

    private mutating func waitToBeAdded() {
        phase = .waiting
        effects.append(.note(.bootstrap(.waiting)))
    }

    private mutating func found(_ genesis: Genesis) {
        phase = .founding(genesis)
        effects.append(.note(.bootstrap(.founding)))
        effects.append(.log(.found(genesis)))
    }

    mutating func founded(_ genesis: Genesis) {
        guard case .founding(genesis) = phase else { preconditionFailure("a genesis that was not asked for") }
        self.genesis = genesis
        cluster = genesis.cluster
        members = genesis.members
        applied = genesis.index
        do throws(ConfigurationError) {
            core = try RaftCore(
                id: id, settings: settings.raft, stored: StoredLog(genesis), snapshot: nil, start: start, seed: seed)
        } catch { preconditionFailure("a genesis with an impossible configuration") }
        phase = .member
        emitContacts()
    }

    /// A node that is still empty is told what this node belongs to.
    mutating func answer(_ report: BootstrapReport, from sender: NodeID) {
        guard case .empty = report.state, let genesis else { return }
        let answer = BootstrapReport(configurationFingerprint: report.configurationFingerprint, state: .member(genesis))
        send(.bootstrap(answer), to: sender)
    }
}

/// The way of a node that has data. It never waits to be added: a leader would take it for empty.
extension LocalNode {
    var soleFounder: SoleFounder? {
        if case .bootstrapping(let bootstrap) = phase { bootstrap.soleFounder } else { nil }
    }

    private mutating func takeWithData(_ envelope: PeerEnvelope) {
        let sender = envelope.from.node
        if envelope.cluster != nil { return heard(.cluster, of: sender) }
        if case .bootstrap(let report) = envelope.message {
            if case .empty = report.state { heard(.nothing, of: sender) } else { heard(.data, of: sender) }
        } else if case .status(let status) = envelope.message, status.isEmpty, status.applied == .zero {
            peers.took(status, from: sender, commit: core.commit)
            heard(.nothing, of: sender)
        }
    }

    private mutating func heard(_ holding: SoleFounder.Holding, of node: NodeID) {
        guard case .bootstrapping(var bootstrap) = phase, var founder = bootstrap.soleFounder else { return }
        let before = founder.state
        founder.heard(holding, of: node)
        if founder.mayFound { return found(founder.genesis) }
        bootstrap.soleFounder = founder
        phase = .bootstrapping(bootstrap)
        if founder.state != before { effects.append(.note(.bootstrap(founder.state))) }
    }
}

extension ReplicaStart {
    /// Where a node whose state belongs to no cluster begins.
    func emptyPhase(_ settings: ReplicaSettings) -> LocalNode.Phase {
        if hasMetCluster, state.applied == .zero { return .waiting }
        let own = Founder(identity, start: start)
        let address = configured.first { $0.node == own.node }?.address ?? []
        let isAlone = configured.count == 1 && configured[0].node == own.node
        if state.applied > .zero || isAlone && settings.bootstrapWaitMilliseconds == 0 {
            // What is here must not be outvoted by nodes that have nothing: it is the only voter, and adds the others itself.
            let genesis = Genesis(
                cluster: ClusterID(fingerprint: [own]), index: max(state.applied, LogIndex(1)),
                configuration: Configuration(voters: [own.node]), members: [Member(own.identity, address: address)])
            var bootstrap = Bootstrap(own: own, nodes: configured)
            if bootstrap.others.isEmpty { return .founding(genesis) }
            bootstrap.soleFounder = SoleFounder(genesis, others: bootstrap.others)
            return .bootstrapping(bootstrap)
        }
        guard configured.contains(where: { $0.node == own.node }) else { return .waiting }
        return .bootstrapping(Bootstrap(own: own, nodes: configured))
    }
}
