import Crypto
package import Metadata
package import S3API

/// An object, a version or a delete marker in another server's listing.
package struct SourceVersion: Sendable {
    package let key: ObjectKey
    /// Nil: the listing has no versions.
    package let id: String?
    let isDeleteMarker: Bool
    let isLatest: Bool
    let etag: ETag
    let size: UInt64
    let modifiedMilliseconds: UInt64

    fileprivate init(_ element: XMLElement, key: [UInt8]) throws {
        isDeleteMarker = element.name == "DeleteMarker"
        guard let key = try? ObjectKey(key), let size = isDeleteMarker ? 0 : element.value("Size").flatMap(SourceObject.size),
            let modified = element.value("LastModified").flatMap(ISODate.milliseconds)
        else { throw MigrationError("a listing has an entry without a valid key, size or time") }
        (self.key, self.size, modifiedMilliseconds) = (key, size, modified)
        id = element.value("VersionId")
        isLatest = element.value("IsLatest") == "true"
        etag = ETag(ofSource: element.value("ETag") ?? "")
    }
}

/// A page of ListObjectsV2 or ListObjectVersions.
package struct SourcePage: Sendable {
    /// By key, then newest first.
    package let versions: [SourceVersion]
    let prefixes: [[UInt8]]
    /// The parameters that ask for the next page; nil: this is the last one.
    let next: [String: String?]?

    package init(_ document: XMLElement) throws {
        let isEncoded = document.value("EncodingType") == "url"
        func bytes(_ element: XMLElement?) throws -> [UInt8] {
            let text = Array((element?.text ?? "").utf8)
            guard isEncoded else { return text }
            return try S3Target.percentDecoded(text.map { $0 == UInt8(ascii: "+") ? 0x20 : $0 }[...])
        }
        versions = Self.ordered(
            try document.children.filter { ["Contents", "Version", "DeleteMarker"].contains($0.name) }
                .map { try SourceVersion($0, key: try bytes($0.child("Key"))) })
        prefixes = try document.all("CommonPrefixes").map { try bytes($0.child("Prefix")) }
        if document.value("IsTruncated") != "true" {
            next = nil
        } else if let token = document.child("NextContinuationToken") {
            next = ["continuation-token": token.text]
        } else if let key = document.child("NextKeyMarker") {
            let version = document.value("NextVersionIdMarker")
            next = ["key-marker": try bytes(key).text, "version-id-marker": version == "" ? nil : version]
        } else {
            throw MigrationError("a listing does not say where it goes on")
        }
    }

    /// The order of the document counts, since clocks may be wrong. But some servers list versions and delete markers apart: there only
    /// the times tell how the two go together.
    private static func ordered(_ listed: [SourceVersion]) -> [SourceVersion] {
        var first = listed.prefix { $0.isDeleteMarker == listed[0].isDeleteMarker }
        var second = listed[first.endIndex...]
        guard second.allSatisfy({ $0.isDeleteMarker != listed[0].isDeleteMarker }) else { return listed }
        var merged: [SourceVersion] = []
        while let one = first.first, let other = second.first {
            let isNewer = other.isLatest || !one.isLatest && other.modifiedMilliseconds > one.modifiedMilliseconds
            merged.append((other.key == one.key ? isNewer : other.key < one.key) ? second.removeFirst() : first.removeFirst())
        }
        return merged + first + second
    }
}

/// Goes through a bucket, page by page or key by key.
struct SourceListing {
    /// A key's history is held in memory. MinIO allows a tenth of this by default.
    private static let versionCountMax = 100_000

    private let client: S3Client
    private let root: String
    private var request: S3Client.Request?
    private var pending: ArraySlice<SourceVersion> = []

    init(_ client: S3Client, bucket: String, withVersions: Bool, query: [String: String?] = [:]) {
        self.client = client
        root = withVersions ? "ListVersionsResult" : "ListBucketResult"
        var query = query
        query["encoding-type"] = "url"
        if withVersions { query["versions"] = "" } else { query["list-type"] = "2" }
        request = S3Client.Request(bucket: bucket, query: query)
    }

    mutating func nextPage() async throws -> SourcePage? {
        guard let asked = request else { return nil }
        let page: SourcePage
        do { page = try SourcePage(try await client.document(root, asked)) } catch let error as MigrationError
            where error.isImpossibleKey && asked.query["prefix"] != nil
        {
            return nil
        }
        if let next = page.next { request?.query.merge(next) { $1 } } else { request = nil }
        guard request?.query != asked.query else { throw MigrationError("a listing does not advance") }
        return page
    }

    /// The key that `nextHistory` gives.
    mutating func nextKey() async throws -> ObjectKey? {
        while pending.isEmpty, let page = try await retrying({ try await nextPage() }) { pending = page.versions[...] }
        return pending.first?.key
    }

    /// All versions of the next key, oldest first.
    mutating func nextHistory() async throws -> [SourceVersion]? {
        guard let key = try await nextKey() else { return nil }
        var history: [SourceVersion] = []
        while try await nextKey() == key {
            history.append(pending.removeFirst())
            guard history.count <= Self.versionCountMax else {
                throw MigrationError("a key has more than \(Self.versionCountMax) versions")
            }
        }
        return history.reversed()
    }
}

extension S3Client {
    /// All versions of one key, oldest first.
    func history(of key: ObjectKey, in bucket: String) async throws -> [SourceVersion] {
        var listing = SourceListing(
            self, bucket: bucket, withVersions: true, query: ["prefix": key.description, "max-keys": "100"])
        return try await listing.nextKey() == key ? try await listing.nextHistory() ?? [] : []
    }
}

extension MigrationError {
    /// MinIO has no keys that could not be names of files, such as `a//b`.
    var isImpossibleKey: Bool { ["XMinioInvalidObjectName", "XMinioInvalidResourceName"].contains(code) }
}

extension ETag {
    /// A tag of a form that we do not have is stood for by its hash.
    init(ofSource text: String) {
        self = ETag(unquoted: text.filter { $0 != "\"" }) ?? ETag(md5: Array(Insecure.MD5.hash(data: Array(text.utf8))))
    }

    var digest: [UInt8] { [high, low].flatMap { word in (0..<8).map { UInt8(truncatingIfNeeded: word >> (56 - 8 * $0)) } } }
}
