/// Texts of a policy that others are compared with, compiled: a symbol for each byte, and others for wildcards and variables.
struct PatternList: Sendable {
    enum Syntax: Sendable {
        /// `*` and `?` stand for themselves.
        case letters, lettersOfAnyCase
        case wildcards
        /// In the first five parts of an ARN, wildcards match no colon: a `*` for an account does not run into the resource.
        case arn
    }

    private struct Variable {
        var key: ConditionKey
        var fallback: String?
    }

    static let many: UInt16 = 0x100
    static let one: UInt16 = 0x101
    static let manyInPart: UInt16 = 0x102
    static let oneInPart: UInt16 = 0x103
    private static let firstVariable: UInt16 = 0x104

    private let syntax: Syntax
    /// Each pattern begins with the count of its symbols.
    private var symbols: [UInt16] = []
    private var variables: [Variable] = []

    init(_ syntax: Syntax) { self.syntax = syntax }

    var isEmpty: Bool { symbols.isEmpty }
    var variableKeys: [ConditionKey] { variables.map(\.key) }
    var isEverything: Bool { symbols.count == 2 && symbols[1] == Self.many }
}

extension PatternList {
    /// - Parameter kind: of the policy; nil: its texts have no variables. Only those of version 2012-10-17 do.
    mutating func append(_ text: String, variablesOf kind: Policy.Kind?) throws(MalformedPolicy) {
        let start = symbols.count
        symbols.append(0)
        let hasWildcards = syntax == .wildcards || syntax == .arn
        // A `*` alone is no ARN, and matches all of them.
        var colonCount = syntax == .arn && text != "*" ? 0 : 5
        let bytes = text.utf8Span.span
        var (index, letters) = (0, symbols.count)
        while index < bytes.count {
            let byte = bytes[index]
            index += 1
            switch byte {
            case UInt8(ascii: "$"):
                guard let kind, index < bytes.count, bytes[index] == UInt8(ascii: "{") else {
                    symbols.append(UInt16(byte))
                    continue
                }
                let name = text.utf8.dropFirst(index + 1).prefix { $0 != UInt8(ascii: "}") }
                guard name.endIndex < text.endIndex else { throw Self.invalidVariable(text) }
                fold(from: letters)
                try append(variable: Substring(name), of: kind)
                index += name.count + 2
                letters = symbols.count
            case UInt8(ascii: "*") where hasWildcards:
                let symbol = colonCount < 5 ? Self.manyInPart : Self.many
                // Two in a row mean the same.
                if symbols.last != symbol { symbols.append(symbol) }
            case UInt8(ascii: "?") where hasWildcards: symbols.append(colonCount < 5 ? Self.oneInPart : Self.one)
            default:
                if byte == UInt8(ascii: ":") { colonCount += 1 }
                symbols.append(UInt16(byte))
            }
        }
        fold(from: letters)
        symbols[start] = UInt16(symbols.count - start - 1)
    }

    /// Of bytes that need not be a text.
    mutating func append(_ bytes: [UInt8]) {
        symbols.append(UInt16(bytes.count))
        for byte in bytes { symbols.append(UInt16(byte)) }
    }

    private mutating func fold(from start: Int) {
        guard syntax == .lettersOfAnyCase else { return }
        let text = String(decoding: symbols[start...].map { UInt8(truncatingIfNeeded: $0) }, as: UTF8.self)
        symbols.replaceSubrange(start..., with: text.lowercased().utf8.map(UInt16.init))
    }

    private static func invalidVariable(_ text: String) -> MalformedPolicy {
        MalformedPolicy("Policy has an invalid policy variable: \(text)")
    }

    /// - Parameter text: what stands between the braces: `key`, `key, 'default'`, or a character that is no wildcard then.
    private mutating func append(variable text: Substring, of kind: Policy.Kind) throws(MalformedPolicy) {
        if ["*", "?", "$"].contains(text) { return symbols.append(contentsOf: text.utf16) }
        let parts = text.split(separator: ",", maxSplits: 1, omittingEmptySubsequences: false)
        var fallback: String?
        if parts.count == 2 {
            let quoted = parts[1].drop { $0 == " " }
            guard quoted.utf8.count >= 2, quoted.hasPrefix("'"), quoted.hasSuffix("'") else {
                throw Self.invalidVariable(String(text))
            }
            fallback = String(quoted.dropFirst().dropLast())
        }
        guard let key = try ConditionKey(parts[0], in: kind), !key.isList else { throw Self.invalidVariable(String(text)) }
        symbols.append(Self.firstVariable + UInt16(variables.count))
        variables.append(Variable(key: key, fallback: fallback))
    }
}

extension PatternList {
    /// Whether the text is one of them.
    /// - Parameter unknown: the answer if it is none of them, but one has a variable without a value.
    func matches(_ text: String, _ inquiry: Inquiry, unknown: Bool = false) -> Bool {
        let text = syntax == .lettersOfAnyCase ? inquiry.folded(text) : text
        if variables.isEmpty { return Self.contains(text, symbols.span, inquiry.takes) }
        var isUnknown = false
        let resolved = resolved(inquiry, for: text, &isUnknown)
        return isUnknown && unknown || Self.contains(text, resolved.span, inquiry.takes)
    }

    /// With values in the place of variables, and without patterns that lack one. Wildcards in a value are letters: whoever
    /// chooses a prefix or a tag cannot widen the policy.
    private func resolved(_ inquiry: Inquiry, for text: String, _ isUnknown: inout Bool) -> [UInt16] {
        var resolved: [UInt16] = []
        resolved.reserveCapacity(symbols.count)
        var next = 0
        while next < symbols.count {
            let (start, index) = (resolved.count, next + 1)
            next = index + Int(symbols[next])
            resolved.append(0)
            for symbol in symbols[index..<next] {
                guard symbol >= Self.firstVariable else {
                    resolved.append(symbol)
                    continue
                }
                let variable = variables[Int(symbol - Self.firstVariable)]
                let value = inquiry.value(of: variable.key)?.text ?? variable.fallback
                if value == nil { isUnknown = true }
                // What is longer than the text is not compared with it.
                guard let value, resolved.count - start + value.utf8.count <= text.utf8.count + next - index,
                    inquiry.takes(value.utf8.count)
                else {
                    resolved.removeSubrange(start...)
                    break
                }
                let letters = syntax == .lettersOfAnyCase ? inquiry.folded(value) : value
                for byte in letters.utf8 { resolved.append(UInt16(byte)) }
            }
            if resolved.count > start { resolved[start] = UInt16(resolved.count - start - 1) }
        }
        return resolved
    }

    /// The same for patterns without variables.
    func matches(_ text: String) -> Bool { Self.contains(text, symbols.span) { _ in true } }

    /// - Parameter takes: see `Inquiry`.
    private static func contains(_ text: String, _ patterns: Span<UInt16>, _ takes: (Int) -> Bool) -> Bool {
        let text = text.utf8Span.span
        var (undecided, placeCount): ([Int], Int) = ([], 0)
        var (next, steps) = (0, 0)
        // What is left to compare for the last undecided pattern.
        var middle = (pattern: 0..<0, text: 0..<0)
        while next < patterns.count {
            let (start, end) = (next, next + 1 + Int(patterns[next]))
            (next, steps) = (end, steps + 4)
            // Almost all are decided by the letters before their first wildcard, or behind their last.
            var (index, head) = (start + 1, 0)
            while index < end, head < text.count, patterns[index] == UInt16(text[head]) {
                (index, head) = (index + 1, head + 1)
            }
            if index == end {
                if head == text.count { return true }
                continue
            }
            guard patterns[index] > 0xFF else { continue }
            var (last, tail) = (end - 1, text.count)
            while last > index, tail > head, patterns[last] == UInt16(text[tail - 1]) { (last, tail) = (last - 1, tail - 1) }
            if last == index, patterns[index] == many { return true }
            guard patterns[last] > 0xFF else { continue }
            undecided.append(start)
            placeCount += end - start
            middle = (index..<last + 1, head..<tail)
        }
        guard takes(steps), !undecided.isEmpty else { return false }
        if undecided.count == 1, placeCount < PatternPlaces.countMax,
            let isFound = search(text.extracting(middle.text), for: patterns.extracting(middle.pattern))
        {
            return !takes(text.count + 256) || isFound
        }
        var carries = [UInt8](repeating: 0, count: placeCount > PatternPlaces.countMax ? text.count : 0)
        return PatternPlaces.contains(patterns, undecided, isDense: true) { places in
            // What has become too much counts for nothing, so it can end here.
            !takes(text.count + 256) || (carries.isEmpty ? places.match(text) : places.match(text, &carries))
        }
    }

    /// Matches a pattern of the form `*letters*`, such as the end of `logs-*/*`, without building `PatternPlaces`.
    /// - Returns: nil for any other form, or if the search could cost more than it saves.
    private static func search(_ text: Span<UInt8>, for pattern: Span<UInt16>) -> Bool? {
        let count = pattern.count - 2
        guard count > 0, count * text.count <= 512, pattern[0] == many, pattern[count + 1] == many else { return nil }
        for index in 1...count where pattern[index] > 0xFF { return nil }
        for start in 0..<max(0, text.count - count + 1) {
            var matched = 0
            while matched < count, pattern[matched + 1] == UInt16(text[start + matched]) { matched += 1 }
            if matched == count { return true }
        }
        return false
    }
}

extension PatternList {
    /// Passes the places of all patterns, which must have no variables, to `body`.
    func forEachPlaces(_ body: (PatternPlaces) -> Void) {
        var (starts, start) = ([Int](), 0)
        while start < symbols.count {
            starts.append(start)
            start += 1 + Int(symbols[start])
        }
        _ = PatternPlaces.contains(symbols.span, starts, isDense: false) { places in
            body(places)
            return false
        }
    }

    private func allSatisfy(_ body: (ArraySlice<UInt16>) -> Bool) -> Bool {
        var start = 0
        while start < symbols.count {
            let end = start + 1 + Int(symbols[start])
            guard body(symbols[start + 1..<end]) else { return false }
            start = end
        }
        return true
    }

    /// Whether the list certainly matches either all texts that begin with `prefix`, or none of them.
    func treatsAlike(textsBeginningWith prefix: String) -> Bool {
        let text = prefix.utf8.map { UInt16($0) }
        var matchesNone = true
        let lacksMatchOfAll = allSatisfy { pattern in
            let letters = pattern.prefix { $0 <= 0xFF }
            let isTooShort = letters.count == pattern.count && letters.count < text.count
            if isTooShort || zip(letters, text).contains(where: { $0 != $1 }) { return true }
            matchesNone = false
            guard pattern.last == Self.many, pattern.allSatisfy({ $0 < Self.firstVariable }) else { return true }
            let single: [UInt16] = [UInt16(pattern.count)] + pattern
            return !Self.contains(prefix, single.span) { _ in true }
        }
        return matchesNone || !lacksMatchOfAll
    }

    /// Whether each stands for one text; or else for what begins with one text, goes on with `end`, and ends with anything.
    func areFixed(before end: String? = nil) -> Bool {
        allSatisfy { pattern in
            let fixed = pattern.prefix { $0 <= 0xFF }
            guard fixed.count < pattern.count, let end else { return fixed.count == pattern.count }
            return pattern.dropFirst(fixed.count).elementsEqual([Self.many]) && fixed.count > end.utf16.count
                && fixed.suffix(end.utf16.count).elementsEqual(end.utf16)
        }
    }
}
