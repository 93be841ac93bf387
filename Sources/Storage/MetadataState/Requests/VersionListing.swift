package struct ListObjectVersions: Hashable, Sendable {
    package var bucket: BucketReference
    package var prefix: [UInt8]
    package var delimiter: [UInt8]
    /// Empty: from the start. Without `versionMarker`: strictly after all versions of this key.
    package var keyMarker: [UInt8]
    /// With it: strictly after this version of `keyMarker` (in listing order: newest first).
    package var versionMarker: ObjectVersionID?
    /// The page has `infos`, and ends after about a megabyte.
    package var wantsInfos = false
    /// Only keys before this one are listed or folded. Empty: all.
    package var endBefore: [UInt8] = []
    package var maxKeys: Int
    package var read: ReadOptions

    package init(
        bucket: BucketReference, prefix: [UInt8] = [], delimiter: [UInt8] = [], keyMarker: [UInt8] = [],
        versionMarker: ObjectVersionID? = nil, maxKeys: Int = 1000, read: ReadOptions = .linearizable
    ) {
        self.bucket = bucket
        self.prefix = prefix
        self.delimiter = delimiter
        self.keyMarker = keyMarker
        self.versionMarker = versionMarker
        self.maxKeys = maxKeys
        self.read = read
    }
}

package struct VersionEntry: Hashable, Sendable {
    package var object: ListedObject
    package var versionID: ObjectVersionID
    package var isLatest: Bool
    package var isDeleteMarker: Bool
    package var revision: UInt64 = 0
}

package struct ListObjectVersionsPage: Hashable, Sendable {
    package struct Marker: Hashable, Sendable {
        package var key: [UInt8]
        /// `nil` after a common prefix.
        package var versionID: ObjectVersionID?
    }

    /// By key, then newest first.
    package var versions: [VersionEntry]
    /// One for each version if they were asked for, without parts. Nil for a delete marker.
    package var infos: [ObjectInfo?] = []
    package var commonPrefixes: [[UInt8]]
    /// More follow after this.
    package var next: Marker?
}
