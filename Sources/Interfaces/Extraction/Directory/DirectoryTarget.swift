import Authorization
import Backup
import Encryption
import FileAccess
import MetadataState
import Migration
import NIOCore
import NIOPosix

/// A directory that gets a file for each version, with its plaintext and its modification time.
actor DirectoryTarget: ExtractionTarget {
    struct Place: Sendable {
        var path: RelativePath?
        /// Of the file that may be replaced.
        var stamp: FileStamp?
    }

    private let path: String
    private let source: SavedBucket
    private let keys: SavedKeys
    private let overwrites: Bool
    /// Nil in the preview of a directory that does not exist.
    private var root: Folder?

    init(_ path: String, from source: SavedBucket, keys: SavedKeys, overwrites: Bool) {
        (self.path, self.source, self.keys, self.overwrites) = (path, source, keys, overwrites)
    }

    func prepare(performs: Bool) throws -> [String] {
        root = try Folder.root(path, creates: performs)
        return []
    }

    func plan(_ keys: inout ArraySlice<SavedKey>) async throws -> [ExtractionJob<Place>] {
        let saved = keys.removeFirst()
        var jobs: [ExtractionJob<Place>] = []
        for version in saved.versions where !version.isMarker {
            let isCurrent = version == saved.versions.last
            // All versions of a folder's key are the same folder.
            if !isCurrent, version.size == 0, saved.key.bytes.last == UInt8(ascii: "/") { continue }
            let suffix = isCurrent ? "" : "~\(version.id.text)"
            var (outcome, place, reason) = (ExtractionOutcome.failed, Place(), nil as String?)
            do {
                place.path = try RelativePath(saved.key, suffix: suffix)
                if isCurrent, try await source.isFolder(saved.key) {
                    throw ExtractionRefusal("other keys need its name for a folder. Extract it elsewhere with --key")
                }
                if !isCurrent, try await source.hasKeyOrFolder(saved.key.bytes + suffix.utf8) {
                    throw ExtractionRefusal("another key in the backup needs this version's name. Extract it into a bucket")
                }
                outcome = try await decide(version, &place)
            } catch  where error is ExtractionRefusal || error is FileSystemError { reason = "\(error)" }
            jobs.append(
                ExtractionJob(
                    key: saved.key, name: "\(saved.key)\(suffix)", outcome: outcome, reason: reason, versions: [version],
                    condition: place))
        }
        return jobs
    }

    private func decide(_ version: PlannedVersion, _ place: inout Place) async throws -> ExtractionOutcome {
        guard let path = place.path else { preconditionFailure("it has been checked") }
        if path.file == nil, version.size > 0 {
            throw ExtractionRefusal("its key ends in a slash, so it cannot be a file. Extract it into a bucket")
        }
        guard let folder = try root?.folder(path.folders, creates: false) else { return .bringBack }
        guard let name = path.file else { return .present }
        guard let stamp = try folder.stamp(of: name) else { return .bringBack }
        guard stamp.isRegular else { throw ExtractionRefusal("a folder, a link or a special file has its name") }
        if stamp.byteCount == version.size, stamp.wasModified(atMilliseconds: version.modifiedMilliseconds) { return .present }
        place.stamp = stamp
        return overwrites ? .replace : .kept
    }

    /// No file covers another, so a full disk costs only the one that is being written.
    func checkRoom(for jobs: [ExtractionJob<Place>]) {}

    func check(_ version: SavedVersion) async throws -> String? {
        _ = try await cipher(of: version)
        return nil
    }

    nonisolated func write(
        _ version: (saved: SavedVersion, bytes: SavedContentReader)?, for job: ExtractionJob<Place>, if place: Place
    ) async throws -> Place? {
        guard let (saved, bytes) = version, let path = place.path, let root = await root else {
            preconditionFailure("only objects with a path are planned")
        }
        guard let folder = try await blocking({ try root.folder(path.folders, creates: true) }), let name = path.file else {
            return place
        }
        // A file has no metadata, so none that S3 would refuse keeps it back.
        var info = saved.info
        info.attributes = StoredAttributes()
        let plaintext = try PlaintextReader(bytes, of: info, cipher: try await cipher(of: saved))
        let target = FileTarget(folder: folder, name: name, partialName: path.partialName, expected: place.stamp)
        do { _ = try await SourceObject(info, body: plaintext).copy(to: target) } catch is FileTarget.Taken { return nil }
        return place
    }

    private func cipher(of version: SavedVersion) async throws -> ObjectCipher? {
        guard let encryption = version.info.protection?.encryption else { return nil }
        guard encryption.kind != .customer else {
            throw ExtractionRefusal("it is encrypted with a customer's key (SSE-C). Extract it into a bucket")
        }
        return ObjectCipher(encryption, dataKey: try await keys.dataKey(encryption.key))
    }
}

/// One file, which has its name only when it is whole.
private struct FileTarget: CopyTarget {
    /// Somebody else has written the file meanwhile.
    struct Taken: Error {}

    let folder: Folder
    let name: String
    let partialName: String
    let expected: FileStamp?

    func locks(_ object: SourceObject) -> Bool { false }

    func put(_ object: SourceObject, _ bytes: SourceBytes) async throws {
        let file = try await beginUpload(object)
        defer { file.remove() }
        try await putPart(1, bytes, of: file)
        try await complete(file, [], of: object)
    }

    func beginUpload(_ object: SourceObject) async throws -> Folder.PartialFile {
        try await blocking { try Folder.PartialFile(partialName, in: folder) }
    }

    func putPart(_ number: UInt16, _ bytes: SourceBytes, of file: Folder.PartialFile) async throws {
        while let piece = try await bytes.next() { try await blocking { try file.append(Array(buffer: piece)) } }
    }

    func complete(_ file: Folder.PartialFile, _ parts: [Void], of object: SourceObject) async throws {
        let time = object.head.modifiedMilliseconds
        guard try await blocking({ try file.finish(as: name, modifiedMilliseconds: time, over: expected) }) else {
            throw Taken()
        }
    }

    func abort(_ file: Folder.PartialFile) async { file.remove() }
}

private func blocking<Value: Sendable>(_ work: @escaping @Sendable () throws -> Value) async throws -> Value {
    try await NIOThreadPool.singleton.runIfActive(work)
}
