package import NIOHTTP1

/// What `x-amz-content-sha256` says about the body.
package enum PayloadHash: Sendable, Equatable {
    case unsigned
    /// The SHA-256 of the whole body, 32 bytes.
    case sha256([UInt8])
    /// `aws-chunked` framing.
    case chunked(isSigned: Bool, hasTrailers: Bool)

    /// - Throws: `InvalidArgument`; `NotImplemented` for the elliptic-curve variants.
    package init(_ value: String) throws(S3Error) {
        // That of no bytes, which most requests have.
        if value == StringToSign.emptyHash {
            self = .sha256(StringToSign.emptyHashBytes)
            return
        }
        switch value {
        case "UNSIGNED-PAYLOAD": self = .unsigned
        case "STREAMING-AWS4-HMAC-SHA256-PAYLOAD": self = .chunked(isSigned: true, hasTrailers: false)
        case "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER": self = .chunked(isSigned: true, hasTrailers: true)
        case "STREAMING-UNSIGNED-PAYLOAD-TRAILER": self = .chunked(isSigned: false, hasTrailers: true)
        case "STREAMING-AWS4-ECDSA-P256-SHA256-PAYLOAD", "STREAMING-AWS4-ECDSA-P256-SHA256-PAYLOAD-TRAILER":
            throw .notImplemented(header: "x-amz-content-sha256", value: value)
        default:
            guard value.utf8.count == 64, let hash = Hexadecimal.decode(value.utf8.span) else {
                throw .contentHashInvalid(value)
            }
            self = .sha256(hash)
        }
    }
}

extension PayloadHash {
    var signsChunks: Bool { if case .chunked(isSigned: true, _) = self { true } else { false } }
}

/// What a chunk's signature is made with, once the request's own has been verified.
package struct ChunkSigningContext: Sendable {
    package var key: SigningKey
    package var scope: SigningScope
    package var timestamp: String
    /// Hexadecimal; what the first chunk's signature follows.
    package var seedSignature: [UInt8]

    package init(key: SigningKey, scope: SigningScope, timestamp: String, seedSignature: [UInt8]) {
        self.key = key
        self.scope = scope
        self.timestamp = timestamp
        self.seedSignature = seedSignature
    }
}

/// A request whose signature is right.
package struct VerifiedSignature: Sendable {
    package var identity: S3Identity
    package var payloadHash: PayloadHash
    /// Nil unless the body's chunks are signed.
    package var chunkSigning: ChunkSigningContext?

    package init(identity: S3Identity, payloadHash: PayloadHash, chunkSigning: ChunkSigningContext? = nil) {
        self.identity = identity
        self.payloadHash = payloadHash
        self.chunkSigning = chunkSigning
    }
}

/// Verifies Signature Version 4, in the `Authorization` header or a presigned URL
/// (S3 API reference, "Authenticating Requests (AWS Signature Version 4)"), and Version 2, where it is accepted.
package final class SignatureVerifier: Sendable {
    let region: String
    let credentials: S3CredentialStore
    let limits: S3Limits
    let acceptsVersion2: Bool
    private let keys: SigningKeyCache
    private let profiles = SigningProfileCache()

    package init(
        region: String, credentials: S3CredentialStore, limits: S3Limits = S3Limits(), acceptsVersion2: Bool = true
    ) {
        self.region = region
        self.credentials = credentials
        self.limits = limits
        self.acceptsVersion2 = acceptsVersion2
        self.keys = SigningKeyCache(countMax: limits.signingKeyCountMax)
    }

    /// A request without a signature is anonymous.
    ///
    /// - Parameters:
    ///   - isForAnyRegion: the request may be signed for another region than the service's.
    ///   - formHash: of the body, in hexadecimal, for a call of IAM or STS; nil: a request of S3.
    /// - Throws: the error that S3 has for what is wrong. Nothing about the
    ///   body has been looked at yet.
    package func verify(
        method: HTTPMethod, target: S3Target, headers: HTTPHeaders, nowMilliseconds: UInt64, isForAnyRegion: Bool = false,
        formHash: String? = nil
    ) throws(S3Error) -> VerifiedSignature {
        if formHash == nil,
            let signature = verifyAtOnce(method: method, target: target, headers: headers, nowMilliseconds: nowMilliseconds)
        {
            return signature
        }
        let authentication = AuthenticationHeaders(headers)
        let now = S3Timestamp(milliseconds: nowMilliseconds)
        if acceptsVersion2, formHash == nil,
            let presented = try PresentedVersion2Signature(headers: authentication, query: target.query)
        {
            return try verify(presented, method: method, target: target, headers: headers, nowMilliseconds: nowMilliseconds)
        }
        guard
            let presented = try PresentedSignature(
                headers: authentication, query: target.query, presignedSecondsMax: limits.presignedSecondsMax)
        else { return try anonymous(authentication) }
        try checkScope(presented, isForAnyRegion: isForAnyRegion, services: formHash == nil ? ["s3"] : ["iam", "sts"])
        try checkTime(presented, now: now)
        let credential = try credentials.credential(
            accessKey: presented.scope.accessKey,
            token: authentication.securityToken ?? target.query.string("X-Amz-Security-Token"), nowMilliseconds: nowMilliseconds
        )
        let payload =
            if let formHash { (hash: PayloadHash.unsigned, text: formHash) } else {
                try payload(presented, headers: authentication, query: target.query)
            }
        let signedHeaders = SignedHeaders(names: presented.signedHeaders, in: headers)
        try checkNothingIsUnsigned(signedHeaders)

        // What is kept is for the service's region only: clients could name any number of others, and a profile is good for every
        // operation.
        let isOurRegion = presented.scope.region == region && formHash == nil
        let key =
            isOurRegion
            ? keys.key(for: presented.scope, secretKey: credential.secretKey)
            : SigningKey(secretKey: credential.secretKey, scope: presented.scope)
        try checkSignature(
            presented, key: key, method: method, target: target, headers: signedHeaders, payload: payload.text)
        let identity = S3Identity(credential)
        if isOurRegion, let authorization = authentication.authorization,
            let profile = SigningProfile(presented, authorization: authorization, identity: identity, key: key)
        {
            profiles.insert(profile)
        }
        return VerifiedSignature(
            identity: identity, payloadHash: payload.hash,
            chunkSigning: payload.hash.signsChunks
                ? ChunkSigningContext(
                    key: key, scope: presented.scope, timestamp: presented.timestampText,
                    seedSignature: Array(presented.signature.utf8)) : nil)
    }

    private func anonymous(_ headers: AuthenticationHeaders) throws(S3Error) -> VerifiedSignature {
        let hash = try headers.contentHash.map(PayloadHash.init) ?? .unsigned
        // There is nothing that chunks could be signed with.
        if hash.signsChunks { throw .accessDenied() }
        return VerifiedSignature(identity: .anonymous, payloadHash: hash, chunkSigning: nil)
    }

    /// As `verify` for the most frequent form: without a query, and signed as an earlier request over the path as sent.
    ///
    /// - Returns: `nil` when in doubt.
    private func verifyAtOnce(
        method: HTTPMethod, target: S3Target, headers: HTTPHeaders, nowMilliseconds: UInt64
    ) -> VerifiedSignature? {
        guard target.query.items.isEmpty, let fields = RequestFields(headers),
            let payloadHash = try? PayloadHash(fields.contentHash),
            let profile = profile(
                method: method.rawValue, path: target.rawPath, fields: fields, nowMilliseconds: nowMilliseconds)
        else { return nil }
        return VerifiedSignature(
            identity: profile.identity, payloadHash: payloadHash,
            chunkSigning: payloadHash.signsChunks
                ? ChunkSigningContext(
                    key: profile.key, scope: profile.scope, timestamp: fields.amazonDate,
                    seedSignature: Array(fields.authorization.utf8.suffix(SigningProfile.signatureDigitCount))) : nil)
    }

    /// The profile by which the request is signed, now.
    private func profile(
        method: String, path: [UInt8], fields: RequestFields, nowMilliseconds: UInt64
    ) -> SigningProfile? {
        guard let profile = profiles.profile(for: fields.authorization),
            let timestamp = S3Timestamp(basicISO8601: fields.amazonDate),
            abs(timestamp.seconds - S3Timestamp(milliseconds: nowMilliseconds).seconds) <= limits.clockSkewSecondsMax,
            credentials.isCurrent(profile.identity, nowMilliseconds: nowMilliseconds),
            profile.signs(method: method, path: path, fields: fields)
        else { return nil }
        return profile
    }

    private func checkScope(
        _ presented: PresentedSignature, isForAnyRegion: Bool, services: [String]
    ) throws(S3Error) {
        let day = presented.timestampText.prefix(8)
        let isRegionRight = isForAnyRegion || presented.scope.region == region
        switch presented.place {
        case .header:
            guard isRegionRight else {
                throw .authorizationHeaderMalformed(
                    "the region '\(presented.scope.region)' is wrong; expecting '\(region)'", region: region)
            }
            guard services.contains(presented.scope.service) else {
                throw .authorizationHeaderMalformed(
                    "incorrect service \"\(presented.scope.service)\"; this endpoint belongs to \"s3\"")
            }
            guard presented.scope.date == day else {
                throw .authorizationHeaderMalformed(
                    "invalid credential date \"\(presented.scope.date)\"; it is not the day of X-Amz-Date: \"\(day)\"")
            }
        case .query:
            let start = "Error parsing the X-Amz-Credential parameter; "
            guard isRegionRight else {
                throw .authorizationQueryParameters(
                    start + "the region '\(presented.scope.region)' is wrong; expecting '\(region)'", region: region)
            }
            guard services.contains(presented.scope.service) else {
                throw .authorizationQueryParameters(
                    start + "incorrect service \"\(presented.scope.service)\". This endpoint belongs to \"s3\".")
            }
            guard presented.scope.date == day else {
                throw .authorizationQueryParameters(
                    start + "Invalid credential date \"\(presented.scope.date)\". "
                        + "This date is not the same as X-Amz-Date: \"\(day)\".")
            }
        }
    }

    private func checkTime(_ presented: PresentedSignature, now: S3Timestamp) throws(S3Error) {
        let skew = limits.clockSkewSecondsMax
        switch presented.place {
        case .header:
            guard abs(presented.timestamp.seconds - now.seconds) <= skew else {
                throw .timeTooSkewed(request: presented.timestampText, server: now, secondsMax: skew)
            }
        case .query(let expiresSeconds):
            guard presented.timestamp.seconds - now.seconds <= skew else {
                throw .presignedNotYetValid(date: presented.timestampText, server: now)
            }
            let expiry = S3Timestamp(seconds: presented.timestamp.seconds + expiresSeconds)
            guard now <= expiry else { throw .presignedExpired(seconds: expiresSeconds, at: expiry, server: now) }
        }
    }

    /// A presigned URL may leave the payload's hash out: it is unsigned then.
    private func payload(
        _ presented: PresentedSignature, headers: AuthenticationHeaders, query: S3Query
    ) throws(S3Error) -> (hash: PayloadHash, text: String) {
        if let text = headers.contentHash { return (try PayloadHash(text), text) }
        switch presented.place {
        case .header: throw .contentHashMissing
        case .query:
            let text = query.string("X-Amz-Content-Sha256") ?? "UNSIGNED-PAYLOAD"
            return (try PayloadHash(text), text)
        }
    }

    /// `host` and every header that changes what the request means must be signed, so that neither a machine between
    /// client and server nor the holder of a presigned URL can add or change one.
    private func checkNothingIsUnsigned(_ headers: SignedHeaders) throws(S3Error) {
        let host = headers.names.contains("host") ? [] : ["host"]
        guard host.isEmpty, headers.unsigned.isEmpty else {
            throw .headersNotSigned(host + headers.unsigned)
        }
    }

    private func checkSignature(
        _ presented: PresentedSignature, key: SigningKey, method: HTTPMethod, target: S3Target, headers: SignedHeaders,
        payload: String
    ) throws(S3Error) {
        func attempt(_ path: CanonicalRequest.CanonicalPath) -> (isValid: Bool, canonical: [UInt8], stringToSign: [UInt8]) {
            let canonical = CanonicalRequest(
                method: method, path: path, query: target.query, headers: headers, payloadHash: payload)
            let stringToSign = StringToSign.request(
                canonicalRequest: canonical.bytes, timestamp: presented.timestampText, scope: presented.scope)
            return (key.isValid(signature: presented.signature.utf8.span, for: stringToSign), canonical.bytes, stringToSign)
        }
        let first = attempt(.encoded(target.path))
        if first.isValid || attempt(.asSent(target.rawPath)).isValid { return }
        throw .signatureMismatch(presented, stringToSign: first.stringToSign, canonicalRequest: first.canonical)
    }
}
