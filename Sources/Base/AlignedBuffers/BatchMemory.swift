package import Dispatch
import Glibc
import Synchronization

/// Memory for whole batches, in huge pages where the kernel grants them.
///
/// A direct write from ordinary pages reaches the device as 256 pieces for each MiB, which costs a virtual disk a third of its rate.
/// Reusing the slots also avoids page faults. What has not been used for a while goes back to the system.
///
/// `@unchecked Sendable`: `region` never changes, and each slot of it has one owner at a time.
@safe package final class BatchMemory: @unchecked Sendable {
    /// A batch, and a page for its tag.
    package static let slotByteCount = (1 << 20) + 4_096
    /// One bit for each slot.
    private typealias Slots = UInt128
    package static let slotCount = Slots.bitWidth
    private static let hugePageByteCount = 2 << 20
    private static let hugePageCount = (slotCount * slotByteCount + hugePageByteCount - 1) / hugePageByteCount

    static let shared = BatchMemory(trimmingEvery: .seconds(10))

    private struct State {
        var taken: Slots = 0
        /// Those that were taken at some time since the last `trim`.
        var used: Slots = 0
        var isTrimDue = false
    }

    /// Nil: the process may not reserve so many addresses. It is never unmapped, because buffers may outlive everything else.
    private let region: UnsafeMutableRawPointer?
    private let interval: DispatchTimeInterval
    private let state = Mutex(State())

    package init(trimmingEvery interval: DispatchTimeInterval) {
        self.interval = interval
        let byteCount = Self.hugePageCount * Self.hugePageByteCount
        let mapped = unsafe mmap(
            nil, byteCount + Self.hugePageByteCount, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0)
        unsafe region =
            unsafe mapped == MAP_FAILED ? nil : mapped.map { unsafe $0 + (-Int(bitPattern: $0) & (Self.hugePageByteCount - 1)) }
        // A kernel without huge pages refuses, and uses ordinary ones.
        if let region = unsafe region { unsafe madvise(region, byteCount, MADV_HUGEPAGE) }
    }

    /// The lowest free slot, which keeps the pages in use together. Nil if there is none.
    package func take() -> UnsafeMutableRawPointer? {
        guard let region = unsafe region else { return nil }
        let slot = state.withLock { state in
            let slot = (~state.taken).trailingZeroBitCount
            state.taken |= 1 << slot
            state.used |= state.taken
            if !exchange(&state.isTrimDue, with: true) { trimLater() }
            return slot
        }
        return unsafe slot < Self.slotCount ? region + slot * Self.slotByteCount : nil
    }

    /// - Returns: false if it is not one of the slots.
    package func release(_ memory: UnsafeMutableRawPointer) -> Bool {
        guard let region = unsafe region, (0..<Self.slotCount * Self.slotByteCount).contains(unsafe memory - region) else {
            return false
        }
        let slot = unsafe (memory - region) / Self.slotByteCount
        state.withLock { $0.taken &= ~(1 << slot) }
        return true
    }

    private func trimLater() { DispatchQueue.global().asyncAfter(deadline: .now() + interval) { self.trim() } }

    /// Gives up each huge page that no slot has used since the last call.
    package func trim() {
        for page in 0..<Self.hugePageCount {
            let start = page * Self.hugePageByteCount
            let (first, last) = (start / Self.slotByteCount, (start + Self.hugePageByteCount - 1) / Self.slotByteCount)
            let slots: Slots = (Slots.max << first) & ~(Slots.max << (last + 1))
            // Under the lock, so that nobody takes one of them meanwhile.
            state.withLock {
                if $0.used & slots == 0 {
                    _ = unsafe madvise(region?.advanced(by: start), Self.hugePageByteCount, MADV_DONTNEED)
                }
            }
        }
        state.withLock { state in
            state.isTrimDue = state.used != 0
            state.used = state.taken
            if state.isTrimDue { trimLater() }
        }
    }
}
