/// The bytes of an entry or a command. Those that came in one message are parts of its memory, from the socket until they are applied.
///
/// Unlike a slice it counts from 0. A part keeps all of the memory, which a cache does not count: its oldest entry may keep those
/// before it in its message. Everywhere else, who keeps some parts of a message and drops others calls `unshare`.
package struct Payload: Sendable {
    /// The memory that it keeps.
    package let storage: [UInt8]
    /// Where it lies in `storage`.
    package let range: Range<Int>

    package init(_ bytes: [UInt8]) {
        self.init(bytes.indices, of: bytes)
    }

    /// - Precondition: the range lies within the bytes.
    package init(_ range: Range<Int>, of bytes: [UInt8]) {
        precondition(range.lowerBound >= 0 && range.upperBound <= bytes.count, "a part beyond the bytes")
        (storage, self.range) = (bytes, range)
    }

    /// The same bytes, with indices of their own.
    package var slice: ArraySlice<UInt8> { storage[range] }

    func sharesMemory(with other: Payload) -> Bool { storage.span.isIdentical(to: other.storage.span) }

    /// Keeps its own bytes and no others.
    mutating func unshare() {
        if storage.count > range.count { self = Payload(Array(slice)) }
    }
}

extension Payload: RandomAccessCollection, Hashable, ExpressibleByArrayLiteral {
    package init(arrayLiteral bytes: UInt8...) { self.init(bytes) }

    package var startIndex: Int { 0 }
    package var endIndex: Int { range.count }

    package subscript(index: Int) -> UInt8 { slice[range.lowerBound + index] }

    package static func == (left: Payload, right: Payload) -> Bool { left.slice == right.slice }

    package func hash(into hasher: inout Hasher) { hasher.combine(slice) }
}
