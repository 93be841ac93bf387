import Metadata
import NIOCore
import StoredBodies

/// A request's content once all of it is there, verified, and (above the inline size) durable.
struct ReceivedContent: Sendable {
    var body: ObjectBody
    var digests: S3BodyDigests
}

extension S3Operations {
    /// Takes in the body of PutObject or UploadPart: in memory up to the inline size, beyond it straight to the body store.
    ///
    /// Memory stays bounded by the inline size whatever arrives. When anything fails (the client leaves, a digest is wrong, the
    /// disk is full) the half-written body is removed and nothing is left.
    ///
    /// - Parameters:
    ///   - algorithm: a checksum to compute besides what the client asked for.
    ///   - beforeStoring: asked once before a large body is read, so that a request that must fail does not send gigabytes first.
    /// - Returns: the content, and the request with the right that its caller has now.
    func receiveContent(
        of request: S3Request, computing algorithm: ChecksumAlgorithm? = nil,
        beforeStoring: () async throws(S3Error) -> Void
    ) async throws(S3Error) -> (content: ReceivedContent, request: S3Request) {
        // The engine would refuse it too, but only after all of the body has come.
        if try ChecksumAlgorithm.promised(by: request.headers)?.needsMoreChecksums == true, !engine.canStore(.moreChecksums) {
            throw S3Error(MetadataError.olderMembers, for: request)
        }
        var hasher = ContentHasher(md5: false, checksum: algorithm)
        switch request.body {
        case .collected(let bytes, var digests):
            hasher = try await hashing(bytes, with: hasher, on: request.eventLoop)
            digests.checksum = digests.checksum ?? hasher.objectChecksum
            if bytes.readableBytes <= ObjectBody.inlineByteCountMax {
                return (ReceivedContent(body: .inline(bytes), digests: digests), request)
            }
            try await beforeStoring()
            let stored = try await storing(request) { writer throws(S3Error) in
                try await request.answering { () async throws(MetadataError) in try await writer.write(bytes) }
            }
            return (ReceivedContent(body: .stored(stored), digests: digests), request)
        case .streamed(let stream):
            var pending = ByteBuffer()
            if (stream.declaredByteCount ?? 0) <= UInt64(ObjectBody.inlineByteCountMax) {
                var hasEnded = false
                while pending.readableBytes <= ObjectBody.inlineByteCountMax {
                    guard var piece = try await stream.next() else {
                        hasEnded = true
                        break
                    }
                    pending.writeBuffer(&piece)
                }
                if hasEnded {
                    hasher = try await hashing(pending, with: hasher, on: request.eventLoop)
                    var digests = await stream.digests
                    digests.checksum = digests.checksum ?? hasher.objectChecksum
                    return (ReceivedContent(body: .inline(pending), digests: digests), try await access.afterBody(of: request))
                }
            }
            try await beforeStoring()
            let first = pending
            var admitted = request
            let stored = try await storing(request) { writer throws(S3Error) in
                var piece: ByteBuffer? = first
                while let bytes = piece {
                    hasher = try await hashing(bytes, with: hasher, on: request.eventLoop)
                    if bytes.readableBytes > 0 {
                        try await request.answering { () async throws(MetadataError) in try await writer.write(bytes) }
                    }
                    piece = try await stream.next()
                }
                admitted = try await access.afterBody(of: request)
            }
            var digests = await stream.digests
            digests.checksum = digests.checksum ?? hasher.objectChecksum
            return (ReceivedContent(body: .stored(stored), digests: digests), admitted)
        }
    }

    /// Makes the write that names the content. If users or policies change meanwhile, it is made once more, unless the content is in the body
    /// store: that goes with a write that is refused.
    func naming<Value>(
        _ content: ReceivedContent, _ request: S3Request, _ write: (S3Request) async throws(S3Error) -> Value
    ) async throws(S3Error) -> Value {
        guard case .inline = content.body else { return try await write(request) }
        return try await access.repeating(request, write)
    }

    /// Writes one body; removes it again unless all of it was written and made durable.
    func storing(
        _ request: S3Request, _ write: (Engine.BodyWriter) async throws(S3Error) -> Void
    ) async throws(S3Error) -> StoredBody {
        let writer = try await request.answering { () async throws(MetadataError) in try await engine.makeBodyWriter() }
        do throws(S3Error) {
            try await write(writer)
            return try await request.answering { () async throws(MetadataError) in try await writer.finish() }
        } catch {
            await writer.abort()
            throw error
        }
    }

    /// The bucket is there and the caller's own.
    func checkBucket(_ bucket: BucketReference, _ request: S3Request) async throws(S3Error) {
        _ = try await request.answering { () async throws(MetadataError) in
            try await engine.getBucket(bucket, read: request.read)
        }
    }
}
