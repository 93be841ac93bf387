/// What the free space on its disk means for the log. Large bodies are refused below twice the reserve.
package struct LogSpace: Sendable {
    /// How much the log can grow before large bodies are refused.
    package let spareByteCount: UInt64
    /// They will be refused soon, so the log should give back the segments that it keeps for reuse.
    package let isTight: Bool

    /// - Parameter reusable: the bytes in those segments.
    package init(free: UInt64, reusable: UInt64, reserved: UInt64) {
        let available = free + min(reusable, .max - free)
        spareByteCount = available - min(available, 2 * reserved)
        isTight = free / 3 < reserved
    }
}
