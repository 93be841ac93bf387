package import AccessPolicy
import IAM
import NIOCore

/// What conditions of policies ask of a request. A client can add any option, so one counts only where the operation acts on
/// it. Otherwise it would fulfil the condition of an `Allow` for free.
extension ClientRequest {
    /// Of the keys that every service has. Nil: the request has none.
    package func globalValue(of key: ContextKey, region: String) -> ContextValue? {
        switch key.name {
        case .principalTag, .tokenIssueTime, .multiFactorAuthPresent, .federatedProvider, .claim:
            identity.recorded?.caller.value(of: key)
        case .currentTime, .epochTime: .time(secondsSince1970: Int(nowMilliseconds / 1000))
        case .secureTransport: .flag(origin.isSecure)
        case .sourceIP: origin.address?.ipAddress.map { .text($0) }
        case .requestedRegion: .text(region)
        case .userAgent: origin.userAgent.map { .text($0) }
        case .referer: options[.referer].map { .text($0) }
        default: nil
        }
    }

    /// Of a key that the action has (`hasValue(for:)`). Nil: the request has none.
    func value(of key: ContextKey, region: String) -> ContextValue? {
        switch key.name {
        case _ where key.name.isOfProtection: protectionValue(of: key.name)
        case _ where operation.actsOnOption(key.name): options[key.name].map { .text($0) }
        case .ifMatch where operation.has(.createsObject) || operation == .deleteObject: ifMatch.first.map { .text($0) }
        // Policies take its presence to mean that nothing is replaced, since AWS accepts no other value.
        case .ifNoneMatch where operation.has(.createsObject): ifNoneMatch.first { $0 == "*" }.map { .text($0) }
        case .versionID: versionText.map { .text($0) }
        case .signatureVersion: identity.isAnonymous ? nil : .text(identity.isVersion2 ? "AWS" : "AWS4-HMAC-SHA256")
        case .authType: identity.isAnonymous ? nil : .text(advanceSignature?.type ?? "REST-HEADER")
        case .signatureAge: signatureAgeMilliseconds.map { .number($0) }
        case .contentSHA256: .text(origin.contentHash.text)
        case .tlsVersion: origin.tlsVersion.map { .text($0) }
        case .objectCreationOperation: operation.row.action == .putObject ? .flag(operation.has(.createsObject)) : nil
        // A bucket can be made in this region only, whatever the document says. AWS has no constraint for its first region.
        case .locationConstraint: operation == .createBucket && region != "us-east-1" ? .text(region) : nil
        default: globalValue(of: key, region: region)
        }
    }

    /// Of a presigned URL or a form. Version 2 does not say when it was signed, and counts as new, as on AWS.
    private var signatureAgeMilliseconds: Int? {
        guard !identity.isAnonymous, let signature = advanceSignature else { return nil }
        return identity.isVersion2 ? 0 : signature.seconds.map { max(0, Int(nowMilliseconds) - Int($0) * 1000) }
    }

    /// The `s3:authType` and the time of a signature that was made in advance. A form is signed for its PutObject only.
    private var advanceSignature: (type: String, seconds: Int64?)? {
        switch origin.proof {
        case .direct: nil
        case .presignedURL(let seconds): ("REST-QUERY-STRING", seconds)
        case .form(let seconds): operation == .putObject ? ("POST", seconds) : nil
        }
    }

    /// The same caller's request to list the bucket.
    func listing(_ operation: S3Operation, prefix: String?) -> ClientRequest {
        var listing = self
        (listing.operation, listing.versionText) = (operation, nil)
        (listing.options[.prefix], listing.options[.delimiter], listing.options[.maxKeys]) = (prefix, nil, nil)
        return listing
    }
}

extension S3Operation {
    /// Whether it acts on the option with this key.
    fileprivate func actsOnOption(_ name: ContextKey.Name) -> Bool {
        switch name {
        case .accessControlList: describesObject || has(.takesACL)
        case .grantFullControl, .grantRead, .grantReadACP, .grantWrite, .grantWriteACP: has(.takesObjectACL) || has(.takesACL)
        case .storageClass: describesObject
        case .websiteRedirectLocation: has(.takesObjectACL)
        case .metadataDirective: self == .copyObject
        case .objectOwnership: self == .createBucket
        case .copySource: self == .copyObject || self == .uploadPartCopy
        case .prefix, .delimiter, .maxKeys: has(.isListing)
        default: false
        }
    }
}
