/// The errors that several operations answer, worded as AWS words them (S3 API reference, "List of error codes").
extension S3Error {
    package static let malformedXML = S3Error(
        "MalformedXML", .badRequest,
        "The XML you provided was not well-formed or did not validate against our published schema")

    package static func noSuchUpload(_ uploadID: String) -> S3Error {
        S3Error(
            "NoSuchUpload", .notFound,
            "The specified upload does not exist. The upload ID may be invalid, or the upload may have been aborted or completed.",
            details: [Detail("UploadId", uploadID)])
    }

    /// - Parameter condition: the header whose condition failed.
    package static func preconditionFailed(_ condition: String) -> S3Error {
        S3Error(
            "PreconditionFailed", .preconditionFailed,
            "At least one of the pre-conditions you specified did not hold", details: [Detail("Condition", condition)])
    }

    /// The right to do it was decided by policies, users or keys that were others when it was done.
    package static let accessChanged = S3Error(
        "SlowDown", .serviceUnavailable, "Policies or users changed during the request. Please try again.",
        headers: [Detail("Retry-After", "1")])

    /// Two requests for the same key met; the client may try again.
    package static let operationAborted = S3Error(
        "OperationAborted", .conflict,
        "A conflicting conditional operation is currently in progress against this resource. Please try again.")

    package static let invalidURI = S3Error("InvalidURI", .badRequest, "Couldn't parse the specified URI.")

    /// - Parameter fault: what the name is or has, as the end of a sentence.
    package static func invalidBucketName(_ name: String, _ fault: BucketName.Fault) -> S3Error {
        S3Error(
            "InvalidBucketName", .badRequest, "The specified bucket is not valid: its name \(fault.rawValue).",
            details: [.init("BucketName", name)])
    }

    package static func invalidArgument(_ message: String, name: String, value: String) -> S3Error {
        S3Error(
            "InvalidArgument", .badRequest, message,
            details: [.init("ArgumentName", name), .init("ArgumentValue", value)])
    }

    package static func invalidRequest(_ message: String) -> S3Error {
        S3Error("InvalidRequest", .badRequest, message)
    }

    package static func accessDenied(_ message: String = "Access Denied", details: [Detail] = []) -> S3Error {
        S3Error("AccessDenied", .forbidden, message, details: details)
    }

    package static func internalError(because cause: String) -> S3Error {
        var error = S3Error("InternalError", .internalServerError, "We encountered an internal error. Please try again.")
        error.cause = cause
        return error
    }

    package static func authorizationHeaderMalformed(_ reason: String, region: String? = nil) -> S3Error {
        S3Error(
            "AuthorizationHeaderMalformed", .badRequest, "The authorization header is malformed; \(reason).",
            details: region.map { [Detail("Region", $0)] } ?? [], headers: region.map { [.bucketRegion($0)] } ?? [])
    }

    package static let tokenInvalid = S3Error(
        "InvalidToken", .badRequest, "The provided token is malformed or otherwise invalid.")

    package static func accessKeyUnknown(_ accessKey: String) -> S3Error {
        S3Error(
            "InvalidAccessKeyId", .forbidden, "The AWS Access Key Id you provided does not exist in our records.",
            details: [Detail("AWSAccessKeyId", accessKey)])
    }

    /// The state that this node has does not accept the access key or the session token. A newer one may.
    package var isUnknownCredential: Bool {
        code == "InvalidAccessKeyId" || code == "InvalidToken" || self == .identityDisabled
    }

    package static let identityDisabled = accessDenied("The user is disabled, or the session has been revoked.")

    package static let bodyIncomplete = S3Error(
        "IncompleteBody", .badRequest,
        "You did not provide the number of bytes specified by the Content-Length HTTP header.", closesConnection: true)

    package static func entityTooLarge(proposed: UInt64, byteCountMax: UInt64) -> S3Error {
        S3Error(
            "EntityTooLarge", .badRequest, "Your proposed upload exceeds the maximum allowed size",
            details: [Detail("ProposedSize", "\(proposed)"), Detail("MaxSizeAllowed", "\(byteCountMax)")],
            closesConnection: true)
    }

    /// The hashing threads have been shut down: the server is stopping.
    package static let stopping = S3Error(
        "ServiceUnavailable", .serviceUnavailable, "Service is unable to handle request. Please try again.",
        headers: [Detail("Retry-After", "1")], closesConnection: true)

    package static let publicACLRefused = S3Error.accessDenied(
        "The public access block of the bucket or its owner's account does not allow public ACLs.")
}

extension S3Error.Detail {
    /// The header by which clients learn the region that they should have signed for. A reply to HEAD has nothing else.
    package static func bucketRegion(_ region: String) -> Self { Self("x-amz-bucket-region", region) }
}
