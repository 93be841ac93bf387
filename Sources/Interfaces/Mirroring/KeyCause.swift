import Engines
import MetadataState

/// Why a key is looked at. That decides whether its present state may replace a target's object that looks newer.
///
/// A restore, an extraction and the deletion of a newer version all bring an old object back, and the target may then have the only
/// copy of the newer one. The two sides' times alone cannot tell, because a copy is always made after its original.
enum KeyCause: Sendable {
    /// The feed says that the key got a new object at that time.
    case created(milliseconds: UInt64)
    /// The feed says that a client has removed this version, or else has added a delete marker.
    case deleted(ObjectVersionID?, milliseconds: UInt64)
    /// The feed says that a lifecycle rule or a lease has ended the object.
    /// - Parameter historyStart: the time of the first change since the last restore.
    case expired(historyStart: UInt64)
    /// The feed has a change that is no new write. If it is one of tags or metadata, it names the version.
    case amended(ObjectVersionID?)
    /// The mirror's own write of the key may have arrived late.
    case repair(mayDelete: Bool)
    case comparison(Comparison)

    struct Comparison: Sendable {
        /// The key has not changed since the mirror last had it whole.
        var isSettled = false
        /// The target's listing has the key.
        var isListed = true
        /// The last revision from before the mirror began in this history. Nil: it is not known.
        var floor: UInt64?
    }

    /// A revision is the time of a version's last change in microseconds, or a little more if other writes came first.
    private static let leadMillisecondsMax: UInt64 = 250

    /// Nil: the change leaves nothing to copy.
    init?(_ change: ChangeRecord, history: UInt64, copiesDeletions: Bool) {
        let isExpiry = change.cause.means == .lifecycle || change.cause.means == .lease
        let removed = change.kind == .objectDeleted ? change.versionID : nil
        let removesVersion = removed != nil && removed != .null
        switch change.kind {
        case .objectCreated: self = .created(milliseconds: change.timestamp)
        case .tagsChanged, .metadataChanged: self = .amended(change.versionID)
        // A rule removes only noncurrent versions, and delete markers that hide nothing.
        case .objectDeleted where isExpiry && removesVersion: return nil
        // Without its delete marker, the key may have an object that was never copied.
        case .objectDeleted where !copiesDeletions && removesVersion: self = .amended(nil)
        case .objectDeleted, .deleteMarkerCreated:
            guard copiesDeletions else { return nil }
            if isExpiry {
                self = .expired(historyStart: ChangeHistory.firstMilliseconds(of: history))
            } else if change.kind == .deleteMarkerCreated, change.cause.isAdministrator {
                // An extraction has brought an old marker back.
                self = .amended(nil)
            } else {
                self = .deleted(removed, milliseconds: change.timestamp)
            }
        case .accessControlListChanged, .bucketCreated, .bucketDeleted, .bucketChanged: return nil
        }
    }

    /// Whether a client is known to have brought the key into this state after the target's object was written.
    /// - Parameter current: the newest version or delete marker; nil: the key has none.
    func showsNewWrite(_ current: OwnVersion?) -> Bool {
        switch self {
        case .created(let milliseconds):
            // A later delete marker has an event of its own, which says who has made it.
            return current.map { $0.content != nil && $0.writtenMilliseconds >= milliseconds } ?? false
        case .deleted(let removed, let milliseconds):
            guard let current else { return true }
            guard case .version(let gone)? = removed else { return current.writtenMilliseconds >= milliseconds }
            // The removal of an older version has not made this one current.
            if case .version(let kept) = current.id { return gone > kept } else { return true }
        case .repair(let mayDelete): return current != nil || mayDelete
        case .expired, .amended: return false
        case .comparison(let facts):
            // A delete marker does not show who has made it.
            guard let current, current.content != nil else { return false }
            return current.revision / 1000 <= current.writtenMilliseconds + Self.leadMillisecondsMax
                && current.revision > facts.floor ?? .max
        }
    }

    /// Whether a key without versions was deleted. Its absence alone is no evidence, since a restore or a new cluster also lacks keys.
    var showsDeletion: Bool {
        switch self {
        case .deleted, .expired, .repair(mayDelete: true): true
        case .created, .amended, .repair(mayDelete: false), .comparison: false
        }
    }

    var comparison: Comparison? { if case .comparison(let facts) = self { facts } else { nil } }
}
