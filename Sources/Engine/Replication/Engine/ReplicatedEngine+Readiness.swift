import BodyReplication
import MetadataState
import Raft
package import ReplicaCore

extension ReplicatedEngine {
    package func currentReadiness() async -> Readiness {
        let status = await node.status()
        var readiness = Readiness(lagMillisecondsMax: node.configuration.replica.lagMillisecondsMax)
        readiness.fault = restoreWaitAdvice == nil ? status.obstacle : "the node has no room to apply a restore"
        let isMember = status.state == .ready || status.state == .recovering
        readiness.hasState = isMember && status.applied.index > 0 && !status.store.health.isWithheld
        readiness.isDraining = status.isDraining
        // The mark outlasts a repair, and a rolling restart waits for readiness.
        readiness.isMarkedSlow = status.isMarkedSlow && status.autopilot?.state != .paused
        readiness.lagMilliseconds = status.lagMilliseconds ?? 0
        let ready = status.peers.filter { $0.id != status.node && $0.vitals?.isReady == true && !$0.isDraining }
        let site = status.topology.profile(of: node.identity.node).site
        readiness.readyPeerCount = ready.count
        readiness.hasReadyPeerInSite = ready.contains { $0.profile.site == site }
        let fitter = ready.filter { $0.fitness < status.fitness }
        (readiness.fitness, readiness.fitterPeerCount) = (status.fitness, fitter.count)
        readiness.isBodyDiskFailing = replicatedBodies.isDiskFailing
        readiness.hasFitterPeerInSite = fitter.contains { $0.profile.site == site }
        return readiness
    }

    /// An operator has told this process to drain. It is cheap to ask while nobody has.
    package func isDraining() async -> Bool {
        guard node.topology.drains[node.identity.node] != nil else { return false }
        return await node.status().isDraining
    }
}
