package import Backup
import NIOCore
import KeyValueStore
package import MetadataState

/// Why one object, or the whole extraction, is refused. The text is for the operator.
package struct ExtractionRefusal: Error, CustomStringConvertible {
    package let description: String

    package init(_ description: String) { self.description = description }
}

/// The keys that a command is about.
package enum KeySelection: Sendable {
    case prefix([UInt8])
    case key([UInt8])

    fileprivate var bytes: [UInt8] {
        switch self {
        case .prefix(let bytes), .key(let bytes): bytes
        }
    }

    /// The next versions, newest first within a key.
    func page(
        of bucket: BucketRecord, after marker: ListObjectVersionsPage.Marker?, countMax: Int = 1000,
        in reader: MetadataReader<RocksDBSnapshot>
    ) throws(MetadataReadError) -> ListObjectVersionsPage {
        var request = ListObjectVersions(
            bucket: BucketReference(name: "", requiredOwner: nil), keyMarker: marker?.key ?? [],
            versionMarker: marker?.versionID, maxKeys: countMax)
        request.wantsInfos = true
        switch self {
        case .prefix(let prefix): request.prefix = prefix
        case .key(let key): (request.prefix, request.endBefore) = (key, key + [0])
        }
        return try reader.listObjectVersions(request, in: bucket)
    }
}

/// One version in a backup, with all that is needed to read it.
struct SavedVersion: Sendable {
    let record: VersionRecord
    let manifest: ManifestRecord?
    let info: ObjectInfo
    let content: ObjectContent
}

/// The chosen keys of one bucket in a backup.
package struct SavedBucket: Sendable {
    package let name: String
    let backup: BrowsedBackup
    let record: BucketRecord
    let selection: KeySelection
    /// Otherwise only the objects count that were current at the time of the backup.
    let hasAllVersions: Bool

    package init(_ name: String, in backup: BrowsedBackup, selection: KeySelection, allVersions: Bool) async throws {
        guard let record = try await backup.read({ try $0.bucket(named: name) }) else {
            throw ExtractionRefusal("The backup has no bucket '\(name)'. `snapshot list` without --bucket shows its buckets.")
        }
        (self.name, self.backup, self.record) = (name, backup, record)
        (self.selection, hasAllVersions) = (selection, allVersions)
    }

    /// Visits the chosen versions a page at a time, by key and then newest first. The info of a delete marker is nil.
    package func forEachPage(_ visit: ([(entry: VersionEntry, info: ObjectInfo?)]) async throws -> Void) async throws {
        var marker: ListObjectVersionsPage.Marker?
        repeat {
            let page = try await backup.read { [marker] in try selection.page(of: record, after: marker, in: $0) }
            try await visit(
                zip(page.versions, page.infos).filter { hasAllVersions || $0.isLatest && $1 != nil }.map { ($0, $1) })
            marker = page.next
        } while marker != nil
    }

    /// - Parameter withContent: without it, the content is empty, and no small object is fetched.
    func version(_ id: ObjectVersionID, of key: ObjectKey, withContent: Bool) async throws -> SavedVersion {
        try await backup.read { reader in
            let found = try reader.version(of: key, id: id, in: record)
            let manifest = try reader.manifest(of: found)
            let isSkipped = !withContent && found.record.hasSeparateBytes && manifest == nil
            var bare = found.record
            bare.embedded = nil
            return SavedVersion(
                record: bare, manifest: manifest, info: reader.info(found, manifest: manifest, in: record),
                content: isSkipped ? ObjectContent(inline: .init()) : try reader.content(of: found, manifest: manifest))
        }
    }

    /// What to tell the operator if nothing is chosen.
    package func explainNoMatch() async throws -> String {
        let (text, slash) = (selection.bytes, UInt8(ascii: "/"))
        let folder = text.last == slash ? text : text + [slash]
        var hint = hasAllVersions ? "" : " With --all-versions, it also looks at those that were deleted then."
        if case .key = selection, try await has(.prefix(folder)) {
            hint = " That is a folder, so use --prefix instead of --key."
        } else if text.first == slash {
            hint = " Keys rarely begin with a slash, so try without it."
        } else if text.contains(where: "*?".utf8.contains) {
            hint = " Wildcards are not supported. Use --prefix with the beginning of the keys."
        }
        return "No object in the backup's bucket '\(name)' matches.\(hint)"
    }

    /// Among all versions of all keys, chosen or not.
    func hasKeyOrFolder(_ name: [UInt8]) async throws -> Bool {
        if try await has(.key(name)) { return true }
        return try await has(.prefix(name + [UInt8(ascii: "/")]))
    }

    private func has(_ keys: KeySelection) async throws -> Bool {
        try await backup.read { try !keys.page(of: record, after: nil, countMax: 1, in: $0).versions.isEmpty }
    }

    /// Whether an object that is chosen too has this key as its folder.
    func isFolder(_ key: ObjectKey) async throws -> Bool {
        guard case .prefix = selection else { return false }
        let below = ListObjects(
            bucket: BucketReference(name: name, requiredOwner: nil), prefix: key.bytes + [UInt8(ascii: "/")], maxKeys: 1)
        return try await backup.read { try !$0.listObjects(below, in: record).objects.isEmpty }
    }
}
