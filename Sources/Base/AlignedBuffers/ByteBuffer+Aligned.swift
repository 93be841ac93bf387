@_spi(CustomByteBufferAllocator) package import NIOCore

import Glibc

extension ByteBuffer {
    /// An empty buffer that begins on a page boundary, so that a direct write needs no copy of it. Unlike NIO's own buffers, its capacity
    /// is not rounded up to a power of two. One for a whole batch comes from `BatchMemory`, while that has room.
    package init(alignedCapacity: Int) {
        let page = 4_096
        let capacity = (Swift.max(1, alignedCapacity) + page - 1) / page * page
        let isBatch = (BatchMemory.slotByteCount - page...BatchMemory.slotByteCount).contains(capacity)
        guard let memory = unsafe (isBatch ? BatchMemory.shared.take() : nil) ?? aligned_alloc(page, capacity) else {
            preconditionFailure("out of memory")
        }
        unsafe self.init(
            takingOwnershipOf: UnsafeMutableRawBufferPointer(start: memory, count: capacity), allocator: batchAllocator,
            writerIndex: 0)
    }
}

/// A buffer that is copied or grows gets ordinary memory.
private let batchAllocator = unsafe ByteBufferAllocator(
    allocate: { unsafe malloc($0) },
    reallocate: { old, oldByteCount, byteCount in
        let new = unsafe malloc(byteCount)
        if let old = unsafe old, let new = unsafe new {
            unsafe new.copyMemory(from: old, byteCount: min(oldByteCount, byteCount))
            unsafe release(old)
        }
        return unsafe new
    }, deallocate: { unsafe release($0) }, copy: { unsafe $0.copyMemory(from: $1, byteCount: $2) })

private func release(_ memory: UnsafeMutableRawPointer) {
    if unsafe !BatchMemory.shared.release(memory) { unsafe free(memory) }
}
