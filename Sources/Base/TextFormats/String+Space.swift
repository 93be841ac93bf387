extension String {
    /// Without the white space around it. Byte order marks and spaces of no width count: they come along when files are joined or
    /// text is pasted.
    package var withoutSurroundingSpace: String {
        var scalars = withoutLeadingSpace.unicodeScalars
        while scalars.last?.isSpace == true { scalars.removeLast() }
        return String(scalars)
    }

    package var withoutLeadingSpace: String { String(unicodeScalars.drop(while: \.isSpace)) }
}

extension Unicode.Scalar {
    fileprivate var isSpace: Bool { properties.isWhitespace || self == "\u{FEFF}" || self == "\u{200B}" }
}
