import PromotionCore
import Raft
import ReplicaCore

/// The nodes that are up and reach each other during one step. Every step chooses its group anew, which covers crashes, cut links
/// and late returns without storing any of them.
struct ReachableGroup {
    /// What a step has done besides changing disks.
    struct Effects: Hashable {
        /// If it has made a decision: one bit for each earlier one that all deciding nodes knew.
        var overruled: UInt32?
        /// It has relied on these being all the writes that the cluster has acknowledged.
        var complete: [ClusterID: UInt32] = [:]
        var violation: DisasterViolation?
    }

    let table: SearchedNodes
    /// Sorted by machine.
    private(set) var nodes: [SearchedNode]
    /// The number of the next decision; nil: the bound allows no more.
    var decision: Int?
    var clock = SearchedClock.right
    var effects = Effects()
    /// Where a crash could have ended this step; nil: they are not wanted.
    var interruptions: [(nodes: [SearchedNode], effects: Effects)]?

    init(_ nodes: [SearchedNode], table: SearchedNodes, decision: Int?) {
        (self.nodes, self.table, self.decision) = (nodes, table, decision)
    }

    subscript(id: NodeID) -> SearchedNode? { nodes.first { $0.id == id } }

    var clusters: [ClusterID] {
        nodes.reduce(into: []) { if !$0.contains($1.cluster) { $0.append($1.cluster) } }
    }

    func isSame(as other: [SearchedNode]) -> Bool { nodes.elementsEqual(other, by: ===) }

    mutating func put(_ node: SearchedNode) {
        if let place = nodes.firstIndex(where: { $0.machine == node.machine }), nodes[place] !== node { nodes[place] = node }
    }

    mutating func stop(_ id: NodeID) { nodes.removeAll { $0.id == id } }

    mutating func change(_ id: NodeID, _ body: (inout SearchedDisk) -> Void) {
        guard var disk = self[id]?.disk else { return }
        body(&disk)
        put(table.node(disk))
    }

    mutating func mayBeInterrupted() { interruptions?.append((nodes, effects)) }

    // MARK: Raft

    /// The voter with the newest log, if the group has a quorum.
    func leader(of cluster: ClusterID) -> SearchedNode? {
        var newest: SearchedNode?
        for node in nodes where node.cluster == cluster && node.isRunning && node.isVoter {
            if newest.map({ $0.report.end < node.report.end }) ?? true { newest = node }
        }
        var running: [NodeID] { nodes.compactMap { $0.cluster == cluster && $0.isRunning ? $0.id : nil } }
        return newest?.configuration?.isQuorum(holders: running) == true ? newest : nil
    }

    /// The leaders of the clusters that take writes.
    var writers: [SearchedNode] {
        clusters.compactMap(leader).filter { !$0.report.isTentative && $0.pendingEpoch == nil }
    }

    func report(of node: SearchedNode) -> MemberReport {
        var report = node.report
        if node.isRunning, let leader = leader(of: node.cluster), leader.report.members.contains(node.member) {
            report.leader = leader.id
        }
        return report
    }

    /// Commits an entry, if there is one, and brings all members in the group up to date.
    ///
    /// - Returns: false if they are no quorum, before the entry or after it.
    @discardableResult
    mutating func commit(in cluster: ClusterID, _ entry: ((inout SearchedState) -> Void)? = nil) -> Bool {
        guard let leader = leader(of: cluster), let before = leader.disk.state else { return false }
        var state = before
        if let entry {
            entry(&state)
            state.index = state.index.next
            state.writes |= 1 << state.choice
        }
        let members = nodes.filter { $0.cluster == cluster && $0.isRunning && state.members.contains($0.member) }
        guard state.configuration.isQuorum(holders: members.map(\.id)) else { return false }
        effects.complete[cluster] = state.writes
        for node in members where (node.disk.state?.writes ?? 0) & ~state.writes != 0 {
            effects.violation = DisasterViolation(.writes, "the leader overwrites an acknowledged write on node \(node.id)")
        }
        if entry != nil, interruptions != nil {
            // The followers have stored the entry, but never hear that it is committed.
            var cut = self
            for node in members {
                cut.install(state, applied: node === leader || !node.report.hasState ? nil : before, on: node)
            }
            interruptions?.append((cut.nodes, effects))
        }
        for node in members where entry != nil || node.report.applied != state.index { install(state, on: node) }
        return true
    }

    private mutating func install(_ state: SearchedState, applied: SearchedState? = nil, on node: SearchedNode) {
        change(node.id) { ($0.state, $0.applied, $0.shelf, $0.stance.standing) = (state, applied, nil, .ordinary) }
    }

    // MARK: What nodes do by themselves

    mutating func start(_ id: NodeID) {
        remembering(.start, among: { $0.id == id }) { $0.change(id) { $0.finishMove() } }
    }

    /// The next thing that a leader does: it replicates, commits a member's decision, or gives a survivor its vote.
    mutating func lead(_ cluster: ClusterID) {
        remembering(.lead, among: { $0.cluster == cluster && $0.isRunning }) { $0.takeLeadersStep(in: cluster) }
    }

    private mutating func takeLeadersStep(in cluster: ClusterID) {
        let before = nodes
        guard commit(in: cluster), isSame(as: before), let leader = leader(of: cluster), !leader.report.isTentative
        else { return }
        let members = nodes.filter { $0.cluster == cluster && leader.report.members.contains($0.member) }
        if let epoch = members.compactMap(\.pendingEpoch).max() { raise(cluster, to: epoch) } else { giveVote(in: cluster) }
    }

    mutating func raise(_ cluster: ClusterID, to epoch: Epoch) {
        let abandoned = nodes.filter { $0.cluster == cluster && $0.isRunning }.flatMap(\.disk.stance.ignored)
        commit(in: cluster) {
            $0.topology.abandoned = Set($0.topology.abandoned + abandoned).sorted { $0.decision < $1.decision }
            $0.topology.raise(to: epoch, members: $0.members)
            $0.choice = $0.topology.epoch.decision
        }
    }

    mutating func giveVote(in cluster: ClusterID) {
        let pending = leader(of: cluster)?.disk.state?.topology.pendingVoters.compactMap { self[$0] }
        guard let ready = pending?.first(where: { $0.cluster == cluster && $0.isRunning && $0.report.hasState }) else { return }
        commit(in: cluster) { $0.set(ready.member, votes: true) }
    }

    /// What `node` becomes when a call of `other` reaches it, or the answer to its own.
    ///
    /// The call is not certain if a superseded node makes it, which may have been stopped and cannot start again, or if it is made
    /// only while a member is not heard.
    func hearing(_ node: SearchedNode, from other: SearchedNode) -> (node: SearchedNode, isCertain: Bool) {
        if let known = node.hearings[other.number] { return (table.all[Int(known.number)], known.isCertain) }
        func isCalling(areHeard: Bool) -> Bool {
            // A node asks a member that has turned it away.
            if node.isRunning, other.isRunning, node.cluster != other.cluster, node.report.members.contains(other.member) {
                return true
            }
            return [(node, other), (other, node)].contains { caller, called in
                called.answers && caller.audience(hearing: areHeard ? called.id : nil).contains(called.member)
            }
        }
        var result = (node: node, isCertain: false)
        if let stance = node.disk.reaction(hearing: [other.news]), isCalling(areHeard: false) {
            var disk = node.disk
            disk.stance = stance
            let areHeard = node.cluster == other.cluster && node.isRunning && other.isRunning
            result = (table.node(disk), node.answers && other.answers && isCalling(areHeard: areHeard))
        }
        node.hearings[other.number] = (result.node.number, result.isCertain)
        return result
    }

    mutating func hear(_ news: [News], on id: NodeID) {
        if let stance = self[id]?.disk.reaction(hearing: news) { change(id) { $0.stance = stance } }
    }

    /// Whether nothing more is certain to happen.
    var isSettled: Bool {
        for node in nodes {
            if node.isMoving || nodes.contains(where: { $0 !== node && hearing(node, from: $0).isCertain }) { return false }
        }
        var next = self
        for cluster in clusters where next.isSame(as: nodes) { next.lead(cluster) }
        return next.isSame(as: nodes)
    }

    /// Does all that is certain to happen while the group stays together.
    mutating func settle() {
        var before: [SearchedNode]
        repeat {
            before = nodes
            for node in nodes where node.isMoving { start(node.id) }
            for place in nodes.indices {
                for other in nodes.indices where other != place {
                    let heard = hearing(nodes[place], from: nodes[other])
                    if heard.isCertain { nodes[place] = heard.node }
                }
            }
            for cluster in clusters { lead(cluster) }
        } while !isSame(as: before)
    }
}

/// The clock of the nodes that make a decision. Decisions are an hour apart.
enum SearchedClock: CaseIterable {
    case right, behind, ahead

    func milliseconds(at decision: Int) -> UInt64 {
        let (now, year) = (1_800_000_000_000 + UInt64(decision) * 3_600_000, UInt64(365 * 86_400_000))
        return switch self {
        case .right: now
        case .behind: now - 10 * year
        case .ahead: now + 10 * year
        }
    }
}
