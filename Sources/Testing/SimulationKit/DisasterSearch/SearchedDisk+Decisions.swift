import MetadataState
import PromotionCore
import Raft
import ReplicaCore

/// Hands a disk to the product's decision functions. Start counts only name folders, so all are 0.
extension SearchedDisk {
    var view: SearchedState? { applied ?? state }

    var report: MemberReport {
        var report = MemberReport(identity, cluster: cluster)
        (report.stance, report.members) = (stance, view?.members ?? stance.standing.survivors)
        guard let state, let view else { return report }
        (report.applied, report.configuration) = (view.index, view.configuration)
        report.end = LogEnd(term: Genesis.term, index: state.index)
        report.isChangingMembers = state.configuration != view.configuration
        report.describe(view.topology, genesis: view.genesis)
        return report
    }

    func reaction(hearing news: [News]) -> Stance? {
        report.reaction(hearing: news, start: 0).map { Stance($0.standing, fence: $0.fence, ignored: stance.ignored) }
    }

    /// What `PromotionOpening` does at a start.
    mutating func finishMove() {
        switch stance.standing {
        case .ordinary, .frozen, .superseded: return
        case .founding(let made):
            guard let state else { preconditionFailure("a founder without a state") }
            var old = ReplicatedState()
            (old.genesis, old.topology) = (state.genesis, state.topology)
            (old.configuration, old.members, old.applied) = (state.configuration, state.members, state.index)
            let learners = made.survivors.map(\.node).filter { $0 != made.founder }
            let genesis = Genesis(
                cluster: made.successor, index: made.firstIndex,
                configuration: Configuration(voters: [made.founder], learners: learners), members: made.survivors)
            self.state = SearchedState(genesis, topology: old.successorTopology(after: made), writes: state.writes)
            (cluster, stance.standing) = (made.successor, .ordinary)
        case .following(let departure):
            (cluster, shelf, state) = (departure.succession.successor, departure.end == nil ? nil : state, nil)
        case .returning(let departure, let survivors):
            (cluster, state, shelf) = (departure.succession.predecessor, shelf, nil)
            stance.standing = .frozen(survivors: survivors, end: departure.end ?? LogEnd(term: .zero, index: .zero))
        }
        (applied, choice) = (nil, 0)
        stance.ignored.removeAll { [cluster] in $0 == cluster }
    }
}

extension SearchedNode {
    func audience(hearing heard: NodeID? = nil) -> [Member] {
        isMoving ? [] : report.audience(disk.view?.topology ?? Topology()) { $0 == heard }
    }

    /// Whether its calls keep an empty node on that machine from founding a cluster.
    func barsBootstrap(on machine: Int) -> Bool {
        guard (audience() + report.members).contains(where: { $0.node.machine == machine }) else { return false }
        let predecessors = report.successions.map(\.predecessor)
        return Encounter(own: nil, hasData: false, other: cluster, predecessors: predecessors) == .barsBootstrap
    }

    var rejoiner: Rejoiner {
        var rejoiner = Rejoiner(cluster: cluster, epoch: .zero, fence: disk.stance.fence)
        rejoiner.abandoned = report.ignored
        if let state = disk.state {
            (rejoiner.epoch, rejoiner.lastRevision) = (state.topology.epoch, state.topology.epoch.revision)
            (rejoiner.ancestors, rejoiner.isTentative) = (state.topology.predecessors.map(\.cluster), state.isTentative)
        } else if case .following(let departure) = standing, departure.end != nil {
            (rejoiner.ancestors, rejoiner.isTentative) = ([departure.succession.predecessor], true)
        }
        return rejoiner
    }
}
