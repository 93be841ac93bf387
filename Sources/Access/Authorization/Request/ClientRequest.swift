package import AccessPolicy
package import MetadataState
package import NIOCore
package import RequestLog

/// Who asks for what: all that a decision can depend on, whichever protocol the request came by.
///
/// Values that policies can compare are kept as the client wrote them. The operation checks them after the decision, so a
/// caller who is refused learns nothing else.
package struct ClientRequest: Sendable {
    package var operation: S3Operation
    /// Empty for service-level operations.
    package var bucket: String
    /// Empty for service- and bucket-level operations. Not yet checked for length or UTF-8.
    package var key: [UInt8]
    package var identity: S3Identity
    package var origin: RequestOrigin
    /// Milliseconds UTC at the request's arrival.
    package var nowMilliseconds: UInt64
    /// What the caller's right to use the bucket rests on; nil: on owning it.
    package var right: BucketRight?
    /// What reads of this request ask of the state.
    package var read = ReadOptions.linearizable
    /// When its write is answered.
    package var write = WriteConsistency.strong
    /// Nil: it has asked for the strong levels.
    package var level: AnsweredLevel?
    /// What it reads is as it was then; nil: as it is.
    package var moment: Moment?
    /// The ids of the version and of the multipart upload that it names.
    package var versionText, uploadText: String?
    /// The canonical id or the account number that the bucket's owner must have.
    package var expectedOwner: String?
    /// Lists of entity tags that the object must have, or must not have.
    package var ifMatch: [String] = [], ifNoneMatch: [String] = []
    /// Set if the client may repeat its write. Only one successful write of the engine may carry it.
    package let attempt: RequestAttempt?
    /// The lease to attach the new object to, or 0.
    package var lease: UInt64 = 0
    /// The revision that the object must have. 0: it must not exist.
    package var ifRevision: UInt64?
    /// Whether it has any other precondition on the object, such as a date.
    package var hasOtherPreconditions = false
    /// Whether it gives others access to what it creates. Giving access to the bucket's owner needs no right of its own.
    package var grantsToOthers = false
    /// Whether it has any option for object lock, encryption or the original modification time.
    package var mentionsProtection = false
    /// Whether `describe` has replaced those options.
    var knowsProtection = false
    /// Whether the bucket that it creates is to have object lock.
    package var enablesLock = false
    /// Whether it asks to bypass governance retention. Its caller may lack the right to.
    package var bypassesGovernance = false
    /// Whether a copy drops the tags of its source.
    package var replacesTags = false
    /// The tags of the object that it creates, or nil if it does not mention tags.
    package var objectTags: [ResourceTag]?
    /// Those that it gives to its bucket, for conditions; nil: its document has not been read.
    package var bucketTags: [ResourceTag]?
    /// The keys of the bucket tags that it removes.
    package var removedTagKeys: [String] = []
    /// The rarer options, such as a listing's prefix or a canned ACL, by the condition key that asks for each.
    package var options: [ContextKey.Name: String] = [:]

    package init(
        _ operation: S3Operation, bucket: String, key: [UInt8], by identity: S3Identity, from origin: RequestOrigin,
        nowMilliseconds: UInt64, attempt: RequestAttempt? = nil
    ) {
        self.operation = operation
        self.bucket = bucket
        self.key = key
        self.identity = identity
        self.origin = origin
        self.nowMilliseconds = nowMilliseconds
        self.attempt = attempt
    }

    /// For two requests of one call: whether a decision sees the same in both, but for the key. A new field belongs in here.
    func differsOnlyInKey(from other: borrowing ClientRequest) -> Bool {
        guard operation == other.operation, bucket == other.bucket, identity == other.identity, isWeak == other.isWeak,
            moment == other.moment, versionText == other.versionText, uploadText == other.uploadText,
            expectedOwner == other.expectedOwner, ifMatch == other.ifMatch, ifNoneMatch == other.ifNoneMatch,
            (lease == 0) == (other.lease == 0), (ifRevision == nil) == (other.ifRevision == nil),
            hasOtherPreconditions == other.hasOtherPreconditions, grantsToOthers == other.grantsToOthers,
            mentionsProtection == other.mentionsProtection, knowsProtection == other.knowsProtection,
            enablesLock == other.enablesLock, bypassesGovernance == other.bypassesGovernance,
            replacesTags == other.replacesTags,
            objectTags == other.objectTags, bucketTags == other.bucketTags, removedTagKeys == other.removedTagKeys
        else { return false }
        return options == other.options
    }

    /// False: the caller is a root user, and the bucket has no documents.
    package var isDecidedByPolicies: Bool { right?.documents != nil || identity.recorded != nil }

    /// Raises its levels as far as the permissions behind the right demand, so that a node that is cut off cannot go on using them.
    package mutating func admit(_ right: BucketRight) {
        self.right = right
        guard isDecidedByPolicies else { return }
        // What the operation decides itself, it decides by the same policies.
        if let caller = right.basis?.caller { identity.recorded = caller }
        limitAge(toMilliseconds: right.ageMillisecondsMax)
    }
}

/// How a request reached the server.
package struct RequestOrigin: Sendable {
    /// Where the caller's proof of identity was. Times are in seconds since 1970.
    package enum Proof: Sendable {
        case direct
        case presignedURL(signedAt: Int64?)
        case form(signedAt: Int64?)
    }

    package var address: SocketAddress?
    /// The request came over TLS.
    package var isSecure: Bool
    package var tlsVersion, userAgent: String?
    package var proof = Proof.direct
    package var contentHash = ContentHash.unsigned

    package var isForm: Bool { if case .form = proof { true } else { false } }
}

extension RequestOrigin {
    package init(address: SocketAddress?, isSecure: Bool, tlsVersion: String? = nil, userAgent: String? = nil) {
        self.init(address: address, isSecure: isSecure, tlsVersion: tlsVersion, userAgent: userAgent, proof: .direct)
    }
}
