import TextFormats

extension Parameters {
    struct Rule: Sendable {
        /// In characters.
        var lengths: ClosedRange<Int>
        var characters: Characters

        init(_ lengths: ClosedRange<Int>, _ characters: Characters = .any) {
            self.lengths = lengths
            self.characters = characters
        }
    }

    /// As AWS's messages show them.
    enum Characters: String {
        case any = "[\\u0009\\u000A\\u000D\\u0020-\\uFFFF]*"
        case name = "[\\w+=,.@-]+"
        case externalID = "[\\w+=,.@:/-]*"
        case accessKeyID = "[\\w+.@-]+"
        case printable = "[!-~]+"
        case path = "(/)|(/[!-~]+/)"
        case pathPrefix = "/[!-~]*"
        case tag = "[\\p{L}\\p{Z}\\p{N}_.:/=+\\-@]*"
    }

    static let rules: [String: Rule] = [
        "UserName": Rule(1...64, .name), "NewUserName": Rule(1...64, .name),
        "GroupName": Rule(1...128, .name), "NewGroupName": Rule(1...128, .name),
        "RoleName": Rule(1...64, .name), "RoleSessionName": Rule(2...64, .name),
        "PolicyName": Rule(1...128, .name), "Name": Rule(2...32, .name),
        "Path": Rule(1...512, .path), "NewPath": Rule(1...512, .path), "PathPrefix": Rule(1...512, .pathPrefix),
        "PolicyArn": Rule(20...2048, .printable), "PermissionsBoundary": Rule(20...2048, .printable),
        "PolicyDocument": Rule(1...131_072), "AssumeRolePolicyDocument": Rule(1...131_072), "Policy": Rule(1...2048),
        "PolicyInputList": Rule(1...131_072), "PermissionsBoundaryPolicyInputList": Rule(1...131_072),
        "ResourcePolicy": Rule(1...131_072),
        "Description": Rule(0...1000),
        "AccessKeyId": Rule(3...128, .accessKeyID), "SecretAccessKey": Rule(8...128, .printable),
        "ExternalId": Rule(2...1224, .externalID),
        "Key": Rule(1...128, .tag), "Value": Rule(0...256, .tag), "TagKeys": Rule(1...128, .tag),
    ]
}

extension Parameters.Rule {
    func check(_ name: String, _ value: String) throws(IAMError) {
        // No secret and no document in a message, and so in nobody's log.
        let shown = lengths.upperBound > 2048 || name == "SecretAccessKey" ? "…" : value
        let count = value.unicodeScalars.count
        guard count >= lengths.lowerBound else {
            throw .constraint(name, shown, "have length greater than or equal to \(lengths.lowerBound)")
        }
        guard count <= lengths.upperBound else {
            throw .constraint(name, shown, "have length less than or equal to \(lengths.upperBound)")
        }
        guard characters.match(value) else {
            throw .constraint(name, shown, "satisfy regular expression pattern: \(characters.rawValue)")
        }
    }
}

extension Parameters.Characters {
    fileprivate func match(_ value: String) -> Bool {
        func all(_ others: String) -> Bool {
            value.utf8.allSatisfy { $0 == UInt8(ascii: "_") || $0.isLetterOrDigit(or: others) }
        }
        let isPrintable = value.utf8.allSatisfy { $0 > 0x20 && $0 < 0x7F }
        switch self {
        case .any: return value.unicodeScalars.allSatisfy { $0.isInXML }
        case .name: return all("+=,.@-")
        case .externalID: return all("+=,.@:/-")
        case .accessKeyID: return all("+.@-")
        case .printable: return isPrintable
        case .path: return isPrintable && value.hasPrefix("/") && value.hasSuffix("/")
        case .pathPrefix: return isPrintable && value.hasPrefix("/")
        case .tag:
            return value.unicodeScalars.allSatisfy { scalar in
                switch scalar.properties.generalCategory {
                case .uppercaseLetter, .lowercaseLetter, .titlecaseLetter, .modifierLetter, .otherLetter, .spaceSeparator,
                    .lineSeparator, .paragraphSeparator, .decimalNumber, .letterNumber, .otherNumber:
                    true
                default: "_.:/=+-@".unicodeScalars.contains(scalar)
                }
            }
        }
    }
}
