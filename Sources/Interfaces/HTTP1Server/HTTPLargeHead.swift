import Fairness
import NIOHTTP1

/// Counts an unusually large request head, and what handlers parse out of it, for as long as this object lives.
///
/// The caller is not known yet, so it counts against the anonymous calls of its address. That pool refuses instead of making a
/// request wait, which would not free its head.
final class HTTPLargeHead {
    /// A shorter head is a small part of what its connection may take.
    static var byteCountMin: Int { 2 << 10 }
    private static let uncountedByteCountMax = 96 << 10

    private let share: MemoryShare
    private let byteCount: Int

    /// Nil if the head is not worth counting.
    static func parsedByteCount(of head: HTTPRequestHead, headersByteCount: Int) -> Int? {
        let parameterCount = head.uri.utf8.count { $0 == UInt8(ascii: "&") }
        let byteCount = 6 * (head.uri.utf8.count + headersByteCount) + 128 * parameterCount
        return byteCount > uncountedByteCountMax ? byteCount : nil
    }

    /// Nil if there is no room.
    init?(byteCount: Int, from client: HTTPClientShare) {
        let anonymous = client.share(of: "")
        guard anonymous.calls.hasRoom(for: .request) else {
            anonymous.countRefusal()
            return nil
        }
        (share, self.byteCount) = (anonymous.calls, byteCount)
        share.hold(byteCount)
    }

    deinit { share.hold(-byteCount) }
}
