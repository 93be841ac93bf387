package import Authorization
import Encryption
import Engines
package import HTTP1Server
import MetadataState
import NIOHTTP1
import SharedOperations

extension S3Operations {
    /// UploadPartCopy: bytes of a version become a part, without passing through the client.
    package func uploadPartCopy(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        try await objects.retryingLookup(request.facts) { facts throws(S3Error) in try await copyPart(request.with(facts)) }
    }

    private func copyPart(_ request: S3Request) async throws(S3Error) -> HTTPResponse {
        let number = try request.requiredPartNumber()
        let upload = try request.facts.uploadReference()
        let source = try CopySource(header: request.headers.first(name: "x-amz-copy-source") ?? "")
        let wantedRange = try CopySourceRange(request.headers)
        let started = try await objects.startedUpload(upload, request.facts)
        let cipher = try await objects.cipher(
            for: started.protection?.encryption, customerKey: try await partKey(request), isUpload: true)

        let (info, reader, reading) = try await openSource(source, request)
        try Self.checkSourceConditions(info, request)
        let range = try wantedRange?.resolved(size: info.size) ?? 0..<info.size
        let byteCount = range.upperBound - range.lowerBound
        guard byteCount <= Self.copiedPartByteCountMax else {
            throw .entityTooLarge(proposed: byteCount, byteCountMax: Self.copiedPartByteCountMax)
        }
        let isDefault = started.getsDefaultChecksum
        let digests = PartDigests(of: info, range, algorithm: isDefault ? .crc64nvme : started.checksumAlgorithm)

        func put(
            _ body: VersionBody, _ hasher: ContentHasher, _ request: S3Request, _ isRepeated: Bool
        ) async throws(S3Error) -> PutPart {
            let upload = try request.facts.uploadReference()
            if isRepeated { _ = try await objects.startedUpload(upload, request.facts) }
            guard let md5 = hasher.etag ?? digests.carriedETag else { preconditionFailure("the MD5 is carried or computed") }
            let checksum = digests.carriedChecksum ?? hasher.objectChecksum
            return PutPart(
                upload: upload, number: number, body: body, etag: cipher?.etag(for: md5) ?? md5,
                checksum: isDefault ? nil : checksum, crc64: isDefault ? checksum?.crc : nil)
        }

        var shared: PutPart?
        // An encrypted upload has a data key of its own.
        if cipher == nil, !info.isEncrypted, let piece = digests.piece, !piece.etag.isLong,
            let found = try await sharable(
                info, part: piece.number, readBy: reading, storageClass: started.storageClass, request)
        {
            let hasher = try await hash(range, from: reader, digests.hasher, request)
            let body = found.bodies[0]
            let written = try await writeShared(of: info, readBy: reading, request) {
                request, isRepeated async throws(S3Error) -> SharePart in
                let part = try await put(.stored(body, holders: []), hasher, request, isRepeated)
                return SharePart(
                    found.source, upload: part.upload, number: number, body: body, etag: part.etag, checksum: part.checksum,
                    crc64: part.crc64)
            }
            shared = written?.change.part
        }
        let part: PutPart
        if let shared {
            part = shared
        } else {
            let (body, hasher) = try await copyBytes(
                range, from: reader, digests.hasher, request, cipher: cipher, storageClass: started.storageClass, part: number)
            let sealed = body.sealingInline(with: cipher, part: number)
            (part, _) = try await writeCopy(body, of: info, readBy: reading, request) {
                request, isRepeated async throws(S3Error) -> PutPart in try await put(sealed, hasher, request, isRepeated)
            }
        }
        (shared == nil ? CopyMethod.written : .shared).count(byteCount)
        var response = Self.answer(part, of: started, modifiedMilliseconds: await lastModified(of: part, request), source: info)
        response.headers.add(cipher?.encryption, answering: request.headers)
        return response
    }

    /// S3's limit on one part.
    private static var copiedPartByteCountMax: UInt64 { 5 << 30 }

    /// As ListParts shows it. The write is in this node's state, so that no peer is asked. Where the part has been replaced, or has
    /// become an object meanwhile, the request's own time must do.
    private func lastModified(of part: PutPart, _ request: S3Request) async -> UInt64 {
        let query = ListParts(upload: part.upload, partNumberMarker: part.number - 1, maxParts: 1, read: .eventual)
        let found = try? await engine.listParts(query).parts.first
        guard let found, found.number == part.number, found.etag == part.etag else { return request.facts.nowMilliseconds }
        return found.lastModifiedMilliseconds
    }

    private static func answer(
        _ part: PutPart, of upload: MultipartUploadInfo, modifiedMilliseconds: UInt64, source: ObjectInfo
    ) -> HTTPResponse {
        var headers = HTTPResponseHeaders.xml
        headers.addCopySource(source)
        var document = XMLWriter(root: "CopyPartResult")
        document.element("LastModified", milliseconds: modifiedMilliseconds)
        document.open("ETag")
        document.etag(part.etag)
        document.close("ETag")
        if let checksum = part.checksum {
            document.element(checksum.algorithm.elementName, checksum.text(partCount: 1))
            document.element("ChecksumType", (upload.checksumKind ?? checksum.algorithm.defaultKind).name)
        }
        return HTTPResponse(status: .ok, headers: headers, body: .bytes(document.finish(root: "CopyPartResult")))
    }
}

/// What has to be computed about a copied part, and what its source tells.
private struct PartDigests {
    /// A source in one piece, or one of its parts.
    struct Piece {
        /// Nil: the source has no parts.
        let number: UInt16?
        let etag: EntityTag
        let checksums: [ObjectChecksum?]
    }

    /// What the range covers exactly. The AWS CLI and Hadoop copy in the same part size in which they upload.
    let piece: Piece?
    /// The piece's tag, where that is the MD5 of its bytes.
    let carriedETag: EntityTag?
    /// A checksum of exactly these bytes, in the upload's algorithm.
    let carriedChecksum: ObjectChecksum?
    let hasher: ContentHasher

    init(of source: ObjectInfo, _ range: Range<UInt64>, algorithm: ChecksumAlgorithm?) {
        let piece = Self.piece(of: source, at: range)
        let isMD5 = (source.protection?.encryption?.kind ?? .managed) == .managed && piece?.etag.partCount == 0
        let known: [ObjectChecksum?] = (range == 0..<source.size ? [source.checksum] : []) + (piece?.checksums ?? [])
        self.piece = piece
        carriedETag = isMD5 ? piece?.etag : nil
        carriedChecksum = known.compactMap { $0 }.first { $0.kind == .fullObject && $0.algorithm == algorithm }
        hasher = ContentHasher(md5: !isMD5, checksum: carriedChecksum == nil ? algorithm : nil)
    }

    private static func piece(of source: ObjectInfo, at range: Range<UInt64>) -> Piece? {
        if source.parts.isEmpty { return range == 0..<source.size ? Piece(number: nil, etag: source.etag, checksums: []) : nil }
        var start: UInt64 = 0
        for part in source.parts where start <= range.lowerBound {
            if range == start..<start + part.size {
                return Piece(
                    number: part.number, etag: part.etag,
                    checksums: [part.checksum, part.crc64.map(ObjectChecksum.init(crc64:))])
            }
            start += part.size
        }
        return nil
    }
}

/// The value of `x-amz-copy-source-range`. Unlike the range of a read it is closed, and must lie within the source.
struct CopySourceRange: Sendable, Equatable {
    private static let name = "x-amz-copy-source-range"

    private let header: String
    private let first: UInt64
    private let last: UInt64

    /// `nil`: no such header, all of the source.
    /// - Throws: `InvalidArgument` for anything but `bytes=first-last`.
    init?(_ headers: HTTPHeaders) throws(S3Error) {
        guard let header = headers.first(name: Self.name) else { return nil }
        guard header.hasPrefix("bytes="), case .span(let first, let last?)? = ByteRange(header: header) else {
            throw .invalidArgument(
                "The x-amz-copy-source-range value must be of the form bytes=first-last where first and last are the zero-based "
                    + "offsets of the first and last bytes to copy", name: Self.name, value: header)
        }
        (self.header, self.first, self.last) = (header, first, last)
    }

    /// - Throws: `InvalidArgument` where the source ends before the range does.
    func resolved(size: UInt64) throws(S3Error) -> Range<UInt64> {
        guard last < size else {
            throw .invalidArgument(
                "Range specified is not valid for source object of size: \(size)", name: Self.name, value: header)
        }
        return first..<(last + 1)
    }
}
