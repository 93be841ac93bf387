import AlignedBuffers
import Dispatch
import NIOCore
import Testing

@Suite("The memory of batches")
struct BatchMemoryTests {
    private let memory = BatchMemory(trimmingEvery: .seconds(3_600))

    private func ends(of slot: UnsafeMutableRawPointer) -> [UInt8] {
        [slot.load(as: UInt8.self), slot.load(fromByteOffset: BatchMemory.slotByteCount - 1, as: UInt8.self)]
    }

    private func takeAll() throws -> [UnsafeMutableRawPointer] {
        try (0..<BatchMemory.slotCount).map { number in
            guard let slot = memory.take() else { throw CancellationError() }
            slot.storeBytes(of: UInt8(number + 1), as: UInt8.self)
            slot.storeBytes(of: UInt8(number + 1), toByteOffset: BatchMemory.slotByteCount - 1, as: UInt8.self)
            return slot
        }
    }

    @Test("Slots run out, and the lowest free one is taken next")
    func slots() throws {
        let slots = try takeAll()
        let next = { Int(bitPattern: memory.take()) }
        #expect(next() == 0)
        for number in [127, 5] { _ = memory.release(slots[number]) }
        let expected = [Int(bitPattern: slots[5]), Int(bitPattern: slots[127]), 0]
        #expect([next(), next(), next()] == expected)
        let isOwn = [slots[0] - 1, slots[127] + BatchMemory.slotByteCount].map { memory.release($0) }
        #expect(isOwn == [false, false])
    }

    @Test("Trimming gives up what has been idle for a whole interval, and nothing that is in use", arguments: [2, 5, 7])
    func trimming(step: Int) throws {
        let slots = try takeAll()
        let kept = stride(from: 1, to: BatchMemory.slotCount, by: step)
        for number in 0..<BatchMemory.slotCount where !kept.contains(number) { _ = memory.release(slots[number]) }
        let contents = { slots.map { ends(of: $0) } }
        let before = contents()
        memory.trim()
        #expect(contents() == before)
        memory.trim()
        #expect(kept.allSatisfy { contents()[$0] == before[$0] })
        for number in kept { _ = memory.release(slots[number]) }
        for _ in 0..<2 { memory.trim() }
        #expect(contents().allSatisfy { $0 == [0, 0] })
    }

    @Test("A buffer is aligned, and keeps its bytes when it is copied or grows", arguments: [1, 256 << 10, 1 << 20, 3 << 20])
    func buffers(byteCount: Int) {
        var buffer = ByteBuffer(alignedCapacity: byteCount)
        buffer.writeRepeatingByte(7, count: byteCount)
        let address = buffer.withUnsafeReadableBytes { Int(bitPattern: $0.baseAddress) }
        #expect(address.isMultiple(of: 4_096))
        var copy = buffer
        copy.setInteger(UInt8(8), at: 0)
        buffer.writeRepeatingByte(7, count: 2 << 20)
        #expect(buffer == ByteBuffer(repeating: 7, count: byteCount + 2 << 20))
        #expect(copy.readInteger(as: UInt8.self) == 8 && copy == ByteBuffer(repeating: 7, count: byteCount - 1))
    }
}
