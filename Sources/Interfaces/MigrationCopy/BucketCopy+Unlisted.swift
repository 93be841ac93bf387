import Foundation
import MetadataState
import Migration
import NIOHTTP1
import S3Requests
import SavedFiles
import Synchronization
import TextFormats

/// Names of keys that the source may leave out of its listings.
///
/// MinIO stores `a/b` inside the folder of an object `a`, and does not look into that folder when it lists. It serves such a key by name,
/// but no request of S3 reveals the name: only its drives and its statistics know of it.
package struct UnlistedKeys: Sendable {
    /// Over ten million keys, which are all kept in memory.
    private static let byteCountMax = 1 << 30

    private var keys: [String: Set<ObjectKey>] = [:]

    /// - Parameter file: has a line `bucket/key` for each, and may be empty.
    package init(file: String) throws {
        let bytes: [UInt8]
        do { bytes = Array(try SavedFile(file, byteCountMax: Self.byteCountMax).text().utf8) } catch {
            throw MigrationError("The file '\(file)' \(error)")
        }
        let lineEnd = bytes.contains(UInt8(ascii: "\n")) ? UInt8(ascii: "\n") : UInt8(ascii: "\r")
        for (index, whole) in bytes.split(separator: lineEnd, omittingEmptySubsequences: false).enumerated() {
            // Spaces at the end belong to the key.
            var line = ArraySlice(String(decoding: whole, as: UTF8.self).withoutLeadingSpace.utf8)
            if line.last == UInt8(ascii: "\r") { line.removeLast() }
            if line.isEmpty || line.first == UInt8(ascii: "#") { continue }
            for start in ["s3://", "./"] where line.starts(with: start.utf8) { line.removeFirst(start.utf8.count) }
            // A quote or another column must not pass for the name of a bucket that is not being copied.
            guard let slash = line.firstIndex(of: UInt8(ascii: "/")), slash > line.startIndex,
                line[..<slash].allSatisfy({ $0.isLetterOrDigit(or: ".-_+") }),
                let key = try? ObjectKey(Array(line[(slash + 1)...]))
            else { throw MigrationError("Line \(index + 1) of '\(file)' is not of the form bucket/key.") }
            keys[Array(line[..<slash]).text, default: []].insert(key)
        }
    }

    fileprivate var buckets: [String] { keys.keys.sorted() }

    subscript(bucket: String) -> Set<ObjectKey> { keys[bucket] ?? [] }
}

extension BucketCopy {
    /// Of MinIO's `accountinfo`, which every user may ask for.
    private struct Account: Decodable {
        struct Bucket: Decodable {
            var name: String
            var objects: Int
        }

        enum CodingKeys: String, CodingKey { case buckets = "Buckets" }

        var buckets: [Bucket]
    }

    private static let advice = "find them on its drives and pass them with --unlisted (see docs/reference/migrate.md)"

    /// Warns if the source is one that hides keys, and asks how many it has.
    func lookForUnlistedKeys(in buckets: [String], sourceMaker: StoreMaker) async {
        for bucket in options.unlisted?.buckets ?? [] where !buckets.contains(bucket) {
            log.remark(bucket, "--unlisted contains keys of this bucket, which is not being copied")
        }
        guard sourceMaker == .minIO else { return }
        if options.unlisted == nil {
            log.remark(
                "the source", "MinIO does not list a key such as a/b while it has an object a. If you have any, \(Self.advice)")
        }
        let request = S3Client.Request(bucket: "minio", key: ObjectKey(validated: Array("admin/v3/accountinfo".utf8)))
        // The statistics say nothing about a prefix.
        guard options.prefix.isEmpty, let body = try? await source.send(request).body,
            let account = try? JSONDecoder().decode(Account.self, from: Data(body))
        else { return }
        keyCounts.withLock { counts in for bucket in account.buckets { counts[bucket.name] = bucket.objects } }
    }

    /// Takes and reports the keys that were named and that the listing did not have, and reports if there seem to be more.
    func takeUnlisted(
        after listing: SourceListing, in bucket: String, take: @escaping @Sendable (ObjectKey) async throws -> Void
    ) async throws {
        let remark =
            "the source does not list it, so it was fetched by name"
            + (listing.withVersions ? " and may lack older versions" : "")
        var rest = listing.awaited.sorted()[...]
        try await inParallel(options.parallelCount) {
            rest.popFirst()
        } work: { [self] key in
            try await attempt(key, in: bucket) {
                try await take(key)
                log.remark("\(bucket)/\(key)", remark)
            }
        }
        // No failure, because the statistics lag behind deletions.
        let (keyCount, knownCount) = (keyCounts.withLock { $0[bucket] ?? 0 }, listing.keyCount + listing.awaited.count)
        guard keyCount > knownCount else { return }
        log.remark(
            bucket,
            "MinIO counts \(keyCount) keys, and \(knownCount) were found. Unless the others were deleted recently, MinIO hides them: \(Self.advice)"
        )
    }

    /// Oldest first, and not empty. MinIO does list `a/b/c` for the prefix `a/b/`, but of `a/b` it tells only the newest version.
    func history(ofUnlisted key: ObjectKey, in bucket: String, isVersioned: Bool) async throws -> [SourceVersion] {
        if isVersioned, case var history = try await SourceHistory(source, bucket: bucket, key: key), !history.isEmpty {
            var versions: [SourceVersion] = []
            for index in 0..<history.count { versions.append(try await history.version(at: index)) }
            return versions
        }
        guard let object = try await SourceObject.find(source, bucket: bucket, key: key) else {
            throw MigrationError("the source has no such object")
        }
        return [SourceVersion(key: key, head: object.head)]
    }
}
