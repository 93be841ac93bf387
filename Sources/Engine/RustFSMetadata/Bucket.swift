import MetadataState

/// A namespace of objects.
public struct Bucket: Sendable, Hashable {
    public enum Versioning: Sendable, Hashable {
        /// Versioning has never been enabled. A write replaces the object.
        case unversioned
        /// A write creates a new version, and a deletion creates a marker that hides the earlier versions.
        case enabled
        /// Writes behave as in an unversioned bucket, but earlier versions are kept.
        case suspended
    }

    public var name: String
    public var versioning: Versioning
    /// The creation time, in milliseconds since the Unix epoch.
    public var createdMilliseconds: UInt64
}

/// The number and size of the objects in a bucket. The counts are always exact.
public struct BucketUsage: Sendable, Hashable {
    /// The number of objects, excluding those that a delete marker hides.
    public var objectCount: UInt64
    /// The number of versions, including delete markers.
    public var versionCount: UInt64
    /// The total size of the bodies of all versions.
    public var byteCount: UInt64
}

extension Bucket {
    init(_ info: BucketInfo) {
        let versioning: Versioning =
            switch info.versioning {
            case .unversioned: .unversioned
            case .enabled: .enabled
            case .suspended: .suspended
            }
        self.init(name: info.name, versioning: versioning, createdMilliseconds: info.createdMilliseconds)
    }
}
