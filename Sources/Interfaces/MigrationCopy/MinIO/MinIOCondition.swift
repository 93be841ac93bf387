import Migration
import S3Requests

/// One key of a condition in MinIO, with its operator and values.
struct MinIOCondition: Sendable {
    struct Translated: Hashable, Sendable {
        var operation: String
        var key: String
        var values: Set<String>
    }

    enum Outcome {
        /// Ours that hold for the same requests. None: it always holds.
        case holdsIf([Translated])
        case never
        case untranslatable
    }

    private enum Kind { case text, number, date, flag, address, null, binary }

    /// What our requests for an action have for the key.
    private enum Source {
        /// - kinds: of the operators that compare it alike in both servers.
        /// - isOptional: some requests lack it.
        case key(String, kinds: [Kind], isOptional: Bool)
        case list(String)
        case nothing
        case unknown
    }

    /// MinIO looks keys up without their prefix, and a user's id is the name.
    static let userKeys: Set = ["aws:username", "aws:userid", "ldap:username"]
    /// Where we have no value for these, MinIO has an empty text.
    private static let neverMissingKeys = userKeys.union(["aws:Referer", "aws:UserAgent", "s3:versionid"])

    private static let operations: [String: Kind] = {
        var kinds: [String: Kind] = [
            "Bool": .flag, "IpAddress": .address, "NotIpAddress": .address, "Null": .null, "BinaryEquals": .binary,
        ]
        for name in ["Equals", "NotEquals", "EqualsIgnoreCase", "NotEqualsIgnoreCase", "Like", "NotLike"] {
            kinds["String\(name)"] = .text
        }
        for name in ["Equals", "NotEquals", "LessThan", "LessThanEquals", "GreaterThan", "GreaterThanEquals"] {
            kinds["Numeric\(name)"] = .number
            kinds["Date\(name)"] = .date
        }
        return kinds
    }()

    let key: String
    private let values: [String]
    /// Without a qualifier and `IfExists`.
    private let operation: String
    private let kind: Kind
    private let isNegated: Bool
    private let isForAll: Bool
    private let ifExists: Bool

    init(_ written: String, key: String, values: [String]) throws(MigrationError) {
        let parts = written.split(separator: ":", maxSplits: 1).map { String($0) }
        let name = parts.last ?? ""
        let operation = name.hasSuffix("IfExists") ? String(name.dropLast("IfExists".count)) : name
        guard let kind = Self.operations[operation], parts.count == 1 || ["ForAllValues", "ForAnyValue"].contains(parts[0])
        else { throw MigrationError("a condition has the operator \(written), whose meaning in MinIO is not known") }
        guard !values.isEmpty else { throw MigrationError("the condition on \(key) has no value") }
        (self.key, self.values, self.operation, self.kind) = (key, values, operation, kind)
        isNegated = ["Not", "StringNot", "NumericNot", "DateNot"].contains { operation.hasPrefix($0) }
        isForAll = parts[0] == "ForAllValues"
        ifExists = operation != name
    }

    /// - Parameter hasUser: false in a bucket's policy, which MinIO applies to anonymous requests.
    func translated(for right: MinIORight, isAllow: Bool, hasUser: Bool) -> Outcome {
        let values = Set(self.values.compactMap { MinIOResources.translatingVariables(in: $0, hasUser: hasUser) })
        guard self.values.allSatisfy({ MinIOResources.translatingVariables(in: $0, hasUser: hasUser) != nil }) else {
            return .untranslatable
        }
        if Self.neverMissingKeys.contains(key), kind != .text { return .untranslatable }
        // MinIO's `?` stands for one byte, and ours for one character.
        if operation.hasSuffix("Like"), values.contains(where: { $0.contains("?") }) { return .untranslatable }
        switch source(for: right, isAllow: isAllow, hasUser: hasUser) {
        case .unknown: return .untranslatable
        case .nothing: return holdsWithoutValue ? .holdsIf([]) : .never
        case .list(let key):
            if kind == .null { return .holdsIf([Translated(operation: operation, key: key, values: values)]) }
            guard kind == .text, !ifExists else { return .untranslatable }
            // MinIO negates the result for the whole list, and AWS the comparison of each item.
            let qualifier = isForAll != isNegated ? "ForAllValues" : "ForAnyValue"
            return .holdsIf([Translated(operation: "\(qualifier):\(operation)", key: key, values: values)])
        case .key(let key, let kinds, let isOptional):
            guard kind == .null || kinds.contains(kind) else { return .untranslatable }
            // MinIO accepts `False` and `0`, but compares them as text with `false`.
            if kind == .flag, values.isDisjoint(with: ["true", "false"]) { return .never }
            var ours = Translated(operation: operation, key: key, values: values)
            // Here a missing key fulfils just the negated operators.
            if kind == .null || !isOptional || holdsWithoutValue == isNegated { return .holdsIf([ours]) }
            if isNegated { return .holdsIf([ours, Translated(operation: "Null", key: key, values: ["false"])]) }
            ours.operation += "IfExists"
            return .holdsIf([ours])
        }
    }

    /// What MinIO decides for a request that has no value for the key here.
    private var holdsWithoutValue: Bool {
        switch kind {
        case .null: return values.contains { $0.lowercased() == "true" }
        case .text where Self.neverMissingKeys.contains(key):
            return values.contains { operation.hasSuffix("Like") ? Wildcard($0).matches("") : $0.isEmpty } != isNegated
        case .text, .binary: return ifExists || isForAll != isNegated
        case .address: return ifExists || isNegated
        case .number, .date, .flag: return ifExists
        }
    }

    private func source(for right: MinIORight, isAllow: Bool, hasUser: Bool) -> Source {
        let action = right.action
        let isUpload = right.deniedBy == ["PutObject"]
        let setsTags = isUpload || right.deniedBy == ["PutObjectTagging"]
        let seesTags = ["GetObject", "GetObjectTagging", "DeleteObjectTagging"].contains(right.deniedBy[0])
        func optional(_ kinds: [Kind] = [.text], as name: String? = nil, if isPresent: Bool = true) -> Source {
            isPresent ? .key(name ?? key, kinds: kinds, isOptional: true) : .nothing
        }
        func always(_ kinds: [Kind], as name: String? = nil) -> Source { .key(name ?? key, kinds: kinds, isOptional: false) }
        switch key {
        case "aws:SourceIp": return always([.address])
        case "aws:SecureTransport": return always([.flag, .text])
        case "aws:CurrentTime": return always([.date])
        case "aws:EpochTime": return always([.number])
        case "aws:Referer", "aws:UserAgent": return optional()
        case _ where Self.userKeys.contains(key): return hasUser ? always([.text], as: "aws:username") : .nothing
        case "s3:signatureversion", "s3:authType": return hasUser ? always([.text]) : .unknown
        // MinIO lacks it for some presigned requests that have it here, so it can only make a Deny apply more often.
        case "s3:signatureAge": return isAllow || ifExists || kind != .number ? .unknown : optional([.number])
        case "s3:prefix", "s3:delimiter", "s3:max-keys":
            return optional(key == "s3:max-keys" ? [.text, .number] : [.text], if: action.hasPrefix("ListBucket"))
        case "s3:versionid":
            if right.subject == .object, action.hasSuffix("ObjectLegalHold") || action.hasSuffix("Retention") {
                return .unknown
            }
            return optional(
                as: "s3:VersionId", if: ["Get", "Put", "Delete"].contains { action.hasPrefix("\($0)ObjectVersion") })
        case "s3:x-amz-server-side-encryption", "s3:x-amz-server-side-encryption-aws-kms-key-id", "s3:x-amz-storage-class",
            "s3:x-amz-metadata-directive":
            return optional(if: isUpload)
        case "s3:x-amz-server-side-encryption-customer-algorithm": return optional(if: right.subject == .object)
        // MinIO compares the header as it was sent, and we compare the name that it stands for.
        case "s3:x-amz-copy-source": return isUpload ? .unknown : .nothing
        // MinIO fills the keys for the object's tags and for the request's tags from the same set.
        case _ where key.hasPrefix("s3:ExistingObjectTag/"): return setsTags ? .unknown : optional(if: seesTags)
        case _ where key.hasPrefix("s3:RequestObjectTag/"): return seesTags ? .unknown : optional(if: setsTags)
        case "s3:RequestObjectTagKeys": return seesTags ? .unknown : setsTags ? .list(key) : .nothing
        default: return .unknown
        }
    }
}
