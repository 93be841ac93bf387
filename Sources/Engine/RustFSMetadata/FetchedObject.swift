import MetadataState
import NIOCore

/// An object as a listing, a watch or a transaction delivers it: with its body, if that is small or external.
public struct FetchedObject: Sendable, Hashable {
    public var object: Object
    /// The body, or `nil` if it is larger than 128 KiB, is encrypted, consists of ``externalParts``, or was not requested.
    public var body: ObjectBody?
    /// The parts of an object that was assembled from external parts, in order. It is empty for any other object.
    public var externalParts: [ExternalPart]

    init(_ key: String, _ found: SmallObject) throws(EngineError) {
        let info = found.info
        object = Object(key, info)
        externalParts = try ExternalPart.all(of: info, in: found.bytes)
        guard externalParts.isEmpty, let bytes = found.bytes.map({ Array($0.readableBytesView) }) else { return }
        if info.isExternal {
            body = .external(description: bytes, byteCount: info.size, md5: info.etag.md5)
        } else if !info.isEncrypted {
            body = .bytes(bytes)
        }
    }
}

/// One part of a multipart object whose content is stored elsewhere. The server's gRPC clients create such objects.
public struct ExternalPart: Sendable, Hashable {
    /// The part number, from 1 to 10,000.
    public var number: Int
    public var description: [UInt8]
    public var byteCount: UInt64
    public var etag: ETag

    static func all(of info: ObjectInfo, in bytes: ByteBuffer?) throws(EngineError) -> [ExternalPart] {
        zip(info.parts, try info.partDescriptions(in: bytes)).map {
            ExternalPart(number: Int($0.number), description: $1, byteCount: $0.size, etag: ETag($0.etag))
        }
    }
}
