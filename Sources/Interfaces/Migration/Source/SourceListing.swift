package import MetadataState
package import S3Requests
import TextFormats

/// Goes through a bucket, page by page or key by key.
package struct SourceListing {
    /// `rustfs-admin` holds a key's history in memory. MinIO allows a tenth of this by default.
    private static let versionCountMax = 100_000

    private let client: S3Client
    package let withVersions: Bool
    private var request: S3Client.Request?
    private var pending: ArraySlice<SourceVersion> = []
    /// That `nextHistory` has given.
    package private(set) var keyCount = 0
    /// `nextHistory` strikes out each key that it gives.
    package var awaited: Set<ObjectKey> = []
    package var cutoffMilliseconds: UInt64 = 0
    /// The entries so far that were modified before the cutoff, by 16 bits of their hashes. With a single total, a deleted
    /// or replaced version would make up for one that was left out.
    package private(set) var olderCounts: [UInt16: Int] = [:]

    package init(_ client: S3Client, bucket: String, withVersions: Bool, query: [String: String?] = [:]) {
        self.client = client
        self.withVersions = withVersions
        var query = query
        query["encoding-type"] = "url"
        if withVersions { query["versions"] = "" } else { query["list-type"] = "2" }
        request = S3Client.Request(bucket: bucket, query: query)
    }

    /// Begins with this key if the source has it, and goes on with others that start with it.
    init(_ client: S3Client, bucket: String, versionsOf key: ObjectKey) {
        self.init(client, bucket: bucket, withVersions: true, query: ["prefix": key.description, "max-keys": "100"])
    }

    package mutating func nextPage() async throws -> SourcePage? {
        guard let asked = request else { return nil }
        let root = withVersions ? "ListVersionsResult" : "ListBucketResult"
        let page: SourcePage
        do { page = try SourcePage(try await client.document(root, asked), isInOrder: client.listsInOrder) } catch let error
            as MigrationError
            where error.isImpossibleKey && asked.query["prefix"] != nil
        {
            return nil
        }
        if let next = page.next { request?.query.merge(next) { $1 } } else { request = nil }
        guard request?.query != asked.query else { throw MigrationError("a listing does not advance") }
        for var version in page.versions where version.modifiedMilliseconds < cutoffMilliseconds {
            // A later write changes this.
            version.isLatest = false
            olderCounts[UInt16(truncatingIfNeeded: version.hashValue), default: 0] += 1
        }
        return page
    }

    /// The key that `nextHistory` gives.
    package mutating func nextKey() async throws -> ObjectKey? {
        while pending.isEmpty, let page = try await nextPage() { pending = page.versions[...] }
        return pending.first?.key
    }

    /// Goes through the versions of this key, newest first, if it is the next one.
    mutating func readVersions(of key: ObjectKey, atMost wanted: Int = .max, _ visit: (SourceVersion) -> Void) async throws {
        var count = 0
        while count < wanted, try await nextKey() == key {
            count += 1
            guard count <= Self.versionCountMax else {
                throw MigrationError("a key has more than \(Self.versionCountMax) versions")
            }
            visit(pending.removeFirst())
        }
    }

    /// The newest versions of this key if it is the next one, oldest first. It passes over the others, however many there are.
    package mutating func newestVersions(of key: ObjectKey, countMax: Int) async throws -> [SourceVersion] {
        var history: [SourceVersion] = []
        while try await nextKey() == key {
            let version = pending.removeFirst()
            if history.count < countMax { history.append(version) }
        }
        return history.reversed()
    }

    /// All versions of the next key, oldest first.
    package mutating func nextHistory() async throws -> [SourceVersion]? {
        guard let key = try await nextKey() else { return nil }
        var history: [SourceVersion] = []
        try await readVersions(of: key) { history.append($0) }
        keyCount += 1
        awaited.remove(key)
        return history.reversed()
    }
}

extension S3Client {
    /// Room for ten million buckets. It ends the listing of a server that makes up a new token every time.
    private static var bucketPageCountMax: Int { 10_000 }

    /// Always asks for pages: AWS refuses any other request of an account that may have more than 10,000 buckets.
    /// - Returns: each bucket with the date of its creation.
    package func buckets() async throws -> [String: String] {
        var (dates, tokens) = ([String: String](), Set<String>())
        var request = Request(query: ["max-buckets": "1000"])
        while true {
            let page = try SourceBucketPage(try await document("ListAllMyBucketsResult", request))
            dates.merge(zip(page.names, page.creationDates)) { $1 }
            guard let token = page.continuationToken else { return dates }
            guard tokens.insert(token).inserted, tokens.count < Self.bucketPageCountMax else {
                throw MigrationError("the list of buckets does not end")
            }
            request.query["continuation-token"] = token
        }
    }

    /// The newest versions of one key, oldest first.
    package func history(of key: ObjectKey, in bucket: String, countMax: Int = .max) async throws -> [SourceVersion] {
        var (listing, history) = (SourceListing(self, bucket: bucket, versionsOf: key), [SourceVersion]())
        try await listing.readVersions(of: key, atMost: countMax) { history.append($0) }
        return history.reversed()
    }

    /// Empty if the server has no tags at all.
    package func tags(of key: ObjectKey, version: String?, in bucket: String) async throws -> [ResourceTag] {
        let tagging = Request(bucket: bucket, key: key, query: ["versionId": version, "tagging": ""])
        do {
            return try await (document("Tagging", tagging).child("TagSet")?.children ?? [])
                .map { ResourceTag(key: $0.child("Key")?.text ?? "", value: $0.child("Value")?.text ?? "") }
        } catch let error as MigrationError where error.isUnsupported { return [] }
    }
}

extension MigrationError {
    /// MinIO has no keys that could not be names of files, such as `a//b`.
    var isImpossibleKey: Bool { ["XMinioInvalidObjectName", "XMinioInvalidResourceName"].contains(code) }
}
