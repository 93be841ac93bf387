package import Backup
package import BodyReplication
package import MetadataState
package import ReplicaCore

/// How far the restoring of a snapshot is, for operators.
package struct RestoreProgress: Sendable {
    package enum Phase: String, Sendable {
        /// The file is read, and compared with its checksums.
        case verifying
        /// Every body and key is looked for.
        case comparing
        /// What they need is sent to them.
        case sending
        /// The log has the entry, and this node carries it out.
        case applying
    }

    package enum State: Sendable {
        case running(Phase)
        /// The state is the snapshot's from that entry of the log on.
        case done(entry: UInt64)
        case failed(RestoreError)
    }

    package let path: String
    /// The full backup, if the file is differential.
    package let base: String?
    package var state = State.running(.verifying)
    /// Names the snapshot; nil: not known yet.
    package var id: String?
    /// Within the phase.
    package var doneByteCount: UInt64 = 0
    /// 0: not known.
    package var byteCount: UInt64 = 0
    /// It is done, and the snapshot has lifecycle rules.
    package var hasPausedLifecycle = false
    /// Once it is done.
    package var lost: [LostObject] = []
    package var findings = RestoreFindings()
    package var revocations: [Revocation] = []

    init(path: String, base: String?) { (self.path, self.base) = (path, base) }
}

/// Why a snapshot was not restored. Nothing has changed then, but for `.unknown`.
package enum RestoreError: Error, Sendable, CustomStringConvertible {
    /// The file, or a disk of this node.
    case file(BackupError)
    /// Another one is being restored by this node.
    case busy(path: String)
    /// A member runs a release that could not read the file's records, or count on from its index.
    case version(UInt32, needed: UInt32)
    /// It would remove a locked version, or weaken its lock.
    case locked(path: String, LockConflict)
    case noRoom([(node: UInt64, shortage: NodeRoom.Shortage)])
    /// The cluster does not take it.
    case refused(EngineError)
    /// It may happen yet, or have happened.
    case unknown(EngineError)
    case stopped

    init(_ error: BackupError) {
        switch error {
        case .stopped: self = .stopped
        case .cluster(let refusal): self = .refused(refusal)
        default: self = .file(error)
        }
    }

    /// For the caller. Unlike `description`, which goes to the log and the status, it may name an object.
    package func description(writingVersionsAs name: (ObjectVersionID) -> String) -> String {
        guard case .locked(let path, let conflict) = self else { return "\(self)" }
        let key = conflict.key.description.debugDescription
        return Self.text(path, conflict, naming: " (bucket \(conflict.bucket), key \(key), version \(name(conflict.version)))")
    }

    private static func text(_ path: String, _ conflict: LockConflict, naming version: String) -> String {
        let hint = conflict.reason == .missing && !conflict.bodies.isEmpty ? " If its body is lost, pass --skip-lost." : ""
        let harm =
            switch conflict.reason {
            case .missing: "remove"
            case .legalHold: "lift the legal hold of"
            case .retention: "weaken the retention of"
            }
        return
            "restoring \(path) would \(harm) a locked version\(version). Nothing has changed. Use a newer snapshot, release the lock if it allows that, or restore into an empty directory with `rustfs-metadata restore` and copy what you need from there.\(hint)"
    }

    package var description: String {
        switch self {
        case .file(let error): return error.description
        case .busy(let path): return "this node is restoring \(path). Wait for it to finish."
        case .version(let version, let needed):
            return
                "the cluster is at version \(version), but this restore requires version \(needed). Upgrade all members, and remove any cluster_version_max limit."
        case .locked(let path, let conflict): return Self.text(path, conflict, naming: "")
        case .noRoom(let shortages):
            let list = shortages.map { "node \($0.node) \($0.shortage)" }.joined(separator: "; ")
            return
                "there is too little room: \(list). That includes twice storage.reserved_bytes. Nothing has changed. Free or add that space, and try again."
        case .refused(let error): return "the cluster rejected the restore: \(error). Nothing has changed."
        case .unknown(let error):
            return
                "the outcome of the restore is unknown, and it may still complete: \(error). Check this node's log and the objects."
        case .stopped: return "the server is stopping."
        }
    }
}

/// What was restored.
package struct RestoredSnapshot: Sendable {
    package let file: BackupFile
    /// The entry of the log that has replaced the state.
    package let entry: UInt64
    package let revocations: [Revocation]
}
