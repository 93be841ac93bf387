import Foundation

/// Policies as JSON. Whether one is valid, the server says.
enum PolicyText {
    /// Who lacks the first in MinIO cannot do the others. Here they are rights of their own.
    private static let impliedActions: KeyValuePairs = [
        "s3:GetObject": ["s3:GetObjectVersion"], "s3:DeleteObject": ["s3:DeleteObjectVersion"],
        "s3:GetObjectTagging": ["s3:GetObjectVersionTagging"], "s3:PutObjectTagging": ["s3:PutObjectVersionTagging"],
        "s3:DeleteObjectTagging": ["s3:DeleteObjectVersionTagging"],
        "s3:PutBucketPolicy": ["s3:PutBucketAcl", "s3:PutObjectAcl", "s3:PutObjectVersionAcl"],
    ]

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
            policy["Statement"] = kept.map(withholdingImplied)
        }
        // A user's id in MinIO is its name.
        return Array(try JSONSerialization.data(withJSONObject: policy, options: [.sortedKeys, .withoutEscapingSlashes])).text
            .replacingOccurrences(of: "aws:userid", with: "aws:username")
    }

    private static func withholdingImplied(_ statement: [String: Any]) -> [String: Any] {
        let field = statement["Effect"] as? String == "Deny" ? "Action" : "NotAction"
        guard let patterns = statement[field] as? [String] else { return statement }
        let expression = patterns.map { "^\($0)$" }.joined(separator: "|")
            .replacingOccurrences(of: "?", with: ".").replacingOccurrences(of: "*", with: ".*")
        func isWithheld(_ action: String) -> Bool { action.range(of: expression, options: .regularExpression) != nil }
        let implied = impliedActions.filter { isWithheld($0.key) }.flatMap(\.value).filter { !isWithheld($0) }
        return statement.merging([field: patterns + implied]) { $1 }
    }
}
