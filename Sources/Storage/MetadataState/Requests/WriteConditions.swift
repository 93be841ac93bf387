/// An ETag in a condition: `*`, or a tag.
package enum ETagMatch: Hashable, Sendable {
    case any
    case tag(EntityTag)
    /// A syntactically valid tag that none of ours can equal.
    case foreign

    package var isLong: Bool { if case .tag(let tag) = self { tag.isLong } else { false } }
}

/// Conditions on a write, decided inside `apply` against the key's newest version (a delete marker counts as no object).
package struct WriteConditions: Hashable, Sendable {
    /// The object must exist and have one of these tags. Empty: no condition. No object: `.noSuchKey`.
    package var ifMatch: [ETagMatch]
    /// The object must not exist (`*`) or have none of these tags. Empty: no condition.
    package var ifNoneMatch: [ETagMatch]
    /// DeleteObject's `x-amz-if-match-last-modified-time` (milliseconds UTC; compared in whole seconds).
    package var ifMatchLastModifiedMilliseconds: UInt64?
    /// DeleteObject's `x-amz-if-match-size`.
    package var ifMatchSize: UInt64?
    /// The object must have this revision. 0: it must not exist.
    package var ifRevision: UInt64?
    /// The lease must exist. Only a put and the completion of an upload look at it, and they attach the new object to it.
    package var lease: LeaseReference?

    package init(
        ifMatch: [ETagMatch] = [], ifNoneMatch: [ETagMatch] = [], ifMatchLastModifiedMilliseconds: UInt64? = nil,
        ifMatchSize: UInt64? = nil, ifRevision: UInt64? = nil, lease: LeaseReference? = nil
    ) {
        self.ifMatch = ifMatch
        self.ifNoneMatch = ifNoneMatch
        self.ifMatchLastModifiedMilliseconds = ifMatchLastModifiedMilliseconds
        self.ifMatchSize = ifMatchSize
        self.ifRevision = ifRevision
        self.lease = lease
    }

    package var isEmpty: Bool {
        ifMatch.isEmpty && ifNoneMatch.isEmpty && ifMatchLastModifiedMilliseconds == nil && ifMatchSize == nil
            && ifRevision == nil && lease === nil
    }
}

/// By what a request is known when it comes again.
package struct IdempotencyToken: Hashable, Sendable {
    package static let byteCount = 24

    /// 128 bits that only this client's request has.
    package var high: UInt64
    package var low: UInt64
    /// A hash of what was asked for: with another one the token is used for another request.
    package var parameters: UInt64

    package init(high: UInt64, low: UInt64, parameters: UInt64) {
        self.high = high
        self.low = low
        self.parameters = parameters
    }
}
