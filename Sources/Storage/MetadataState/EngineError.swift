/// Why a metadata call did not do what was asked. "Not there" and "could not read" are different codes.
package struct EngineError: Error, Sendable, Equatable, CustomStringConvertible {
    package enum Code: Sendable, Equatable, Hashable {
        case noSuchBucket
        /// Another owner has a bucket of that name.
        case bucketAlreadyExists
        case bucketAlreadyOwnedByYou
        case bucketNotEmpty
        case noSuchKey
        case noSuchVersion
        /// The version asked for, or the newest one, is a delete marker. See `deleteMarker` on the error.
        case deleteMarker
        case noSuchUpload
        case accessDenied
        /// The caller's right was decided by documents or access records that have changed since: it has to be decided again.
        case accessChanged
        case preconditionFailed
        /// The token of an earlier request comes with another one.
        case idempotencyMismatch
        /// Changes that were asked for are not kept any more.
        case changesExpired
        /// The state was replaced by another one since the position that was named.
        case historyChanged
        /// What a bucket held at that moment cannot be told. `lastModifiedMilliseconds`: from when on it can.
        case pastUnknown
        /// Another change of the same transaction was refused.
        case rolledBack
        /// A part named in a completion is missing or its ETag or checksum differs.
        case invalidPart
        case invalidPartOrder
        /// A part other than the last is under 5 MiB.
        case entityTooSmall
        /// A checksum given with a completion does not match what the parts add up to.
        case checksumMismatch
        case invalidArgument
        case keyTooLong
        case invalidKey
        /// A retention or a legal hold protects the version.
        case objectLocked
        /// The bucket does not have object lock.
        case lockNotEnabled
        /// Object lock needs versioning.
        case invalidBucketState
        case quotaExceeded
        /// The lease has ended, never existed, or belongs to another caller.
        case noSuchLease
        /// Another attempt at the same request has been made, or has taken this one's place. See `RequestRecord`.
        case repeatedRequest
        /// The request is beyond a limit of the service (parts, metadata size).
        case limitExceeded
        /// The stored bytes are damaged or could not be read. Never reported as absence.
        case corruption
        case ioError
        /// The disk is full; nothing was stored.
        case noSpace
        /// The engine is stopping or its store has failed; nothing was stored.
        case unavailable
        /// An outside store cannot be used right now. The detail is safe to show to the client.
        case outsideStore
        /// As `outsideStore`, when the store refuses writes for lack of space.
        case outsideStoreFull
        /// The reply was lost: the write may or may not have happened.
        case unknownOutcome
        /// A read could not be served within the staleness or time that it allows.
        case staleRead
        /// No quorum has answered in time; nothing was changed.
        case timeout
        /// No quorum has answered in time: the write may or may not have happened, or may still.
        case unknownTimeout
        /// This engine cannot do it.
        case notImplemented
    }

    package var code: Code
    /// For the operator and, where it is safe, the client. Never a user's data. The detail of a refusal by the state machine is
    /// replicated state, so rewording it needs a new cluster version (docs/formats/refusal-details.txt).
    package var detail: String
    /// With `.noSuchKey` or `.deleteMarker`: the delete marker that hides the object, where there is one.
    package var deleteMarker: ObjectVersionID?
    /// With `.deleteMarker`, `.noSuchKey`: when that marker was written (milliseconds UTC). See `.pastUnknown`, too.
    package var lastModifiedMilliseconds: UInt64?
    /// After a failed condition: the object's revision, or 0 if it does not exist.
    package var revision: UInt64?

    /// It is not known whether the write was made.
    package var isOutcomeUnknown: Bool { code == .unknownOutcome || code == .unknownTimeout }

    package init(
        _ code: Code, _ detail: String = "", deleteMarker: ObjectVersionID? = nil, lastModifiedMilliseconds: UInt64? = nil
    ) {
        self.code = code
        self.detail = detail
        self.deleteMarker = deleteMarker
        self.lastModifiedMilliseconds = lastModifiedMilliseconds
    }

    package var description: String { detail.isEmpty ? "\(code)" : "\(code): \(detail)" }
}

extension EngineError {
    /// The cluster has no common rules for the change yet.
    package static let olderMembers = EngineError(.unavailable, "a member runs an older release, or is starting")

    package static let rolledBack = EngineError(.rolledBack, "another change of the transaction was refused")

    /// The detail of a failed condition on the revision. Like those of other failed conditions, it is the header's name.
    package static var revisionCondition: String { "x-rustfs-if-revision" }

    /// Of a prefix that a renaming was to empty.
    package static let prefixHasOthers = EngineError(.preconditionFailed, "other objects have the prefix")

    /// The call of a session may have been made and forgotten, or made before a restore.
    package static let expiredTicket = EngineError(.repeatedRequest, "the session's ticket is not valid")

    static let accessChanged = EngineError(.accessChanged, "policies or users were changed meanwhile")

    package static let lostBody = EngineError(
        .corruption, "the object's content was lost when this site was promoted; it returns if a node that has it rejoins")

    /// The node was removed from its cluster: nothing that it holds may be shown any more.
    package static let removedNode = EngineError(.unavailable, "this node was removed from the cluster")
}
