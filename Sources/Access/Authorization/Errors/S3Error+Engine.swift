package import MetadataState
import TextFormats

extension S3Error {
    package static let lostBody = S3Error(
        "InternalError", .internalServerError, "The object cannot be read: \(EngineError.lostBody.detail).")

    /// What a client is told about a failure of the engine. The detail that the engine gives is for the log, not for clients.
    ///
    /// A full disk is 507: the SDKs do not repeat it (a retry cannot help before an operator acts), and an operator of MinIO
    /// knows the status. What may pass by itself (`unavailable`, `staleRead`, `timeout`) is 503 with `Retry-After`, which the
    /// SDKs do repeat. Damage is 500 and never bytes.
    package init(_ error: EngineError, bucket: String = "", key: [UInt8] = []) {
        let named: [Detail] = bucket.isEmpty ? [] : [Detail("BucketName", bucket)]
        let keyed: [Detail] = key.isEmpty ? [] : [Detail("Key", String(decoding: key, as: UTF8.self))]
        switch error.code {
        case .noSuchBucket:
            self.init("NoSuchBucket", .notFound, "The specified bucket does not exist", details: named)
        case .bucketAlreadyExists:
            self.init(
                "BucketAlreadyExists", .conflict,
                "The requested bucket name is not available. The bucket namespace is shared by all users of the system. "
                    + "Please select a different name and try again.", details: named)
        case .bucketAlreadyOwnedByYou:
            self.init(
                "BucketAlreadyOwnedByYou", .conflict,
                "Your previous request to create the named bucket succeeded and you already own it.", details: named)
        case .bucketNotEmpty:
            let cause = error.detail.isEmpty ? "" : ": \(error.detail). Abort its unfinished multipart uploads first."
            self.init("BucketNotEmpty", .conflict, "The bucket you tried to delete is not empty" + cause, details: named)
        case .noSuchKey:
            self.init(
                "NoSuchKey", .notFound, "The specified key does not exist.", details: keyed,
                headers: error.deleteMarker == nil ? [] : [Detail("x-amz-delete-marker", "true")])
        case .noSuchVersion:
            self.init("NoSuchVersion", .notFound, "The specified version does not exist.", details: keyed)
        case .deleteMarker:
            var headers = [Detail("x-amz-delete-marker", "true"), Detail("Allow", "DELETE")]
            if let written = error.lastModifiedMilliseconds {
                headers.append(Detail("Last-Modified", S3Timestamp(milliseconds: written).httpDate))
            }
            self.init(
                "MethodNotAllowed", .methodNotAllowed, "The specified method is not allowed against this resource.",
                details: [Detail("ResourceType", "DeleteMarker")], headers: headers)
        case .noSuchUpload:
            self.init(
                "NoSuchUpload", .notFound,
                "The specified upload does not exist. The upload ID may be invalid, or the upload may have been aborted "
                    + "or completed.")
        case .accessDenied:
            self = .accessDenied()
        case .objectLocked: self = .accessDenied("Access Denied because object protected by object lock.")
        case .lockNotEnabled: self.init("InvalidRequest", .badRequest, "Bucket is missing Object Lock Configuration")
        case .invalidBucketState: self.init("InvalidBucketState", .conflict, error.detail)
        case .noSuchLease:
            self.init("NoSuchLease", .notFound, "The lease has expired, was revoked, or belongs to another caller.")
        case .repeatedRequest where error == .expiredTicket:
            self.init("SessionExpired", .conflict, "The session's ticket is not valid. Get a new one from GetFeatures.")
        case .repeatedRequest:
            self.init(
                "RequestSuperseded", .conflict,
                "Another attempt with the same request id, or a later call in the same slot, has taken over.")
        case .quotaExceeded: self.init("QuotaExceeded", .forbidden, "Nothing was stored: \(error.detail).", details: named)
        case .accessChanged:
            self = .accessChanged
        case .changesExpired: self.init("ChangesExpired", .gone, error.detail)
        case .historyChanged: self.init("HistoryChanged", .gone, error.detail)
        case .pastUnknown:
            let start = error.lastModifiedMilliseconds.map {
                " The earliest time that can be read is \(ISODate.text(milliseconds: $0))."
            }
            self.init("InvalidBucketState", .conflict, error.detail + (start ?? ""), details: named + keyed)
        case .preconditionFailed, .rolledBack:
            self.init(
                "PreconditionFailed", .preconditionFailed,
                "At least one of the pre-conditions you specified did not hold")
        case .idempotencyMismatch:
            self.init(
                "IdempotencyParameterMismatch", .badRequest,
                "The client token was already used for a request with different parameters.")
        case .invalidPart:
            self.init(
                "InvalidPart", .badRequest,
                "One or more of the specified parts could not be found. The part may not have been uploaded, or the "
                    + "specified entity tag may not match the part's entity tag.")
        case .invalidPartOrder:
            self.init(
                "InvalidPartOrder", .badRequest,
                "The list of parts was not in ascending order. The parts list must be specified in order by part number.")
        case .entityTooSmall:
            self.init(
                "EntityTooSmall", .badRequest, "Your proposed upload is smaller than the minimum allowed size")
        case .checksumMismatch:
            self.init(
                "BadDigest", .badRequest, "The checksum you specified did not match the calculated checksum.")
        case .invalidArgument:
            self.init("InvalidArgument", .badRequest, error.detail.isEmpty ? "Invalid Argument" : error.detail)
        case .keyTooLong:
            self.init(
                "KeyTooLongError", .badRequest, "Your key is too long",
                details: [Detail("Size", "\(key.count)"), Detail("MaxSizeAllowed", "\(ObjectKey.byteCountMax)")])
        case .invalidKey:
            self = .invalidURI
        case .limitExceeded:
            self.init(
                "InvalidRequest", .badRequest,
                error.detail.isEmpty ? "The request exceeds a service limit." : error.detail)
        case .corruption where error == .lostBody: self = .lostBody
        case .corruption, .ioError:
            self = .internalError(because: error.description)
        case .unknownOutcome:
            self.init(
                "InternalError", .internalServerError,
                "The outcome of the request is unknown: it may have taken effect. Please try again.")
        case .noSpace:
            self.init("StorageFull", .insufficientStorage, "The storage is full; nothing was stored.")
        case .timeout where error == .overloaded:
            self.init(
                "SlowDown", .serviceUnavailable,
                "The server is overloaded. Nothing was changed. Please reduce your request rate.",
                headers: [Detail("Retry-After", "1")])
        case .timeout where error == .cutOff:
            self.init(
                "SlowDown", .serviceUnavailable,
                "This node cannot reach a quorum or apply writes. Please try again, or use another node.",
                headers: [Detail("Retry-After", "1")])
        case .timeout:
            self.init(
                "SlowDown", .serviceUnavailable, "The cluster did not reach a quorum in time. Please try again.",
                headers: [Detail("Retry-After", "1")])
        case .unknownTimeout:
            self.init(
                "SlowDown", .serviceUnavailable,
                "The cluster did not reach a quorum in time: the request may have taken effect. Please try again.",
                headers: [Detail("Retry-After", "1")])
        case .notImplemented:
            self.init("NotImplemented", .notImplemented, error.detail)
        case .unavailable where error == .removedNode:
            self.init(
                "ServiceUnavailable", .serviceUnavailable,
                "This node was removed from the cluster and no longer serves requests. Please use another node.")
        case .unavailable where error == .supersededNode:
            self.init(
                "ServiceUnavailable", .serviceUnavailable,
                "This node's cluster was superseded and no longer serves requests. Please use the site that has taken over.")
        case .unavailable where error == .olderMembers:
            self.init(
                "ServiceUnavailable", .serviceUnavailable,
                "A cluster node runs an older release, or is starting. Please try again once all nodes are upgraded.",
                headers: [Detail("Retry-After", "1")])
        case .unavailable:
            self.init(
                "ServiceUnavailable", .serviceUnavailable, "Service is unable to handle request. Please try again.",
                headers: [Detail("Retry-After", "1")])
            isUnavailable = true
        case .outsideStore, .outsideStoreFull:
            // What follows the colon may name internal addresses, and goes only to the log.
            let condition = error.detail.prefix { $0 != ":" }
            self.init(
                "ServiceUnavailable", .serviceUnavailable,
                "\(condition.prefix(1).uppercased())\(condition.dropFirst()). Please try again.",
                headers: [Detail("Retry-After", "1")])
        case .staleRead:
            self.init(
                "ServiceUnavailable", .serviceUnavailable,
                "The read could not be served within its staleness bound. Please try again.",
                headers: [Detail("Retry-After", "1")])
        }
        isOutcomeUnknown = error.isOutcomeUnknown
        if status.code >= 500 { cause = error.description }
    }
}
