import Authorization
package import MetadataState
import NIOHTTP1

/// What a CopyObject changes on the way.
struct CopyOptions: Sendable {
    /// `nil`: those of the source.
    private var replacement: StoredAttributes?
    /// Neither is copied: without its header the copy is `STANDARD` and redirects nowhere, as on AWS.
    private(set) var storageClass: String?
    private var redirectLocation: String?
    private var namesStorageClass: Bool
    /// `nil`: those of the source.
    private var tags: [ResourceTag]?
    /// Asked for by `x-amz-checksum-algorithm`; otherwise the source's.
    var checksumAlgorithm: ChecksumAlgorithm?

    init(_ headers: HTTPHeaders) throws(S3Error) {
        storageClass = try StoredAttributes.storageClass(headers)
        namesStorageClass = headers.contains(name: "x-amz-storage-class")
        redirectLocation = try StoredAttributes.redirectLocation(headers)
        switch headers.first(name: "x-amz-metadata-directive") {
        case nil, "COPY": replacement = nil
        case "REPLACE": replacement = try StoredAttributes(headers)
        case let directive?:
            throw .invalidArgument("Unknown metadata directive.", name: "x-amz-metadata-directive", value: directive)
        }
        switch headers.first(name: "x-amz-tagging-directive") {
        case nil, "COPY": tags = nil
        case "REPLACE": tags = try StoredAttributes.tags(in: headers)
        case let directive?:
            throw .invalidArgument("Unknown tagging directive.", name: "x-amz-tagging-directive", value: directive)
        }
        if let name = headers.first(name: "x-amz-checksum-algorithm") { checksumAlgorithm = try .named(name) }
    }

    func attributes(of source: ObjectInfo) -> StoredAttributes {
        var attributes = replacement ?? source.attributes
        attributes.storageClass = storageClass
        attributes.websiteRedirectLocation = redirectLocation
        attributes.tags = tags ?? source.attributes.tags
        return attributes
    }

    var keepsTags: Bool { tags == nil }

    /// A copy onto itself must change something besides the bytes, or name a storage class. Tags count, as in MinIO but not on AWS.
    func changes(_ source: ObjectInfo) -> Bool {
        replacement != nil || redirectLocation != nil || namesStorageClass || tags != nil
            || (checksumAlgorithm != nil && checksumAlgorithm != source.checksum?.algorithm)
    }

    /// The source's checksum, where it can be the copy's as it stands: over all bytes, and of the algorithm wanted.
    func carriedChecksum(of source: ObjectInfo) -> ObjectChecksum? {
        guard let checksum = source.checksum, checksum.kind == .fullObject,
            checksumAlgorithm == nil || checksumAlgorithm == checksum.algorithm
        else { return nil }
        return checksum
    }

    /// As `computedAlgorithm`, with the default for a source that has no checksum.
    func missingAlgorithm(of source: ObjectInfo) -> ChecksumAlgorithm? {
        carriedChecksum(of: source) == nil ? computedAlgorithm(of: source) ?? .crc64nvme : nil
    }

    /// As `carriedChecksum`, for a copy that keeps the source's parts, and so can keep a composite checksum.
    func sharedChecksum(of source: ObjectInfo) -> ObjectChecksum? {
        checksumAlgorithm == nil || checksumAlgorithm == source.checksum?.algorithm ? source.checksum : nil
    }

    /// Whether clients get what they expect of a copy if it keeps the source's entity tag, parts and data key.
    /// - Parameter changesMetadata: it is a copy onto itself with other metadata or tags.
    func mayShare(_ source: ObjectInfo, changesMetadata: Bool, as encryption: EncryptionKind?) -> Bool {
        guard source.protection?.encryption?.kind == encryption else { return false }
        let isCarried = sharedChecksum(of: source) != nil
        // Its parts would keep the checksums of another algorithm.
        if !source.parts.isEmpty, !isCarried, checksumAlgorithm != nil { return false }
        guard let encryption else { return true }
        // Copying is how an object gets a new data key. And a data key masks only one checksum.
        return changesMetadata && (encryption == .managed || isCarried)
    }

    /// The algorithm that must be computed over the bytes; `nil`: neither request nor source has one, or the checksum is carried.
    func computedAlgorithm(of source: ObjectInfo) -> ChecksumAlgorithm? {
        carriedChecksum(of: source) == nil ? checksumAlgorithm ?? source.checksum?.algorithm : nil
    }
}

extension StoredAttributes {
    /// Ignores what even a plain copy resets. So a copy differs from its source only if it says REPLACE for its metadata or tags.
    package func hasOtherMetadata(than source: StoredAttributes) -> Bool {
        var rest = self
        rest.accessControlList = source.accessControlList
        rest.storageClass = source.storageClass
        rest.websiteRedirectLocation = source.websiteRedirectLocation
        return rest != source
    }
}
