extension Span<UInt8> {
    /// 255 if there is none. Without an early exit the loop is vectorized.
    @inline(__always)
    var leastByte: UInt8 {
        var least = UInt8.max
        for index in indices { least = Swift.min(least, self[index]) }
        return least
    }
}
