import TextFormats

/// The members of a JSON object. One that has a key twice is refused, because readers would differ in which one counts.
struct JSONObject {
    private let members: [String: JSONValue]

    /// - Returns: nil: the value is no object.
    init?(_ value: JSONValue?) {
        guard case .object(let members)? = value else { return nil }
        self.members = Dictionary(members.map { ($0.key, $0.value) }, uniquingKeysWith: { first, _ in first })
    }

    /// - Returns: nil: the bytes are no object of JSON.
    init?(_ bytes: [UInt8]?) {
        guard let bytes else { return nil }
        self.init(try? JSONReader.read(bytes))
    }

    var keys: some Collection<String> { members.keys }

    func has(_ key: String) -> Bool { members[key] != nil }

    func text(_ key: String) -> String? {
        if case .text(let text)? = members[key] { text } else { nil }
    }

    func list(_ key: String) -> [JSONValue]? {
        if case .array(let values)? = members[key] { values } else { nil }
    }

    /// A text, number or truth value, or a list of them; nil for all else.
    func texts(_ key: String) -> [String]? {
        var texts: [String] = []
        for value in list(key) ?? members[key].map({ [$0] }) ?? [] {
            switch value {
            case .text(let text), .number(let text): texts.append(text)
            case .flag(let flag): texts.append(flag ? "true" : "false")
            case .object, .array, .null: return nil
            }
        }
        return has(key) ? texts : nil
    }

    /// Seconds since 1970, perhaps with a fraction.
    func time(_ key: String) -> Int? {
        guard case .number(let text)? = members[key], let seconds = Double(text), (0...1e12).contains(seconds) else {
            return nil
        }
        return Int(seconds)
    }
}
