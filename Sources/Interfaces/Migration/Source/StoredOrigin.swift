package import Engines
package import MetadataState
import NIOCore
import S3Requests
import SharedOperations
import Synchronization

extension SourceObject {
    /// A version that one of our nodes or backups has.
    /// - Parameters:
    ///   - info: with the checksum of the plaintext, or with none.
    ///   - body: reads the plaintext, and never gives wrong bytes.
    package init(_ info: ObjectInfo, body: any ObjectBodyReader) {
        self.init(
            SourceHead(info), tagging: info.attributes.tags.sortedHeaderText, origin: StoredOrigin(info: info, body: body))
    }

    /// Stored bytes, which may be ciphertext, for a target that has the version's record. They are read once, in order.
    /// - Parameter sizes: of the parts, or of the one body.
    package init(verbatim body: any ObjectBodyReader, sizes: [UInt64], isMultipart: Bool) {
        let info = ObjectInfo(
            versionID: .null, isLatest: true,
            etag: EntityTag(high: 0, low: 0, partCount: isMultipart ? UInt16(sizes.count) : 0),
            size: sizes.reduce(0, +), lastModifiedMilliseconds: 0, attributes: StoredAttributes(), checksum: nil,
            owner: Owner(canonicalID: "", displayName: ""), bucketVersioning: .unversioned, parts: [])
        var head = SourceHead(info)
        head.digest = .absent
        self.init(head, tagging: nil, origin: StoredOrigin(info: info, body: body))
        fixedSizes = sizes
    }
}

private struct StoredOrigin: ObjectOrigin {
    /// Many copies run at once, and each holds a few pieces.
    private static let pieceByteCount: UInt64 = 256 << 10

    let info: ObjectInfo
    let body: any ObjectBodyReader
    var backoff: Backoff { .patient }

    func open(_ range: Range<UInt64>) -> BytePieces {
        let position = Atomic(range.lowerBound)
        return {
            let offset = position.load(ordering: .relaxed)
            guard offset < range.upperBound else { return nil }
            let count = Int(min(range.upperBound - offset, Self.pieceByteCount))
            let bytes = try await body.read(at: offset, maxByteCount: count, until: range.upperBound)
            position.add(UInt64(bytes.readableBytes), ordering: .relaxed)
            return bytes.readableBytes == 0 ? nil : bytes
        }
    }

    func openConfirming() -> BytePieces { open(0..<info.size) }
    func partSizes() -> [UInt64]? { info.parts.map(\.size) }
    func confirm() {}
    func requireVisibleLock(at milliseconds: UInt64) {}
}

extension SourceHead {
    package init(_ info: ObjectInfo) {
        let (stored, attributes) = (info.protection?.encryption, info.attributes)
        (size, tag, etag, modifiedMilliseconds) = (info.size, info.etag.quoted, info.etag, info.lastModifiedMilliseconds)
        // A client of the library may have chosen the ETag.
        digest = info.etag.isLong || stored.map({ $0.kind != .managed }) == true ? .absent : .likely
        checksum = info.checksum
        encryption = stored.map { $0.kind == .named ? .init(kind: .named, keyID: $0.keyID) : .init(kind: .managed) }
        lock = info.protection?.lock ?? ObjectLock()
        var fields = [
            "content-type": attributes.contentType ?? "binary/octet-stream", "cache-control": attributes.cacheControl,
            "content-disposition": attributes.contentDisposition, "content-encoding": attributes.contentEncoding,
            "content-language": attributes.contentLanguage, "expires": attributes.expires,
            "x-amz-website-redirect-location": attributes.websiteRedirectLocation,
        ].compactMapValues { $0 }
        for field in attributes.userMetadata { fields["x-amz-meta-\(field.name)"] = field.value }
        metadata = fields
    }
}
