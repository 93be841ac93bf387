extension [UInt8] {
    /// Spells out a layout without the product's coders. Spaces separate the fields.
    ///
    /// `7` is a little-endian number of 8 bytes, `7/2` is one of 2 bytes, and any other word stands for its UTF-8 bytes.
    package init(fields: String) {
        self = fields.split(whereSeparator: \.isWhitespace).flatMap { field -> [UInt8] in
            let parts = field.split(separator: "/")
            guard let number = UInt64(parts[0]) else { return [UInt8](field.utf8) }
            let width: Int = parts.dropFirst().first.flatMap { Int($0) } ?? 8
            return (0..<width).map { (place: Int) in UInt8(truncatingIfNeeded: number >> (8 * place)) }
        }
    }
}
