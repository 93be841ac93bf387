import Glibc

/// Finds line ends in bytes that arrive in pieces; each byte is looked at once.
struct HTTPLineCounter {
    struct Line {
        /// With its end.
        var byteCount: Int
        var endsInCRLF: Bool
        var isEmpty: Bool { byteCount == (endsInCRLF ? 2 : 1) }
    }

    /// Bytes of the unfinished line.
    private(set) var byteCount = 0
    private var endsInCR = false

    /// The line that ends first at or after `position`, which moves behind it; `nil`, and all bytes passed, when none does.
    mutating func next(in bytes: Span<UInt8>, from position: inout Int) -> Line? {
        let start = position
        guard start < bytes.count else { return nil }
        guard let lineFeed = bytes.firstLineFeed(from: start) else {
            position = bytes.count
            byteCount += bytes.count - start
            endsInCR = bytes[bytes.count - 1] == 0x0D
            return nil
        }
        position = lineFeed + 1
        let line = Line(
            byteCount: byteCount + position - start,
            endsInCRLF: lineFeed > start ? bytes[lineFeed - 1] == 0x0D : byteCount > 0 && endsInCR)
        byteCount = 0
        endsInCR = false
        return line
    }
}

extension Span<UInt8> {
    func firstLineFeed(from start: Int) -> Int? {
        precondition(indices.contains(start))
        // The C library compares 32 bytes at once; a loop over a head's bytes would be felt in each request.
        return unsafe withUnsafeBytes { bytes in
            guard let base = bytes.baseAddress, let found = unsafe memchr(base + start, 0x0A, bytes.count - start) else {
                return nil
            }
            return unsafe UnsafeRawPointer(found) - base
        }
    }
}
