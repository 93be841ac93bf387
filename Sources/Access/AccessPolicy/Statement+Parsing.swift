import TextFormats

extension Statement {
    init(_ value: JSONValue, kind: Policy.Kind, hasVariables: Bool) throws(MalformedPolicy) {
        guard case .object(let members) = value else { throw MalformedPolicy("Statement must be of type object") }
        for (field, _) in members {
            switch field {
            case "Sid", "Effect", "Action", "NotAction", "Condition": break
            case "Principal", "NotPrincipal":
                if kind == .identity { throw MalformedPolicy("Policy document should not specify a principal.") }
            case "Resource", "NotResource": if kind == .roleTrust { throw MalformedPolicy("Has prohibited field Resource") }
            default: throw MalformedPolicy("Unknown field \(field)")
            }
        }
        func field(_ name: String) -> JSONValue? { members.first { $0.key == name }?.value }

        switch field("Sid") {
        case nil: id = nil
        // IAM takes letters and digits only. Policies that were written for MinIO often have hyphens.
        case .text(let text)? where kind != .identity || text.utf8.allSatisfy({ $0.isLetterOrDigit || "-_".utf8.contains($0) }):
            id = text.isEmpty ? nil : text
        default:
            throw MalformedPolicy("Statement IDs (SID) must be alpha-numeric. Check that your input satisfies [0-9A-Za-z_-]*")
        }

        switch field("Effect") {
        case .text("Allow")?: isAllow = true
        case .text("Deny")?: isAllow = false
        case nil: throw MalformedPolicy("Missing required field Effect")
        default: throw MalformedPolicy("Invalid effect: it must be Allow or Deny")
        }

        (principals, isNotPrincipal) = (nil, false)
        if kind != .identity {
            let (value, isNot) = try Self.oneOf("Principal", "NotPrincipal", field)
            // AWS gave that up: it allows everybody who is not thought of.
            if isNot, isAllow { throw MalformedPolicy("NotPrincipal is not supported with Effect Allow") }
            (principals, isNotPrincipal) = (try PrincipalList(value), isNot)
        }

        let (actionValue, isNotAction) = try Self.oneOf("Action", "NotAction", field)
        let names = try actionValue.texts()
        actionNames = names
        actions = try ActionSet(names, in: kind)
        if isNotAction { actions = actions.inverted }

        (resources, isNotResource) = (PatternList(.arn), false)
        if kind != .roleTrust {
            let (value, isNot) = try Self.oneOf("Resource", "NotResource", field)
            let texts = try value.texts()
            for text in texts {
                guard Self.isResource(text) else {
                    throw MalformedPolicy("Resource \(text) must be in ARN format or \"*\".")
                }
                try resources.append(text, variablesOf: hasVariables ? kind : nil)
            }
            isNotResource = isNot
            if case .bucket(let bucket) = kind {
                try Self.check(texts, of: bucket, for: isNot || isNotAction ? [] : names)
            } else if !isNot, !isNotAction {
                let hasBucket = texts.contains { !$0.utf8.contains(UInt8(ascii: "/")) }
                let hasObjects = texts.contains { $0.utf8.contains { "/*?$".utf8.contains($0) } }
                misplacedActions = names.compactMap { Action(name: $0) }.filter {
                    $0.service == .s3 && ($0.subject == .bucket && !hasBucket || $0.subject == .object && !hasObjects)
                }
            }
        }

        conditions = []
        if let value = field("Condition") {
            do throws(MalformedPolicy) {
                conditions = try Condition.read(value, in: kind, hasVariables: hasVariables)
            } catch { throw error.within("Condition") }
        }
    }

    /// Six parts with colons between them. Only the last has variables.
    private static func isResource(_ text: String) -> Bool {
        if text == "*" { return true }
        let parts = text.utf8.split(separator: UInt8(ascii: ":"), maxSplits: 5, omittingEmptySubsequences: false)
        return parts.count == 6 && parts[0].elementsEqual("arn".utf8) && !parts[2].isEmpty && !parts[5].isEmpty
            && !parts[..<5].joined().contains(UInt8(ascii: "$"))
    }

    private static func oneOf(
        _ name: String, _ negated: String, _ field: (String) -> JSONValue?
    ) throws(MalformedPolicy) -> (value: JSONValue, isNegated: Bool) {
        switch (field(name), field(negated)) {
        case (let value?, nil): return (value, false)
        case (nil, let value?): return (value, true)
        case (nil, nil): throw MalformedPolicy("Missing required field \(name)")
        default: throw MalformedPolicy("A statement cannot have both \(name) and \(negated)")
        }
    }

    /// In a bucket's policy, every resource is of that bucket, and every action applies to one of them: `s3:ListBucket` to the
    /// bucket, `s3:GetObject` to what stands behind its `/`.
    private static func check(
        _ resources: [String], of bucket: String, for actions: [String]
    ) throws(MalformedPolicy) {
        var (hasBucket, hasObjects) = (false, false)
        for resource in resources {
            let name = resource.hasPrefix("arn:aws:s3:::") ? Substring(resource.utf8.dropFirst(13)) : resource[...]
            let parts = name.split(separator: "/", maxSplits: 1, omittingEmptySubsequences: false)
            var pattern = PatternList(.wildcards)
            try pattern.append(String(parts[0]), variablesOf: nil)
            guard pattern.matches(bucket) else { throw MalformedPolicy("Policy has invalid resource: \(resource)") }
            if parts.count == 1 { hasBucket = true }
            if parts.count == 2 || name.utf8.contains(UInt8(ascii: "*")) { hasObjects = true }
        }
        for name in actions {
            guard let action = Action(name: name) else { continue }
            guard action.subject == .object && hasObjects || action.subject == .bucket && hasBucket else {
                throw MalformedPolicy("Action does not apply to any resource(s) in statement: \(name)")
            }
        }
    }
}
