import Foundation

/// Policies as JSON. Whether one is valid, the server says.
enum PolicyText {
    /// The same for policies that differ only in layout and order: MinIO lists actions in another order each time.
    static func meaning(of text: String) -> String {
        func content(_ value: Any) -> String {
            if let list = value as? [Any] { return "\(list.map(content).sorted().joined(separator: ","));" }
            guard let fields = value as? [String: Any] else { return "\(value)".debugDescription }
            return "{\(fields.map { "\($0.debugDescription):\(content($1))" }.sorted().joined(separator: ","))}"
        }
        return (try? JSONSerialization.jsonObject(with: Data(text.utf8))).map(content) ?? text
    }

    /// Whether it allows something to the principal `*`, under whatever conditions.
    static func isPublic(_ document: [UInt8]) -> Bool {
        let written = (try? JSONSerialization.jsonObject(with: Data(document)) as? [String: Any])?["Statement"] ?? []
        return (written as? [Any] ?? [written]).contains { statement in
            guard let fields = statement as? [String: Any], fields["Effect"] as? String == "Allow" else { return false }
            let named = (fields["Principal"] as? [String: Any])?["AWS"] ?? fields["Principal"]
            return named as? String == "*" || (named as? [String])?.contains("*") == true
        }
    }

    /// True also if it cannot be read.
    static func hasDeny(_ document: [UInt8]) -> Bool {
        guard let fields = try? JSONSerialization.jsonObject(with: Data(document)) as? [String: Any],
            let written = fields["Statement"]
        else { return true }
        return (written as? [Any] ?? [written]).contains { ($0 as? [String: Any])?["Effect"] as? String != "Allow" }
    }
}
