import TextFormats

extension JSONValue {
    /// One value, or a list of them. Both mean the same everywhere in a policy.
    /// - Parameter scalars: conditions also take numbers and truth values without quotes.
    func texts(scalars: Bool = false) throws(MalformedPolicy) -> [String] {
        guard case .array(let elements) = self else { return [try text(scalars: scalars)] }
        guard !elements.isEmpty else { throw MalformedPolicy("A list must not be empty") }
        return try elements.map { element throws(MalformedPolicy) in try element.text(scalars: scalars) }
    }

    private func text(scalars: Bool) throws(MalformedPolicy) -> String {
        switch self {
        case .text(let text): return text
        case .number(let text) where scalars: return text
        case .flag(let flag) where scalars: return flag ? "true" : "false"
        default: throw MalformedPolicy("A value must be of type string")
        }
    }
}
