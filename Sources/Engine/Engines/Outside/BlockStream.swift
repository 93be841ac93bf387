import BodyIdentity
import Fairness
import MetadataState
import NIOCore

/// One ranged GET of a segment, read as verified blocks. Damage is thrown as `.missing`, since both mean lost bytes.
struct BlockStream: Sendable {
    /// Roughly what the HTTP client holds of a response that nobody is reading.
    static let bufferedByteCount = 1 << 20

    let copy: OutsideCopy
    private(set) var unread: Range<UInt64>
    private let body: StoredBody
    private let stream: any OutsideStream
    private let permit: MemoryPermit?
    private var piece = ByteBuffer()

    static func open(
        _ blocks: Range<UInt64>, of body: StoredBody, _ copy: OutsideCopy, in store: WatchedStore,
        permit: MemoryPermit?
    ) async throws(OutsideStoreError) -> BlockStream {
        let stream = try await store.get(
            copy.key(segment: blocks.lowerBound / OutsideSegments.blockCount),
            range: OutsideSegments(length: body.length).storedRange(ofBlocks: blocks))
        return BlockStream(copy: copy, unread: blocks, body: body, stream: stream, permit: permit)
    }

    mutating func next(blockCountMax: Int) async throws(OutsideStoreError) -> BlockRun {
        let blocks = unread.prefix(blockCountMax)
        var content = ByteBufferAllocator().buffer(capacity: body.byteCount(ofBlocks: blocks))
        var checksums = ByteBuffer()
        for block in blocks {
            try await move(body.byteCount(ofBlocks: block..<block + 1), to: &content)
            try await move(Int(OutsideSegments.checksumByteCount), to: &checksums)
        }
        var run = BlockRun(body: body.id, first: blocks.lowerBound, content: content)
        while let checksum = checksums.readInteger(endianness: .little, as: UInt32.self) { run.checksums.append(checksum) }
        guard run.isIntact else { throw OutsideStoreError(.missing, "a block's checksum is wrong") }
        unread = blocks.upperBound..<unread.upperBound
        return run
    }

    private mutating func move(_ byteCount: Int, to target: inout ByteBuffer) async throws(OutsideStoreError) {
        var left = byteCount
        while left > piece.readableBytes {
            left -= target.writeBuffer(&piece)
            guard let next = try await stream.next() else { throw OutsideStoreError(.missing, "it is truncated") }
            piece = next
        }
        if let last = piece.readSlice(length: left) { target.writeImmutableBuffer(last) }
    }
}
