import Authorization
import Engines
import GRPCServer

extension MetadataService {
    /// Refuses a call that is meant for another cluster, such as the one from before a promotion.
    func refusal(ofCallFor named: String, _ context: GRPCContext) -> GRPCStatus? {
        guard let meant = UInt64(named) else {
            return GRPCStatus(S3Error.invalid("x-rustfs-cluster-id must be the cluster_id from GetFeatures"))
        }
        let own = coordinator.engine.publication.cluster
        if own == meant { return nil }
        if own == nil, coordinator.engine.leaderLink != nil {
            return GRPCStatus(.unavailable, "This node has not joined a cluster yet.").with(
                reason: "ServiceUnavailable", domain: GRPCStatus.domain)
        }
        // A move costs a client its locks, so the remains of an old site or an unfinished promotion must not attract it.
        guard !coordinator.engine.publication.isCutOff, let epoch = coordinator.engine.publication.clusterEpoch else {
            return GRPCStatus(.unavailable, "This node does not belong to cluster \(meant), and has no quorum.").with(
                reason: "ServiceUnavailable", domain: GRPCStatus.domain)
        }
        // A client must not move to a cluster that does not know its keys.
        if account(of: context) == nil {
            do throws(S3Error) { _ = try caller(context) } catch { return GRPCStatus(error) }
        }
        var metadata: [String: String] = [:]
        if let own { metadata["cluster_id"] = "\(own)" }
        if !epoch.isEmpty { metadata["cluster_epoch"] = epoch }
        return GRPCStatus(.unavailable, "This node does not belong to cluster \(meant).").with(
            reason: "WrongCluster", domain: GRPCStatus.domain, metadata: metadata)
    }
}
