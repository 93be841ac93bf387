import NIOHTTP1
import TextFormats

/// A bucket policy whose statements apply only to anonymous requests, as a migration makes them of MinIO's.
///
/// `mc anonymous` reads the policy, edits the statements that it recognizes, and writes it back. It skips a statement with a
/// condition, and leaves actions that it does not know. So that it can close the bucket, it gets them as MinIO had them.
struct AnonymousPolicy {
    private struct Condition {
        let operation: String
        let key: String
        let values: JSONValue

        static let anonymous = Condition(operation: "StringEquals", key: "aws:PrincipalType", values: .text("Anonymous"))

        var isAnonymous: Bool {
            operation == Self.anonymous.operation && key == Self.anonymous.key && values.texts == ["Anonymous"]
        }
    }

    private struct Statement {
        var fields: [String: JSONValue]

        var isPublicAllow: Bool {
            let principal = fields["Principal"].map { $0.members["AWS"] ?? $0 }
            return fields["Effect"]?.texts == ["Allow"] && principal?.texts == ["*"]
        }

        var isForAnonymous: Bool { conditions.contains { $0.isAnonymous } }
        var resources: Set<String> { fields["Resource"]?.texts ?? [] }

        var actions: Set<String> {
            get { fields["Action"]?.texts ?? [] }
            set { fields["Action"] = .array(newValue.sorted().map { .text($0) }) }
        }

        var conditions: [Condition] {
            get {
                (fields["Condition"]?.members ?? [:]).flatMap { operation, keys in
                    keys.members.map { Condition(operation: operation, key: $0.key, values: $0.value) }
                }
            }
            set {
                let operations = Dictionary(grouping: newValue, by: \.operation).mapValues { conditions in
                    JSONValue(members: Dictionary(conditions.map { ($0.key, $0.values) }) { first, _ in first })
                }
                fields["Condition"] = operations.isEmpty ? nil : JSONValue(members: operations)
            }
        }

        /// The actions that `mc anonymous` could have granted with it.
        var editableActions: Set<String> {
            guard isPublicAllow, conditions.allSatisfy({ $0.isAnonymous || $0.key == "s3:prefix" }) else { return [] }
            return actions.intersection(AnonymousPolicy.companions.keys)
        }
    }

    /// The actions of `mc anonymous`, each with those that it includes in MinIO.
    private static let companions: [String: [String]] = [
        "s3:GetBucketLocation": [], "s3:ListBucket": ["s3:ListBucketVersions"], "s3:ListBucketMultipartUploads": [],
        "s3:GetObject": ["s3:GetObjectVersion"], "s3:PutObject": [], "s3:DeleteObject": ["s3:DeleteObjectVersion"],
        "s3:AbortMultipartUpload": [], "s3:ListMultipartUploadParts": [],
    ]

    private let fields: [String: JSONValue]
    private let statements: [Statement]

    /// Nil: it has no statement for anonymous requests alone.
    init?(_ text: [UInt8]) {
        guard let fields = (try? JSONReader.read(text))?.members, case .array(let written)? = fields["Statement"] else {
            return nil
        }
        self.fields = fields
        statements = written.map { Statement(fields: $0.members) }
        guard statements.contains(where: \.isForAnonymous) else { return nil }
    }

    /// Nil: `mc` has nothing to edit in it.
    var forMinIOClient: [UInt8]? {
        let editable = statements.filter { $0.isForAnonymous && !$0.editableActions.isEmpty }
        if editable.isEmpty { return nil }
        let uploaded = Set(editable.filter { $0.actions.contains("s3:PutObject") }.flatMap(\.resources))
        var shown: [Statement] = []
        for statement in statements {
            // In MinIO, PutObject includes the tags of an upload.
            if statement.isForAnonymous, statement.isPublicAllow, statement.actions == ["s3:PutObjectTagging"],
                statement.conditions.contains(where: { $0.key == "s3:ObjectCreationOperation" }),
                statement.resources.isSubset(of: uploaded)
            {
                continue
            }
            let known = statement.isForAnonymous ? statement.editableActions : []
            if known.isEmpty {
                shown.append(statement)
                continue
            }
            var (plain, rest) = (statement, statement)
            plain.actions = known
            plain.conditions.removeAll { $0.isAnonymous }
            rest.actions.subtract(known.union(known.flatMap { Self.companions[$0] ?? [] }))
            rest.fields["Sid"] = nil
            shown += rest.actions.isEmpty ? [plain] : [plain, rest]
        }
        return text(with: shown)
    }

    /// With the condition put back where its lack would let users around a denial. Nil: they gain nothing that everybody has not.
    var fromMinIOClient: [UInt8]? {
        guard statements.contains(where: { $0.isForAnonymous && $0.fields["Effect"]?.texts == ["Deny"] }) else { return nil }
        var restricted = statements
        for (place, statement) in statements.enumerated() where !statement.isForAnonymous {
            guard !statement.actions.isEmpty, statement.editableActions == statement.actions else { continue }
            restricted[place].conditions.append(.anonymous)
        }
        return text(with: restricted)
    }

    private func text(with statements: [Statement]) -> [UInt8] {
        var fields = fields
        fields["Statement"] = .array(statements.map { JSONValue(members: $0.fields) })
        return Array(JSONValue(members: fields).written.utf8)
    }
}

extension HTTPHeaders {
    /// Installations rename `mc`, so its form of version tells it from other programs that use MinIO's SDK.
    var areOfMinIOClient: Bool {
        let versions = (first(name: "user-agent") ?? "").split(separator: " ").drop { !$0.hasPrefix("minio-go/") }
            .compactMap { $0.split(separator: "/").last }
        return versions.contains { $0.hasPrefix("RELEASE.") || $0.hasPrefix("DEVELOPMENT.") }
    }
}

extension JSONValue {
    fileprivate init(members: [String: JSONValue]) { self = .object(members.sorted { $0.key < $1.key }) }

    fileprivate var members: [String: JSONValue] {
        guard case .object(let members) = self else { return [:] }
        return Dictionary(members.map { ($0.key, $0.value) }) { first, _ in first }
    }

    /// A list may be written as its only item.
    fileprivate var texts: Set<String> {
        switch self {
        case .text(let text): [text]
        case .array(let items): Set(items.flatMap(\.texts))
        default: []
        }
    }

    fileprivate var written: String {
        switch self {
        case .object(let members):
            let pairs: [String] = members.map { "\(JSONValue.text($0.key).written):\($0.value.written)" }
            return "{\(pairs.joined(separator: ","))}"
        case .array(let items): return "[\(items.map(\.written).joined(separator: ","))]"
        case .text(let text):
            let escaped = text.unicodeScalars.map { scalar -> String in
                guard scalar.value < 0x20 || scalar == "\"" || scalar == "\\" else { return String(scalar) }
                return "\\u00" + String(scalar.value >> 4, radix: 16) + String(scalar.value & 15, radix: 16)
            }
            return "\"\(escaped.joined())\""
        case .number(let text): return text
        case .flag(let flag): return "\(flag)"
        case .null: return "null"
        }
    }
}
