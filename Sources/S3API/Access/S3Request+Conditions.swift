import AccessPolicy
import HTTPServer
import IAM
import Metadata
import NIOCore
import NIOHTTP1

/// What conditions of policies ask of a request. A client can add any header or parameter, so one counts only where the operation acts on
/// it. Otherwise it would fulfil the condition of an `Allow` for free.
extension S3Request {
    /// Of the keys that every service has. Nil: the request has none.
    func globalValue(of key: ContextKey, region: String) -> ContextValue? {
        switch key.name {
        case .principalTag, .tokenIssueTime, .multiFactorAuthPresent, .federatedProvider, .claim:
            identity.recorded?.caller.value(of: key)
        case .currentTime, .epochTime: .time(secondsSince1970: Int(nowMilliseconds / 1000))
        case .secureTransport: .flag(isSecure)
        case .sourceIP: remoteAddress?.ipAddress.map { .text($0) }
        case .requestedRegion: .text(region)
        case .userAgent: headers.first(name: "user-agent").map { .text($0) }
        case .referer: headers.first(name: "referer").map { .text($0) }
        default: nil
        }
    }

    /// Of a key that the action has (`hasValue(for:)`). Nil: the request has none.
    func value(of key: ContextKey, region: String) -> ContextValue? {
        switch key.name {
        case _ where operation.readsHeader(of: key.name): headers.first(name: key.name.nameInRequest).map { .text($0) }
        case .copySource where operation == .copyObject || operation == .uploadPartCopy:
            headers.first(name: "x-amz-copy-source").flatMap { try? CopySource(header: $0) }
                .map { .text("\($0.bucket)/\(String(decoding: $0.key, as: UTF8.self))") }
        case .prefix, .delimiter, .maxKeys: operation.isListing ? query.string(key.name.nameInRequest).map { .text($0) } : nil
        case .versionID: query.string("versionId").map { .text($0) }
        case .signatureVersion: identity.isAnonymous ? nil : .text(identity.isVersion2 ? "AWS" : "AWS4-HMAC-SHA256")
        case .authType: identity.isAnonymous ? nil : .text(authenticationType)
        case .signatureAge: signatureAgeMilliseconds.map { .number($0) }
        case .contentSHA256: .text(contentHash.text)
        case .tlsVersion: tlsVersion.map { .text($0.rawValue) }
        case .objectCreationOperation: operation.createsObject.map { .flag($0) }
        // A bucket can be made in this region only, whatever the document says. AWS has no constraint for its first region.
        case .locationConstraint: operation == .createBucket && region != "us-east-1" ? .text(region) : nil
        default: globalValue(of: key, region: region)
        }
    }

    /// Those that the object is to have; none if the header is not valid, which the operation finds out. A copy that keeps its source's
    /// tags does not look at the header.
    var headerTags: [ResourceTag] {
        let isIgnored = operation == .copyObject && headers.first(name: "x-amz-tagging-directive") != "REPLACE"
        return isIgnored || !operation.describesObject ? [] : (try? ObjectAttributes(headers).tags) ?? []
    }

    /// The DeleteObject that one item of a DeleteObjects stands for. Its version and its ETag are those of the document.
    func deleting(_ item: DeletionList.Item) -> S3Request {
        var single = self
        single.operation = .deleteObject
        single.query = query.replacing(by: item.versionID.map { [.init(name: "versionId", value: Array($0.utf8))] } ?? [])
        single.headers.remove(name: "if-match")
        if let etag = item.etag { single.headers.add(name: "if-match", value: etag) }
        return single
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
        // Beside an `Authorization` header, parameters of another version or a lone `Signature` are ignored.
        return query.signatureVersion == (identity.isVersion2 ? .version2 : .version4) ? "REST-QUERY-STRING" : "REST-HEADER"
    }
}

extension S3Operation {
    /// HeadBucket has the action of a listing, but ignores a prefix.
    fileprivate var isListing: Bool {
        self == .listObjects || self == .listObjectsV2 || self == .listObjectVersions || self == .listMultipartUploads
    }

    /// Whether the key is the value of a header that it acts on. Headers for encryption and retention are refused before any decision.
    fileprivate func readsHeader(of name: ContextKey.Name) -> Bool {
        switch name {
        case .accessControlList: describesObject || takesACL
        case .grantFullControl, .grantRead, .grantReadACP, .grantWrite, .grantWriteACP: takesObjectACL || takesACL
        case .storageClass: describesObject
        case .websiteRedirectLocation, .objectLockLegalHold: takesObjectACL
        case .metadataDirective: self == .copyObject
        case .objectOwnership: self == .createBucket
        case .ifMatch: createsObject == true || self == .deleteObject
        case .ifNoneMatch: createsObject == true
        default: false
        }
    }

    private var takesACL: Bool { self == .createBucket || self == .putBucketACL || self == .putObjectACL }
}

extension ContextKey.Name {
    /// Of a header or a parameter: the part of the key behind its service.
    fileprivate var nameInRequest: String {
        self == .objectLockLegalHold ? "x-amz-object-lock-legal-hold" : String(rawValue.drop { $0 != ":" }.dropFirst())
    }
}
