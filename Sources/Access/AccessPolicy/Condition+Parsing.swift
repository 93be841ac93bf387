import TextFormats

extension Condition {
    /// The element `Condition`: all of the keys under all of the operators must hold.
    static func read(_ value: JSONValue, in kind: Policy.Kind, hasVariables: Bool) throws(MalformedPolicy) -> [Condition] {
        guard case .object(let operators) = value else { throw MalformedPolicy("Conditions must be of type object") }
        var conditions: [Condition] = []
        for (name, value) in operators {
            guard case .object(let keys) = value, !keys.isEmpty else {
                throw MalformedPolicy("Condition \(name) must have a key and a value")
            }
            for (text, value) in keys {
                guard let key = try ConditionKey(text[...], in: kind) else {
                    throw MalformedPolicy("Policy has an invalid condition key: \(text)")
                }
                do throws(MalformedPolicy) {
                    let texts = try value.texts(scalars: true)
                    conditions.append(try Condition(name, key, texts, variablesOf: hasVariables ? kind : nil))
                } catch { throw error.within("\(name) of \(text)") }
            }
        }
        return conditions
    }

    private enum Comparison {
        case texts(PatternList.Syntax)
        case numbers(Order), times(Order)
        case flags, bytes, addresses, absence
    }

    private static let operators: [String: (comparison: Comparison, isNegated: Bool)] = [
        "StringEquals": (.texts(.letters), false), "StringNotEquals": (.texts(.letters), true),
        "StringEqualsIgnoreCase": (.texts(.lettersOfAnyCase), false),
        "StringNotEqualsIgnoreCase": (.texts(.lettersOfAnyCase), true),
        "StringLike": (.texts(.wildcards), false), "StringNotLike": (.texts(.wildcards), true),
        "ArnEquals": (.texts(.arn), false), "ArnNotEquals": (.texts(.arn), true),
        "ArnLike": (.texts(.arn), false), "ArnNotLike": (.texts(.arn), true),
        "NumericEquals": (.numbers(.equal), false), "NumericNotEquals": (.numbers(.equal), true),
        "NumericLessThan": (.numbers(.less), false), "NumericLessThanEquals": (.numbers(.lessOrEqual), false),
        "NumericGreaterThan": (.numbers(.greater), false), "NumericGreaterThanEquals": (.numbers(.greaterOrEqual), false),
        "DateEquals": (.times(.equal), false), "DateNotEquals": (.times(.equal), true),
        "DateLessThan": (.times(.less), false), "DateLessThanEquals": (.times(.lessOrEqual), false),
        "DateGreaterThan": (.times(.greater), false), "DateGreaterThanEquals": (.times(.greaterOrEqual), false),
        "IpAddress": (.addresses, false), "NotIpAddress": (.addresses, true),
        "Bool": (.flags, false), "BinaryEquals": (.bytes, false), "Null": (.absence, false),
    ]

    private init(
        _ name: String, _ key: ConditionKey, _ values: [String], variablesOf kind: Policy.Kind?
    ) throws(MalformedPolicy) {
        self.key = key
        var plainName = name[...]
        quantifier = plainName.remove(prefix: "ForAllValues:") ? .all : plainName.remove(prefix: "ForAnyValue:") ? .any : nil
        ifExists = plainName.remove(suffix: "IfExists")
        guard let (comparison, isNegated) = Self.operators[String(plainName)] else {
            throw MalformedPolicy("Invalid Condition type : \(name)")
        }
        self.isNegated = isNegated
        func parsed<Value>(_ parse: (String) -> Value?) throws(MalformedPolicy) -> [Value] {
            try values.map { value throws(MalformedPolicy) in
                guard let parsed = parse(value) else { throw MalformedPolicy("Invalid value in condition: \(value)") }
                return parsed
            }
        }
        switch comparison {
        case .texts(let syntax):
            var patterns = PatternList(syntax)
            for value in values { try patterns.append(value, variablesOf: kind) }
            test = .texts(patterns)
        case .bytes:
            var patterns = PatternList(.letters)
            for bytes in try parsed([UInt8].init(base64:)) { patterns.append(bytes) }
            test = .texts(patterns)
        case .numbers(let order): test = .numbers(try parsed(Double.init(decimal:)), order)
        case .times(let order): test = .times(try parsed(Timestamp.seconds), order)
        case .flags: test = .flags(try parsed(Bool.init(written:)))
        case .addresses: test = .addresses(try parsed(AddressRange.init))
        case .absence:
            guard quantifier == nil, !ifExists else { throw MalformedPolicy("Invalid Condition type : \(name)") }
            test = .absence(try parsed(Bool.init(written:)))
        }
    }
}

extension Bool {
    /// In any case, as conditions and their values have it.
    init?(written text: String) {
        guard let flag = ["true": true, "false": false][text.lowercased()] else { return nil }
        self = flag
    }
}

extension Substring {
    fileprivate mutating func remove(prefix: String) -> Bool {
        guard utf8.starts(with: prefix.utf8) else { return false }
        self = Substring(utf8.dropFirst(prefix.utf8.count))
        return true
    }

    fileprivate mutating func remove(suffix: String) -> Bool {
        guard hasSuffix(suffix) else { return false }
        self = Substring(utf8.dropLast(suffix.utf8.count))
        return true
    }
}

extension [UInt8] {
    /// RFC 4648, with its padding; nil if it is something else.
    fileprivate init?(base64 text: String) {
        let digits = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8
        let body = text.utf8.prefix { $0 != UInt8(ascii: "=") }
        let padding = text.utf8.dropFirst(body.count)
        guard text.utf8.count % 4 == 0, padding.count <= 2, padding.allSatisfy({ $0 == UInt8(ascii: "=") }) else { return nil }
        self = []
        var (bits, bitCount): (UInt32, Int) = (0, 0)
        for byte in body {
            guard let index = digits.firstIndex(of: byte) else { return nil }
            bits = bits << 6 | UInt32(digits.distance(from: digits.startIndex, to: index))
            bitCount += 6
            guard bitCount >= 8 else { continue }
            bitCount -= 8
            append(UInt8(truncatingIfNeeded: bits >> UInt32(bitCount)))
        }
    }
}
