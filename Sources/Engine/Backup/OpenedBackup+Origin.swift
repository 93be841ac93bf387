import KeyValueStore
import MetadataState

extension OpenedBackup {
    /// Whether the running state may have taken away rights that this file has, even if the two no longer share a bucket or a
    /// user (docs/internals/snapshots.md).
    ///
    /// - Parameters:
    ///   - offered: what this file hands down.
    ///   - index: of the running state.
    ///   - cluster: the running cluster's id; nil: a single node.
    func mayPrecede<Reader: KeyValueReader>(
        _ running: MetadataReader<Reader>, at index: UInt64, cluster: UInt64?, saved: MetadataReader<Reader>,
        offered: InheritedAccess
    ) throws(MetadataReadError) -> Bool {
        if let cluster, header.cluster?.id == cluster { return true }
        if try running.lastBackup()?.id == end.id { return true }
        // This very file was restored here before.
        if try InheritedAccess.amendments(storing: offered, in: running).isEmpty,
            try !InheritedAccess.amendments(storing: nil, in: running).isEmpty
        {
            return true
        }
        guard cluster == nil, header.cluster == nil else { return false }
        // A single node has no id, so its change history stands in. A restore begins a new one, and then nothing rules the file out.
        guard let history = try running.changeHistory(), history.beginning.index <= 1 else { return true }
        guard let earlier = try saved.changeHistory(), earlier.beginning == history.beginning else { return false }
        // A history gets its id with the first bucket.
        return earlier.id == 0 ? header.index <= index : earlier.id == history.id
    }
}
