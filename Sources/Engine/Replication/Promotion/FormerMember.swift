import Engines
import FileAccess
import KeyValueStore
import MetadataState
import NIOCore
import NIOPosix
import PeerTransport
package import PromotionCore
import Raft
package import ReplicaCore

/// The directories of a stopped node whose cluster was superseded, for `rejoin`. The caller holds their lock. Calls that are not
/// `async` block.
package struct FormerMember: Sendable {
    package let contents: NodeIdentityFile.Contents
    package let cluster: ClusterID
    private let opening: PromotionOpening

    private var configuration: RaftNodeConfiguration { opening.configuration }

    /// - Throws: if the directories are not those of a member.
    package init(_ engine: ReplicatedEngineConfiguration) throws {
        opening = PromotionOpening(configuration: engine.node, bodiesPath: engine.objectDataPath)
        let (directory, node) = (engine.node.dataDirectory, engine.node.nodeID)
        guard let contents = try opening.file.load(), let cluster = contents.cluster else {
            throw RaftNodeError.promotion(
                "\(directory) has never been part of a cluster: start the server with --join on an empty directory instead")
        }
        guard contents.identity.node == node else {
            throw NodeIdentityError.anotherNode(directory: directory, belongsTo: contents.identity.node, configured: node)
        }
        (self.contents, self.cluster) = (contents, cluster)
    }

    /// It has joined another cluster, and has not started since. It therefore has no state.
    package var hasJustMoved: Bool {
        if case .following(let departure) = contents.standing { departure.start == contents.startCount } else { false }
    }

    /// The site that its cluster has on record for it. - Returns: nil if none was named, or if the state cannot be read.
    package func recordedSite() throws -> String? {
        guard !hasJustMoved else { return nil }
        let site = try unlessDamaged { $0.machine.topology.profile(of: configuration.nodeID).site }
        return site == MemberProfile.defaultSite ? nil : site
    }

    /// What the node knows of its cluster. If its state cannot be read, the fence still has the epoch.
    package func rejoiner() throws -> Rejoiner {
        var rejoiner = Rejoiner(cluster: cluster, epoch: .zero, fence: contents.fence)
        rejoiner.abandoned = contents.ignored
        if case .following(let departure) = contents.standing, departure.end != nil {
            // It may never have got its founder's state.
            (rejoiner.ancestors, rejoiner.isTentative) = ([departure.succession.predecessor], true)
        }
        _ = try unlessDamaged { state in
            let topology = state.machine.topology
            (rejoiner.epoch, rejoiner.ancestors) = (topology.epoch, topology.predecessors.map(\.cluster))
            rejoiner.abandoned = contents.ignored + topology.abandoned
            rejoiner.isTentative = topology.isTentative(state.genesis)
            rejoiner.lastRevision = try MetadataReader(state.store.makeSnapshot(), tier: .all).coordination()?.lastRevision ?? 0
        }
        return rejoiner
    }

    /// Makes sure that the cluster which has admitted the node outranks the node's own. It changes nothing on this node.
    ///
    /// - Returns: that cluster's report, and the succession to follow.
    package func concede(
        to kept: ClusterID, members: [RaftNodeConfiguration.Node], as rejoiner: Rejoiner
    ) async throws -> (MemberReport, Succession) {
        let caller = configuration.caller(contents.identity, in: kept, on: MultiThreadedEventLoopGroup.singleton.next())
        var (target, contact) = try await survey(kept, members, caller)
        switch rejoiner.decide(joining: target, at: LocalEngineConfiguration.systemClock(), random: .random(in: 0 ... .max)) {
        case .refuse(let reason): throw RaftNodeError.promotion(reason)
        case .follow(let succession, let epoch):
            guard let epoch else { return (target, succession) }
            let answer = await caller.call(
                contact, PromotionCall.raise(epoch, of: kept).encoded(),
                timeoutMilliseconds: configuration.promotion.raiseMilliseconds)
            guard let answer, case .report? = try? PromotionAnswer(decoding: answer) else {
                throw RaftNodeError.promotion(
                    "cluster \(kept) has not confirmed its new epoch. Check that it has a leader, and repeat the command")
            }
            target.epoch = epoch
            return (target, succession)
        }
    }

    /// Prefers the leader's report, because another member may lag. The calls carry no news, which could stop that cluster.
    private func survey(
        _ kept: ClusterID, _ members: [RaftNodeConfiguration.Node], _ caller: PeerCaller
    ) async throws -> (MemberReport, PeerContact) {
        func ask(_ member: RaftNodeConfiguration.Node) async -> (MemberReport, PeerContact)? {
            let contact = PeerContact(node: member.id.rawValue, incarnation: nil, address: member.address)
            let timeout = configuration.promotion.surveyMilliseconds
            guard let report = await caller.exchange(News(), with: contact, timeoutMilliseconds: timeout) else { return nil }
            return report.cluster == kept && report.hasState ? (report, contact) : nil
        }
        for member in members where member.id != configuration.nodeID {
            guard let (report, contact) = await ask(member) else { continue }
            guard let leader = members.first(where: { $0.id == report.leader && $0.id != member.id }) else {
                return (report, contact)
            }
            return await ask(leader) ?? (report, contact)
        }
        throw RaftNodeError.promotion(
            "no member of cluster \(kept) answers on its peer port. Check the network and the cluster's secret or certificates, and repeat the command"
        )
    }

    /// - Returns: nil if the node has no state.
    func withWholeState<Value>(_ body: (FormerState) throws -> Value) throws -> Value? {
        guard let state = try FormerState.open(configuration, of: contents.identity) else { return nil }
        defer { state.close() }
        return try body(state)
    }

    /// A node with a damaged state may rejoin, but a shortage, a denied access or a passing error is no sign of damage.
    private func unlessDamaged<Value>(_ body: (FormerState) throws -> Value) throws -> Value? {
        for _ in 0..<3 {
            do { return try withWholeState(body) } catch {
                if error is FileSystemError || error.deniesAccessToStore { throw error }
            }
        }
        return nil
    }

    /// Sets the metadata aside, and makes the directories those of a member of the successor that has no state yet.
    ///
    /// - Returns: the folders that hold the old metadata.
    package func follow(_ succession: Succession, knowing fence: Fence) throws -> [String] {
        try opening.file.record(fence)
        try opening.file.record(.following(Standing.Departure(succession, end: nil, start: contents.startCount)))
        try opening.run()
        return Shelf(of: cluster, number: contents.startCount, configuration).paths
    }

    /// Completes a move between clusters that a crash has interrupted, as a start would.
    package func finishMove() throws { try opening.run() }
}
