package import Authorization
import TextFormats

extension FormPolicy {
    /// ```
    /// {"expiration": "2026-12-30T12:00:00.000Z",
    ///  "conditions": [{"bucket": "photos"}, ["starts-with", "$key", "alice/"], ["content-length-range", 1, 10485760]]}
    /// ```
    ///
    /// - Parameter text: the document in Base64.
    /// - Throws: `InvalidPolicyDocument`.
    package init(base64 text: String) throws(S3Error) {
        guard let bytes = Base64.decode(text.utf8) else { throw .formPolicyInvalid("Invalid Base64.") }
        let document: JSONValue
        do throws(MalformedJSON) { document = try JSONReader.read(bytes, dialect: .form) } catch {
            throw .formPolicyInvalid("Invalid JSON: \(error)")
        }
        guard case .object(let members) = document else { throw .formPolicyInvalid("Invalid JSON: expected an object.") }

        var expiration: UInt64?
        var elements: [JSONValue]?
        for member in members {
            switch (member.key, member.value) {
            case ("expiration", .text(let date)):
                expiration = ISODate.milliseconds(date)
                guard expiration != nil else { throw .formPolicyInvalid("Invalid 'expiration' value: '\(date)'") }
            case ("conditions", .array(let list)): elements = list
            case ("expiration", _), ("conditions", _): throw .formPolicyInvalid("Invalid '\(member.key)' value.")
            default: throw .formPolicyInvalid("Unexpected: '\(member.key)'")
            }
        }
        guard let expiration else { throw .formPolicyInvalid("Policy missing expiration.") }
        guard let elements else { throw .formPolicyInvalid("Policy missing conditions.") }

        var conditions: [Condition] = []
        var (byteCountMin, byteCountMax) = (UInt64.min, UInt64.max)
        for element in elements {
            if let range = try Self.byteCounts(element) {
                (byteCountMin, byteCountMax) = (max(byteCountMin, range.lowerBound), min(byteCountMax, range.upperBound))
            } else {
                conditions.append(try Condition(element))
            }
        }
        self.expirationMilliseconds = expiration
        self.conditions = conditions
        self.byteCountMin = byteCountMin
        self.byteCountMax = byteCountMax
    }

    /// Of `["content-length-range", 1, 10485760]`; `nil` for another condition.
    private static func byteCounts(_ element: JSONValue) throws(S3Error) -> ClosedRange<UInt64>? {
        guard case .array(let parts) = element, case .text("content-length-range")? = parts.first else { return nil }
        let bounds = parts.dropFirst().compactMap { part -> UInt64? in
            switch part {
            // Signers write the numbers in quotes, too.
            case .number(let digits), .text(let digits): UInt64(digits)
            default: nil
            }
        }
        guard parts.count == 3, bounds.count == 2, bounds[0] <= bounds[1] else {
            throw .formPolicyInvalid("Invalid content-length-range: expected two numbers, the smaller one first.")
        }
        return bounds[0]...bounds[1]
    }
}

extension FormPolicy.Condition {
    /// `{"acl": "private"}`, `["eq", "$acl", "private"]` or `["starts-with", "$key", "alice/"]`.
    fileprivate init(_ element: JSONValue) throws(S3Error) {
        switch element {
        case .object(let members):
            guard members.count == 1, let member = members.first else {
                throw .formPolicyInvalid(
                    "Invalid Simple-Condition: Simple-Conditions must have exactly one property specified.")
            }
            guard case .text(let value) = member.value else {
                throw .formPolicyInvalid("Invalid Simple-Condition: value must be a string.")
            }
            self.init(.equal, field: member.key, value: value)
        case .array(let parts):
            guard parts.count == 3, case .text(let name) = parts[0], case .text(let field) = parts[1],
                case .text(let value) = parts[2]
            else { throw .formPolicyInvalid("Invalid Condition: it must be a list of three strings.") }
            guard let match = Match(rawValue: name.lowercased()) else {
                throw .formPolicyInvalid("Invalid Condition: unknown operation '\(name)'.")
            }
            guard field.utf8.first == UInt8(ascii: "$") else {
                throw .formPolicyInvalid("Invalid Condition: a field name must begin with '$': '\(field)'.")
            }
            self.init(match, field: String(field.dropFirst()), value: value)
        case .text, .number, .flag, .null:
            throw .formPolicyInvalid("Invalid Condition: it must be an object or a list.")
        }
    }

    private init(_ match: Match, field: String, value: String) {
        self.match = match
        self.field = field.lowercased()
        self.value = value
        text = "[\"\(match.rawValue)\", \"$\(field)\", \"\(value)\"]"
    }
}
