/// How far a write may go into the disk's reserve. Each priority leaves half as much free as the one before it, so no flood of
/// writes can stop those of a higher priority. Only the node that proposes a write asks, so it is not part of the log entry.
package enum SpacePriority: UInt8, Comparable, Sendable {
    case ordinary
    /// It should not wait for space, but enough of its kind would fill any disk.
    case growing
    /// It helps to empty the disk, or adds no more than a delete marker does.
    case removing
    /// The leader's housekeeping, and changes of rights that add next to nothing.
    case urgent
    /// It takes a right away, and cannot be repeated unless a write of a lower priority undoes it.
    case revoking

    /// Enough for a policy with a few statements.
    private static let smallByteCountMax = 2048

    /// Of a change to a record of rights. Nobody can tell in general whether a new policy allows less, and a longer one often does.
    package init(replacing oldByteCount: Int, with newByteCount: Int) {
        self = newByteCount > max(oldByteCount, Self.smallByteCountMax) ? .growing : .urgent
    }

    /// The write is refused while fewer bytes are free.
    package func freeByteCountMin(reserved: UInt64) -> UInt64 { reserved >> rawValue }

    package static func < (left: Self, right: Self) -> Bool { left.rawValue < right.rawValue }
}
