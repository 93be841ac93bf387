import Foundation
import Migration
import S3Requests

/// A policy document as MinIO writes it. It has the syntax of AWS and another meaning, so it is translated and never copied.
///
/// The meaning is that of MinIO's release of 2025-01-20, with which `check_minio_policies.py` compares the result.
package struct MinIOPolicy: Sendable {
    struct Statement: Sendable {
        var isAllow: Bool
        /// Empty in the policy of a user or a group.
        var principals: [String] = []
        var actions: [String] = []
        var notActions: [String] = []
        var resources: [String] = []
        var notResources: [String] = []
        var conditions: [MinIOCondition] = []
    }

    var statements: [Statement]

    /// - Throws: for anything that it does not understand, since that may deny something.
    package init(json: [UInt8]) throws {
        guard case .fields(let document)? = try? JSONDecoder().decode(PolicyValue.self, from: Data(json)) else {
            throw MigrationError("it is not a JSON object")
        }
        statements = []
        for value in document["Statement"]?.items ?? [] { statements.append(try Statement(value)) }
    }
}

extension MinIOPolicy.Statement {
    fileprivate init(_ value: PolicyValue) throws(MigrationError) {
        guard case .fields(let fields) = value, case .text(let effect)? = fields["Effect"], ["Allow", "Deny"].contains(effect)
        else { throw MigrationError("a statement has no valid Effect") }
        self.init(isAllow: effect == "Allow")
        for (name, value) in fields.sorted(by: { $0.key < $1.key }) {
            switch (name, value) {
            case ("Sid", _), ("Effect", _): break
            case ("Principal", .fields(let kinds)): principals = try kinds["AWS"]?.texts() ?? []
            case ("Principal", _): principals = try value.texts()
            case ("Action", _): actions = try value.texts()
            case ("NotAction", _): notActions = try value.texts()
            case ("Resource", _): resources = try value.texts()
            case ("NotResource", _): notResources = try value.texts()
            case ("Condition", .fields(let operators)):
                for (name, value) in operators.sorted(by: { $0.key < $1.key }) {
                    guard case .fields(let keys) = value else { throw MigrationError("the condition \(name) has no keys") }
                    for (key, values) in keys.sorted(by: { $0.key < $1.key }) {
                        conditions.append(try MinIOCondition(name, key: key, values: try values.texts()))
                    }
                }
            default: throw MigrationError("a statement has the field \(name), whose meaning in MinIO is not known")
            }
        }
        guard !actions.isEmpty || !notActions.isEmpty else { throw MigrationError("a statement has no action") }
        guard resources.isEmpty || notResources.isEmpty else {
            throw MigrationError("a statement has both Resource and NotResource")
        }
    }

    /// - Parameter action: one of MinIO's actions of S3, without its prefix.
    func covers(_ action: String) -> Bool {
        func isNamed(by patterns: [String]) -> Bool {
            // Only the very name counts for GetObject as well: a pattern like `s3:GetObjectV*` does not.
            patterns.contains { Wildcard($0).matches("s3:\(action)") || $0 == "s3:GetObjectVersion" && action == "GetObject" }
        }
        return (actions.isEmpty || isNamed(by: actions)) && !isNamed(by: notActions)
    }
}

/// The JSON of a policy. Numbers and flags are kept as texts, which is how conditions compare them.
enum PolicyValue: Codable, Sendable, Equatable {
    case text(String)
    case list([PolicyValue])
    case fields([String: PolicyValue])

    /// In an order of their own, because MinIO lists the same texts in another order each time.
    init(_ texts: some Sequence<String>) { self = .list(Set(texts).sorted().map { .text($0) }) }

    init(from decoder: any Decoder) throws {
        let value = try decoder.singleValueContainer()
        if value.decodeNil() {
            self = .list([])
        } else if let text = try? value.decode(String.self) {
            self = .text(text)
        } else if let flag = try? value.decode(Bool.self) {
            self = .text("\(flag)")
        } else if let number = try? value.decode(Int.self) {
            self = .text("\(number)")
        } else if let list = try? value.decode([PolicyValue].self) {
            self = .list(list)
        } else {
            self = .fields(try value.decode([String: PolicyValue].self))
        }
    }

    func encode(to encoder: any Encoder) throws {
        var value = encoder.singleValueContainer()
        switch self {
        case .text(let text): try value.encode(text)
        case .list(let list): try value.encode(list)
        case .fields(let fields): try value.encode(fields)
        }
    }

    /// A list may be written as its only item.
    fileprivate var items: [PolicyValue] { if case .list(let list) = self { list } else { [self] } }

    fileprivate func texts() throws(MigrationError) -> [String] {
        var texts: [String] = []
        for item in items {
            guard case .text(let text) = item else {
                throw MigrationError("a statement has an object where a string is expected")
            }
            texts.append(text)
        }
        return texts
    }
}
