import TextFormats

/// What a condition or a variable asks the caller about the request.
package struct ContextKey: Hashable, Sendable {
    package enum Name: String, CaseIterable, Sendable {
        case currentTime = "aws:CurrentTime"
        case epochTime = "aws:EpochTime"
        case federatedProvider = "aws:FederatedProvider"
        case multiFactorAuthPresent = "aws:MultiFactorAuthPresent"
        case principalTag = "aws:PrincipalTag"
        case referer = "aws:Referer"
        case requestTag = "aws:RequestTag"
        case requestedRegion = "aws:RequestedRegion"
        case resourceTag = "aws:ResourceTag"
        case secureTransport = "aws:SecureTransport"
        case sourceIP = "aws:SourceIp"
        case tagKeys = "aws:TagKeys"
        case tokenIssueTime = "aws:TokenIssueTime"
        case userAgent = "aws:UserAgent"

        case accessControlList = "s3:x-amz-acl"
        case authType = "s3:authType"
        case contentSHA256 = "s3:x-amz-content-sha256"
        case copySource = "s3:x-amz-copy-source"
        case delimiter = "s3:delimiter"
        case existingObjectTag = "s3:ExistingObjectTag"
        case grantFullControl = "s3:x-amz-grant-full-control"
        case grantRead = "s3:x-amz-grant-read"
        case grantReadACP = "s3:x-amz-grant-read-acp"
        case grantWrite = "s3:x-amz-grant-write"
        case grantWriteACP = "s3:x-amz-grant-write-acp"
        case ifMatch = "s3:if-match"
        case ifNoneMatch = "s3:if-none-match"
        case locationConstraint = "s3:LocationConstraint"
        case maxKeys = "s3:max-keys"
        case metadataDirective = "s3:x-amz-metadata-directive"
        /// Whether a request that needs `s3:PutObject` makes an object: the others begin an upload or bring its parts.
        case objectCreationOperation = "s3:ObjectCreationOperation"
        case objectLockLegalHold = "s3:object-lock-legal-hold"
        case objectLockMode = "s3:object-lock-mode"
        case objectLockRemainingRetentionDays = "s3:object-lock-remaining-retention-days"
        case objectLockRetainUntilDate = "s3:object-lock-retain-until-date"
        case objectOwnership = "s3:x-amz-object-ownership"
        case prefix = "s3:prefix"
        case requestObjectTag = "s3:RequestObjectTag"
        case requestObjectTagKeys = "s3:RequestObjectTagKeys"
        case serverSideEncryption = "s3:x-amz-server-side-encryption"
        case serverSideEncryptionCustomerAlgorithm = "s3:x-amz-server-side-encryption-customer-algorithm"
        case serverSideEncryptionKMSKeyID = "s3:x-amz-server-side-encryption-aws-kms-key-id"
        case signatureAge = "s3:signatureAge"
        case signatureVersion = "s3:signatureversion"
        case storageClass = "s3:x-amz-storage-class"
        case tlsVersion = "s3:TlsVersion"
        case versionID = "s3:VersionId"
        case websiteRedirectLocation = "s3:x-amz-website-redirect-location"

        case passedToService = "iam:PassedToService"
        case permissionsBoundary = "iam:PermissionsBoundary"
        case policyARN = "iam:PolicyARN"
        case taggedResource = "iam:ResourceTag"

        case externalID = "sts:ExternalId"
        case roleSessionName = "sts:RoleSessionName"
        /// What an identity provider says of a web identity; the tag is the whole key, like `accounts.google.com:aud`.
        case claim = "claim"

        /// Whether a request that such a policy decides can answer it. A bucket's policy has no use for the keys of IAM and STS.
        func isAnswered(in kind: Policy.Kind) -> Bool {
            switch self {
            case .resourceTag, .passedToService, .permissionsBoundary, .policyARN, .taggedResource,
                .externalID, .roleSessionName, .claim:
                if case .bucket = kind { false } else { true }
            default: true
            }
        }

        /// Followed by `/` and the key of a tag.
        var hasTag: Bool {
            switch self {
            case .principalTag, .requestTag, .resourceTag, .existingObjectTag, .requestObjectTag, .taggedResource: true
            default: false
            }
        }
    }

    package var name: Name
    /// The key of the tag that is asked for, as the policy writes it.
    package var tag: String?

    package init(_ name: Name, tag: String? = nil) {
        self.name = name
        self.tag = tag
    }

    /// A claim that a web identity's session keeps, so that policies besides the trust policy can ask for it.
    var isClaimOfSessions: Bool { name == .claim && [":sub", ":aud"].contains(where: text.lowercased().hasSuffix) }

    /// As policies write it: `aws:PrincipalTag/team`.
    package var text: String {
        if name == .claim { return tag ?? "" }
        return tag.map { "\(name.rawValue)/\($0)" } ?? name.rawValue
    }
}

/// What the caller knows of a key. Operators compare any of them: a number is also a text, and a text may be a date.
package enum ContextValue: Equatable, Sendable {
    case text(String)
    /// Of the keys that have many values at once, like `aws:TagKeys`.
    case list([String])
    case number(Int)
    case flag(Bool)
    case time(secondsSince1970: Int)
}

/// Asked for a key when a statement depends on it; nil if the request has no such thing.
package typealias RequestContext = (ContextKey) -> ContextValue?

extension ContextValue {
    var text: String {
        switch self {
        case .text(let text): text
        case .list(let texts): texts.first ?? ""
        case .number(let number): "\(number)"
        case .flag(let flag): flag ? "true" : "false"
        case .time(let seconds): ISODate.text(seconds: Int64(seconds))
        }
    }

    var number: Double? {
        switch self {
        case .number(let number), .time(let number): Double(number)
        default: Double(decimal: text)
        }
    }

    var time: Double? {
        switch self {
        case .number(let seconds), .time(let seconds): Double(seconds)
        default: Timestamp.seconds(text)
        }
    }
}

extension Double {
    /// Digits only: `nan` and `0x1p4` are numbers to Swift.
    init?(decimal text: String) {
        guard text.utf8.allSatisfy({ $0.isDigit || "+-.eE".utf8.contains($0) }) else { return nil }
        self.init(text)
    }
}
