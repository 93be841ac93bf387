import Yams

extension Node {
    /// The same as JSON. Every value becomes a text, which is all that a policy needs.
    var json: String {
        switch self {
        case .mapping(let mapping): "{" + mapping.map { "\($0.key.json):\($0.value.json)" }.joined(separator: ",") + "}"
        case .sequence(let elements): "[" + elements.map(\.json).joined(separator: ",") + "]"
        case .scalar(let scalar): Self.quoted(scalar.string)
        case .alias: "null"
        }
    }

    /// RFC 8259, section 7.
    private static func quoted(_ text: String) -> String {
        var json = "\""
        for scalar in text.unicodeScalars {
            switch scalar {
            case "\"", "\\": json += "\\\(scalar)"
            case _ where scalar.value < 0x10: json += "\\u000" + String(scalar.value, radix: 16)
            case _ where scalar.value < 0x20: json += "\\u00" + String(scalar.value, radix: 16)
            default: json.unicodeScalars.append(scalar)
            }
        }
        return json + "\""
    }
}
