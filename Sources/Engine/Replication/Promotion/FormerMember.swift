import FileAccess
import MetadataState
import NIOCore
import NIOPosix
import PeerTransport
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
            throw RaftNodeError.promotion("\(directory) has never been part of a cluster: start the server with --join instead")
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
    package func recordedSite() -> String? {
        guard !hasJustMoved else { return nil }
        let site = try? withWholeState { $0.machine.topology.profile(of: configuration.nodeID).site }
        return site == MemberProfile.defaultSite ? nil : site
    }

    /// Asks the members of the new cluster what it descends from. - Returns: nil if none answers.
    package func successions(of successor: ClusterID, members: [RaftNodeConfiguration.Node]) async -> [Succession]? {
        let caller = configuration.caller(contents.identity, in: successor, on: MultiThreadedEventLoopGroup.singleton.next())
        for member in members where member.id != configuration.nodeID {
            let bytes = await caller.call(
                PeerContact(node: member.id.rawValue, incarnation: nil, address: member.address),
                PromotionCall.survey.encoded(),
                timeoutMilliseconds: configuration.promotion.surveyMilliseconds)
            if let bytes, case .report(let report)? = try? PromotionAnswer(decoding: bytes), report.hasState {
                return report.successions
            }
        }
        return nil
    }

    /// - Returns: nil if the node has no state.
    func withWholeState<Value>(_ body: (FormerState) throws -> Value) throws -> Value? {
        guard let state = try FormerState.open(configuration, of: contents.identity) else { return nil }
        defer { state.close() }
        return try body(state)
    }

    /// Sets the metadata aside, and makes the directories those of a member of the successor that has no state yet.
    ///
    /// - Returns: the folders that hold the old metadata.
    package func follow(_ succession: Succession) throws -> [String] {
        try opening.file.record(.following(Standing.Departure(succession, end: nil, start: contents.startCount)))
        try opening.run()
        return Shelf(of: cluster, number: contents.startCount, configuration).paths
    }

    /// Completes a move between clusters that a crash has interrupted, as a start would.
    package func finishMove() throws { try opening.run() }
}
