import Checksum
import MetadataState
import TextFormats

/// The metadata of one version of an object.
public struct Object: Sendable, Hashable {
    /// The key, 1 to 1,024 bytes of UTF-8. Keys are compared byte by byte, whereas `String` uses canonical equivalence, so two
    /// keys that are equal as strings can name different objects.
    public var key: String
    public var versionID: VersionID
    public var etag: ETag
    /// The size of the body, whether it is stored here or externally.
    public var byteCount: UInt64
    /// The time of the write in milliseconds since the Unix epoch, by the clock of the node that accepted it.
    public var modifiedMilliseconds: UInt64
    public var attributes: ObjectAttributes
    /// Whether the engine stores only a description of the body. See ``ObjectBody/external(description:byteCount:md5:)``.
    public var isExternal: Bool
    /// Grows with every change to the object, including its tags and its external description, and never repeats.
    public var revision: UInt64
    /// The lease whose end deletes the object, if any.
    public var lease: LeaseID?
}

/// The content type, user metadata and tags of an object. Together they may take at most 32 KiB.
public struct ObjectAttributes: Sendable, Hashable {
    /// A media type, such as `image/jpeg`.
    public var contentType: String?
    /// Application-defined metadata. Names must be lowercase and not empty. S3 clients see them as `x-amz-meta-…`.
    public var userMetadata: [String: String]
    /// At most 50 tags. Only tags can change without a new version; see ``MetadataEngine/setObjectTags(_:of:in:)``.
    public var tags: [String: String]

    public init(contentType: String? = nil, userMetadata: [String: String] = [:], tags: [String: String] = [:]) {
        self.contentType = contentType
        self.userMetadata = userMetadata
        self.tags = tags
    }
}

/// The content of an object, or a reference to it.
public enum ObjectBody: Sendable, Hashable {
    /// Content that the engine stores. Bodies of up to 128 KiB are kept with the metadata, and larger ones in files or in an
    /// outside store.
    case bytes([UInt8])
    /// Content that is stored elsewhere. The engine keeps only an opaque description (1 byte to 64 KiB), the size that you
    /// declare (at most 2^48 bytes), and the content's 16-byte MD5, from which it derives the ETag. `md5` may instead be a
    /// 32-byte digest, such as BLAKE3 or SHA-256.
    case external(description: [UInt8], byteCount: UInt64, md5: [UInt8])
}

/// Identifies one version of an object.
///
/// Its string form is the S3 version id.
public struct VersionID: Sendable, Hashable, LosslessStringConvertible {
    let value: ObjectVersionID

    init(_ value: ObjectVersionID) { self.value = value }

    /// The version that was written while versioning was off or suspended. A key has at most one.
    public static let null = VersionID(.null)

    /// Parses a version id, or returns `nil` if the string is not one.
    public init?(_ description: String) {
        if description == "null" {
            self = .null
            return
        }
        // The place in the log that made it, in 12 bytes: index, offset.
        guard let bytes = Base64URL.decode(Array(description.utf8)[...]), bytes.count == 12 else { return nil }
        let index = bytes[..<8].reduce(0) { $0 << 8 | UInt64($1) }
        let offset = bytes[8...].reduce(0) { $0 << 8 | UInt32($1) }
        value = .version(CommitPosition(index: index, offset: offset))
    }

    public var description: String {
        guard case .version(let position) = value else { return "null" }
        let index = (0..<8).map { UInt8(truncatingIfNeeded: position.index >> (56 - 8 * $0)) }
        let offset = (0..<4).map { UInt8(truncatingIfNeeded: position.offset >> (24 - 8 * $0)) }
        return Base64URL.encode(index + offset)
    }
}

/// A fingerprint of an object's content: its MD5, or the MD5 of its parts after a multipart upload.
public struct ETag: Sendable, Hashable, CustomStringConvertible {
    let value: EntityTag

    init(_ value: EntityTag) { self.value = value }

    /// 32 hexadecimal digits, or 64 for a longer digest, followed by `-` and the number of parts after a multipart upload.
    public var description: String {
        var digits = value.high.hexadecimal + value.low.hexadecimal
        if value.isLong { digits += value.tailHigh.hexadecimal + value.tailLow.hexadecimal }
        return digits + (value.partCount > 0 ? "-\(value.partCount)" : "")
    }
}

extension Object {
    init(_ key: String, _ info: ObjectInfo) {
        self.init(
            key: key, versionID: VersionID(info.versionID), etag: ETag(info.etag), byteCount: info.size,
            modifiedMilliseconds: info.lastModifiedMilliseconds, attributes: ObjectAttributes(info.attributes),
            isExternal: info.isExternal, revision: info.revision, lease: LeaseID(stored: info.lease))
    }
}

extension ObjectAttributes {
    fileprivate init(_ attributes: StoredAttributes) {
        self.init(
            contentType: attributes.contentType,
            userMetadata: Dictionary(attributes.userMetadata.map { ($0.name, $0.value) }) { first, _ in first },
            tags: Dictionary(attributes.tags.map { ($0.key, $0.value) }) { first, _ in first })
    }

    /// Sorted, so that equal attributes are equal bytes.
    var stored: StoredAttributes {
        StoredAttributes(
            contentType: contentType,
            userMetadata: userMetadata.sorted { $0.key < $1.key }.map { MetadataField(name: $0.key, value: $0.value) },
            tags: ResourceTag.sorted(tags))
    }
}

extension ResourceTag {
    static func sorted(_ tags: [String: String]) -> [ResourceTag] {
        tags.sorted { $0.key < $1.key }.map { ResourceTag(key: $0.key, value: $0.value) }
    }
}
