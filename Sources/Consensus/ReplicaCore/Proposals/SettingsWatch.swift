import MetadataState
import Raft

/// Follows this node's log for entries that could make the state refuse an unconditional put or delete, such as a new policy.
///
/// An eventual write is checked against the applied state, and acknowledged before it is applied itself. That is only right if no
/// such entry lies between the two.
struct SettingsWatch: Sendable {
    /// No later entry changes a setting. Entries that were never seen count as changes.
    private(set) var lastChange = LogIndex.zero
    private var lastIndex = LogIndex.zero
    private var lastTerm = Term.zero

    mutating func follow(_ append: LogAppend) {
        if let mark = append.snapshot { lastChange = max(lastChange, mark.index) }
        for place in append.entries.indices {
            let index = append.entries[place].index
            if index > lastIndex + 1 { lastChange = max(lastChange, LogIndex(index.rawValue - 1)) }
            if append.entries[place].mayChangeSettings { lastChange = max(lastChange, index) }
            (lastIndex, lastTerm) = (index, append.entries[place].term)
        }
    }

    /// Whether the log is that of the term's leader up to the index.
    func hasSeen(_ index: LogIndex, of term: Term) -> Bool { lastTerm == term && lastIndex >= index }
}

extension Entry {
    /// Reads only the command's kind and the operation's type, which have the same place in every layout.
    fileprivate var mayChangeSettings: Bool {
        guard case .normal = type else { return true }
        let (start, count) = (payload.range.lowerBound, payload.range.count)
        guard count > 1 else { return false }
        let (kind, typeOffset) = (payload.storage[start + 1], Command.operationHeaderByteCount + 1)
        guard kind == Command.operationCode, count > typeOffset else { return kind != Command.openSessionCode }
        switch OperationType(rawValue: payload.storage[start + typeOffset]) {
        case .putObject, .putProtectedObject, .deleteObject, .deleteWithRelease, .updateMetadata, .renameObject,
            .setObjectTagging, .createMultipartUpload, .createProtectedUpload, .putPart, .putPartWithCRC64, .shareObject,
            .sharePart, .replaceBody,
            .completeMultipartUpload, .abortMultipartUpload, .tidyParts, .expireObjects, .markTime, .trimChanges, .setCursor,
            .grantLease, .grantUserLease, .revokeLease, .claimLeases, .keepLeases, .acknowledgeReleased, .forgetRequests:
            return false
        // A batch or a transaction can hold any change.
        default: return true
        }
    }
}
