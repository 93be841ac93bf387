import Checksum
import Crypto
import Engines
import MetadataState
import NIOCore

/// Reads the content of one version in pieces.
public struct ObjectReader: Sendable {
    public let object: Object
    /// The parts of an object that was assembled from external parts, in order. It is empty for any other object.
    public let externalParts: [ExternalPart]
    private let body: VersionReader
    private let isEncrypted: Bool

    init(_ key: String, _ info: ObjectInfo, _ body: VersionReader) throws(EngineError) {
        externalParts = try ExternalPart.all(of: info, in: body.inlineBytes)
        object = Object(key, info)
        isEncrypted = info.isEncrypted
        self.body = body
    }

    /// The description of the object's external content, or `nil` if the engine stores the content or the object has
    /// ``externalParts``.
    public var externalDescription: [UInt8]? {
        object.isExternal && externalParts.isEmpty ? body.inlineBytes.map { Array($0.readableBytesView) } : nil
    }

    /// - Parameters:
    ///   - offset: The position of the first byte to read.
    ///   - byteCountMax: The maximum number of bytes to return, at least 1.
    /// - Returns: Between one and `byteCountMax` bytes, or none at the end of the object or if the content is external.
    /// - Throws: ``MetadataError/Code/corruption`` if the content is damaged. Damaged bytes are never returned.
    public func read(at offset: UInt64, byteCountMax: Int = 1 << 20) async throws(MetadataError) -> [UInt8] {
        guard byteCountMax > 0 else { throw MetadataError(.invalidArgument, "byteCountMax must be greater than 0") }
        if object.isExternal { return [] }
        if isEncrypted { throw MetadataError(.encrypted, "the object is encrypted, and only the server has its key") }
        return try await answering { () async throws(EngineError) in
            Array(try await body.read(at: offset, maxByteCount: byteCountMax).readableBytesView)
        }
    }

    func readAll(byteCountMax: Int) async throws(MetadataError) -> ObjectBody {
        guard externalParts.isEmpty else {
            throw MetadataError(.invalidArgument, "the object consists of external parts: read them with getObjectReader")
        }
        if let externalDescription {
            return .external(description: externalDescription, byteCount: object.byteCount, md5: object.etag.value.md5)
        }
        guard object.byteCount <= UInt64(clamping: byteCountMax) else {
            throw MetadataError(
                .limitExceeded, "the object has \(object.byteCount) bytes, which exceeds the limit of \(byteCountMax)")
        }
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Int(object.byteCount))
        while UInt64(bytes.count) < object.byteCount { bytes += try await read(at: UInt64(bytes.count)) }
        return .bytes(bytes)
    }
}

/// A body as a write names it.
struct StoredContent {
    var body: VersionBody
    var etag: EntityTag

    init(_ body: VersionBody, _ etag: EntityTag) { (self.body, self.etag) = (body, etag) }

    /// - Throws: `.limitExceeded` for more bytes than an operation carries.
    init(_ body: ObjectBody) throws(MetadataError) {
        switch body {
        case .bytes(let bytes):
            guard bytes.count <= VersionBody.inlineByteCountMax else {
                throw MetadataError(.limitExceeded, "the body has more than \(VersionBody.inlineByteCountMax) bytes")
            }
            self.init(.inline(ByteBuffer(bytes: bytes)), EntityTag(md5: Array(Insecure.MD5.hash(data: bytes))))
        case .external(let description, let byteCount, let md5):
            guard md5.count == Insecure.MD5.byteCount || md5.count == 32 else {
                throw MetadataError(.invalidArgument, "an MD5 must have 16 bytes, and a longer digest 32, not \(md5.count)")
            }
            self.init(.external(description: ByteBuffer(bytes: description), length: byteCount), EntityTag(digest: md5))
        }
    }
}

/// Bytes that come before the object that will have them. What is small is kept in memory, and has no file.
struct Upload: Sendable {
    /// So many are hashed and written at once: the task gives way between them.
    private static let stepByteCount = 1 << 20

    private let engine: any EngineCore.Engine
    private let bucket: String
    private var hash = MD5()
    private var small = ByteBuffer()
    private var writer: (any ObjectBodyWriter)?

    init(to engine: any EngineCore.Engine, bucket: String) { (self.engine, self.bucket) = (engine, bucket) }

    /// Not on the caller's actor: to hash a megabyte takes milliseconds.
    @concurrent
    mutating func write(_ bytes: [UInt8]) async throws(MetadataError) {
        var rest = bytes[...]
        while !rest.isEmpty {
            let step = rest.prefix(Self.stepByteCount)
            rest = rest.dropFirst(step.count)
            unsafe step.withUnsafeBytes { unsafe hash.update($0) }
            try await write(ByteBuffer(bytes: step))
        }
    }

    private mutating func write(_ bytes: ByteBuffer) async throws(MetadataError) {
        if writer == nil, small.readableBytes + bytes.readableBytes <= VersionBody.inlineByteCountMax {
            small.writeImmutableBuffer(bytes)
            return
        }
        try await answering { () async throws(EngineError) in
            if writer == nil {
                let writer = try await engine.makeBodyWriter(for: NewBody(bucket: bucket))
                self.writer = writer
                if small.readableBytes > 0 { try await writer.write(small) }
                small.clear()
            }
            try await writer?.write(bytes)
        }
    }

    /// From now on a write has to name the bytes; the engine discards them if that fails.
    mutating func finish() async throws(MetadataError) -> StoredContent {
        let etag = EntityTag(md5: hash.digest)
        guard let writer else { return StoredContent(.inline(small), etag) }
        let receipt = try await answering { () async throws(EngineError) in try await writer.finish() }
        self.writer = nil
        return StoredContent(.stored(receipt), etag)
    }

    /// Removes what was written, unless it is finished.
    func abort() async { await writer?.abort() }
}

extension EntityTag {
    var md5: [UInt8] {
        let words = isLong ? [high, low, tailHigh, tailLow] : [high, low]
        return words.flatMap { half in (0..<8).map { UInt8(truncatingIfNeeded: half >> (56 - 8 * $0)) } }
    }
}
