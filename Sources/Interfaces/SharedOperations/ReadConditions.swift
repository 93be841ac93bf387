package import Authorization
package import MetadataState

/// The preconditions of a read, and of the source of a copy.
package struct ReadConditions: Sendable, Equatable {
    package var ifMatch: [ETagMatch]?
    package var ifNoneMatch: [ETagMatch]?
    /// Milliseconds UTC, whole seconds.
    package var ifModifiedSince: UInt64?
    package var ifUnmodifiedSince: UInt64?

    package enum Outcome: Sendable, Equatable {
        case proceed
        case notModified
        /// The header whose condition did not hold, without prefix.
        case failed(String)
    }

    package init() {}

    /// Evaluates them for a write, which has no "not modified".
    /// - Throws: `PreconditionFailed`, naming the condition that does not hold behind the prefix.
    package func require(_ info: ObjectInfo, prefix: String) throws(S3Error) {
        switch evaluate(etag: info.etag, lastModifiedMilliseconds: info.lastModifiedMilliseconds) {
        case .proceed: break
        case .failed(let condition): throw .preconditionFailed(prefix + condition)
        case .notModified: throw .preconditionFailed(prefix + (ifNoneMatch == nil ? "If-Modified-Since" : "If-None-Match"))
        }
    }

    /// RFC 9110, section 13.2.2, which is also what S3 documents: a tag that is there decides alone, and its date is not looked
    /// at. Dates compare in whole seconds, as the header that the client got showed them.
    package func evaluate(etag: EntityTag, lastModifiedMilliseconds: UInt64) -> Outcome {
        let modifiedSecond = lastModifiedMilliseconds / 1000
        if let ifMatch {
            guard ifMatch.contains(where: { $0.matches(etag) }) else { return .failed("If-Match") }
        } else if let ifUnmodifiedSince, modifiedSecond > ifUnmodifiedSince / 1000 {
            return .failed("If-Unmodified-Since")
        }
        if let ifNoneMatch {
            if ifNoneMatch.contains(where: { $0.matches(etag) }) { return .notModified }
        } else if let ifModifiedSince, modifiedSecond <= ifModifiedSince / 1000 {
            return .notModified
        }
        return .proceed
    }
}

extension WriteConditions {
    /// `If-Match` and `If-None-Match` of a write.
    /// - Throws: `InvalidRequest` when there are both, which no state could satisfy as meant.
    package init(match: [String], noneMatch: [String]) throws(S3Error) {
        if match.isEmpty && noneMatch.isEmpty {
            self.init()
            return
        }
        self.init(ifMatch: ETagMatch.list(match, weak: false), ifNoneMatch: ETagMatch.list(noneMatch, weak: true))
        if !match.isEmpty && !noneMatch.isEmpty {
            throw .invalidRequest("If-Match and If-None-Match cannot be used together in one write.")
        }
        if (!match.isEmpty && ifMatch.isEmpty) || (!noneMatch.isEmpty && ifNoneMatch.isEmpty) {
            throw .invalidRequest("A conditional header contains no entity tag.")
        }
    }
}

extension ClientRequest {
    package func writeConditions() throws(S3Error) -> WriteConditions {
        var conditions = try WriteConditions(match: ifMatch, noneMatch: ifNoneMatch)
        conditions.ifRevision = ifRevision
        if lease != 0 { conditions.lease = identity.reference(toLease: lease) }
        return conditions
    }
}

extension ObjectInfo {
    /// The error of a condition that has failed on this object, for a caller who may read it.
    package func refusal(_ error: S3Error) -> S3Error {
        // An object that a migration has not copied yet has no revision.
        revision == 0 ? error : error.telling(revision: revision)
    }

    /// - Throws: `PreconditionFailed`.
    package func require(revision expected: UInt64) throws(S3Error) {
        guard expected == revision, expected != 0 else { throw refusal(.preconditionFailed(RevisionHeader.condition)) }
    }
}
