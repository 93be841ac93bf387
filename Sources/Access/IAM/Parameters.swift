/// The parameters of a request, checked as the API reference describes them. A parameter means the same in all actions.
struct Parameters {
    private let values: [String: String]
    /// Of an element of a list, like `Tags.member.1.`.
    private var prefix = ""

    init(_ form: [(name: String, value: String)]) throws(IAMError) {
        var values: [String: String] = [:]
        for (name, value) in form where values.updateValue(value, forKey: name) != nil {
            throw IAMError("MalformedQueryString", 400, "The parameter \(name) appears twice.")
        }
        self.values = values
    }

    func text(_ name: String) throws(IAMError) -> String? {
        guard let value = values[prefix + name] else { return nil }
        try (Self.rules[name] ?? Rule(0...2048)).check(name, value)
        // People write the names of ready-made policies in any case. Records and conditions know one spelling only.
        return value.hasPrefix("arn:") ? ReadyMadePolicies.arns[value.lowercased()] ?? value : value
    }

    func required(_ name: String) throws(IAMError) -> String {
        guard let value = try text(name) else { throw .constraint(name, nil, "not be null") }
        return value
    }

    func number(_ name: String, in range: ClosedRange<Int>) throws(IAMError) -> Int? {
        guard let value = values[prefix + name] else { return nil }
        guard let number = Int(value), range.contains(number) else {
            throw .constraint(name, value, "have value between \(range.lowerBound) and \(range.upperBound)")
        }
        return number
    }

    func choice<Choice: RawRepresentable<String> & CaseIterable>(_ name: String) throws(IAMError) -> Choice? {
        guard let value = values[prefix + name] else { return nil }
        guard let choice = Choice(rawValue: value) else {
            let names = Choice.allCases.map(\.rawValue).joined(separator: ", ")
            throw .constraint(name, value, "satisfy enum value set: [\(names)]")
        }
        return choice
    }

    func flag(_ name: String) throws(IAMError) -> Bool { try (choice(name) as Flag?) == .yes }

    private enum Flag: String, CaseIterable { case yes = "true", no = "false" }
}

extension Parameters {
    /// A list of texts: `TagKeys.member.1` and so on.
    func texts(_ name: String) throws(IAMError) -> [String] {
        var texts: [String] = []
        while let text = values["\(prefix)\(name).member.\(texts.count + 1)"] {
            try (Self.rules[name] ?? Rule(0...2048)).check(name, text)
            texts.append(text)
        }
        return texts
    }

    /// A list of structures, each of which has this field.
    func members(_ name: String, having field: String) -> [Parameters] {
        var members: [Parameters] = []
        while true {
            var member = self
            member.prefix = "\(prefix)\(name).member.\(members.count + 1)."
            guard values[member.prefix + field] != nil else { return members }
            members.append(member)
        }
    }

    func tags() throws(IAMError) -> [Tag] {
        var tags: [Tag] = []
        for member in members("Tags", having: "Key") {
            tags.append(Tag(key: try member.required("Key"), value: try member.text("Value") ?? ""))
        }
        guard !tags.contains(where: { $0.key.lowercased().hasPrefix("aws:") }) else {
            throw .invalidInput("aws: prefixed tag key names are not allowed for external use.")
        }
        guard Set(tags.map { $0.key.lowercased() }).count == tags.count else {
            throw .invalidInput("Duplicate tag keys found. Please note that Tag keys are case insensitive.")
        }
        guard tags.count <= Tag.countMax else { throw .tooManyTags }
        return tags
    }
}

extension IAMError {
    static let tooManyTags = limitExceeded("The number of tags has reached the maximum limit of \(Tag.countMax).")
}
