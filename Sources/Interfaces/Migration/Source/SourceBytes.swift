package import MetadataState
package import NIOCore
package import S3Requests
import SharedOperations

/// Bytes on their way from the source. The last ones are given only if all were right, so that nobody completes a wrong copy.
package actor SourceBytes: StreamedContent {
    /// What is computed of the bytes, and what must come out.
    package struct Checks: Sendable {
        var computesMD5 = true
        package var md5: EntityTag?
        /// Computes an additional checksum, and may have seen the bytes before these.
        var summer = ContentHasher(md5: false, checksum: nil)
        package var checksum: ObjectChecksum?
    }

    package nonisolated let byteCount: UInt64
    package nonisolated let checks: Checks
    private let pieces: BytePieces
    private let progress: @Sendable (Int) -> Void
    private var hasher: ContentHasher
    /// That of `checks`, after what was given so far.
    private(set) var summer: ContentHasher
    /// All bytes have come, and are not the expected ones.
    private(set) var hasMismatched = false
    private var readCount: UInt64 = 0

    init(_ pieces: @escaping BytePieces, byteCount: UInt64, checks: Checks, progress: @escaping @Sendable (Int) -> Void) {
        self.pieces = pieces
        self.byteCount = byteCount
        self.checks = checks
        self.progress = progress
        hasher = ContentHasher(md5: checks.computesMD5, checksum: checks.computesMD5 ? .crc64nvme : nil)
        summer = checks.summer
    }

    /// Of what was given so far.
    package var md5: EntityTag {
        guard let etag = hasher.etag else { preconditionFailure("the MD5 was not asked for") }
        return etag
    }

    /// Computed together with the MD5.
    package var crc64: ObjectChecksum? { hasher.objectChecksum }

    package func next() async throws -> ByteBuffer? {
        let bytes = try await pieces()
        if let bytes {
            hasher.update(bytes)
            summer.update(bytes)
            progress(bytes.readableBytes)
            readCount += UInt64(bytes.readableBytes)
            if readCount < byteCount { return bytes }
        }
        guard readCount == byteCount, try await pieces() == nil else {
            throw MigrationError("the object's length differs from its declared length", kind: .unreachable)
        }
        if let expected = checks.md5, expected != md5 { hasMismatched = true }
        if let expected = checks.checksum, expected != summer.objectChecksum { hasMismatched = true }
        if hasMismatched { throw MigrationError.mismatch }
        return bytes
    }
}

/// The additional checksum of an object that is read in parts.
struct PartsChecksum {
    private let expected: ObjectChecksum?
    /// Has seen all bytes so far or, for a composite checksum, the checksums of the parts.
    private var total: ContentHasher

    /// - Parameter areOriginal: whether the parts are those of the upload, which a composite checksum needs.
    init(_ checksum: ObjectChecksum?, areOriginal: Bool) {
        expected = areOriginal || checksum?.kind == .fullObject ? checksum : nil
        total = ContentHasher(md5: false, checksum: expected?.algorithm)
    }

    var nextSummer: ContentHasher {
        expected?.kind == .composite ? ContentHasher(md5: false, checksum: expected?.algorithm) : total
    }

    /// - Parameter summer: `nextSummer` after the bytes of a part.
    mutating func add(_ summer: ContentHasher) {
        guard expected?.kind == .composite, let part = summer.objectChecksum else {
            total = summer
            return
        }
        total.update(ByteBuffer(bytes: part.digest))
    }

    /// Nil: there is nothing to compare with.
    var matches: Bool? { expected.map { $0.digest == total.objectChecksum?.digest } }
}

extension MigrationError {
    package static let mismatch = MigrationError("the data does not match its checksum")
}
