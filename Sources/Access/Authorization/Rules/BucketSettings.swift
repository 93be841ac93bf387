package import MetadataState

/// The documents of a bucket that requests need, but that decide no access.
package final class BucketSettings: Sendable {
    static let empty = BucketSettings(encryption: nil)

    package let lifecycle: LifecycleConfiguration?
    package let encryption: BucketEncryption?

    init(encryption: BucketEncryption?) { (lifecycle, self.encryption) = (nil, encryption) }

    init(_ documents: BucketDocuments) throws(EngineError) {
        lifecycle = try LifecycleConfiguration(document: documents[.lifecycle])
        encryption = try BucketEncryption(document: documents[.encryption])
    }
}
