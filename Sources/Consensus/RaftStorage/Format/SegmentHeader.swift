internal import Checksum
internal import FileAccess

/// The first block of a segment that is, or was, in use.
package struct SegmentHeader: Sendable, Hashable {
    package var identity: LogIdentity
    /// The number in the segment's name: the generation of the file's present use.
    package var number: UInt64
    package var segmentByteCount: UInt64
    /// Where the segment before it ended when this one was begun; all of that was synchronized. 0 for the first of a log.
    package var previousEnd: UInt64

    package init(identity: LogIdentity, number: UInt64, segmentByteCount: UInt64, previousEnd: UInt64) {
        self.identity = identity
        self.number = number
        self.segmentByteCount = segmentByteCount
        self.previousEnd = previousEnd
    }

    /// Why a block is not a segment's header.
    package enum Fault: Error, Hashable {
        /// Zeros, another content, or a damaged header: no valid one.
        case invalid
        /// Valid, of a layout that this program does not know.
        case unknownVersion(UInt32)
    }

    /// Writes the block. - Precondition: `block` has `LogFormat.blockByteCount` bytes.
    package func encode(into block: UnsafeMutableRawBufferPointer) {
        precondition(block.count == LogFormat.blockByteCount, "a header is a block")
        unsafe block.initializeMemory(as: UInt8.self, repeating: 0)
        unsafe block.store(LogFormat.segmentMagic, at: 0)
        unsafe block.store(LogFormat.version, at: 12)
        unsafe block.store(identity.clusterID.high, at: 16)
        unsafe block.store(identity.clusterID.low, at: 24)
        unsafe block.store(identity.groupID, at: 32)
        unsafe block.store(identity.nodeID, at: 40)
        unsafe block.store(number, at: 48)
        unsafe block.store(segmentByteCount, at: 56)
        unsafe block.store(previousEnd, at: 64)
        unsafe block.store(Self.checksum(UnsafeRawBufferPointer(block)), at: 8)
    }

    package init(decoding block: UnsafeRawBufferPointer) throws(Fault) {
        guard block.count >= LogFormat.blockByteCount else { throw .invalid }
        let block = unsafe block.part(..<LogFormat.blockByteCount)
        guard unsafe block.load(at: 0, as: UInt64.self) == LogFormat.segmentMagic,
            unsafe block.load(at: 8, as: UInt32.self) == Self.checksum(block)
        else { throw .invalid }
        let version = unsafe block.load(at: 12, as: UInt32.self)
        guard version == LogFormat.version else { throw .unknownVersion(version) }
        identity = unsafe LogIdentity(
            clusterID: .init(high: block.load(at: 16, as: UInt64.self), low: block.load(at: 24, as: UInt64.self)),
            groupID: block.load(at: 32, as: UInt64.self), nodeID: block.load(at: 40, as: UInt64.self))
        number = unsafe block.load(at: 48, as: UInt64.self)
        segmentByteCount = unsafe block.load(at: 56, as: UInt64.self)
        previousEnd = unsafe block.load(at: 64, as: UInt64.self)
    }

    /// Not salted: a segment of another log shall be recognised as one, not taken for a damaged one.
    private static func checksum(_ block: UnsafeRawBufferPointer) -> UInt32 {
        let magic = unsafe CRC32C.checksum(block.part(..<8))
        return unsafe CRC32C.checksum(block.part(12...), seed: magic)
    }
}
