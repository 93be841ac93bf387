@_spi(CustomByteBufferAllocator) package import NIOCore

import func Glibc.aligned_alloc

extension ByteBuffer {
    /// An empty buffer that begins on a page boundary, so that a direct write needs no copy of it. Unlike NIO's own buffers, its capacity
    /// is not rounded up to a power of two.
    package init(alignedCapacity: Int) {
        let page = 4_096
        let capacity = (Swift.max(1, alignedCapacity) + page - 1) / page * page
        guard let memory = unsafe aligned_alloc(page, capacity) else { preconditionFailure("out of memory") }
        // NIO's allocator releases it with `free`.
        unsafe self.init(
            takingOwnershipOf: UnsafeMutableRawBufferPointer(start: memory, count: capacity), allocator: ByteBufferAllocator(),
            writerIndex: 0)
    }
}
