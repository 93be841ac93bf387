import MetadataState

/// Who owns the objects of a bucket (S3 API reference, "OwnershipControls").
package enum ObjectOwnership: String, CaseIterable, Sendable {
    /// Always the bucket's owner. There are no access control lists then.
    case bucketOwnerEnforced = "BucketOwnerEnforced"
    /// Who writes them, or the bucket's owner if the writer says `bucket-owner-full-control`.
    case bucketOwnerPreferred = "BucketOwnerPreferred"
    /// Who writes them.
    case objectWriter = "ObjectWriter"

    /// Of a bucket with this document.
    init(_ documents: BucketDocuments) {
        self = ObjectOwnership(controls: documents[.ownershipControls]) ?? .objectWriter
    }

    /// Nil: the bucket's ownership controls were deleted. As on AWS, it then behaves like one with `ObjectWriter`.
    package init?(controls document: [UInt8]) {
        if document == Self.deletedDocument { return nil }
        self = ObjectOwnership(rawValue: String(decoding: document, as: UTF8.self)) ?? .bucketOwnerEnforced
    }

    /// What is stored when the controls are deleted. It cannot be the empty document, which means `BucketOwnerEnforced`.
    package static let deletedDocument = Array("Deleted".utf8)

    /// The document of `BucketDocumentKind.ownershipControls`: none for what is so without one.
    package var document: [UInt8] { self == .bucketOwnerEnforced ? [] : Array(rawValue.utf8) }
}
