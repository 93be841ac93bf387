import Engines
import PromotionCore
import Raft
package import ReplicaCore

extension NodeIdentityFile {
    /// Records what `Stance.reinstated` decides.
    ///
    /// - Throws: `RaftNodeError.promotion`, `NodeIdentityError`.
    package func reinstate(ignoring successor: ClusterID?) throws {
        guard let contents = try load(), let cluster = contents.cluster, !contents.isRemoved else {
            throw RaftNodeError.promotion("this node is not a member of a cluster")
        }
        let next: Stance
        do throws(ReinstateRefusal) {
            next = try contents.stance.reinstated(
                in: cluster, abandoning: successor, at: LocalEngineConfiguration.systemClock(), random: .random(in: 0 ... .max))
        } catch { throw RaftNodeError.promotion("node \(contents.identity.node) \(error)") }
        try record(next.fence)
        try record(next.standing, ignored: next.ignored)
    }
}
