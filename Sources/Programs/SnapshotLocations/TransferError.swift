/// Why a snapshot's location cannot be read or written.
package struct TransferError: Error, CustomStringConvertible {
    package enum Kind: Sendable {
        case usage, unreadable, unwritable
        /// The whole snapshot may be at its location, so its claim must stay.
        case mayBeStored
    }

    static let twoPipes = TransferError(.usage, "Only one of the snapshots can come from standard input.")

    package let kind: Kind
    package let description: String

    package init(_ kind: Kind, _ description: String) { (self.kind, self.description) = (kind, description) }
}
