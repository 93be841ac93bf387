/// How entries are applied at a cluster version.
///
/// Nothing is written below `ClusterVersion.oldestServed` any more, but a node may replay a log that was. Each entry must then have
/// the result that it had at the time, or an acknowledged write could be lost and the members' digests would differ.
package struct ApplyRules: Hashable, Sendable {
    private let version: UInt32
    /// The next operation starts revisions, leases and request ids. A state that has them keeps them under any rules.
    package var startsCoordination: Bool
    /// Removed versions leave gaps, a rename restarts the lifecycle clock, and the feed keeps former notification rules.
    package var hasSafeDefaults: Bool

    package init(at version: ClusterVersion) {
        self.version = version.rawValue
        startsCoordination = version.rawValue >= 11
        hasSafeDefaults = version >= .safeDefaults
    }

    /// For a state outside of a log, such as one that is being restored. These rules start nothing that the state lacks.
    package static var detached: ApplyRules {
        var rules = ApplyRules(at: .oldestServed)
        rules.startsCoordination = false
        return rules
    }

    /// A snapshot file can replace the state through the log.
    package var allowsRestores: Bool { version >= 2 }
    /// The body of a single change is not deleted when too few members hold it, so it can be offered again.
    package var keepsBodyOfRefusedChange: Bool { version >= 2 }
    package var keepsChangeFeed: Bool { version >= 6 }
    /// Several changes of the feed can share a `StoredChanges`.
    package var pagesChanges: Bool { hasSafeDefaults }
    /// As `keepsBodyOfRefusedChange`, for batches and transactions.
    package var keepsBodiesOfRefusedBatch: Bool { version >= 13 }

    /// No entry costs more than it declares. Work on many parts or leases is left to later entries.
    package var boundsWork: Bool { version >= 14 }
    /// Clients can create only so many buckets in an account.
    package var limitsBuckets: Bool { version >= 14 }
    /// Setting a quota starts the count of its metadata.
    package var countsMetadata: Bool { version >= 14 }
    /// A version whose body is lost neither replaces a readable one nor lets it expire.
    package var protectsReadableVersions: Bool { version >= 14 }
    /// A version keeps the time of its write beside one that a client supplied.
    package var keepsWriteTime: Bool { version >= 14 }
    /// A lease follows a renamed object only if its holder renamed it.
    package var checksHolderOnRename: Bool { version >= 14 }
    /// Events take their sequencers from revisions.
    package var sequencesByRevision: Bool { version >= 14 }
    /// The feed marks those changes of a bucket that affect nobody's rights.
    package var marksUnchangedAccess: Bool { version >= 14 }
    /// A promoted state claims the outside copies of entries that may never have been committed.
    package var claimsUncommittedTail: Bool { version >= 14 }

    /// A new version keeps a small body or description in its own record.
    package var embedsSmallBodies: Bool { hasSafeDefaults }
}
