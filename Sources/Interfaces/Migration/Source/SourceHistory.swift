package import MetadataState
package import S3Requests

/// The versions of one key at another server, oldest first, as two listings in a row have them.
///
/// A node copies many keys at a time, and one history can take over 100 MB. So only one part is kept, and the key is listed again as
/// far as the next one. Parts are counted from the newest version, where a listing begins.
package struct SourceHistory {
    private static var versionsPerPart: Int { 500 }

    private struct Listing {
        var count = 0
        /// One for each part.
        var hashes: [Int] = []
        /// The part that is kept, by the number of newer versions.
        var kept: [Int: SourceVersion] = [:]
        /// The number of versions that are newer than the one that was sought, if it is there.
        var newerCount: Int?
    }

    private let client: S3Client
    private let bucket: String
    private let key: ObjectKey
    private var confirmed = Listing()
    /// The index of the first version that still has to be copied, or `count` if there is none.
    package private(set) var start = 0

    package var count: Int { confirmed.count }
    package var isEmpty: Bool { confirmed.count == 0 }

    /// - Parameter note: what has been copied so far.
    package init(_ client: S3Client, bucket: String, key: ObjectKey, after note: KeyNote = .untouched) async throws {
        (self.client, self.bucket, self.key) = (client, bucket, key)
        let (copiedCount, last) =
            if case .partial(let count, let last) = note { (Int(clamping: count), last) } else { (0, String?.none) }
        (confirmed, start) = try await retrying(with: client.backoff) {
            let first = try await list(keeping: nil, seeking: last)
            // The source may have lost versions since the note was written. If the last copied one is among them, nothing tells
            // which of the others are here, so all are copied. With only a count to go by, the newest one is copied in any case.
            let start = first.count - (last == nil ? max(first.count - copiedCount, 1) : first.newerCount ?? first.count)
            let second = try await list(keeping: max(0, first.count - 1 - start) / Self.versionsPerPart)
            guard second.hashes == first.hashes else { throw Self.difference }
            return (second, max(0, start))
        }
    }

    package mutating func version(at index: Int) async throws -> SourceVersion {
        let newerCount = count - 1 - index
        if let version = confirmed.kept[newerCount] { return version }
        let part = newerCount / Self.versionsPerPart
        return try await retrying(with: client.backoff) {
            let again = try await list(keeping: part, atMost: (part + 1) * Self.versionsPerPart)
            guard let version = again.kept[newerCount], again.hashes[part] == confirmed.hashes[part] else {
                throw Self.difference
            }
            confirmed.kept = again.kept
            return version
        }
    }

    private static var difference: MigrationError {
        MigrationError("two listings of a key's versions differ", kind: .unreachable)
    }

    private func list(keeping keptPart: Int?, atMost wanted: Int = .max, seeking fingerprint: String? = nil) async throws
        -> Listing
    {
        var found = Listing()
        var listing = SourceListing(client, bucket: bucket, versionsOf: key)
        try await listing.readVersions(of: key, atMost: wanted) { version in
            let part = found.count / Self.versionsPerPart
            if part == found.hashes.count { found.hashes.append(0) }
            var hasher = Hasher()
            hasher.combine(found.hashes[part])
            hasher.combine(version)
            found.hashes[part] = hasher.finalize()
            if part == keptPart { found.kept[found.count] = version }
            if let fingerprint, version.fingerprint == fingerprint { found.newerCount = found.count }
            found.count += 1
        }
        return found
    }
}
