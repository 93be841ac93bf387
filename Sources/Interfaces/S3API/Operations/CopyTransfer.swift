import Authorization
import Encryption
import Engines
import HTTP1Server
import MetadataState
import NIOCore
import NIOHTTP1
import SharedOperations

/// What CopyObject and UploadPartCopy have in common: the source, its conditions, and the way of its bytes.
extension S3Operations {
    /// The version that `x-amz-copy-source` names, with its bytes and the admitted request that reads it.
    ///
    /// - Throws: `NoSuchBucket`, `NoSuchKey`, `NoSuchVersion`, `AccessDenied` about the source; `InvalidRequest` for a delete marker.
    func openSource(
        _ source: CopySource, _ request: S3Request
    ) async throws(S3Error) -> (ObjectInfo, Plaintext, ClientRequest) {
        let reading = try await self.reading(source, of: request)
        let bucket = try reading.bucketReference()
        let found: (info: ObjectInfo, body: Engine.BodyReader)
        do throws(EngineError) {
            let target = GetObject(
                bucket: bucket, key: try ObjectKey(source.key), versionID: source.versionID, read: reading.read)
            found = try await openKeepingRecord(target, isCopied: true)
        } catch {
            if error.code == .deleteMarker {
                throw .invalidRequest(
                    "The source of a copy request may not specifically refer to a delete marker by version id.")
            }
            throw access.hidingMissingKeys(S3Error(error, bucket: source.bucket, key: source.key), from: reading)
        }
        // The lookup may have waited, and has only checked the bucket's documents.
        if reading.right?.grounds?.hold(in: engine.accessRecords) == false { throw .accessChanged }
        try access.check(found.info, for: reading)
        try found.info.requireBytes()
        let (info, bytes) = try await objects.decrypting(
            found, customerKey: try customerKey(request, prefix: EncryptionHeaders.sourcePrefix))
        return (info, bytes, reading)
    }

    /// Makes a copy's write, which also rests on the right to its source. If either right changes meanwhile, both are decided again,
    /// and the write is repeated with the same bytes.
    func writeCopy<Change: WriteRequest>(
        _ body: VersionBody, of source: ObjectInfo, readBy reading: ClientRequest, _ request: S3Request,
        _ make: (S3Request, _ isRepeated: Bool) async throws(S3Error) -> Change
    ) async throws(S3Error) -> (change: Change, reply: Change.Reply) {
        var (first, isRepeated) = (request.facts, false)
        first.write = .strong
        return try await objects.write(naming: body, first) { admitted async throws(S3Error) -> Change in
            defer { isRepeated = true }
            var (facts, right) = (admitted, reading.right)
            if isRepeated || right?.dependsOnObject == true {
                right = try await newestRight(to: source, of: reading)
            }
            facts.right?.add(AccessGrounds(documents: right?.documents, of: reading.bucket))
            if let grounds = right?.grounds { facts.right?.add(grounds) }
            return try await make(request.with(facts), isRepeated)
        }
    }

    /// A version that has been replaced or deleted since it was opened is judged as it was then.
    private func newestRight(to opened: ObjectInfo, of earlier: ClientRequest) async throws(S3Error) -> BucketRight {
        let right = try await access.right(of: earlier)
        // Another account may have taken the bucket's name.
        guard right.bucketOwner.canonicalID == earlier.bucketOwner.canonicalID else { throw .accessDenied() }
        guard right.dependsOnObject else { return right }
        var (reading, info) = (earlier, opened)
        reading.admit(right)
        let target = GetObject(
            bucket: BucketReference(name: reading.bucket, requiredOwner: nil), key: try reading.objectKey(),
            versionID: opened.bucketVersioning == .unversioned ? nil : opened.versionID, read: .linearizable)
        do throws(EngineError) {
            let newest = try await engine.headObject(target)
            if newest.etag == opened.etag { info = newest }
        } catch {
            guard [.noSuchKey, .noSuchVersion, .deleteMarker].contains(error.code) else { throw S3Error(error, for: reading) }
        }
        try access.check(info, for: reading)
        return right
    }

    /// - Throws: `PreconditionFailed`, naming the header of the condition that does not hold.
    static func checkSourceConditions(_ info: ObjectInfo, _ request: S3Request) throws(S3Error) {
        let prefix = "x-amz-copy-source-"
        try ReadConditions(request.headers, prefix: prefix).require(info, prefix: prefix)
    }

    /// The request that reads a copy's source, if the caller may do that there, as far as that is known without the object.
    ///
    /// - Throws: `AccessDenied`, `NoSuchBucket`, what the engine throws.
    private func reading(
        _ source: CopySource, of request: S3Request, for operation: S3Operation = .getObject
    ) async throws(S3Error) -> ClientRequest {
        var reading = request.facts
        (reading.bucket, reading.key, reading.operation) = (source.bucket, source.key, operation)
        reading.versionText = source.versionID?.text
        reading.expectedOwner = request.headers.first(name: "x-amz-source-expected-bucket-owner")
        reading.admit(try await access.decide(reading))
        return reading
    }

    /// A copy takes the source's tags along: that needs the right to read them there, and to set them here.
    func checkTagsMayBeCopied(from source: CopySource, _ info: ObjectInfo, by request: S3Request) async throws(S3Error) {
        try access.check(info, for: try await reading(source, of: request, for: .getObjectTagging))
        var tagging = request.facts
        tagging.objectTags = info.attributes.tags
        _ = try await access.decide(tagging)
    }

    /// Copies bytes of the source: in memory up to the inline size, beyond it piece by piece into the body store.
    ///
    /// - Parameters:
    ///   - range: within the source.
    ///   - hasher: of what is to be known about the bytes.
    ///   - cipher: for a large body. An inline one is returned as plaintext.
    /// - Returns: the body, and the hasher after all of it.
    func copyBytes(
        _ range: Range<UInt64>, from reader: Plaintext, _ hasher: ContentHasher, _ request: S3Request,
        cipher: ObjectCipher?, storageClass: String?, part: UInt16? = nil
    ) async throws(S3Error) -> (body: VersionBody, hasher: ContentHasher) {
        if range.upperBound - range.lowerBound <= UInt64(VersionBody.inlineByteCountMax) {
            return try await objects.inTurn(of: request.identity, bucket: request.bucket) {
                [hasher] () async throws(S3Error) -> (body: VersionBody, hasher: ContentHasher) in
                let bytes = try await wholeContent(range, reader, request)
                return (.inline(bytes), try await objects.hashing(bytes, with: hasher, on: request.eventLoop))
            }
        }
        // A request that must fail moves no gigabytes first.
        try await objects.checkRoom(for: range.upperBound - range.lowerBound, part: part, request.facts)
        var hasher = hasher
        let body = NewBody(bucket: request.bucket, storageClass: storageClass, byteCount: UInt64(range.count))
        let receipt = try await objects.storing(body, request.facts, cipher: cipher, part: part ?? 0) {
            writer throws(S3Error) in
            hasher = try await transfer(range, from: reader, to: writer, hasher, request)
        }
        return (.stored(receipt), hasher)
    }

    private func wholeContent(
        _ range: Range<UInt64>, _ reader: Plaintext, _ request: S3Request
    ) async throws(S3Error) -> ByteBuffer {
        if let bytes = reader.inlineBytes {
            let start = bytes.readerIndex + Int(range.lowerBound)
            guard let slice = bytes.getSlice(at: start, length: range.count) else {
                throw .internalError(because: "an object has fewer bytes than its record says")
            }
            return slice
        }
        return try await request.answering { () async throws(EngineError) in
            var bytes = ByteBuffer()
            while bytes.readableBytes < range.count {
                var piece = try await reader.next(in: range, at: range.lowerBound + UInt64(bytes.readableBytes))
                bytes.writeBuffer(&piece)
            }
            return bytes
        }
    }

    /// While one piece is hashed and written, the next is read. Without a writer, the bytes are only hashed.
    func transfer(
        _ range: Range<UInt64>, from reader: Plaintext, to writer: (any ObjectBodyWriter)?, _ initial: ContentHasher,
        _ request: S3Request
    ) async throws(S3Error) -> ContentHasher {
        let read = { @Sendable [objects] (offset: UInt64) async throws(S3Error) -> ByteBuffer in
            try await objects.inTurn(of: request.identity, bucket: request.bucket) { () async throws(S3Error) -> ByteBuffer in
                try await request.answering { () async throws(EngineError) in try await reader.next(in: range, at: offset) }
            }
        }
        var hasher = initial
        var offset = range.lowerBound
        var current = try await read(offset)
        while current.readableBytes > 0 {
            // No client waits for the copy any more.
            if Task.isCancelled { throw S3Error(HTTPBodyError.connectionClosed) }
            let piece = current
            let position = offset + UInt64(piece.readableBytes)
            async let following = read(position)
            if let writer {
                hasher = try await objects.append(piece, to: writer, hasher, request.facts, on: request.eventLoop)
            } else {
                hasher = try await objects.inTurn(of: request.identity, bucket: request.bucket) {
                    [hasher] () async throws(S3Error) -> ContentHasher in
                    try await objects.hashing(piece, with: hasher, on: request.eventLoop)
                }
            }
            offset = position
            do { current = try await following } catch { throw (error as? S3Error) ?? .internalError(because: "\(error)") }
        }
        return hasher
    }
}

extension HTTPResponseHeaders {
    /// Which version was copied, where the source's bucket has ever been versioned.
    mutating func addCopySource(_ source: ObjectInfo) {
        if source.bucketVersioning != .unversioned {
            add(name: "x-amz-copy-source-version-id", value: source.versionID.text)
        }
    }
}
