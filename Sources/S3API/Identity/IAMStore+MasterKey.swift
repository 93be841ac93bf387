import Metadata

extension IAMStore {
    /// Whether this node's newest state has secret keys of users that none of its master keys opens. It needs no quorum.
    package var isMasterKeyMissing: Bool {
        do throws(S3Error) {
            _ = try sealer.key(in: engine.accessRecords)
            return false
        } catch { return true }
    }
}
