import MetadataState

/// How recent the state that serves a read must be.
public enum ReadConsistency: Sendable, Hashable {
    /// The read sees every write that any node acknowledged before the read began.
    case linearizable
    /// The read sees every write that was acknowledged more than the given number of milliseconds ago.
    case boundedStaleness(milliseconds: UInt64)
    /// The read sees this node's state, however old it is. It needs no quorum and never waits for one.
    case eventual

    /// The same as ``boundedStaleness(milliseconds:)``, named after the server's `max_staleness_ms`.
    public static func boundedStaleness(maxStalenessMilliseconds: UInt64) -> ReadConsistency {
        .boundedStaleness(milliseconds: maxStalenessMilliseconds)
    }
}

/// A condition that an object must meet for a write to succeed. It is checked atomically with the write, so two writes that
/// exclude each other never both succeed.
///
/// An ETag covers only the content. To detect every change, pass the object's ``Object/revision`` as `ifRevision`.
public enum WriteCondition: Sendable, Hashable {
    /// The object must not exist. Otherwise the write throws ``MetadataError/Code/preconditionFailed``.
    case absent
    /// The object must exist. Otherwise the write throws ``MetadataError/Code/noSuchKey``.
    case present
    /// The ETag must match. Throws ``MetadataError/Code/preconditionFailed`` if it differs, or ``MetadataError/Code/noSuchKey``
    /// if the object does not exist.
    case matches(ETag)
}

extension ReadOptions {
    init(_ consistency: ReadConsistency) {
        let wanted: ReadLevel =
            switch consistency {
            case .linearizable: .linearizable
            case .boundedStaleness(let bound): .boundedStaleness(maxStalenessMilliseconds: bound)
            case .eventual: .eventual
            }
        self.init(wanted)
    }
}

extension WriteConditions {
    /// Programs switch over `WriteCondition`, so a revision cannot be one of its cases.
    init(_ condition: WriteCondition?, revision: UInt64?) {
        switch condition {
        case nil: self.init()
        case .absent: self.init(ifNoneMatch: [.any])
        case .present: self.init(ifMatch: [.any])
        case .matches(let etag): self.init(ifMatch: [.tag(etag.value)])
        }
        ifRevision = revision
    }
}
