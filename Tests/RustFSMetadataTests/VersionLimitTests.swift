import MetadataState
import RustFSMetadata
import Testing

@Suite("The limit on a node's cluster version")
struct VersionLimitTests {
    @Test("A limit below the oldest version that is served is refused before anything is opened")
    func tooLow() {
        var cluster = ClusterConfiguration(
            nodeID: 1, nodes: [.init(id: 1, address: "127.0.0.1:7001")], security: .secrets(["a-secret-of-the-cluster"]))
        cluster.version = ClusterVersion(ClusterVersion.oldestServed.rawValue - 1)
        let configuration = EngineConfiguration(directory: "/nonexistent", cluster: cluster, logger: .silent)
        let error = #expect(throws: RustFSMetadata.MetadataError.self) {
            _ = try EngineOpening.settings(configuration, cluster)
        }
        #expect(error.map { "\($0)".contains("is 13, but this release serves only from cluster version 14") } == true)
    }
}
