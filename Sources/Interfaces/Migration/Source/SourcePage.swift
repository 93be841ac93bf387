import Crypto
package import MetadataState
import S3API
import S3Requests
import SharedOperations
package import TextFormats

/// An object, a version or a delete marker in another server's listing.
package struct SourceVersion: Hashable, Sendable {
    package let key: ObjectKey
    /// Nil: the listing has no versions.
    package let id: String?
    package let isDeleteMarker: Bool
    var isLatest: Bool
    package let etag: EntityTag
    package let size: UInt64
    package let modifiedMilliseconds: UInt64

    /// Nil for a delete marker.
    package var liveETag: EntityTag? { isDeleteMarker ? nil : etag }

    /// Tells it from the key's other versions, in a few bytes. The id alone does not, because the version `null` can be replaced.
    var fingerprint: String {
        Hexadecimal.encode(SHA256.hash(data: Array("\(modifiedMilliseconds) \(id ?? "")".utf8)).prefix(16)).text
    }

    /// The newest version of a key that no listing has.
    package init(key: ObjectKey, head: SourceHead) {
        (self.key, id, isDeleteMarker, isLatest) = (key, nil, false, true)
        (etag, size, modifiedMilliseconds) = (head.etag, head.size, head.modifiedMilliseconds)
    }

    fileprivate init(_ element: XMLElement, key: [UInt8]) throws {
        isDeleteMarker = element.name == "DeleteMarker"
        guard let key = try? ObjectKey(key), let size = isDeleteMarker ? 0 : element.value("Size").flatMap(SourceHead.size),
            let modified = element.value("LastModified").flatMap(ISODate.milliseconds)
        else { throw MigrationError("a listing has an entry without a valid key, size or time") }
        (self.key, self.size, modifiedMilliseconds) = (key, size, modified)
        id = element.value("VersionId")
        isLatest = element.value("IsLatest") == "true"
        etag = EntityTag(ofSource: element.value("ETag") ?? "")
    }
}

/// A page of ListObjectsV2 or ListObjectVersions.
package struct SourcePage: Sendable {
    /// By key, then newest first.
    package let versions: [SourceVersion]
    let prefixes: [[UInt8]]
    /// The parameters that ask for the next page; nil: this is the last one.
    package let next: [String: String?]?

    package init(_ document: XMLElement, isInOrder: Bool = false) throws {
        let isEncoded = document.value("EncodingType") == "url"
        func bytes(_ element: XMLElement?) throws -> [UInt8] { try element?.keyBytes(isEncoded: isEncoded) ?? [] }
        let listed = try document.children.filter { ["Contents", "Version", "DeleteMarker"].contains($0.name) }
            .map { try SourceVersion($0, key: try bytes($0.child("Key"))) }
        versions = isInOrder ? listed : Self.ordered(listed)
        prefixes = try document.all("CommonPrefixes").map { try bytes($0.child("Prefix")) }
        if document.value("IsTruncated") != "true" {
            next = nil
        } else if let token = document.child("NextContinuationToken") {
            next = ["continuation-token": token.text]
        } else if let key = document.child("NextKeyMarker") {
            let version = document.value("NextVersionIdMarker")
            next = ["key-marker": try bytes(key).text, "version-id-marker": version == "" ? nil : version]
        } else {
            throw MigrationError("a truncated listing has no continuation marker")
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

/// A page of ListBuckets.
package struct SourceBucketPage: Sendable {
    package let names: [String]
    /// In the order of `names`, as the server has written them.
    let creationDates: [String]
    /// Nil: this is the last page.
    package let continuationToken: String?

    package init(_ document: XMLElement) throws {
        names = try (document.child("Buckets")?.children ?? []).map {
            guard let name = $0.value("Name"), !name.isEmpty else { throw MigrationError("a listed bucket has no name") }
            return name
        }
        creationDates = (document.child("Buckets")?.children ?? []).map { $0.value("CreationDate") ?? "" }
        continuationToken = document.value("ContinuationToken").flatMap { $0.isEmpty ? nil : $0 }
        guard continuationToken != nil || document.value("IsTruncated") != "true" else {
            throw MigrationError("the truncated list of buckets has no continuation token")
        }
    }
}

extension EntityTag {
    /// A tag that cannot be an MD5 is stood for by its hash.
    package init(ofSource text: String) {
        let tag = EntityTag(unquoted: text.filter { $0 != "\"" }).flatMap { $0.isLong ? nil : $0 }
        self = tag ?? EntityTag(md5: Array(Insecure.MD5.hash(data: Array(text.utf8))))
    }

    package var digest: [UInt8] {
        [high, low].flatMap { word in (0..<8).map { UInt8(truncatingIfNeeded: word >> (56 - 8 * $0)) } }
    }
}

extension [UInt8] {
    package var text: String { String(decoding: self, as: UTF8.self) }
}

extension XMLElement {
    package func all(_ name: String) -> [XMLElement] { children.filter { $0.name == name } }

    /// - Parameter isEncoded: whether the listing says that its `EncodingType` is `url`.
    func keyBytes(isEncoded: Bool) throws -> [UInt8] {
        guard isEncoded else { return Array(text.utf8) }
        return try S3Target.percentDecoded(text.utf8.map { $0 == UInt8(ascii: "+") ? 0x20 : $0 }[...])
    }
}
