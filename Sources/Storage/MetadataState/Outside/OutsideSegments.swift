/// How a copy is divided into the objects of an outside store. A segment has up to 64 blocks, each followed by its checksum.
package struct OutsideSegments: Hashable, Sendable {
    package static let blockByteCount: UInt64 = 128 << 10
    package static let checksumByteCount: UInt64 = 4
    package static let blockCount: UInt64 = 64
    package static let contentByteCount: UInt64 = blockCount * blockByteCount

    /// Of the body.
    package let length: UInt64

    package init(length: UInt64) { self.length = length }

    package var count: UInt64 { (length + Self.contentByteCount - 1) / Self.contentByteCount }

    /// The bytes of the body that a segment holds. Empty beyond the last segment.
    package func content(of segment: UInt64) -> Range<UInt64> {
        let start = min(length, segment * Self.contentByteCount)
        return start..<min(length, start + Self.contentByteCount)
    }

    package func storedByteCount(of segment: UInt64) -> UInt64 {
        let byteCount = UInt64(content(of: segment).count)
        let blocks = (byteCount + Self.blockByteCount - 1) / Self.blockByteCount
        return byteCount + blocks * Self.checksumByteCount
    }

    /// Where blocks and their checksums are within their segment.
    /// - Parameter blocks: numbered from the start of the body, and all in one segment.
    package func storedRange(ofBlocks blocks: Range<UInt64>) -> Range<UInt64> {
        let stride = Self.blockByteCount + Self.checksumByteCount
        let start = blocks.lowerBound % Self.blockCount * stride
        let end = start + UInt64(blocks.count) * stride
        return start..<min(end, storedByteCount(of: blocks.lowerBound / Self.blockCount))
    }
}
