import MetadataState
import Migration
import S3Requests

/// Goes through the listings of both sides of a mirror together.
struct KeyPairs {
    struct Pair: Sendable {
        let sides: MirroredKey
        /// Oldest first. A target may list in another order than ours, so an empty history is only a hint.
        let ours: [OwnVersion]
        let theirs: [SourceVersion]
    }

    private let mirror: Mirror
    private let target: MirrorTarget
    private let copiesVersions: Bool
    private var ours: OwnListing
    private var theirs: SourceListing

    /// - Parameter after: empty: from the start.
    init(_ mirror: Mirror, after: [UInt8] = []) async throws {
        let settings = mirror.settings
        target = try await mirror.target()
        guard let bucket = try await mirror.bucket(named: settings.bucket) else {
            throw MigrationError("the bucket '\(settings.bucket)' does not exist in this cluster")
        }
        (self.mirror, copiesVersions) = (mirror, target.hasVersions && bucket.versioning != .unversioned)
        ours = OwnListing(mirror.engine, bucket: settings.bucket, prefix: Array(settings.prefix.utf8), after: after)
        let query = ["prefix": settings.prefix, copiesVersions ? "key-marker" : "start-after": after.text]
        theirs = SourceListing(
            target.client, bucket: target.bucket, withVersions: copiesVersions, query: query.filter { !$0.value.isEmpty })
    }

    /// It can be called again after an error.
    mutating func next() async throws -> Pair? {
        let (ourKey, theirKey) = (try await ours.nextKey(), try await theirs.nextKey())
        guard let key = [ourKey, theirKey].compactMap({ $0 }).min() else { return nil }
        let copies = key == theirKey ? try await theirs.newestVersions(of: key, countMax: 100) : []
        let history = key == ourKey ? try await ours.nextHistory() : []
        let sides = MirroredKey(mirror: mirror, target: target, key: key, copiesVersions: copiesVersions)
        return Pair(sides: sides, ours: sides.copiesVersions ? history : history.suffix(1), theirs: copies)
    }
}

extension KeyPairs.Pair {
    /// Whether the target has an object of this key, and we have none.
    func isExtra() async throws -> Bool {
        guard theirs.last?.liveETag != nil, ours.last?.content == nil else { return false }
        return try await sides.history().last?.content == nil
    }

    /// Whether the listings leave nothing to copy, given that the metadata and the tags are there.
    /// - Parameter copyable: those of `ours` that can be copied.
    func looksCopied(_ copyable: [OwnVersion]) -> Bool {
        let isDeleted = ours.last?.content == nil
        if isDeleted, sides.mirror.settings.copiesDeletions, theirs.last?.liveETag != nil { return false }
        guard let newest = copyable.last(where: { $0.content != nil }) else { return true }
        let copy = newest.id == ours.last?.id ? theirs.last : theirs.last { !$0.isDeleteMarker }
        return copy?.liveETag == newest.content?.etag && copy?.size == newest.content?.size
    }
}
