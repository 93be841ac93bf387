import Backup
import Synchronization

/// Whether this node lacks the room to apply a restore that is committed.
final class RestoreWait: Sendable {
    private let failure = Mutex<BackupError?>(nil)

    func note(_ error: BackupError?) { failure.withLock { $0 = error } }

    /// For operators; nil: it does not wait for room.
    var advice: String? {
        guard case .spaceMissing(_, let needed, let available)? = failure.withLock({ $0 }) else { return nil }
        return "It needs \(needed) free bytes on the disk of kv_path to apply a restore, but has \(available). "
            + "Enlarge that disk, remove other files from it, or replace the node. Deleting objects does not help."
    }
}

extension ReplicatedEngine {
    /// See `RestoreWait.advice`.
    package var restoreWaitAdvice: String? { restoreWait.advice }
}
