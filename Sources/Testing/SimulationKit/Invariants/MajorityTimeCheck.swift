import Raft
import ReplicaCore

/// Checks that the majority's time on each node includes the true time.
final class MajorityTimeCheck: SimulatedFeature {
    /// Readings and round trips are cut to whole milliseconds, on the node that asks and on the one that answers.
    static let roundingMilliseconds = 4

    override var isEnabled: Bool { settings.faults.isDisjoint(with: .unsteadyClocks) }

    override func willHandle(_ event: ReplicaEvent, _ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) {
        if case .tick = event { try checkTime(of: node, process.replica.local) }
    }

    /// Compares what a node has just made of the members' clocks with the true time, which only the simulation knows.
    private func checkTime(of node: SimulatedNode, _ local: LocalNode) throws(InvariantViolation) {
        guard let majority = local.majorityClock else { return }
        var hasWrongClock = false
        for voters in [local.core.configuration.voters, local.core.configuration.outgoingVoters] {
            let wrongCount = voters.count { simulation.node($0)?.clock.wasStepped == true }
            guard wrongCount <= voters.count / 2 else { return }
            hasWrongClock = hasWrongClock || wrongCount > 0
        }
        let range = majority.range(at: node.clockReading(at: now))
        let truth = NodeClock.trueMilliseconds(at: now)
        let (earliest, latest) = (Int64(range.lowerBound) - truth, Int64(range.upperBound) - truth)
        let allowed = Int64(NodeClock.rightOffsetMillisecondsMax + Self.roundingMilliseconds)
        if hasWrongClock { tally.count(.timeIsBounded) }
        try ensure(
            .timeIsBounded, earliest <= allowed && latest >= -allowed,
            "node \(node.id) puts the time from \(earliest) to \(latest) ms after the true one")
    }
}
