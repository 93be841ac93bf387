import Addresses

/// What a line of the log is about.
enum LogSubject: Hashable, Sendable {
    case node(UInt64)
    /// A client that has not proven to be a node.
    case stranger(ClientAddress)
    case all
}
