package import MetadataState

/// What a mirror has done on this node. Only the leader copies, and counts begin with the node's start. Times are milliseconds UTC.
package struct MirrorStatus: Sendable {
    package enum State: String, Sendable {
        /// Another node is the leader.
        case standby
        /// It follows the change feed, and compares the listings of both sides as well.
        case comparing
        case following
        /// An attempt has failed, and is being repeated.
        case failing
    }

    /// A key that could not be copied, or not whole.
    package struct Skipped: Sendable {
        package let key: ObjectKey
        package let reason: String
    }

    package var state = State.standby
    /// Since when the copy lacks a change; nil: it lacks none, apart from the skipped keys.
    package var behindSince: UInt64?
    /// Objects and versions.
    package var copiedCount: UInt64 = 0
    package var copiedByteCount: UInt64 = 0
    package var deletedCount: UInt64 = 0
    package var failureCount: UInt64 = 0
    /// Kept after the mirror has recovered. It may name a key.
    package var lastError: (text: String, milliseconds: UInt64)?
    package var skippedCount = 0
    /// The first hundred of them.
    package var skipped: [Skipped] = []
    /// The keys that the running comparison has passed, or else the last one.
    package var comparedCount: UInt64 = 0
    /// When the last comparison ended, and how many objects only the target had.
    package var lastComparison: (milliseconds: UInt64, extraCount: UInt64)?
}
