import Checksum

/// Names one stored body. Never reused: a node's starts are counted durably and each start numbers its bodies.
package struct BodyID: Hashable, Sendable, Comparable, CustomStringConvertible {
    /// Bits 48…63: the node; bits 0…47: how often that node's store had been opened when the body was written.
    package let origin: UInt64
    /// The position among the bodies that this start of the store wrote. Bit 63 is `isBornOutside`.
    package let sequence: UInt64

    package init(origin: UInt64, sequence: UInt64) {
        self.origin = origin
        self.sequence = sequence
    }

    /// The body was first written to an outside store. It may have moved since.
    package var isBornOutside: Bool { sequence >> 63 == 1 }
    package var bornOutside: BodyID { BodyID(origin: origin, sequence: sequence | 1 << 63) }

    package static func < (left: BodyID, right: BodyID) -> Bool {
        (left.origin, left.sequence) < (right.origin, right.sequence)
    }

    /// 32 lower-case hexadecimal digits; also the file's name.
    package var description: String { origin.hexadecimal + sequence.hexadecimal }
}

/// A body that is durable in an object-data store.
package struct StoredBody: Hashable, Sendable {
    package let id: BodyID
    /// Bytes of content, without the file's own framing.
    package let length: UInt64

    /// No body is longer, so that sizes cannot overflow whatever a damaged record says.
    package static let lengthMax: UInt64 = 1 << 50

    package init(id: BodyID, length: UInt64) {
        self.id = id
        self.length = length
    }
}

/// What a writer returns for a durable body. The write that names the body takes the holders into the log.
///
/// A receipt is void once its body has been discarded, or released by a write that was refused.
package struct BodyReceipt: Sendable {
    package let body: StoredBody
    /// The members that have the file. Empty on a single node, and for a body in an outside store.
    package let holders: [UInt64]

    package init(_ body: StoredBody, holders: [UInt64] = []) { (self.body, self.holders) = (body, holders) }
}
