import Foundation

/// The members of a request's JSON object (RFC 8259), read strictly: what is missing, of the wrong kind or not known is said by its name,
/// so that nothing that was mistyped passes as if it had not been there.
package struct RequestFields {
    private enum Value: Decodable {
        case integer(UInt64)
        case text(String)
        case flag(Bool)
        case texts([String: String])
        case counts([String: Int])
        case list([String])
        case numbers([UInt64])
        case other(isNull: Bool)

        init(from decoder: any Decoder) throws {
            let container = try decoder.singleValueContainer()
            // Truth values first: they must not pass as numbers.
            if let flag = try? container.decode(Bool.self) {
                self = .flag(flag)
            } else if let number = try? container.decode(UInt64.self) {
                self = .integer(number)
            } else if let text = try? container.decode(String.self) {
                self = .text(text)
            } else if let texts = try? container.decode([String: String].self) {
                self = .texts(texts)
            } else if let counts = try? container.decode([String: Int].self) {
                self = .counts(counts)
            } else if let list = try? container.decode([String].self) {
                self = .list(list)
            } else if let numbers = try? container.decode([UInt64].self) {
                self = .numbers(numbers)
            } else {
                self = .other(isNull: container.decodeNil())
            }
        }
    }

    private let values: [String: Value]

    /// - Parameter known: the names that the operation takes.
    /// - Throws: `MalformedRequest`.
    package init(_ bytes: [UInt8], known: [String]) throws(AdminError) {
        let example = known.map { "\"\($0)\": …" }.joined(separator: ", ")
        guard !bytes.isEmpty else { throw .malformed("The body is empty; it must be JSON: {\(example)}.") }
        guard let values = try? JSONDecoder().decode([String: Value].self, from: Data(bytes)) else {
            throw .malformed("The body is not a JSON object; it must be {\(example)}.")
        }
        for name in values.keys.sorted() where !known.contains(name) {
            throw .malformed("The field '\(name.prefix(64))' is unknown; valid fields: \(known.joined(separator: ", ")).")
        }
        self.values = values
    }

    func has(_ name: String) -> Bool { values[name] != nil }

    func isNull(_ name: String) -> Bool { if case .other(isNull: true) = values[name] { true } else { false } }

    func nodeID(_ name: String) throws(AdminError) -> UInt64 {
        switch values[name] {
        case .integer(let id) where (1...UInt64(Int64.max)).contains(id): return id
        case nil: throw .malformed("The field '\(name)' is missing; it must be a node id.")
        case .integer, .text, .flag, .texts, .counts, .list, .numbers, .other:
            throw .malformed("The field '\(name)' is not a node id: it must be a positive integer, without quotes.")
        }
    }

    package func text(_ name: String) throws(AdminError) -> String {
        switch values[name] {
        case .text(let text): return text
        case nil: throw .malformed("The field '\(name)' is missing.")
        case .integer, .flag, .texts, .counts, .list, .numbers, .other:
            throw .malformed("The field '\(name)' must be a string.")
        }
    }

    /// Nil: it is not there.
    func textIfAny(_ name: String) throws(AdminError) -> String? { values[name] == nil ? nil : try text(name) }

    /// Texts by name. None: it is not there.
    func texts(_ name: String) throws(AdminError) -> [String: String] {
        switch values[name] {
        case .texts(let texts): return texts
        case nil: return [:]
        case .integer, .text, .flag, .counts, .list, .numbers, .other:
            throw .malformed("The field '\(name)' must be an object whose values are strings.")
        }
    }

    /// Nil: it is not there.
    func counts(_ name: String) throws(AdminError) -> [String: Int]? {
        guard let value = values[name] else { return nil }
        if case .counts(let counts) = value { return counts }
        throw .malformed("The field '\(name)' must be an object with at least one whole number.")
    }

    /// Nil: it is not there.
    func list(_ name: String) throws(AdminError) -> [String]? {
        guard let value = values[name] else { return nil }
        if case .list(let list) = value { return list }
        throw .malformed("The field '\(name)' must be an array of strings.")
    }

    func nodeIDs(_ name: String) throws(AdminError) -> [UInt64] {
        guard case .numbers(let ids) = values[name], ids.allSatisfy({ (1...UInt64(Int64.max)).contains($0) }) else {
            throw .malformed("The field '\(name)' must be an array of at least one node id.")
        }
        guard Set(ids).count == ids.count else { throw .malformed("A node is listed twice in '\(name)'.") }
        return ids
    }

    /// A length of time of at most a century, which can be added to any date. Nil: it is not there.
    func milliseconds(_ name: String) throws(AdminError) -> UInt64? { try number(name, in: 0...3_153_600_000_000) }

    /// For the audit of a request that has no secrets.
    var summary: String {
        let parts = values.map { name, value -> String in
            let text: String =
                switch value {
                case .integer(let number): "\(number)"
                case .text(let text): text
                case .flag(let flag): "\(flag)"
                case .counts(let counts): counts.map { "\($0.key):\($0.value)" }.sorted().joined(separator: ",")
                case .list(let list): list.joined(separator: ",")
                case .other(isNull: true): "none"
                case .texts, .numbers, .other: "…"
                }
            return "\(name)=\(text)"
        }
        return parts.sorted().joined(separator: " ")
    }

    /// One of a few words. Nil: it is not there.
    func choice<Choice: RawRepresentable<String> & CaseIterable>(_ name: String) throws(AdminError) -> Choice? {
        guard values[name] != nil else { return nil }
        if let choice = Choice(rawValue: try text(name)) { return choice }
        let words = Choice.allCases.map(\.rawValue).joined(separator: ", ")
        throw .malformed("The field '\(name)' must be one of \(words).")
    }

    /// Nil: it is not there.
    func flag(_ name: String) throws(AdminError) -> Bool? {
        switch values[name] {
        case .flag(let flag): return flag
        case nil: return nil
        case .integer, .text, .texts, .counts, .list, .numbers, .other:
            throw .malformed("The field '\(name)' must be true or false, without quotes.")
        }
    }

    /// Nil: it is not there.
    package func number(_ name: String, in range: ClosedRange<UInt64>) throws(AdminError) -> UInt64? {
        switch values[name] {
        case .integer(let number) where range.contains(number): return number
        case nil: return nil
        case .integer, .text, .flag, .texts, .counts, .list, .numbers, .other:
            throw .malformed(
                "The field '\(name)' must be a number from \(range.lowerBound) to \(range.upperBound), without quotes.")
        }
    }
}
