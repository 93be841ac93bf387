/// `POST /iam`: an action of AWS IAM's API.
package struct AccessRequest: Codable, Sendable, Equatable {
    /// Such as `CreateUser`.
    package var action: String
    /// As IAM names them: `UserName`, `Tags.member.1.Key`.
    package var parameters: [String: String]
    /// Whose root user performs it: the canonical id, the display name or the number of an account of the configuration. Nil: the root
    /// account.
    package var account: String?

    package init(_ action: String, _ parameters: [String: String] = [:], account: String? = nil) {
        self.action = action
        self.parameters = parameters
        self.account = account
    }
}

/// An answer of IAM's API, or a part of one, with the names that IAM gives.
package enum AccessValue: Sendable, Equatable {
    /// A time, too: `2030-12-31T23:59:59Z`.
    case text(String)
    case number(Int)
    case flag(Bool)
    case list([AccessValue])
    case fields([String: AccessValue])
}

/// What is not there, or of another kind, reads as nothing: IAM leaves fields out that have no value.
extension AccessValue {
    package subscript(_ name: String) -> AccessValue {
        if case .fields(let fields) = self { fields[name] ?? .fields([:]) } else { .fields([:]) }
    }

    package var text: String { if case .text(let text) = self { text } else { "" } }
    package var number: Int { if case .number(let number) = self { number } else { 0 } }
    package var flag: Bool { if case .flag(let flag) = self { flag } else { false } }
    package var list: [AccessValue] { if case .list(let list) = self { list } else { [] } }
}

extension AccessValue: Codable {
    package init(from decoder: any Decoder) throws {
        let container = try decoder.singleValueContainer()
        // Truth values first: they must not pass as numbers.
        if let flag = try? container.decode(Bool.self) {
            self = .flag(flag)
        } else if let number = try? container.decode(Int.self) {
            self = .number(number)
        } else if let text = try? container.decode(String.self) {
            self = .text(text)
        } else if let list = try? container.decode([AccessValue].self) {
            self = .list(list)
        } else {
            self = .fields(try container.decode([String: AccessValue].self))
        }
    }

    package func encode(to encoder: any Encoder) throws {
        var container = encoder.singleValueContainer()
        switch self {
        case .text(let text): try container.encode(text)
        case .number(let number): try container.encode(number)
        case .flag(let flag): try container.encode(flag)
        case .list(let list): try container.encode(list)
        case .fields(let fields): try container.encode(fields)
        }
    }
}
