import Glibc

/// The `Date` header of responses, rendered once a second (RFC 9110, section 6.6.1).
struct HTTPDateHeader {
    private var second = -1
    private var value = ""

    /// `Sun, 06 Nov 1994 08:49:37 GMT`.
    mutating func current() -> String {
        var now = time(nil)
        if now == second { return value }
        second = now
        var date = unsafe tm()
        unsafe gmtime_r(&now, &date)
        // 29 letters and a zero. The names are English, because no part of the process leaves the locale "C".
        value = unsafe String(unsafeUninitializedCapacity: 30) { text in
            unsafe text.withMemoryRebound(to: CChar.self) { text in
                unsafe strftime(text.baseAddress, 30, "%a, %d %b %Y %H:%M:%S GMT", &date)
            }
        }
        return value
    }
}
