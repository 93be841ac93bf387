import AccessPolicy
import Authorization
import MetadataState
import NIOHTTP1
import TextFormats

/// Access control lists as requests write them: in `x-amz-acl`, in `x-amz-grant-…`, and as documents.
extension AccessControlList {
    /// - Parameter accounts: those that there are.
    /// - Returns: nil: the headers say nothing about it.
    /// - Throws: `InvalidArgument`, `InvalidRequest`, `UnresolvableGrantByEmailAddress`, `NotImplemented` for logs' delivery.
    init?(_ headers: HTTPHeaders, bucketOwner: Owner, accounts: S3CredentialStore) throws(S3Error) {
        var entries: [Entry] = []
        for (name, value) in headers where ASCIICase.hasPrefix(name, Self.grantPrefix) {
            guard let permission = Self.permissions[name.lowercased()] else { throw .notImplemented(header: name) }
            for grantee in value.split(separator: ",", omittingEmptySubsequences: false) {
                entries.append(Entry(permission, try Self.grantee(header: grantee, name: name, accounts)))
                // Thousands of them fit into a header.
                try AccessControlList(entries).checkCount()
            }
        }
        if let canned = headers.first(name: "x-amz-acl") {
            guard entries.isEmpty else {
                throw .invalidRequest("Specifying both Canned ACLs and Header Grants is not allowed")
            }
            entries = try Self.canned(canned, bucketOwner: bucketOwner)
        } else if entries.isEmpty {
            return nil
        }
        self.init(entries)
        try checkCount()
    }

    static let grantPrefix = "x-amz-grant-"
    private static let permissions: [String: Permission] = [
        "x-amz-grant-full-control": .fullControl, "x-amz-grant-read": .read, "x-amz-grant-write": .write,
        "x-amz-grant-read-acp": .readACP, "x-amz-grant-write-acp": .writeACP,
    ]

    private static func canned(_ name: String, bucketOwner: Owner) throws(S3Error) -> [Entry] {
        switch name {
        case "private", "": return []
        case "public-read": return [Entry(.read, .allUsers)]
        case "public-read-write": return [Entry(.read, .allUsers), Entry(.write, .allUsers)]
        case "authenticated-read": return [Entry(.read, .authenticatedUsers)]
        case "bucket-owner-read": return [Entry(.read, .account(bucketOwner.canonicalID))]
        case "bucket-owner-full-control": return [Entry(.fullControl, .account(bucketOwner.canonicalID))]
        // No service of AWS comes here.
        case "aws-exec-read", "log-delivery-write": throw .notImplemented(header: "x-amz-acl", value: name)
        default: throw .invalidArgument("The canned ACL is not valid.", name: "x-amz-acl", value: name)
        }
    }

    /// `id="…"`, `uri="…"` or `emailAddress="…"`.
    private static func grantee(
        header text: Substring, name: String, _ accounts: S3CredentialStore
    ) throws(S3Error) -> Grantee {
        let parts = text.split(separator: "=", maxSplits: 1)
        let invalid = S3Error.invalidArgument("Argument format not recognized", name: name, value: String(text))
        guard parts.count == 2 else { throw invalid }
        let value = parts[1].trimmingPrefix { $0 == " " }.split(separator: " ").first.map { $0.filter { $0 != "\"" } } ?? ""
        switch parts[0].filter({ $0 != " " }).lowercased() {
        case "id": return try grantee(id: value, accounts)
        case "uri": return try grantee(uri: value)
        case "emailaddress": throw .unresolvableEmailAddress
        default: throw invalid
        }
    }

    private static func grantee(id: String, _ accounts: S3CredentialStore) throws(S3Error) -> Grantee {
        guard accounts.owner(canonicalID: id) != nil else {
            throw .invalidArgument("Invalid id", name: "CanonicalUser/ID", value: id)
        }
        return .account(id)
    }

    static let allUsersURI = "http://acs.amazonaws.com/groups/global/AllUsers"
    static let authenticatedUsersURI = "http://acs.amazonaws.com/groups/global/AuthenticatedUsers"

    private static func grantee(uri: String) throws(S3Error) -> Grantee {
        switch uri {
        case allUsersURI: return .allUsers
        case authenticatedUsersURI: return .authenticatedUsers
        case "http://acs.amazonaws.com/groups/s3/LogDelivery": throw .notImplemented(header: "LogDelivery")
        default: throw .invalidArgument("Invalid group uri", name: "Group/URI", value: uri)
        }
    }

    /// The document of PutBucketAcl and PutObjectAcl.
    /// - Throws: also `MalformedACLError`, and `AccessDenied` if it names another owner.
    init(_ document: XMLElement, owner: Owner, accounts: S3CredentialStore) throws(S3Error) {
        guard let list = document.child("AccessControlList") else { throw .malformedACL }
        if let named = document.child("Owner")?.value("ID"), named != owner.canonicalID { throw .accessDenied() }
        var entries: [Entry] = []
        for grant in list.children {
            guard grant.name == "Grant", let grantee = grant.child("Grantee"),
                let permission = grant.value("Permission").flatMap(Permission.init(rawValue:))
            else { throw .malformedACL }
            let found: Grantee
            if let id = grantee.value("ID") {
                found = try Self.grantee(id: id, accounts)
            } else if let uri = grantee.value("URI") {
                found = try Self.grantee(uri: uri)
            } else {
                throw grantee.child("EmailAddress") == nil ? .malformedACL : .unresolvableEmailAddress
            }
            entries.append(Entry(permission, found))
        }
        self.init(entries)
        try checkCount()
    }

    private func checkCount() throws(S3Error) {
        guard entries.count <= Self.entryCountMax else {
            throw .invalidRequest("An ACL can have at most \(Self.entryCountMax) grants.")
        }
    }
}

extension S3Error {
    /// AWS's answer for buckets whose owner owns all objects.
    static let accessControlListNotSupported = S3Error(
        "AccessControlListNotSupported", .badRequest, "The bucket does not allow ACLs")
    fileprivate static let malformedACL = S3Error(
        "MalformedACLError", .badRequest,
        "The XML you provided was not well-formed or did not validate against our published schema")
    fileprivate static let unresolvableEmailAddress = S3Error(
        "UnresolvableGrantByEmailAddress", .badRequest, "The email address you provided does not match any account on record.")
}
