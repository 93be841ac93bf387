import TextFormats

/// A policy document, parsed and compiled once, and then asked for every request.
package final class Policy: Sendable {
    package enum Kind: Hashable, Sendable {
        /// Of a user, group or role; also a permissions boundary and a session policy.
        case identity
        /// Of the bucket of this name.
        case bucket(String)
        /// Of a role: who may assume it.
        case roleTrust
    }

    /// AWS allows S3 20 KiB, and IAM less.
    package static let byteCountMax = 20 * 1024

    /// What administrators know it by: `why` of a decision quotes it.
    package let name: String
    package let kind: Kind
    /// Of its text.
    package let byteCount: Int
    /// Whether a condition or a variable asks for the time, so that a decision can change by itself.
    package let readsClock: Bool
    let statements: [Statement]

    private init(name: String, kind: Kind, statements: [Statement], byteCount: Int) {
        self.byteCount = byteCount
        self.name = name
        self.kind = kind
        self.statements = statements
        readsClock = statements.contains { statement in
            statement.keys.contains {
                if case .asked(let key) = $0 { key.name == .currentTime || key.name == .epochTime } else { false }
            }
        }
    }

    /// What an editor does not show before a policy's first brace; empty if there is nothing of that kind.
    private static func hiddenBeginning(of json: [UInt8]) -> String {
        switch json.first {
        case 0xEF where json.starts(with: "\u{FEFF}".utf8): "it begins with a byte order mark; save it as UTF-8 without BOM"
        case 0x00, 0xFE, 0xFF: "it is not UTF-8; save it as UTF-8"
        case 0x09, 0x0A, 0x0D, 0x20: "it begins with white space"
        default: ""
        }
    }

    /// - Throws: also for a condition key that no request has an answer to here.
    package convenience init(_ json: [UInt8], kind: Kind, name: String) throws(MalformedPolicy) {
        guard json.count <= Self.byteCountMax else { throw MalformedPolicy("Policy is larger than \(Self.byteCountMax) bytes") }
        guard json.first == UInt8(ascii: "{"), case .object(let members) = try Self.read(json) else {
            throw MalformedPolicy("Policies must be valid JSON and the first byte must be '{'")
                .within(Self.hiddenBeginning(of: json))
        }
        var hasVariables = false
        var written: [JSONValue] = []
        for (field, value) in members {
            switch (field, value) {
            case ("Version", .text("2012-10-17")): hasVariables = true
            case ("Version", .text("2008-10-17")): break
            case ("Version", _): throw MalformedPolicy("The policy must contain a valid version string")
            case ("Id", .text) where kind != .identity: break
            // MinIO spells it this way.
            case ("ID", .text): break
            case ("Statement", .array(let values)): written = values
            case ("Statement", .object): written = [value]
            default: throw MalformedPolicy("Unknown field \(field)")
            }
        }
        guard !written.isEmpty else { throw MalformedPolicy("Could not parse the policy: Statement is empty!") }
        var statements: [Statement] = []
        var ids: Set<String> = []
        for value in written {
            do throws(MalformedPolicy) {
                let statement = try Statement(value, kind: kind, hasVariables: hasVariables)
                if let id = statement.id, !ids.insert(id).inserted {
                    throw MalformedPolicy("Statement IDs (SID) in a single policy must be unique.")
                }
                statements.append(statement)
            } catch { throw error.within("Statement \(statements.count + 1)") }
        }
        self.init(name: name, kind: kind, statements: statements, byteCount: json.count)
    }

    private static func read(_ json: [UInt8]) throws(MalformedPolicy) -> JSONValue {
        do throws(MalformedJSON) { return try JSONReader.read(json) } catch {
            switch error {
            case .syntax(let byte):
                throw MalformedPolicy("Syntax errors in policy.").within(JSONReader.explainSyntaxError(atByte: byte, of: json))
            case .duplicateField: throw MalformedPolicy("\(error)")
            }
        }
    }
}

extension Policy {
    /// An estimate for the densest text.
    package var memoryByteCount: Int { 256 + 10 * byteCount }

    /// Accounts, and ARNs of users, roles and sessions, that statements name as principals. Each must exist when the policy is
    /// put.
    package var namedPrincipals: Set<String> {
        statements.reduce(into: []) { $0.formUnion($1.principals?.accountsAndARNs ?? []) }
    }

    /// Accounts that statements name by their canonical ids.
    package var canonicalUsers: Set<String> {
        statements.reduce(into: []) { $0.formUnion($1.principals?.canonicalUsers ?? []) }
    }

    /// The policy as it was meant when it was put: it names whoever had a name then, even under another one, and nobody who got
    /// the name later.
    /// - Parameter ids: of the accounts, users and roles behind `namedPrincipals` at that time, in the order of these texts.
    /// - Returns: nil: there are not as many.
    package func naming(_ ids: [String]) -> Policy? {
        let names = namedPrincipals.sorted()
        guard names.count == ids.count else { return nil }
        let idsByName = Dictionary(uniqueKeysWithValues: zip(names, ids))
        return Policy(
            name: name, kind: kind,
            statements: statements.map { statement in
                var statement = statement
                statement.principals?.replaceARNs(by: idsByName)
                return statement
            }, byteCount: byteCount)
    }

    /// S3's meaning of "public": some statement allows something to whoever comes. Of use for a bucket's policy.
    package var isPublic: Bool { statements.contains { $0.isPublic } }
}
