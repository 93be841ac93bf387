import PromotionCore
import Raft
import ReplicaCore

/// The part of a cluster's replicated state that the search follows.
struct SearchedState: Hashable {
    var genesis: Genesis
    var configuration: Configuration
    var members: [Member]
    var topology: Topology
    var index: LogIndex
    /// One bit for each acknowledged write. A cluster acknowledges write N as soon as it serves under decision N.
    var writes: UInt32
    /// The last decision in favour of this cluster that has been committed. Only the properties read it.
    var choice: Int

    init(_ genesis: Genesis, topology: Topology, writes: UInt32) {
        (self.genesis, self.topology, self.writes) = (genesis, topology, writes)
        (configuration, members, index) = (genesis.configuration, genesis.members, genesis.index)
        choice = genesis.cluster.decision
        if !isTentative { self.writes |= 1 << choice }
    }

    /// The other fields seldom differ alone, and take long to hash.
    func hash(into hasher: inout Hasher) {
        hasher.combine(index.rawValue &+ topology.epoch.revision &+ UInt64(writes) << 32)
        for list in [members, genesis.members, topology.returnable] {
            hasher.combine(list.reduce(0) { $0 << 8 | $1.node.rawValue })
        }
        for predecessor in topology.predecessors {
            hasher.combine(predecessor.members.reduce(predecessor.forkIndex.rawValue) { $0 &* 31 &+ $1.node.rawValue })
        }
    }

    var isTentative: Bool { topology.isTentative(genesis) }

    /// Adds the member, changes its role, or with nil removes it.
    mutating func set(_ member: Member, votes: Bool?) {
        let node = member.node
        configuration = Configuration(
            voters: configuration.voters.filter { $0 != node } + (votes == true ? [node] : []),
            learners: configuration.learners.filter { $0 != node } + (votes == false ? [node] : []))
        members = (members.filter { $0.node != node } + (votes == nil ? [] : [member])).sorted { $0.node < $1.node }
        topology.keep(membersOf: configuration)
    }
}

/// What survives a crash of one node.
struct SearchedDisk: Hashable {
    var identity: NodeIdentity
    var cluster: ClusterID
    var stance = Stance()
    /// The state at the end of its log.
    var state: SearchedState?
    /// What it has applied, if that is less.
    var applied: SearchedState?
    /// What a survivor has set aside, for as long as it may take it back.
    var shelf: SearchedState?
    /// The last `reinstate --abandon` on this node in its cluster. Only the properties read it.
    var choice = 0
}

/// A disk and what follows from it. There is one instance for each distinct disk, so a state of the search is a few numbers.
final class SearchedNode: CustomStringConvertible {
    /// A machine whose disk is wiped gets an id that is higher by this.
    static let idStep: UInt64 = 10

    let number: UInt32
    let disk: SearchedDisk
    /// It names no leader, because that depends on whom the node reaches.
    let report: MemberReport
    let member: Member
    let isRunning, isMoving, isFrozen, isVoter: Bool
    let supersededBy: ClusterID?
    let pendingEpoch: Epoch?
    let configuration: Configuration?
    private(set) lazy var news = report.news
    /// What it learns from the node with each number; see `ReachableGroup.hearing`.
    var hearings: [UInt32: (number: UInt32, isCertain: Bool)] = [:]

    init(_ disk: SearchedDisk, number: UInt32) {
        (self.disk, self.number, report, member) = (disk, number, disk.report, Member(disk.identity))
        let reason = disk.stance.standing.stopReason(in: disk.cluster)
        (isRunning, isMoving, isFrozen) = (reason == nil, reason == .reopening, reason == .frozen)
        supersededBy = if case .superseded(let winner)? = reason { winner } else { nil }
        configuration = disk.state?.configuration
        (isVoter, pendingEpoch) = (configuration?.hasVoter(disk.identity.node) == true, report.pendingEpoch)
    }

    var id: NodeID { disk.identity.node }
    var machine: Int { id.machine }
    var cluster: ClusterID { disk.cluster }
    var standing: Standing { disk.stance.standing }
    var answers: Bool { supersededBy == nil }
    /// The last decision in favour of its cluster that has reached it.
    var choice: Int { max(disk.choice, disk.view?.choice ?? 0) }

    var description: String {
        var words = ["in \(cluster.letter)"]
        switch standing {
        case .ordinary: break
        case .frozen(let survivors, _): words.append("frozen with \(survivors.map(\.node).listed)")
        case .founding(let made): words.append("about to found \(made.successor.letter)")
        case .following(let departure): words.append("following into \(departure.succession.successor.letter)")
        case .returning: words.append("about to take its old state back")
        case .superseded(let winner): words.append("superseded by \(winner.letter)")
        }
        if let view = disk.view {
            words.append(view.isTentative ? "tentative" : "voters \(view.configuration.voters.listed)")
            words.append("under decision \(view.choice)")
        }
        if disk.applied != nil { words.append("with an unapplied entry") }
        if let epoch = pendingEpoch { words.append("has yet to commit decision \(epoch.decision)") }
        if let served = disk.stance.fence.served { words.append("knows that decision \(served.epoch.decision) has served") }
        return words.joined(separator: ", ")
    }
}

/// The number of each machine's node, or `.max` if it is absent.
struct SearchedNumbers: Hashable {
    private var lanes = SIMD8<UInt32>(repeating: .max)

    subscript(lane: Int) -> UInt32 {
        get { lanes[lane] }
        set { lanes[lane] = newValue }
    }

    func hash(into hasher: inout Hasher) { hasher.combine(lanes.indices.reduce(0) { $0 &* 1_000_003 &+ Int(lanes[$1]) }) }
}

/// The distinct disks that the search has seen.
final class SearchedNodes {
    var outcomes: [ReachableGroup.Occasion: ReachableGroup.Outcome] = [:]
    private(set) var all: [SearchedNode] = []
    /// By the disk's hash, because a dictionary would copy and compare a whole disk at each probe.
    private var known: [Int: [(disk: SearchedDisk, node: SearchedNode)]] = [:]

    func node(_ disk: SearchedDisk) -> SearchedNode {
        let hash = disk.hashValue
        if let found = known[hash]?.first(where: { $0.disk == disk }) { return found.node }
        var settled = disk
        if disk.choice <= disk.view?.choice ?? 0 { settled.choice = 0 }
        switch disk.stance.standing {
        case .following, .returning: break
        // No other standing names the folders.
        case .ordinary, .frozen, .founding, .superseded: settled.shelf = nil
        }
        // A node looks at what it knows itself in every round.
        if let stance = disk.reaction(hearing: []) { settled.stance = stance }
        let node = settled == disk ? SearchedNode(disk, number: UInt32(all.count)) : node(settled)
        if node.number == all.count { all.append(node) }
        known[hash, default: []].append((disk, node))
        return node
    }
}

/// Decisions are numbered from 1, and stand in for chance, so that runs with the same decisions meet in the same states.
extension UInt64 {
    init(randomFor decision: Int) { self = (UInt64(decision + 1) &* 0x9e37_79b9_7f4a_7c15) & ~0xff | UInt64(decision) }
}

extension ClusterID {
    init(decision: Int) { self.init(UInt64(randomFor: decision)) }

    var decision: Int { Int(rawValue & 0xff) }
    var letter: String { String(UnicodeScalar(UInt8(ascii: "A") + UInt8(decision))) }
}

extension Epoch {
    var decision: Int { Int(random & 0xff) }
}

extension NodeID {
    /// From 0.
    var machine: Int { Int(rawValue % SearchedNode.idStep) - 1 }
}

extension [NodeID] {
    var listed: String { map { "\($0.rawValue)" }.joined(separator: ",") }
}
