/// What can be sent as the name or the value of a header.
package enum HeaderText {
    /// A header's name (RFC 9110, section 5.6.2) without capitals. A line end, which a presigned URL can spell, would give the
    /// signed text a second reading.
    package static func isLowercaseToken(_ name: ArraySlice<UInt8>) -> Bool {
        !name.isEmpty
            && name.allSatisfy { byte in
                switch byte {
                case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "0")...UInt8(ascii: "9"),
                    UInt8(ascii: "-"):
                    true
                default: "!#$%&'*+.^_`|~".utf8.contains(byte)
                }
            }
    }

    /// Without white space around it, as the value of a header that was sent. Nil: it has bytes that end a line or are invisible.
    package static func value(_ bytes: [UInt8]) -> String? {
        guard bytes.allSatisfy({ $0 >= 0x20 && $0 != 0x7F }) else { return nil }
        var value = bytes.drop { $0 == UInt8(ascii: " ") }
        while value.last == UInt8(ascii: " ") { value.removeLast() }
        return String(validating: value, as: UTF8.self)
    }
}
