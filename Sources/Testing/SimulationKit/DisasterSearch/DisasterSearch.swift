import Raft
import ReplicaCore

/// Visits every state that promotions, reinstatements and rejoins can reach within a bound (docs/internals/disaster-search.md).
/// It goes breadth first, so traces are short, and have as few faults as possible.
package struct DisasterSearch {
    package struct Bound: Sendable {
        // A state has a lane for each node, and a set of writes has a bit for each decision and fault.
        package static let nodeCountMax = 6
        package static let countMax = 8

        let voterCount, learnerCount, decisionCount, faultCount: Int

        /// Nil if a number is out of range.
        package init?(voters: Int, learners: Int, decisions: Int, faults: Int) {
            guard [voters, learners, decisions, faults].allSatisfy((0...Self.countMax).contains), voters > 0,
                voters + learners <= Self.nodeCountMax
            else { return nil }
            (voterCount, learnerCount, decisionCount, faultCount) = (voters, learners, decisions, faults)
        }
    }

    package struct Finding: Sendable, CustomStringConvertible {
        package let violation: DisasterViolation
        package let trace: [String]

        package var description: String {
            (["violated: \(violation.property.rawValue)"] + trace + ["  => \(violation.detail)"]).joined(separator: "\n")
        }
    }

    /// The number of each machine's node, and in the last lane that of the history.
    private typealias State = SearchedNumbers

    private static let lastLane = 7
    /// A few gigabytes. Beyond that, the moves of groups are forgotten and computed again.
    private static let groupCountMax = 4_000_000

    private let bound: Bound
    private let table = SearchedNodes()
    private var histories = [DecisionHistory()]
    private var historyNumbers = [DecisionHistory(): UInt32(0)]
    private var queue: [(state: State, parent: Int, faultsLeft: Int)] = []
    /// The most faults that were left in each state. Reaching it with fewer shows nothing new.
    private var visited: [State: UInt8] = [:]
    /// A group's moves do not depend on the other nodes, so most states find them here.
    private var groups: [State: [SearchedMove]] = [:]

    /// The first one for each property that is violated.
    package private(set) var findings: [Finding] = []
    package private(set) var stepCount = 0
    package var stateCount: Int { visited.count }

    /// Runs the search.
    package init(_ bound: Bound) {
        self.bound = bound
        let ids = (1...bound.voterCount + bound.learnerCount).map { NodeID(UInt64($0)) }
        let genesis = Genesis(
            cluster: ClusterID(decision: 0), index: LogIndex(1),
            configuration: Configuration(voters: Array(ids.prefix(bound.voterCount)), learners: ids.suffix(bound.learnerCount)),
            members: ids.map { Member(NodeIdentity($0, Incarnation($0.rawValue))) })
        var first = State()
        first[Self.lastLane] = 0
        for member in genesis.members {
            let state = SearchedState(genesis, topology: Topology(), writes: 0)
            let disk = SearchedDisk(identity: member.identity, cluster: genesis.cluster, state: state)
            first[member.node.machine] = table.node(disk).number
        }
        (queue, visited) = ([(first, 0, bound.faultCount)], [first: UInt8(bound.faultCount)])
        // States with more faults left come first, so that each is expanded once.
        for left in (0...bound.faultCount).reversed() {
            var place = 0
            while place < queue.count {
                if queue[place].faultsLeft == left, visited[queue[place].state] == UInt8(left) { expand(place) }
                place += 1
            }
        }
    }

    private var machines: Range<Int> { 0..<bound.voterCount + bound.learnerCount }
    private var masks: Range<Int> { 1..<1 << machines.count }

    private func nodes(at place: Int) -> [SearchedNode] { machines.map { table.all[Int(queue[place].state[$0])] } }
    private func history(at place: Int) -> DecisionHistory { histories[Int(queue[place].state[Self.lastLane])] }

    private func group(_ mask: Int, at place: Int) -> ReachableGroup {
        let next = history(at: place).nextDecision
        return ReachableGroup(
            machines.compactMap { mask >> $0 & 1 == 1 ? table.all[Int(queue[place].state[$0])] : nil }, table: table,
            decision: next > bound.decisionCount ? nil : next)
    }

    private func moves(_ mask: Int, at place: Int, isTraced: Bool) -> [SearchedMove] {
        SearchedMoves(
            of: group(mask, at: place), founded: history(at: place).founded,
            faultsLeft: queue[place].faultsLeft, isTraced: isTraced
        ).all
    }

    private mutating func expand(_ place: Int) {
        let ((state, _, faultsLeft), history, nodes) = (queue[place], history(at: place), nodes(at: place))
        let founded = history.nextDecision > bound.decisionCount ? 0 : history.founded.reduce(0) { $0 | 1 << $1.decision }
        if groups.count > Self.groupCountMax { groups = [:] }
        if table.outcomes.count > Self.groupCountMax { table.outcomes = [:] }
        for mask in masks {
            var key = state
            for machine in machines where mask >> machine & 1 == 0 { key[machine] = .max }
            key[Self.lastLane] = UInt32(founded << 16 | history.nextDecision << 8 | faultsLeft)
            let known = mask == masks.last ? nil : groups[key]
            let moves = known ?? moves(mask, at: place, isTraced: false)
            if known == nil {
                if mask != masks.last { groups[key] = moves }
                let violation = group(mask, at: place).violation(
                    voterCount: bound.voterCount, nextDecision: history.nextDecision)
                if let violation, isFirst(violation) { findings.append(Finding(violation: violation, trace: trace(to: place))) }
            }
            stepCount += moves.count
            for move in moves {
                let ((next, violation), left) = (take(move, at: place, nodes), faultsLeft - move.faultCount)
                if let violation, isFirst(violation) {
                    queue.append((next, place, left))
                    findings.append(Finding(violation: violation, trace: trace(to: queue.count - 1)))
                    queue.removeLast()
                }
                guard visited[next].map({ $0 < left }) ?? true else { continue }
                visited[next] = UInt8(left)
                queue.append((next, place, left))
            }
        }
    }

    private mutating func take(_ move: SearchedMove, at place: Int, _ nodes: [SearchedNode]) -> (State, DisasterViolation?) {
        var (state, next) = (queue[place].state, history(at: place))
        let isLast = next.nextDecision + (move.effects.overruled == nil ? 0 : 1) > bound.decisionCount
        let violation = next.record(move, after: nodes, mayClocksFail: !isLast && queue[place].faultsLeft > move.faultCount)
        for node in move.nodes { state[node.machine] = node.number }
        if next != history(at: place) {
            state[Self.lastLane] = historyNumbers[next] ?? UInt32(histories.count)
            if state[Self.lastLane] == histories.count {
                historyNumbers[next] = state[Self.lastLane]
                histories.append(next)
            }
        }
        return (state, violation)
    }

    private func isFirst(_ violation: DisasterViolation) -> Bool {
        !findings.contains { $0.violation.property == violation.property }
    }

    /// Each step, and below it the nodes that it has changed.
    private mutating func trace(to place: Int) -> [String] {
        guard place > 0 else { return [] }
        let (state, parent, faultsLeft) = queue[place]
        let before = nodes(at: parent)
        for move in masks.flatMap({ moves($0, at: parent, isTraced: true) }) {
            guard take(move, at: parent, before).0 == state, queue[parent].faultsLeft - move.faultCount == faultsLeft
            else { continue }
            let prefix = move.effects.overruled == nil ? "" : "decision \(history(at: parent).nextDecision): "
            let changes = move.nodes.filter { $0 !== before[$0.machine] }.map { "      node \($0.id): \($0)" }
            return trace(to: parent) + ["  \(prefix)\(move.text)"] + changes
        }
        preconditionFailure("no move leads to a state that was reached")
    }
}
