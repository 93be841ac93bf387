/// Where the access log goes. One task calls it, one call at a time.
package protocol LineTarget: Sendable {
    /// Also called without lines, so that a quiet log notices a rotation.
    ///
    /// - Returns: how many bytes it has taken from the start, which is more than zero if there were any.
    func take(_ lines: ArraySlice<UInt8>) async throws(TargetProblem) -> Int
}

/// Why a target has taken nothing. It holds no secret, and no part of a URL's path or query.
package struct TargetProblem: Error, CustomStringConvertible {
    package let description: String
    /// The target objects to the content of this many bytes from the start, so a retry is unlikely to help.
    package let rejectedByteCount: Int

    package init(_ description: String, rejectedByteCount: Int = 0) {
        (self.description, self.rejectedByteCount) = (description, rejectedByteCount)
    }
}

extension UInt8 {
    static var lineFeed: UInt8 { 0x0A }
}

extension ArraySlice<UInt8> {
    /// As many whole lines as fit, but at least one.
    func firstLines(byteCountMax: Int) -> Self {
        (prefix(byteCountMax).lastIndex(of: .lineFeed) ?? firstIndex(of: .lineFeed)).map { self[...$0] } ?? self
    }
}
