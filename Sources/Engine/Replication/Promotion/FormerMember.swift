import FileAccess
import KeyValueStore
package import MetadataState
import NIOCore
import NIOPosix
import PeerTransport
import Raft
import RaftStorage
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
        let site = try? withWholeState { replay, _, _ in replay.machine.topology.profile(of: configuration.nodeID).site }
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

    /// Applies the whole log to a copy of the state, because a write may have been acknowledged by another node.
    ///
    /// - Returns: nil if the node has no state.
    private func withWholeState<Value>(_ body: (TailReplay, Genesis, StoredLog) throws -> Value) throws -> Value? {
        let store = try opening.makeStorage().open()
        defer {
            store.close()
            try? configuration.fileSystem.removeAll(configuration.statePaths.rehearsal)
        }
        var replay = try TailReplay.onCopy(of: store, configuration)
        defer { replay.store.close() }
        guard let genesis = replay.machine.state.genesis else { return nil }
        let (log, recovered) = try configuration.openLog(of: contents.identity, isExpected: true)
        let state = replay.machine.state
        var stored = recovered.stored(applied: state.applied)
        // After an interrupted installation of a snapshot, the log is that of the previous state.
        if case .restart(let mark) = try ReplicaStart.repair(stored: stored, state: state, installed: state.applied) {
            stored = StoredLog(behind: mark)
        }
        let last = stored.lastIndex
        try replay.apply(through: last) { try log.entries(from: $0, through: last, byteCountMax: TailReplay.readByteCountMax) }
        return try body(replay, genesis, stored)
    }

    /// Lists the changes that this node has and the new cluster lacks.
    ///
    /// - Returns: why the list may be incomplete or too long, in sentences.
    package func listLostChanges(_ successions: [Succession], _ visit: ([ListedChange]) throws -> Void) throws -> [String] {
        try withWholeState { replay, genesis, stored in
            let (applied, last) = (replay.machine.appliedIndex, stored.lastIndex)
            var doubts =
                applied < last ? ["Entry \(applied.next) restores a snapshot. Changes from there on are not listed."] : []
            var shared = genesis.index
            if let succession = successions.first(where: { $0.predecessor == cluster }) {
                shared = succession.lastSharedIndex(with: stored)
                if shared < min(succession.fork.index, last) {
                    doubts.append("Changes up to entry \(succession.fork.index) may have been kept.")
                }
            } else {
                doubts.append("This node's cluster was promoted too. Changes from before that promotion are not listed.")
            }
            guard shared < applied else { return doubts }
            let reader = MetadataReader(replay.store.makeSnapshot(), tier: .all)
            var request = ListChanges(after: CommitPosition(index: shared.rawValue, offset: .max))
            if let start = try reader.changeHistory()?.start, start > CommitPosition(index: shared.next.rawValue, offset: 0) {
                doubts.append("The change feed begins at entry \(start.index). Earlier changes are not listed.")
                request.after = nil
            }
            while true {
                let page = try reader.changes(request, upTo: applied.rawValue)
                try visit(page.changes)
                if page.isLast { return doubts }
                request.after = page.end
            }
        } ?? []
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
