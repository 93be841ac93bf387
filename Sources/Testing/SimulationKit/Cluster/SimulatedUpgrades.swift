import MetadataState
import Raft

/// A rolling upgrade: the nodes begin with an older build, and an operator restarts one after the other with the newest.
///
/// An older build is this one with a lower `ReplicaSettings.version`, as with `cluster_version_max`.
/// The feature is enabled in every run, because a cluster of new builds must reach the newest version too.
final class SimulatedUpgrades: SimulatedFeature {
    private var random: SeededRandom

    override init(_ simulation: Simulation) {
        random = SeededRandom(seed: simulation.settings.seed ^ 0x5570_6772_6164_6573)
        super.init(simulation)
    }

    override var stepKind: UInt64 { 12 }

    override func added(_ node: SimulatedNode) { node.build = drawBuild(isFounder: node.number <= settings.nodeCount) }

    override func begin() {
        if settings.oldVersion != nil { scheduleUpgrade() }
    }

    override func membersChanged() throws(InvariantViolation) { try checkBuilds() }

    override func versionChanged() throws(InvariantViolation) { try checkBuilds() }

    /// Until the cluster version is raised, a machine that is added may still have the older build.
    private func drawBuild(isFounder: Bool) -> ClusterVersion {
        guard let old = settings.oldVersion, !isHealing else { return .newest }
        let isOld = isFounder || simulation.checker?.reference.version != .newest && random.chance(1, in: 2)
        return isOld ? ClusterVersion(old) : .newest
    }

    private func scheduleUpgrade() {
        scheduleStep(after: UInt64(random.next(in: 20_000...3_000_000 / settings.nodeCount)))
    }

    override func step() throws(InvariantViolation) {
        guard !isHealing else { return }
        scheduleUpgrade()
        if let node = nodes.filter({ $0.build < .newest }).randomElement(using: &random) { try upgrade(node) }
    }

    override func heal() throws(InvariantViolation) {
        for node in nodes where node.build < .newest { try upgrade(node) }
    }

    private func upgrade(_ node: SimulatedNode) throws(InvariantViolation) {
        node.build = .newest
        simulation.statistics.upgradeCount += 1
        simulation.noteFault("node \(node.number) gets the newest build")
        guard node.isUp else { return }
        try simulation.crash(node, losing: .kill, reason: "it is upgraded")
    }

    /// The cluster version or the members have changed.
    private func checkBuilds() throws(InvariantViolation) {
        guard settings.oldVersion != nil, let checker = simulation.checker else { return }
        tally.count(.membersKnowVersion)
        for id in simulation.newestConfiguration?.members ?? [] {
            guard let node = simulation.node(id), node.build < checker.reference.version else { continue }
            throw InvariantViolation(
                .membersKnowVersion,
                "the cluster is at version \(checker.reference.version), and its member \(id) knows only \(node.build)")
        }
    }

    /// Nil: the cluster is at the newest version, or has a member that cannot say which it knows.
    override func obstacle(leader: SimulatedNode) -> String? {
        guard let checker = simulation.checker, checker.reference.version != .newest,
            simulation.healthyMembers.count == simulation.newestConfiguration?.members.count
        else { return nil }
        return "all members have the newest build, and the cluster stays at version \(checker.reference.version)"
    }
}
