package import Authorization
package import MetadataState
package import NIOCore

/// What the client's checksum headers, trailers and `Content-MD5` promised, and what the bytes turned out to be.
package struct S3BodyDigests: Sendable, Equatable {
    /// The MD5 of the (decoded) body; the ETag of a single-part object. Empty where neither the operation (PutObject,
    /// UploadPart) nor a `Content-MD5` asks for it: hashing is what a body costs most.
    package var md5: [UInt8]
    /// The additional checksum that was asked for (header, trailer or `x-amz-sdk-checksum-algorithm`), already verified where the client gave its value.
    package var checksum: ObjectChecksum?
    /// The CRC64NVME of a part, and of an object for which no checksum was asked.
    package var crc64: UInt64?
    /// Of the whole body, where its signature or its checksum needed that.
    package var sha256: [UInt8]?

    package init(md5: [UInt8], checksum: ObjectChecksum?, crc64: UInt64? = nil) {
        self.md5 = md5
        self.checksum = checksum
        self.crc64 = crc64
    }

    /// The checksum by this algorithm, if it has been computed for any purpose.
    package func known(_ algorithm: ChecksumAlgorithm) -> ObjectChecksum? {
        switch algorithm {
        case checksum?.algorithm: checksum
        case .crc64nvme: crc64.map { ObjectChecksum(crc64: $0) }
        case .md5: md5.isEmpty ? nil : ObjectChecksum(algorithm: .md5, kind: .fullObject, digest: md5)
        case .sha256: sha256.map { ObjectChecksum(algorithm: .sha256, kind: .fullObject, digest: $0) }
        default: nil
        }
    }
}

/// A request's body, decoded from `aws-chunked` where that is used.
///
/// Verification is part of reading: the last step (the `nil` of the stream, or `collect` returning) happens only after payload
/// hash, chunk signatures, `Content-MD5`, additional checksum and declared length have all been found right.
package protocol S3BodyStream: Sendable {
    /// Bytes of content the client declared (`x-amz-decoded-content-length`, else `Content-Length`); `nil`: not declared.
    var declaredByteCount: UInt64? { get }
    /// For a reader that keeps what it reads, before the first `next()`: waits until so many bytes may be held.
    func reserve(_ byteCount: Int) async throws(S3Error)
    /// For a part, before the first `next()`: `digests` must have a checksum by its upload's algorithm, and need no `crc64`.
    func adopt(_ algorithm: ChecksumAlgorithm)
    /// The next bytes of content; `nil` at the verified end.
    func next() async throws(S3Error) -> ByteBuffer?
    /// Available after `next()` has returned `nil`.
    var digests: S3BodyDigests { get async }
}

package enum S3RequestBody: Sendable {
    /// No body, or one that has been collected and verified already.
    case collected(ByteBuffer, S3BodyDigests)
    case streamed(any S3BodyStream)

    package static let none = S3RequestBody.collected(ByteBuffer(), S3BodyDigests(md5: [], checksum: nil))
}
