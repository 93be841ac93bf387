package import MetadataState

/// The documents of a bucket that requests need, but that decide no access.
package final class BucketSettings: Sendable {
    static let empty = BucketSettings(encryption: nil, isWhole: true)
    private static let heldLifecycleByteCountMax = 1024

    package let lifecycle: LifecycleConfiguration?
    package let encryption: BucketEncryption?
    /// False: the bucket's lifecycle rules were left out.
    let isWhole: Bool
    private let isSmall: Bool

    /// What a slow request may keep in memory after the cache has evicted it.
    var essentials: BucketSettings { isSmall ? self : BucketSettings(encryption: encryption, isWhole: false) }

    private init(encryption: BucketEncryption?, isWhole: Bool) {
        (lifecycle, self.encryption, self.isWhole, isSmall) = (nil, encryption, isWhole, true)
    }

    init(_ documents: BucketDocuments) throws(EngineError) {
        (isWhole, isSmall) = (true, documents[.lifecycle].count <= Self.heldLifecycleByteCountMax)
        lifecycle = try LifecycleConfiguration(document: documents[.lifecycle])
        encryption = try BucketEncryption(document: documents[.encryption])
    }
}
