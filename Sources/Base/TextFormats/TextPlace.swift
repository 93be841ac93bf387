/// A place in a text, as an editor shows it. Both numbers begin at 1.
package struct TextPlace: Equatable, Sendable, CustomStringConvertible {
    package var line: Int
    /// In characters, not bytes.
    package var column: Int

    /// - Parameter offset: how many bytes of the UTF-8 text come before the place.
    package init(offset: Int, in text: [UInt8]) {
        (line, column) = (1, 1)
        var previous: UInt8 = 0
        for byte in text.prefix(offset) {
            if byte == 0x0D || byte == 0x0A && previous != 0x0D {
                (line, column) = (line + 1, 1)
            } else if byte != 0x0A, byte & 0xC0 != 0x80 {
                column += 1
            }
            previous = byte
        }
    }

    package var description: String { "line \(line), column \(column)" }
}
