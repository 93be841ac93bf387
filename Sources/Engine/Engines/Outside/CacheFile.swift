import BodyIdentity
import FileAccess
import MetadataState
import NIOCore

/// A sparse file with some blocks of one segment (docs/formats/segments.md). All calls block.
struct CacheFile {
    static let headerByteCount: UInt64 = 4096
    private static let magic = Array("RFSMCAC1".utf8)
    private static let checksumsOffset: UInt64 = 16

    let file: any File

    /// The blocks that the file claims to have; none if its header is damaged.
    func readMask() throws(FileSystemError) -> UInt64 {
        let head = try file.readBytes(at: 0, byteCount: Int(Self.checksumsOffset))
        return head.count == Self.checksumsOffset && head.starts(with: Self.magic) ? head.uint64(at: Self.magic.count) : 0
    }

    /// Nil if the blocks are not intact.
    func read(_ blocks: Range<UInt64>, of body: StoredBody) throws(FileSystemError) -> BlockRun? {
        let (place, byteCount) = (Self.place(of: blocks.lowerBound), body.byteCount(ofBlocks: blocks))
        let table = try file.readBytes(at: place.checksum, byteCount: 4 * blocks.count)
        var run = BlockRun(body: body.id, first: blocks.lowerBound, content: ByteBufferAllocator().buffer(capacity: byteCount))
        run.checksums = (0..<table.count / 4).map { table.uint32(at: 4 * $0) }
        unsafe run.content.writeWithUnsafeMutableBytes(minimumWritableBytes: byteCount) { memory in
            (try? unsafe file.read(into: memory.part(..<byteCount), at: place.content)) ?? 0
        }
        return run.content.readableBytes == byteCount && run.isIntact ? run : nil
    }

    /// - Parameter mask: all blocks that the file has afterwards.
    func write(_ run: BlockRun, mask: UInt64) throws {
        let place = Self.place(of: run.first)
        var (head, table) = (ByteBuffer(bytes: Self.magic), ByteBuffer())
        head.writeInteger(mask, endianness: .little)
        for checksum in run.checksums { table.writeInteger(checksum, endianness: .little) }
        // The mask comes first, so that a killed process leaves no blocks that the next one would not count.
        for (bytes, offset) in [(head, 0), (table, place.checksum), (run.content, place.content)] {
            try unsafe bytes.withUnsafeReadableBytes { try unsafe file.write($0, at: offset) }
        }
    }

    private static func place(of block: UInt64) -> (checksum: UInt64, content: UInt64) {
        let number = block % OutsideSegments.blockCount
        return (checksumsOffset + 4 * number, headerByteCount + number * OutsideSegments.blockByteCount)
    }
}
