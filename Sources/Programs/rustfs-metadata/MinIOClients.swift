import AdminAPI
import AdminDocuments
import Engines
import Notifications
import Replication
import S3API
import Telemetry

extension EventListeners {
    /// Lets clients listen for events, and exports how many do.
    func open(_ configuration: S3ServiceConfiguration, copies: BucketCopies, metrics: PrometheusMetricsFactory) {
        open(
            Setup(copies: copies, clock: configuration.clock) { [region = configuration.region] change, name, bucket in
                EventMessage(toListener: change, name: name, bucket: bucket, region: region).bytes
            })
        metrics.registerCollector { [self] in
            [
                .gauge("event_listeners", "Clients currently listening for events, such as mc watch.", count)
            ]
        }
    }
}

extension ServedEngine {
    /// Whether a majority of the voters is healthy without this node. A single node never is dispensable.
    func isDispensable() async -> Bool {
        guard let status = await (self as? ReplicatedEngine)?.clusterStatus() else { return false }
        let voters = status.nodes.filter(\.isVoter)
        // Replicas fill up together, and are then stopped one by one to get larger disks.
        let isFull = status.node(status.nodeId)?.problems?.contains { $0.code == "disk_full" } ?? false
        let able = voters.filter { $0.status == "healthy" || isFull && $0.problems?.map(\.code) == ["disk_full"] }
        return able.count { $0.id != status.nodeId } > voters.count / 2
    }
}
