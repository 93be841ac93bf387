/// An object's key: 1 to 1,024 bytes of valid UTF-8, compared byte by byte, which is S3's order.
///
/// Not a `String`: Swift compares strings by canonical equivalence, under which two different keys can be equal.
package struct ObjectKey: Hashable, Sendable, Comparable, CustomStringConvertible {
    package static let byteCountMax = 1024

    package let bytes: [UInt8]

    /// - Throws: `EngineError` with `.keyTooLong` or `.invalidKey` (empty, or not UTF-8).
    package init(_ bytes: [UInt8]) throws(EngineError) {
        guard bytes.count <= Self.byteCountMax else { throw EngineError(.keyTooLong) }
        guard !bytes.isEmpty else { throw EngineError(.invalidKey) }
        do { _ = try UTF8Span(validating: bytes.span) } catch { throw EngineError(.invalidKey) }
        self.bytes = bytes
    }

    /// For bytes that have been validated before (read back from the store).
    package init(validated bytes: [UInt8]) {
        self.bytes = bytes
    }

    package static func < (left: ObjectKey, right: ObjectKey) -> Bool {
        left.bytes.lexicographicallyPrecedes(right.bytes)
    }

    package var description: String { String(decoding: bytes, as: UTF8.self) }
}

/// Where an effect stands in the order of all effects: the log index (alone: the engine's own sequence) and the position
/// within that entry. Version ids, version order, upload ids and bucket ids derive from it inside `apply`, never from a
/// proposer's clock or random source, so that they are equal on each replica and sort as they were committed.
package struct CommitPosition: Hashable, Sendable, Comparable {
    package let index: UInt64
    package let offset: UInt32

    package init(index: UInt64, offset: UInt32) {
        self.index = index
        self.offset = offset
    }

    package static func < (left: CommitPosition, right: CommitPosition) -> Bool {
        (left.index, left.offset) < (right.index, right.offset)
    }
}

/// A version of an object as S3 names it: `null`, or an opaque string.
package enum ObjectVersionID: Hashable, Sendable {
    /// The version written while versioning was off or suspended; at most one a key.
    case null
    case version(CommitPosition)
}

/// A multipart upload in progress.
package struct UploadID: Hashable, Sendable {
    package let position: CommitPosition

    package init(position: CommitPosition) {
        self.position = position
    }
}

/// A bucket and, where the caller's right depends on it, what that right rests on.
///
/// It is checked together with the operation itself, so that nothing is touched in a bucket that another owner has made anew in between, or
/// whose policy was changed: whoever asks may have decided on a state that is older.
package struct BucketReference: Hashable, Sendable {
    package var name: String
    /// The canonical id that must own the bucket, which must have no documents; otherwise `.accessDenied` or `.accessChanged`. `nil`: no
    /// check.
    package var requiredOwner: String?
    /// The documents by which the caller was admitted, whoever owns the bucket: it must have the same ones, otherwise `.accessChanged`.
    package var documents: CommitPosition?
    /// The version of the access records by which the caller was admitted: they must have the same one, otherwise `.accessChanged`. `nil`: no
    /// check.
    package var access: CommitPosition?
    /// After `.accessChanged` a single change's stored body stays with its proposer, who must name it again or discard it.
    package var keepsBody = false
    /// The `requiredOwner` is admitted whatever documents the bucket has.
    package var ignoresDocuments = false
    /// Whose records `access` is the version of.
    package var scope = AccessScope.all
    /// What the change feed says of a change in the bucket. `nil`: its owner made it. It travels as the operation's (`MetadataOperation.cause`).
    package var cause: ChangeCause?

    init(
        name: String, requiredOwner: String?, documents: CommitPosition?, access: CommitPosition?, keepsBody: Bool,
        ignoresDocuments: Bool, scope: AccessScope
    ) {
        (self.name, self.requiredOwner, self.documents, self.access) = (name, requiredOwner, documents, access)
        (self.keepsBody, self.ignoresDocuments, self.scope) = (keepsBody, ignoresDocuments, scope)
    }

    package init(name: String, requiredOwner: String?, access: CommitPosition? = nil) {
        self.name = name
        self.requiredOwner = requiredOwner
        self.access = access
    }

    package init(name: String, documents: CommitPosition, access: CommitPosition? = nil) {
        self.name = name
        self.documents = documents
        self.access = access
    }
}
