import Glibc
import TextFormats

/// The `Date` header of responses, rendered once a second (RFC 9110, section 6.6.1).
struct HTTPDateHeader {
    private var second = -1
    private var value = ""

    /// `Sun, 06 Nov 1994 08:49:37 GMT`.
    mutating func current() -> String {
        let now = time(nil)
        if now == second { return value }
        second = now
        value = HTTPDate.text(milliseconds: UInt64(clamping: now) * 1000)
        return value
    }
}
