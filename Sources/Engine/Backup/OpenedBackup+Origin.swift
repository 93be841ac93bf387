import KeyValueStore
import MetadataState

extension OpenedBackup {
    /// Whether a single node may have taken away rights that this file has, even if the two no longer share a bucket or a user
    /// (docs/internals/snapshots.md).
    ///
    /// - Parameter index: of the running state.
    func mayPrecede<Reader: KeyValueReader>(
        single running: MetadataReader<Reader>, at index: UInt64, saved: MetadataReader<Reader>
    ) throws(MetadataReadError) -> Bool {
        // A single node has no id, so its change history stands in. A restore begins a new one, and then nothing rules the file out.
        guard let history = try running.changeHistory(), history.beginning.index <= 1 else { return true }
        guard header.cluster == nil else { return false }
        guard let earlier = try saved.changeHistory(), earlier.beginning == history.beginning else { return false }
        // A history gets its id with the first bucket.
        return earlier.id == 0 ? header.index <= index : earlier.id == history.id
    }
}
