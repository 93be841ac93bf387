package import MetadataState

/// What a restore has found out about the bodies and keys of its state.
package struct RestoreFindings: Hashable, Sendable {
    /// Bodies that were taken from another place than the one in the snapshot.
    package var rescuedCount = 0
    /// Bodies that fail their checksums in the file or its base, whether or not they were needed.
    package var damagedCount = 0
    /// Objects that were kept although their keys do not open them. A key can come back.
    package var keyless: [LostObject] = []
    /// Access keys of users that were kept although no master key opens them.
    package var lockedKeyCount = 0
    /// If objects were given up: the stores that counted as empty because their bucket lacks the marker.
    package var unmarkedStores: [String] = []
    /// Keeps the segments of the objects that were given up, in case they come back.
    package var lossClaim: String?
    /// After a self-contained backup: a line for the operator about each outside store that the state used.
    package var storeNotices: [String] = []

    package init() {}
}
