/// What S3 clients and error messages call an object's revision, and the condition on it.
package enum RevisionHeader {
    package static var current: StaticString { "x-rustfs-revision" }
    package static var condition: String { "x-rustfs-if-revision" }
}

extension S3Error {
    /// The same failed condition, for a caller who may know the object's current revision.
    package func telling(revision: UInt64) -> S3Error {
        var error = self
        error.undisclosedRevision = nil
        error.headers.append(Detail(RevisionHeader.current.description, String(revision)))
        return error
    }

    package var toldRevision: String? { headers.first { $0.name == RevisionHeader.current.description }?.value }
}
