import Engines
package import Backup
import MetadataState
import Raft
import ReplicaCore

extension ReplicatedEngine: BackedUpEngine {
    /// Of this replica: the file is written on the node that is asked, leader or not.
    package var backupSource: BackupSource {
        let version = supportedVersion
        return BackupSource(
            keyValuePath: keyValuePath, fileSystem: fileSystem, bodies: bodies, outside: outside,
            store: { [weak node] () throws(EngineError) in
                guard let node, !node.isClosed else { throw EngineError(.unavailable, "the engine is closed") }
                return node.applier.store
            },
            cluster: { snapshot throws(MetadataStoreFailure) in
                let machine = try ReplicatedStateMachine(loading: snapshot, supporting: version)
                return BackupHeader.Cluster(of: machine.state)
            })
    }
}

extension BackupHeader.Cluster {
    /// - Returns: nil: the state belongs to none.
    init?(of state: ReplicatedState) {
        guard let genesis = state.genesis else { return nil }
        self.init(id: genesis.cluster.rawValue, version: state.version.rawValue, term: state.term.rawValue)
    }
}
