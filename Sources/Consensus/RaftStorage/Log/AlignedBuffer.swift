internal import FileAccess

/// Growing memory for direct writes: aligned, and never smaller than it was.
///
/// `@unchecked Sendable`: it has one owner at a time, the log or the one write that carries it.
/// `@safe`: the memory lives as long as the buffer; parts of it are valid until the next `extend`, and their uses are marked.
@safe final class AlignedBuffer: @unchecked Sendable {
    private(set) var bytes: UnsafeMutableRawBufferPointer
    private(set) var count = 0

    init(capacity: Int) {
        unsafe bytes = .allocate(
            byteCount: LogFormat.roundedUp(max(capacity, 1), to: directAlignment), alignment: directAlignment)
    }

    deinit { unsafe bytes.deallocate() }

    func removeAll() { count = 0 }

    /// Makes room for `byteCount` more bytes and counts them as used; their content is whatever was there.
    func extend(by byteCount: Int) -> UnsafeMutableRawBufferPointer {
        let end = count + byteCount
        if unsafe end > bytes.count {
            let larger = unsafe UnsafeMutableRawBufferPointer.allocate(
                byteCount: LogFormat.roundedUp(max(end, 2 * bytes.count), to: directAlignment), alignment: directAlignment)
            unsafe larger.copyMemory(from: UnsafeRawBufferPointer(bytes.part(..<count)))
            unsafe bytes.deallocate()
            unsafe bytes = unsafe larger
        }
        defer { count = end }
        return unsafe bytes.part(count..<end)
    }
}
