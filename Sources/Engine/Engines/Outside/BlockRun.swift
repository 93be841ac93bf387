import BodyIdentity
import MetadataState
import NIOCore
import ObjectDataStore

/// Consecutive blocks of one segment, with their checksums taken out.
struct BlockRun: Sendable {
    let body: BodyID
    let first: UInt64
    var content: ByteBuffer
    var checksums: [UInt32] = []

    var blocks: Range<UInt64> { first..<first + UInt64(checksums.count) }

    var isIntact: Bool {
        unsafe content.withUnsafeReadableBytes { unsafe BodyFormat.blockChecksums($0, id: body, firstBlock: first) }
            == checksums
    }

    /// Nil unless the run has the byte at this offset of the body.
    func bytes(at offset: UInt64, maxByteCount: Int) -> ByteBuffer? {
        guard blocks.contains(offset / OutsideSegments.blockByteCount) else { return nil }
        let start = Int(offset - first * OutsideSegments.blockByteCount)
        return content.getSlice(at: start, length: min(maxByteCount, content.writerIndex - start))
    }

    /// A copy of the blocks from this one on, which does not keep the others in memory. Nil unless the run has that block.
    func suffix(from block: UInt64) -> BlockRun? {
        guard let rest = bytes(at: block * OutsideSegments.blockByteCount, maxByteCount: .max) else { return nil }
        if block == first { return self }
        return BlockRun(
            body: body, first: block, content: ByteBuffer(buffer: rest), checksums: Array(checksums[Int(block - first)...]))
    }

    /// The blocks that cover a range of a body, as far as they are in its first segment.
    static func blocks(covering range: Range<UInt64>) -> Range<UInt64> {
        let first = range.lowerBound / OutsideSegments.blockByteCount
        let segmentEnd = (first / OutsideSegments.blockCount + 1) * OutsideSegments.blockCount
        return first..<min(segmentEnd, BodyFormat.blockCount(length: range.upperBound))
    }
}

extension StoredBody {
    func byteCount(ofBlocks blocks: Range<UInt64>) -> Int {
        Int(
            min(length, blocks.upperBound * OutsideSegments.blockByteCount) - blocks.lowerBound * OutsideSegments.blockByteCount
        )
    }
}
