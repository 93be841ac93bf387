import AccessPolicy
import IAM
import Metadata
import NIOCore
import NIOHTTP1

/// What a bucket's documents say.
struct BucketRules: Sendable {
    private var policy: Policy?
    private var isPublic = false
    var cors: CORSConfiguration?
    var publicAccessBlock = PublicAccessBlock()
    var ownership = ObjectOwnership.bucketOwnerEnforced
    private var accessControlList = AccessControlList()
    /// The number of the owner's account, which takes a hash; nil: it has not been worked out.
    private var ownerAccount: String?

    init() {}

    /// - Throws: `.corruption` for documents that no request can have stored.
    init(_ documents: BucketDocuments, of bucket: BucketInfo) throws(MetadataError) {
        let policy = documents[.policy]
        if !policy.isEmpty {
            let policy = try BucketPolicy(stored: policy).compiled(for: bucket.name)
            (self.policy, isPublic) = (policy, policy.isPublic)
        }
        do {
            let cors = documents[.cors]
            if !cors.isEmpty { self.cors = try CORSConfiguration(try XMLDocument.parse(ByteBuffer(bytes: cors))) }
            let block = documents[.publicAccessBlock]
            if !block.isEmpty { publicAccessBlock = try PublicAccessBlock(stored: block) }
        } catch { throw MetadataError(.corruption, "a document of a bucket cannot be read: \(error)") }
        ownership = ObjectOwnership(documents)
        ownerAccount = AccountID(of: bucket.owner).text
        accessControlList = AccessControlList(stored: String(decoding: documents[.accessControlList], as: UTF8.self))
    }
}

extension BucketRules {
    /// Only then a public access block changes anything.
    var mayAdmitEveryone: Bool { isPublic || ownership != .bucketOwnerEnforced }
}

/// What is decided about a request.
enum Admission: Sendable {
    case refused
    case admitted
    /// The object that it names has the last word, and is not known yet.
    case dependsOnObject
}

/// The object that a request names, once it is found.
struct FoundObject {
    var info: ObjectInfo
    /// That it is to get from the request's document.
    var newTags: [ResourceTag]?
}

extension BucketRules {
    /// - Parameters:
    ///   - bucket: its name; `*`: all of the caller's.
    ///   - owner: of the bucket.
    ///   - object: nil: it is not known yet.
    func decide(_ request: S3Request, to bucket: String, of owner: Owner, object: FoundObject? = nil) -> Admission {
        var admission = Admission.admitted
        for needed in request.neededActions {
            switch decide(request, needed, key: request.key, in: bucket, of: owner, object: object) {
            case .refused: return .refused
            case .dependsOnObject: admission = .dependsOnObject
            case .admitted: break
            }
        }
        return admission
    }

    /// For actions that do not depend on an object: those that do are refused.
    func admits(_ request: S3Request, _ needed: NeededAction, key: [UInt8] = [], in bucket: String, of owner: Owner) -> Bool {
        decide(request, needed, key: key, in: bucket, of: owner, object: nil) == .admitted
    }

    private func decide(
        _ request: S3Request, _ needed: NeededAction, key: [UInt8], in bucket: String, of owner: Owner, object: FoundObject?
    ) -> Admission {
        let action = needed.action
        let principal = request.identity.principal
        // The caller's account is known without a hash.
        let isOwn = request.identity.owner.canonicalID == owner.canonicalID
        let bucketAccount = ownerAccount ?? (isOwn ? principal.account : nil) ?? AccountID(of: owner).text
        var policies = request.identity.recorded?.caller.policies ?? Policies()
        if isPublic, publicAccessBlock.contains(.restrictPublicBuckets), principal.account != bucketAccount { return .refused }
        policies.resource = policy
        var resourceAccount = bucketAccount
        if ownership != .bucketOwnerEnforced {
            var list = accessControlList
            if needed.resource == .newObject {
                list = list.forNewObject
            } else if action.isOfObjectOwner {
                guard let object = object?.info else { return .dependsOnObject }
                list = AccessControlList(stored: object.attributes.accessControlList)
                resourceAccount = AccountID(of: object.owner).text
                policies.isResourceForeign = object.owner.canonicalID != owner.canonicalID
            }
            if publicAccessBlock.contains(.ignorePublicACLs) { list = list.toAccounts }
            policies.accessControlList = list
        }
        let resource = Request.arn(
            bucket: bucket, key: needed.resource == .bucket ? nil : String(decoding: key, as: UTF8.self))
        let asked = Request(principal: principal, action: action, resource: resource, resourceAccount: resourceAccount)
        let isOnObject = needed.resource == .object && action.isOnExistingObject
        var dependsOnObject = false
        // A policy may ask for many tags, and the client chooses how long the header is.
        var headerTags: [ResourceTag]?
        let decision = policies.decide(asked) { key in
            switch key.name {
            case .existingObjectTag where isOnObject:
                if object == nil { dependsOnObject = true }
                return object?.info.attributes.tags.value(of: key)
            case .requestObjectTag, .requestObjectTagKeys:
                guard request.operation == .putObjectTagging else {
                    let tags = headerTags ?? request.headerTags
                    headerTags = tags
                    return tags.value(of: key)
                }
                if object == nil { dependsOnObject = true }
                return object?.newTags?.value(of: key)
            default: return request.value(of: key)
            }
        }
        if dependsOnObject { return .dependsOnObject }
        return decision.isAllowed ? .admitted : .refused
    }
}

extension AccessControlList {
    /// Without what it gives to everybody.
    fileprivate var toAccounts: AccessControlList {
        AccessControlList(entries.filter { $0.grantee != .allUsers && $0.grantee != .authenticatedUsers })
    }
}

extension [ResourceTag] {
    /// Of a condition on tags.
    fileprivate func value(of key: ContextKey) -> ContextValue? {
        if key.name == .requestObjectTagKeys { return isEmpty ? nil : .list(map(\.key)) }
        return first { $0.key == key.tag }.map { .text($0.value) }
    }
}

extension S3Request {
    /// Those that the object is to have; none if the header is not valid, which the operation finds out. A copy that keeps its source's
    /// tags does not look at the header.
    fileprivate var headerTags: [ResourceTag] {
        let isIgnored = operation == .copyObject && headers.first(name: "x-amz-tagging-directive") != "REPLACE"
        return isIgnored ? [] : (try? ObjectAttributes(headers).tags) ?? []
    }

    /// Nil: the request has none.
    func value(of key: ContextKey) -> ContextValue? {
        switch key.name {
        case .principalTag, .tokenIssueTime, .multiFactorAuthPresent, .claim: identity.recorded?.caller.value(of: key)
        case .currentTime, .epochTime: .time(secondsSince1970: Int(nowMilliseconds / 1000))
        case .secureTransport: .flag(isSecure)
        case .sourceIP: remoteAddress?.ipAddress.map { .text($0) }
        case .userAgent, .referer, .ifMatch, .ifNoneMatch, .accessControlList, .grantFullControl, .grantRead, .grantReadACP,
            .grantWrite, .grantWriteACP, .metadataDirective, .objectOwnership, .serverSideEncryption,
            .serverSideEncryptionCustomerAlgorithm, .serverSideEncryptionKMSKeyID, .storageClass, .websiteRedirectLocation:
            headers.first(name: key.name.headerName).map { .text($0) }
        case .copySource where operation == .copyObject || operation == .uploadPartCopy:
            headers.first(name: "x-amz-copy-source").flatMap { try? CopySource(header: $0) }
                .map { .text("\($0.bucket)/\(String(decoding: $0.key, as: UTF8.self))") }
        case .prefix where isListing: query.string("prefix").map { .text($0) }
        case .delimiter where isListing: query.string("delimiter").map { .text($0) }
        case .maxKeys where isListing: query.string("max-keys").map { .text($0) }
        case .versionID: query.string("versionId").map { .text($0) }
        case .signatureVersion: identity.isAnonymous ? nil : .text(identity.isVersion2 ? "AWS" : "AWS4-HMAC-SHA256")
        case .authType: identity.isAnonymous ? nil : .text(authenticationType)
        case .signatureAge: signatureAgeMilliseconds.map { .number($0) }
        case .objectCreationOperation: operation.createsObject.map { .flag($0) }
        default: nil
        }
    }

    /// Other operations ignore a prefix in their query, so that a client could name any.
    private var isListing: Bool {
        [.listObjects, .listObjectsV2, .listObjectVersions, .listMultipartUploads, .listBuckets].contains(operation)
    }

    /// Of a presigned URL or a form. Version 2 does not say when it was signed, and counts as new, as on AWS.
    private var signatureAgeMilliseconds: Int? {
        let type = authenticationType
        guard !identity.isAnonymous, type != "REST-HEADER" else { return nil }
        if identity.isVersion2 { return 0 }
        let date = type == "POST" ? headers.first(name: "x-amz-date") : query.string("X-Amz-Date")
        return date.flatMap { S3Timestamp(basicISO8601: $0) }.map { max(0, Int(nowMilliseconds) - Int($0.seconds) * 1000) }
    }

    private var authenticationType: String {
        if method == .POST, operation == .putObject { return "POST" }
        return query.contains("X-Amz-Signature") || query.contains("Signature") ? "REST-QUERY-STRING" : "REST-HEADER"
    }
}

extension ContextKey.Name {
    /// Of those that are a header's value: the part of the key behind its service.
    fileprivate var headerName: String {
        switch self {
        case .userAgent: "user-agent"
        default: String(rawValue.drop { $0 != ":" }.dropFirst())
        }
    }
}
