/// Why a node does not take a body, or does not give one.
package enum BodyFailure: UInt8, Error, Sendable, Hashable, CaseIterable, CustomStringConvertible {
    /// Its disk is full, or what is left of it is kept for the metadata.
    case noSpace = 1
    case missing = 2
    case damaged = 3
    /// Its disk failed otherwise.
    case storage = 4
    /// It does too much of that kind already.
    case busy = 5
    /// What it was told does not fit together.
    case protocolViolation = 6
    /// There is no connection with it, or no answer came in time. Never on the wire.
    case unreachable = 255

    package var description: String {
        switch self {
        case .noSpace: "its disk is full"
        case .missing: "it does not have the body"
        case .damaged: "its copy is damaged"
        case .storage: "its disk failed"
        case .busy: "it is busy"
        case .protocolViolation: "it received inconsistent messages"
        case .unreachable: "it cannot be reached"
        }
    }
}
