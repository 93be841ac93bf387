package import MetadataState

/// Why a key is looked at. That decides whether its present state may replace a target's object that looks newer.
///
/// A restore, an extraction and the deletion of a newer version all bring an old object back, and the target may then have the only
/// copy of the newer one. The two sides' times alone cannot tell, because a copy is always made after its original.
package enum KeyCause: Sendable {
    /// The feed says that the key got a new object at that time.
    case created(milliseconds: UInt64)
    /// The feed says that the key has lost a version or its object, and deletions are copied.
    case deleted
    /// The feed says that the tags or the metadata of this version have changed.
    case amended(ObjectVersionID?)
    /// The mirror's own write of the key may have arrived late.
    case repair
    case comparison(Comparison)

    package struct Comparison: Sendable {
        /// The key has not changed since the mirror last had it whole.
        var isSettled = false
        /// The target's listing has the key.
        var isListed = true
        /// The last revision from before the mirror began in this history. Nil: it is not known.
        var floor: UInt64?

        package init(isSettled: Bool = false, isListed: Bool = true, floor: UInt64? = nil) {
            (self.isSettled, self.isListed, self.floor) = (isSettled, isListed, floor)
        }
    }

    /// A revision is the time of a version's last change in microseconds, or a little more if other writes came first.
    private static let leadMillisecondsMax: UInt64 = 250

    /// Whether the current version or delete marker is known to be a write that the target has not seen the end of.
    /// - Parameter keepsOlder: the target has versions, so nothing is lost there.
    package func showsNewWrite(writtenMilliseconds written: UInt64, revision: UInt64, keepsOlder: Bool) -> Bool {
        switch self {
        case .created(let milliseconds): written >= milliseconds
        case .deleted, .repair: true
        case .amended: false
        case .comparison(let facts):
            revision / 1000 <= written + Self.leadMillisecondsMax && (keepsOlder || revision > facts.floor ?? .max)
        }
    }

    var comparison: Comparison? { if case .comparison(let facts) = self { facts } else { nil } }
}
