import Engines
package import FileAccess
import KeyValueStore
package import MetadataState

extension ExportedState {
    /// Amends the state so that it gives back no right that the running one has taken away. Blocks.
    ///
    /// - Parameter cluster: the running one, and whether it has never had another state; nil: a single node.
    package func keepAccess(
        of running: EngineView, restoring file: OpenedBackup, cluster: (id: UInt64, isOriginal: Bool)?,
        merger: (any AccessMerger)?
    ) throws(BackupError) -> KeptAccess {
        let offered = try file.inheritedAccess(in: snapshot)
        let kept = try BackupError.reading(store.makeSnapshot()) { saved throws(MetadataReadError) in
            let current = MetadataReader(running.snapshot, tier: .all)
            let isOwn = cluster != nil && file.header.cluster?.id == cluster?.id
            // Another state, or another id, leaves nothing that could rule the file out.
            let mayDescend =
                if let cluster { isOwn || !cluster.isOriginal } else {
                    try file.mayPrecede(single: current, at: running.applied.index, saved: saved)
                }
            return try KeptAccess(
                restoring: saved, offered, over: current, isSameCluster: isOwn, mayDescend: mayDescend, merger: merger)
        }
        if kept.amendments.isEmpty { return kept }
        try BackupError.records { () throws(MetadataStoreFailure) in
            try StateAmendment.apply(kept.amendments, to: store, replacing: running.applied.index)
        }
        try BackupError.store { () throws(KeyValueStoreError) in try store.flush() }
        return kept
    }

    /// Revisions that are ahead of the clock, as after a promotion, would repeat those that the file's cluster gave out after the
    /// backup, unless the running state has passed them. Blocks.
    ///
    /// - Returns: whether the state was amended.
    package func leaveRevisionGap(replacing running: EngineView) throws(BackupError) -> Bool {
        func lastRevision(_ snapshot: RocksDBSnapshot) throws(BackupError) -> UInt64 {
            try BackupError.reading(snapshot) { state throws(MetadataReadError) in try state.coordination()?.lastRevision ?? 0 }
        }
        let (last, now) = (try lastRevision(snapshot), LocalEngineConfiguration.systemClock())
        guard last / 1000 > now, try last > lastRevision(running.snapshot) else { return false }
        let transaction = store.makeTransaction()
        try BackupError.records { () throws(MetadataStoreFailure) in
            var machine = try MetadataStateMachine(loading: store.makeSnapshot())
            try machine.continueCoordination(at: now, in: transaction)
            machine.finishBatch(in: transaction)
        }
        try BackupError.store { () throws(KeyValueStoreError) in
            try store.commit(transaction, durability: .buffered)
            try store.flush()
        }
        return true
    }

    /// Lets `repack` run again. Blocks.
    package func discardRepacked(_ fileSystem: any FileSystem) {
        ExportedCheckpoints.discard("\(directory)/amended", fileSystem: fileSystem)
    }
}

extension OpenedBackup {
    /// - Parameter state: this file's, without amendments.
    func inheritedAccess(in state: RocksDBSnapshot) throws(BackupError) -> InheritedAccess {
        try BackupError.reading(state) { saved throws(MetadataReadError) in
            // A single node has no id, so nothing shows that two backups are of the same one.
            try InheritedAccess(
                from: saved, cluster: header.cluster?.id ?? header.created, created: header.created, index: header.index)
        }
    }
}
