/// The operator's decision that this cluster shall serve.
package struct Mandate: Hashable, Comparable, Sendable {
    package var cluster: ClusterID
    package var epoch: Epoch

    package init(_ cluster: ClusterID, epoch: Epoch) { (self.cluster, self.epoch) = (cluster, epoch) }

    /// Its name in an outside store.
    package var key: String { "\(epoch)/\(cluster)" }

    package init?(key: String) {
        let fields = key.split(separator: "/")
        guard fields.count == 2, let epoch = Epoch(String(fields[0])), let cluster = UInt64(fields[1]) else { return nil }
        self.init(ClusterID(cluster), epoch: epoch)
    }

    package static func < (first: Mandate, second: Mandate) -> Bool {
        (first.epoch, first.cluster.rawValue) < (second.epoch, second.cluster.rawValue)
    }
}
