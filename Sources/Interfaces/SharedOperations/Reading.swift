package import Authorization
package import Engines
package import MetadataState
package import NIOCore

extension ObjectOperations {
    /// The version that the request names, if the caller may do with it what the request is for.
    /// - Parameter newTags: that it is to get from the request's document.
    package func objectInfo(_ request: ClientRequest, newTags: [ResourceTag]? = nil) async throws(S3Error) -> ObjectInfo {
        let target = try GetObject(request)
        let info = try await request.answering { () async throws(EngineError) in try await engine.headObject(target) }
        try access.check(info, for: request, newTags: newTags)
        return info
    }

    /// Looks an object up again, in the newest state, if its body was to be had nowhere: it may have been overwritten or deleted after the
    /// lookup, on a node that did not have the body yet.
    package func retryingLookup<Answer>(
        _ request: ClientRequest, _ answer: (ClientRequest) async throws(S3Error) -> Answer
    ) async throws(S3Error) -> Answer {
        var request = request
        for _ in 0..<Self.lookupRetryCount {
            do throws(S3Error) { return try await answer(request) } catch {
                guard error.isUnavailable else { throw error }
                request.read = .linearizable
            }
        }
        return try await answer(request)
    }

    /// Each needs another change of the same object in between.
    private static var lookupRetryCount: Int { 2 }

    /// The request for the version that was the newest at its moment, or the request itself if it names a version or no moment.
    ///
    /// The caller's right is decided once more: policies can have conditions on the id.
    package func lookingBack(_ request: ClientRequest) async throws(S3Error) -> ClientRequest {
        guard let moment = request.moment, request.versionText == nil else { return request }
        let target = FindVersion(
            bucket: try request.bucketReference(), key: try request.objectKey(), moment: moment, read: request.read)
        let found = try await request.answering { () async throws(EngineError) in try await engine.findVersion(target) }
        var reading = request
        reading.versionText = found.text
        reading.admit(try await access.decide(reading))
        return reading
    }
}

extension ListObjectsPage {
    /// A listing shows all that was there, or nothing.
    /// - Throws: `InvalidBucketState`, naming the first key that may have been there.
    package func requireKnown(_ request: ClientRequest) throws(S3Error) {
        if let key = unknownKeys.first { throw S3Error(.unknownVersion, bucket: request.bucket, key: key.bytes) }
        if mayLackKeys { throw S3Error(.forgottenKeys, bucket: request.bucket) }
    }
}

extension ObjectInfo {
    /// Roughly what a reader keeps in memory of the version's parts. Nil if that is too little to count.
    package var largeRecordByteCount: Int? { parts.count > 64 ? 256 * parts.count : nil }

    /// - Throws: `InvalidObjectState` for an object whose bytes another store keeps.
    package func requireBytes() throws(S3Error) {
        guard isExternal else { return }
        throw S3Error("InvalidObjectState", .forbidden, "The object's data is held in an external store.")
    }
}

extension ObjectBodyReader {
    /// The next piece of a range.
    /// - Throws: `.corruption` when the body ends before the range does.
    package func next(in range: Range<UInt64>, at offset: UInt64, maxByteCount: Int = 512 << 10)
        async throws(EngineError) -> ByteBuffer
    {
        let count = min(UInt64(maxByteCount), range.upperBound - offset)
        if count == 0 { return ByteBuffer() }
        let piece = try await read(at: offset, maxByteCount: Int(count), until: range.upperBound)
        guard (1...Int(count)).contains(piece.readableBytes) else {
            throw EngineError(.corruption, "a body is shorter than its record says")
        }
        return piece
    }
}
