import MetadataState
import ReplicaCore

/// A feature of the product that runs exercise and check. A subclass overrides what it needs, and has a row in
/// `Simulation.features`.
///
/// A feature that is not enabled must schedule nothing and draw from no shared source of chance, so that the seeds without it
/// stay the same.
class SimulatedFeature: SimulationPart {
    /// Read once. If it is false, the simulation calls none of the methods below.
    var isEnabled: Bool { true }

    // MARK: Setup

    /// Prepares a new machine, before its first start.
    func added(_ node: SimulatedNode) {}

    /// The cluster is founded, and `Simulation.checker` now exists.
    func historyBegan() {}

    /// Prepares the cluster before clients and faults begin. It may let time pass.
    func setUp() throws(InvariantViolation) {}

    /// Takes or schedules the first step.
    func begin() throws(InvariantViolation) {}

    // MARK: Steps

    /// Identifies the events of `scheduleStep` in the run's digest.
    var stepKind: UInt64 { 0 }

    final func scheduleStep(after microseconds: UInt64) { simulation.schedule(.step(self), after: microseconds) }

    /// Acts once, and schedules the next step if there is one.
    func step() throws(InvariantViolation) {}

    /// Ends the feature's own faults.
    func heal() throws(InvariantViolation) {}

    // MARK: What happens in the cluster

    func timeAdvanced(to now: UInt64) {}
    func started(_ node: SimulatedNode, _ process: NodeProcess) {}
    func stopped(_ node: SimulatedNode) {}
    func ticked(_ node: SimulatedNode) throws(InvariantViolation) {}
    func willHandle(_ event: ReplicaEvent, _ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) {}
    func applied(_ effects: ApplyEffects, _ node: SimulatedNode, _ process: NodeProcess) throws(InvariantViolation) {}

    /// A change of members is committed, possibly together with a new cluster version.
    func membersChanged() throws(InvariantViolation) {}

    /// A new cluster version is committed, and the members are the same.
    func versionChanged() throws(InvariantViolation) {}

    // MARK: Checks

    /// What the healed cluster must still do before it has converged, or nil.
    func obstacle(leader: SimulatedNode) -> String? { nil }

    /// Whether the run skips the calm phase, in which the leader must stay.
    var replacesCalm: Bool { false }

    /// Checks a cluster that has converged and has a quorum. It may let time pass.
    func checkHealed() throws(InvariantViolation) {}

    /// Called after the last event, before the clients' history is checked.
    func checkEnd() throws(InvariantViolation) {}

    /// Adds to the run's statistics, whether or not it has failed.
    func conclude() {}

    /// Lines for the report of a failed run.
    func report() -> [String] { [] }
}
