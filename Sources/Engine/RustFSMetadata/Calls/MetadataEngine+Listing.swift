import Engines
import MetadataState

/// One page of a listing, sorted bytewise by key.
public struct ObjectPage: Sendable, Hashable {
    /// An object in a listing.
    public struct Entry: Sendable, Hashable {
        public var key: String
        public var etag: ETag
        public var byteCount: UInt64
        /// The time of the write, in milliseconds since the Unix epoch.
        public var modifiedMilliseconds: UInt64
        /// See ``Object/revision``.
        public var revision: UInt64
        /// The object's metadata and small body, in a listing `withBodies`.
        public var content: FetchedObject?
    }

    public var objects: [Entry]
    /// Prefixes that end with the delimiter. Each one represents all keys that start with it.
    public var commonPrefixes: [String]
    /// The value to pass as `after` to get the next page, or `nil` if this is the last page.
    public var next: String?
}

/// An entry in a listing of versions.
public struct ListedVersion: Sendable, Hashable {
    public var object: ObjectPage.Entry
    public var versionID: VersionID
    /// Whether this is the version that a read of the key finds.
    public var isLatest: Bool
    /// Whether this is a delete marker, which has no content and hides earlier versions.
    public var isDeleteMarker: Bool
}

extension MetadataEngine {
    /// Lists one page of the objects in a bucket.
    ///
    /// - Parameters:
    ///   - bucket: An existing bucket.
    ///   - prefix: Lists only keys that start with this prefix.
    ///   - delimiter: Keys that contain it after the prefix are grouped into ``ObjectPage/commonPrefixes``. Use `"/"` to list
    ///     folders, or an empty string for no grouping.
    ///   - key: Lists the keys after this one. Pass ``ObjectPage/next`` from the previous page.
    ///   - countMax: The maximum number of objects and common prefixes, from 1 to 1,000.
    ///   - consistency: How recent the state must be. Each page is read from its own state.
    /// - Throws: ``MetadataError/Code/noSuchBucket``.
    public func listObjects(
        in bucket: String, prefix: String = "", delimiter: String = "", after key: String = "", countMax: Int = 1000,
        consistency: ReadConsistency = .linearizable
    ) async throws(MetadataError) -> ObjectPage {
        try await listObjects(
            in: bucket, prefix: prefix, delimiter: delimiter, after: key, countMax: countMax, consistency: consistency,
            withBodies: false)
    }

    /// Lists one page of objects, optionally with their small bodies and external descriptions.
    ///
    /// `withBodies` sets ``ObjectPage/Entry/content``, and ends a page after about 1 MiB of bodies. The other parameters are
    /// those of ``listObjects(in:prefix:delimiter:after:countMax:consistency:)``.
    @_disfavoredOverload
    public func listObjects(
        in bucket: String, prefix: String = "", delimiter: String = "", after key: String = "", countMax: Int = 1000,
        consistency: ReadConsistency = .linearizable, withBodies: Bool
    ) async throws(MetadataError) -> ObjectPage {
        try await listObjects(
            in: bucket, prefix: prefix, delimiter: delimiter, after: key, before: "", countMax: countMax,
            consistency: consistency, withBodies: withBodies)
    }

    /// Lists one page of the objects whose keys sort before `end`. An empty string sets no end.
    ///
    /// A common prefix is listed only if one of its keys is before the end. The other parameters are those of
    /// ``listObjects(in:prefix:delimiter:after:countMax:consistency:withBodies:)``.
    @_disfavoredOverload
    public func listObjects(
        in bucket: String, prefix: String = "", delimiter: String = "", after key: String = "", before end: String,
        countMax: Int = 1000, consistency: ReadConsistency = .linearizable, withBodies: Bool = false
    ) async throws(MetadataError) -> ObjectPage {
        try checkCount(countMax, in: 1...1000)
        return try await answering { () async throws(EngineError) in
            var request = ListObjects(
                bucket: core.reference(to: bucket), prefix: Array(prefix.utf8), delimiter: Array(delimiter.utf8),
                startAfter: Array(key.utf8), maxKeys: countMax, read: ReadOptions(consistency))
            request.endBefore = Array(end.utf8)
            request.detail = withBodies ? .contents : .stamps
            let page = try await engine.listObjects(request)
            var entries = zip(page.objects, page.stamps).map { ObjectPage.Entry($0, revision: $1.revision) }
            for (index, content) in page.contents.enumerated() {
                entries[index].content = try FetchedObject(entries[index].key, content)
            }
            return ObjectPage(
                objects: entries,
                commonPrefixes: page.commonPrefixes.map { String(decoding: $0, as: UTF8.self) },
                next: page.nextStartAfter.map { String(decoding: $0, as: UTF8.self) })
        }
    }

    /// Lists the versions of one object, newest first.
    ///
    /// - Parameters:
    ///   - key: The object's key. If it has no versions, the list is empty.
    ///   - bucket: An existing bucket.
    ///   - versionID: The last version of the previous page, or `nil` to start with the newest.
    ///   - countMax: The page size, from 1 to 1,000.
    ///   - consistency: How recent the state must be.
    public func listVersions(
        of key: String, in bucket: String, after versionID: VersionID? = nil, countMax: Int = 1000,
        consistency: ReadConsistency = .linearizable
    ) async throws(MetadataError) -> [ListedVersion] {
        try checkCount(countMax, in: 1...1000)
        return try await answering { () async throws(EngineError) in
            let key = try ObjectKey(key)
            let request = ListObjectVersions(
                bucket: core.reference(to: bucket), prefix: key.bytes, keyMarker: versionID == nil ? [] : key.bytes,
                versionMarker: versionID?.value, maxKeys: countMax, read: ReadOptions(consistency))
            // Longer keys follow the one that is their prefix.
            return try await engine.listObjectVersions(request).versions.prefix { $0.object.key == key }.map { version in
                ListedVersion(
                    object: ObjectPage.Entry(version.object, revision: version.revision),
                    versionID: VersionID(version.versionID),
                    isLatest: version.isLatest,
                    isDeleteMarker: version.isDeleteMarker)
            }
        }
    }
}

extension ObjectPage.Entry {
    fileprivate init(_ object: ListedObject, revision: UInt64) {
        self.init(
            key: object.key.description, etag: ETag(object.etag), byteCount: object.size,
            modifiedMilliseconds: object.lastModifiedMilliseconds, revision: revision)
    }
}
