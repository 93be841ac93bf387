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

    /// Without the statements about MinIO's own administration. Nil: nothing else is in it.
    static func text(ofMinIO policy: [String: Any]) throws -> String? {
        var policy = policy
        if let all = policy["Statement"] as? [[String: Any]] {
            let kept = all.filter { statement in
                (statement["Action"] as? [String])?.allSatisfy { $0.hasPrefix("admin:") || $0.hasPrefix("kms:") } != true
            }
            if kept.isEmpty { return nil }
            policy["Statement"] = kept
        }
        return Array(try JSONSerialization.data(withJSONObject: policy, options: [.sortedKeys, .withoutEscapingSlashes])).text
    }
}
