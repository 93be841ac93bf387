import MetadataState
import Raft

/// A rolling upgrade: the nodes begin with an older build, and an operator restarts one after the other with the newest.
///
/// An older build is this one with a lower `ReplicaSettings.version`, as with `cluster_version_max`.
extension Simulation {
    /// Until the cluster version is raised, a machine that is added may still have the older build.
    func drawBuild(isFounder: Bool) -> ClusterVersion {
        guard let old = settings.oldVersion, !isHealing else { return .newest }
        let isOld = isFounder || checker?.reference.version != .newest && upgradeRandom.chance(1, in: 2)
        return isOld ? ClusterVersion(old) : .newest
    }

    func scheduleUpgrade() {
        schedule(.upgrade, after: UInt64(upgradeRandom.next(in: 20_000...3_000_000 / settings.nodeCount)))
    }

    func upgradeNext() throws(InvariantViolation) {
        guard !isHealing else { return }
        scheduleUpgrade()
        if let node = nodes.filter({ $0.build < .newest }).randomElement(using: &upgradeRandom) { try upgrade(node) }
    }

    func finishUpgrade() throws(InvariantViolation) {
        for node in nodes where node.build < .newest { try upgrade(node) }
    }

    private func upgrade(_ node: SimulatedNode) throws(InvariantViolation) {
        node.build = .newest
        statistics.upgradeCount += 1
        noteFault("node \(node.number) gets the newest build")
        guard node.isUp else { return }
        try crash(node, losing: .kill, reason: "it is upgraded")
    }

    /// The cluster version or the members have changed.
    func checkBuilds() throws(InvariantViolation) {
        guard settings.oldVersion != nil, let checker else { return }
        tally.count(.membersKnowVersion)
        for id in newestConfiguration?.members ?? [] {
            guard let node = node(id), node.build < checker.reference.version else { continue }
            throw InvariantViolation(
                .membersKnowVersion,
                "the cluster is at version \(checker.reference.version), and its member \(id) knows only \(node.build)")
        }
    }

    /// Nil: the cluster is at the newest version, or has a member that cannot say which it knows.
    var versionObstacle: String? {
        guard let checker, checker.reference.version != .newest, healthyMembers.count == newestConfiguration?.members.count
        else { return nil }
        return "all members have the newest build, and the cluster stays at version \(checker.reference.version)"
    }
}
